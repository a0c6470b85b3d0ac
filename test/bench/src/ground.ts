/**
 * What scenarios stand on: one private MariaDB (or the server that `--server` names) that flushes at every commit for the whole run; databases, coordinators and participants of their own for each
 * scenario, which are stopped when it has ended.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Pool } from 'undici';
import { isMysql, isPostgres, startServer } from '../../support/chosen-server.js';
import type { MariadbServer } from '../../support/mariadb.js';
import { type PostgresServer, startPostgres } from '../../support/postgres.js';
import { connectTo, queryOnce, type SqlConnection } from '../../support/sql-connection.js';
import {
  type CoordinatorOptions,
  type NoOpParticipant,
  type Running,
  type ScriptedParticipant,
  startCoordinator,
  startNoOpParticipant,
  startScriptedParticipant,
} from './processes.js';

/** MySQL has its binary log on by default, unlike MariaDB. dtm alone may open 500 connections. */
const SERVER_OPTIONS = { args: ['--max-connections=2000', ...(isMysql ? ['--log-bin=binlog'] : [])] };

export interface Database {
  readonly url: string;
  /** Closed with the scenario. */
  readonly connection: SqlConnection;
}

export class Ground {
  private mariadbServer: MariadbServer | null = null;
  private postgresServer: PostgresServer | null = null;
  private databases = 0;
  /** What the scenario at hand has started; undone in reverse order. */
  private undo: Array<() => Promise<void>> = [];

  /** `profileFolder`: where coordinators leave CPU profiles, or `null`. */
  constructor(private readonly profileFolder: string | null = null) {}

  async mariadb(): Promise<MariadbServer> {
    this.mariadbServer ??= await startServer(SERVER_OPTIONS);
    return this.mariadbServer;
  }

  /** With its default durability, and as much memory for pages as MariaDB gets. */
  async postgres(): Promise<PostgresServer> {
    this.postgresServer ??= await startPostgres({ settings: ['shared_buffers=256MB'] });
    return this.postgresServer;
  }

  /** The server of the coordinators. */
  server(): Promise<MariadbServer | PostgresServer> {
    return isPostgres ? this.postgres() : this.mariadb();
  }

  /** An empty database for a coordinator, on the chosen server. */
  database(): Promise<Database> {
    return isPostgres ? this.postgresDatabase() : this.mariadbDatabase();
  }

  /** An empty database on MariaDB, or on MySQL if that was chosen. */
  async mariadbDatabase(): Promise<Database> {
    return this.createDatabase((await this.mariadb()).url, 'CHARACTER SET utf8mb4', '');
  }

  /** The same on a second server, which is stopped with the scenario. */
  async databaseOnOwnServer(): Promise<Database> {
    const { url } = this.started(await startServer(SERVER_OPTIONS));
    return this.createDatabase(url, 'CHARACTER SET utf8mb4', '');
  }

  async postgresDatabase(): Promise<Database> {
    return this.createDatabase((await this.postgres()).url, '', 'WITH (FORCE)');
  }

  private async createDatabase(serverUrl: string, creation: string, removal: string): Promise<Database> {
    this.databases += 1;
    const name = `assent_bench_${this.databases}`;
    await queryOnce(serverUrl, `CREATE DATABASE ${name} ${creation}`);
    const url = new URL(`/${name}`, serverUrl).href;
    const connection = await connectTo(url);
    this.undo.push(async () => {
      connection.close();
      await queryOnce(serverUrl, `DROP DATABASE ${name} ${removal}`);
    });
    return { url, connection };
  }

  async noOpParticipant(): Promise<NoOpParticipant> {
    return this.started(await startNoOpParticipant());
  }

  async scriptedParticipant(): Promise<ScriptedParticipant> {
    return this.started(await startScriptedParticipant());
  }

  async coordinator(databaseUrl: string, participants: Readonly<Record<string, string>>, options?: CoordinatorOptions): Promise<Running> {
    return this.started(await startCoordinator(databaseUrl, participants, { profileFolder: this.profileFolder, ...options }));
  }

  /** A folder that is removed with the scenario. */
  folder(): string {
    const path = mkdtempSync(join(tmpdir(), 'assent-bench-'));
    this.undo.push(async () => rmSync(path, { recursive: true, force: true }));
    return path;
  }

  /** As many connections as the load needs. They are closed with the scenario. */
  pool(url: string): Pool {
    const pool = new Pool(url, { keepAliveTimeout: 60_000 });
    this.undo.push(() => pool.destroy());
    return pool;
  }

  /** Whatever must be stopped with the scenario. */
  started<Started extends { stop(): Promise<void> }>(running: Started): Started {
    this.undo.push(() => running.stop());
    return running;
  }

  /** Stops what the scenario at hand has started, all of it. Throws the first problem that it met on the way. */
  async clear(): Promise<void> {
    const problems: unknown[] = [];
    for (const undo of this.undo.splice(0).reverse()) await undo().catch((problem: unknown) => problems.push(problem));
    if (problems.length > 0) throw problems[0];
  }

  /** Stops everything. */
  async stop(): Promise<void> {
    await this.clear();
    await Promise.all([this.mariadbServer?.stop(), this.postgresServer?.stop()]);
    this.mariadbServer = null;
    this.postgresServer = null;
  }
}
