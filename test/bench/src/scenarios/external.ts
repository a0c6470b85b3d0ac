/** What `external: true` costs: a transaction of one TCC branch whose handlers do nothing, from its start until its confirm has ended. */
import { alternately, failuresOf } from '../closed-loop.js';
import { tccOf, transactionWork } from '../load/index.js';
import { startProgram } from '../processes.js';
import { roundsAt } from '../settings.js';
import { FULL_LOAD, type Scenario } from './scenario.js';

const KEY = `whsec_${Buffer.alloc(32, 4).toString('base64')}`;

export const externalBranch: Scenario = {
  name: 'external',
  title: 'a TCC branch with empty handlers as an external branch, against the same branch as an ordinary one',
  async run({ ground, settings, figures }) {
    const { url } = await ground.mariadbDatabase();
    const payment = ground.started(await startProgram('external-service', (port) => [port, KEY, url]));
    const env = { ASSENT_PARTICIPANT_KEYS: `payment=${KEY}`, ASSENT_LOG_LEVEL: 'warn' };
    const { baseUrl } = await ground.coordinator((await ground.database()).url, { payment: payment.baseUrl }, { env });
    const works = ['ordinary', 'external'].map((kind) => transactionWork(ground.pool(baseUrl), tccOf(`payment.${kind}`)));
    // The rounds under load come first, because they warm the processes up for the lone transactions too.
    for (const inFlight of [FULL_LOAD, 1]) {
      const [ordinary = [], external = []] = await alternately(works, { ...settings, ...roundsAt(inFlight, settings) }, inFlight);
      const prefix = `external.${inFlight}`;
      for (const [kind, rounds] of Object.entries({ ordinary, external })) {
        const [rates, times] = [rounds.map(({ perSecond }) => perSecond), rounds.map(({ p50Ms }) => p50Ms)];
        figures.add(`${prefix}.${kind}.tx_per_s`, 'per second', rates);
        figures.add(`${prefix}.${kind}.p50_ms`, 'ms', times);
      }
      const ratios = external.map(({ perSecond }, round) => perSecond / ordinary[round]!.perSecond);
      figures.add(`${prefix}.ratio`, 'ratio', ratios);
      figures.add(`${prefix}.failures`, 'count', failuresOf([...ordinary, ...external]));
    }
  },
};
