#!/bin/sh
# The MySQL image runs this once, on an empty volume. Creates the databases of the coordinator and the shop, with one account for each.
set -eu
mysql --user=root --password="$MYSQL_ROOT_PASSWORD" <<SQL
CREATE DATABASE IF NOT EXISTS assent CHARACTER SET utf8mb4;
CREATE USER IF NOT EXISTS 'assent'@'%' IDENTIFIED BY '$ASSENT_DATABASE_PASSWORD';
GRANT ALL PRIVILEGES ON assent.* TO 'assent'@'%';
CREATE DATABASE IF NOT EXISTS shop_order CHARACTER SET utf8mb4;
CREATE DATABASE IF NOT EXISTS shop_inventory CHARACTER SET utf8mb4;
CREATE DATABASE IF NOT EXISTS shop_payment CHARACTER SET utf8mb4;
CREATE DATABASE IF NOT EXISTS shop_shipping CHARACTER SET utf8mb4;
CREATE USER IF NOT EXISTS 'shop'@'%' IDENTIFIED BY '$SHOP_DATABASE_PASSWORD';
GRANT ALL PRIVILEGES ON \`shop\\_%\`.* TO 'shop'@'%';
-- A service with XA branches lists the prepared ones at its start.
GRANT XA_RECOVER_ADMIN ON *.* TO 'shop'@'%';
SQL
