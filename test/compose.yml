# Database servers for contributors who prefer containers. "Servers" in CONTRIBUTING.md shows how to run the tests on them.
services:
  mariadb:
    image: mariadb:10.11
    command: [--max-connections=500, --max-allowed-packet=64M, --character-set-server=utf8mb4, --loose-innodb-snapshot-isolation=ON]
    environment:
      MARIADB_ALLOW_EMPTY_ROOT_PASSWORD: 'yes'
    ports: ['127.0.0.1:33306:3306']
    tmpfs: [/var/lib/mysql]
    healthcheck:
      test: [CMD, healthcheck.sh, --connect, --innodb_initialized]
      interval: 1s
      retries: 120
  postgres:
    image: postgres:15
    command: [postgres, -c, max_connections=300, -c, fsync=off, -c, autovacuum=off]
    environment:
      POSTGRES_HOST_AUTH_METHOD: trust
      POSTGRES_INITDB_ARGS: --encoding=UTF8 --locale=C
    ports: ['127.0.0.1:35432:5432']
    tmpfs: [/var/lib/postgresql/data]
    healthcheck:
      test: [CMD, pg_isready, --host=127.0.0.1]
      interval: 1s
      retries: 120
