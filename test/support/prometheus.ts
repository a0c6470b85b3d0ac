/** A private Prometheus on a free port with its data in a temporary folder. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LaunchedProcess } from '../../libs/runtime/src/processes/index.ts';
import { freePort } from './ports.ts';
import { findProgram } from './programs.ts';

export interface PrometheusServer {
  /** `http://127.0.0.1:port`. */
  readonly url: string;
  stop(): Promise<void>;
}

/** What answers one query: series with their values. */
export interface QueryAnswer {
  readonly status: 'success' | 'error';
  readonly error?: string;
  readonly data?: {
    readonly result: readonly {
      readonly metric: Readonly<Record<string, string>>;
      readonly values: readonly (readonly [number, string])[];
    }[];
  };
}

/** True when this machine can run a private Prometheus. */
export function prometheusIsInstalled(): boolean {
  return findProgram('prometheus') !== null;
}

/** Starts a server on this configuration (YAML) and waits until it answers. */
export async function startPrometheus(configuration: string): Promise<PrometheusServer> {
  const program = findProgram('prometheus');
  if (program === null) throw new Error('prometheus is not installed');
  const folder = mkdtempSync(join(tmpdir(), 'assent-prometheus-'));
  writeFileSync(join(folder, 'prometheus.yml'), configuration);
  const port = await freePort();
  const url = `http://127.0.0.1:${port}`;
  const options = [
    `--config.file=${folder}/prometheus.yml`,
    `--storage.tsdb.path=${folder}/data`,
    `--web.listen-address=127.0.0.1:${port}`,
  ];
  const server = new LaunchedProcess(program, options, { name: 'prometheus' });
  await server.untilOk(`${url}/-/ready`);
  return {
    url,
    stop: async () => {
      await server.kill();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

/** Runs a query over a time range, as a panel does. Times in seconds since the epoch. */
export async function queryRange(url: string, query: string, range: { start: number; end: number; step: number }): Promise<QueryAnswer> {
  const { start, end, step } = range;
  const body = new URLSearchParams({ query, start: String(start), end: String(end), step: String(step) });
  return (await (await fetch(`${url}/api/v1/query_range`, { method: 'POST', body })).json()) as QueryAnswer;
}
