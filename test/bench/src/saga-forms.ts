/** A coordinator and its participants for steps that do nothing, in each of the ways in which a transaction can be written. */
import { type Contenders, looping } from './contest.js';
import type { Database, Ground } from './ground.js';
import { sagaOf, serviceSaga, transactionWork, twoStepSaga } from './load/index.js';
import { type Running, startProgram } from './processes.js';
import { credentialsOf, productionFor } from './production.js';

const KEY = `whsec_${Buffer.alloc(32, 1).toString('base64')}`;
const SLOW_CALL_MS = 200;
export const SLOW_LOAD = 1_000;

/**
 * `inline` and `remote` are the functions of `saga-service.ts`. `listed` calls the participant that does nothing, and
 * `slow` has listed steps whose calls take 200 ms.
 */
export type Form = 'inline' | 'remote' | 'listed' | 'slow';

/** Whether the services opt in to batches. */
export type Calls = 'batches' | 'single';

/** The variables of a coordinator that calls `saga-service.ts`. */
export const SAGA_SERVICE_ENV = { ASSENT_PARTICIPANT_KEYS: `sagas=${KEY}`, ASSENT_LOG_LEVEL: 'warn' };

export async function startSagaService(ground: Ground, calls: Calls, build?: string): Promise<Running> {
  return startSagaServiceOn(ground, await ground.mariadbDatabase(), calls, build);
}

export async function startSagaServiceOn(ground: Ground, { url }: Database, calls: Calls, build?: string): Promise<Running> {
  return ground.started(await startProgram('saga-service', (port) => [port, KEY, url, calls], build));
}

/** `build` is the folder `dist` of the coordinator and the library. */
export async function startSagaForms(ground: Ground, build?: string): Promise<Contenders<Form>> {
  const noop = ground.started(await startProgram('no-op-participant', (port) => [port], build));
  const sagas = await startSagaService(ground, 'single', build);
  const slow = await ground.scriptedParticipant();
  await slow.behave({ delayMs: SLOW_CALL_MS });
  const env = { ...SAGA_SERVICE_ENV, ...productionFor(['bench']), ASSENT_PARTICIPANT_CONCURRENCY: `slow=${SLOW_LOAD}` };
  const participants = { noop: noop.baseUrl, sagas: sagas.baseUrl, slow: slow.baseUrl };
  const { baseUrl } = await ground.coordinator((await ground.database()).url, participants, { env, build });
  const sending = (body: string) => looping(transactionWork(ground.pool(baseUrl), body, 'committed', credentialsOf('bench')));
  const slowSteps = ['stock', 'charge'].map((id) => ({ id, contract: `slow.${id}`, payload: {} }));
  return {
    inline: sending(serviceSaga('inline')),
    remote: sending(serviceSaga('remote')),
    listed: sending(twoStepSaga),
    slow: sending(sagaOf(slowSteps)),
  };
}
