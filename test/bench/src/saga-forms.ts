/** A coordinator and its participants for two steps that do nothing, in each of the ways in which a saga can be written. */
import { type Contenders, looping } from './contest.js';
import type { Ground } from './ground.js';
import { codeSaga, inlineSaga, sagaOf, transactionWork, twoStepSaga } from './load/index.js';
import { startProgram } from './processes.js';

const KEY = `whsec_${Buffer.alloc(32, 1).toString('base64')}`;
const SLOW_CALL_MS = 200;
export const SLOW_LOAD = 1_000;

/** In `remote`, a function calls steps over HTTP. `slow` has listed steps whose calls take 200 ms. */
export type Form = 'inline' | 'remote' | 'listed' | 'slow';

/** `build` is the folder `dist` of the coordinator and of the function with remote steps, by default this one. */
export async function startSagaForms(ground: Ground, build?: string): Promise<Contenders<Form>> {
  const noop = ground.started(await startProgram('no-op-participant', (port) => [port], build));
  const sagas = ground.started(await startProgram('saga-service', (port) => [port, KEY]));
  const slow = await ground.scriptedParticipant();
  await slow.behave({ status: 204, delayMs: SLOW_CALL_MS });
  const env = { ASSENT_PARTICIPANT_KEYS: `sagas=${KEY}`, ASSENT_PARTICIPANT_CONCURRENCY: `slow=${SLOW_LOAD}`, ASSENT_LOG_LEVEL: 'warn' };
  const participants = { noop: noop.baseUrl, sagas: sagas.baseUrl, slow: slow.baseUrl };
  const { baseUrl } = await ground.coordinator((await ground.database()).url, participants, { env, build });
  const sending = (body: string) => looping(transactionWork(ground.pool(baseUrl), body));
  const slowSteps = ['stock', 'charge'].map((id) => ({ id, contract: `slow.${id}`, payload: {} }));
  return { inline: sending(inlineSaga), remote: sending(codeSaga), listed: sending(twoStepSaga), slow: sending(sagaOf(slowSteps, 'list')) };
}
