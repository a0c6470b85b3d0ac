/** The orders of `own-writes.ts` through services on MongoDB and on MySQL, while every process is killed and the primary changes. */
import { MongoSet } from '../../../support/mongodb.js';
import { KILLS, MongoStack, servers } from '../own-writes/index.js';
import { runIn } from './own-writes.js';
import { type Scenario, whyMissing } from './scenario.js';

/** As the guide advises, so that a killed service blocks its documents only briefly. */
const LIFETIME_SECONDS = 10;

export const mongodb: Scenario = {
  name: 'mongodb',
  title: 'Repeated orders run through services on MongoDB and MySQL, while processes are killed and the primary steps down and dies',
  unable: () => whyMissing('mysql', 'mongodb', 'mongoose'),
  async run(scale) {
    const server = await servers.mysql.start();
    const set = await MongoSet.start({ members: 3, parameters: { transactionLifetimeLimitSeconds: LIFETIME_SECONDS } });
    const stack = new MongoStack(server, set);
    const all = KILLS.filter((kill) => !('moment' in kill) || stack.moments.includes(kill.moment));
    // A short run kills each kind of process once.
    const kills = scale < 1 ? all.filter(({ victim }, at) => all.findIndex((kill) => kill.victim === victim) === at) : all;
    const ofPrimary = [stack.stepDown, stack.killPrimary];
    const plan = scale < 1 ? [...ofPrimary, ...kills] : kills.flatMap((kill, at) => (at % 3 === 0 ? [ofPrimary[at % 2]!, kill] : [kill]));
    return runIn(stack, scale, plan).finally(() => stack.stop());
  },
};
