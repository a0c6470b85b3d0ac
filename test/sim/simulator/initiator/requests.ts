/** Creates the begins of a run: sagas of every shape, both kinds of TCC, XA, and messages. */
import type { BeginRequest } from '@assent/engine';
import type { BranchDefinition, Definition } from '@assent/protocol';
import type { SimRandom } from '../kernel/index.js';
import type { CheckoutPlan, Steps } from '../participant/checkout.js';
import type { Order } from '../participant/shop.js';
import { ReservationMaker, type Variety } from './reservations.js';
import type { Shelves } from './workflows.js';
import { WorkflowMaker } from './workflows.js';

const MAX_QUANTITY = 3;
const DELAY_MS = [100, 4_000] as const;
const NAP_MS = [0, 1_500] as const;
/** The share of transactions with the favourite policy, if there is one. */
const FAVOURED = 0.75;

export class RequestMaker {
  constructor(
    protected readonly random: SimRandom,
    private readonly shelves: Shelves,
    /** The policy of most transactions; `null`: all are equally likely. */
    private readonly favourite: string | null,
  ) {}

  saga(gid: string): BeginRequest {
    const { random } = this;
    const branches = Array.from({ length: random.int(1, 4) }, (_, index) => this.branch(`s${index + 1}`));
    const shape = random.pick(['chain', 'chain', 'graph', 'parallel', 'pivot'] as const);
    const shaped =
      shape === 'pivot' ? this.withPivot(branches) : branches.map((branch, index) => this.placed(branch, index, branches, shape));
    return requestOf(gid, {
      pattern: 'saga',
      driver: 'coordinator',
      policy: this.policy(['quick', 'hasty', 'slow', 'endless', 'parking']),
      stepwise: random.chance(0.25),
      branches: shaped.map((branch) => (!branch.pivot && random.chance(0.12) ? { ...branch, compensate: 'none' } : branch)),
    });
  }

  /** A saga whose steps a function names: one after the other, or several at once, sometimes with a sleep or a pivot. */
  codeSaga(gid: string): BeginRequest {
    const { random } = this;
    const isSequence = random.chance(0.6);
    const answers = Array.from({ length: random.int(1, 4) }, (_, index): Steps => {
      if (random.chance(0.15)) return { [`nap${index}`]: { sleepMs: Math.round(random.between(...NAP_MS)) } };
      const ids = isSequence ? ['a'] : ['a', 'b', 'c'].slice(0, random.int(1, 3));
      return Object.assign({}, ...ids.map((id) => this.named(`${id}${index}`))) as Steps;
    });
    const pivot = random.chance(0.3) ? random.int(0, answers.length - 1) : -1;
    const plan: CheckoutPlan = {
      answers: answers.with(Math.max(0, pivot), pivot < 0 ? answers[0]! : this.named('pivot', { pivot: true })),
      spares: {
        ...Object.fromEntries(answers.map((_, index) => [`a${index}`, this.named(`spare${index}`)])),
        pivot: this.named('another', { pivot: true }),
      },
      mood: random.chance(0.2) ? 'answers at random' : 'follows its plan',
    };
    const endpoint = { contract: `${random.pick([...this.shelves.keys()])}.checkout` };
    return requestOf(gid, {
      ...{ pattern: 'saga', driver: 'coordinator', policy: this.policy(['quick', 'hasty', 'slow', 'endless', 'parking']), stepwise: false },
      code: { endpoint, payload: JSON.stringify(plan), notes: [] },
      branches: [],
    });
  }

  /** A saga with parallel chains, timeouts, undos, waits, inline steps and children, one that races and continues, or a batch. */
  workflow(gid: string, kind: 'plan' | 'subscription' | 'batch' = 'plan'): BeginRequest {
    const service = this.random.pick([...this.shelves.keys()]);
    return this.planned(gid, service, new WorkflowMaker(this.random, this.shelves)[kind](service));
  }

  /** A saga that reserves with tries. */
  reservation(gid: string, variety: Variety): BeginRequest {
    const service = this.random.pick([...this.shelves.keys()]);
    return this.planned(gid, service, new ReservationMaker(this.random, this.shelves, `${service}.checkout`, variety).plan());
  }

  private planned(gid: string, service: string, plan: object): BeginRequest {
    return requestOf(gid, {
      ...{ pattern: 'saga', driver: 'coordinator', policy: this.policy(['quick', 'hasty', 'slow', 'endless', 'parking']), stepwise: false },
      code: { endpoint: { contract: `${service}.checkout` }, payload: JSON.stringify(plan), notes: [] },
      branches: [],
    });
  }

  /** A saga of many steps that has little time to wait for its lock. */
  crowded(gid: string): BeginRequest {
    const payload = JSON.stringify({ pool: 'trucks', quantity: 1 } satisfies Order);
    const steps = Array.from({ length: 8 }, (_, index) =>
      this.branch(`s${index + 1}`, { endpoint: { contract: 'shipping.work' }, payload }),
    );
    const lock = { name: 'crowded', ifHeld: 'wait' } as const;
    const policy = this.policy(['quick']);
    return requestOf(gid, {
      pattern: 'saga',
      driver: 'coordinator',
      policy,
      stepwise: true,
      deadlineMs: 700,
      lock,
      branches: chained(steps),
    });
  }

  private named(id: string, more: object = {}): Steps {
    const { endpoint, payload } = this.branch(id);
    return { [id]: { ...endpoint, payload: JSON.parse(payload) as object, ...more } };
  }

  tcc(gid: string): BeginRequest {
    const { random } = this;
    const branches = Array.from({ length: random.int(1, 3) }, (_, index) => this.branch(`t${index + 1}`));
    const isOrdered = random.chance(0.3);
    return requestOf(gid, {
      ...{ pattern: 'tcc', driver: 'coordinator', policy: this.tccPolicy(), stepwise: false },
      branches: isOrdered ? chained(branches) : branches,
    });
  }

  /** An XA transaction: its branches may lock the same rows as others in another order. */
  xa(gid: string): BeginRequest {
    const branches = Array.from({ length: this.random.int(1, 3) }, (_, index) => this.branch(`x${index + 1}`));
    return requestOf(gid, { ...{ pattern: 'xa', driver: 'coordinator', policy: this.tccPolicy(), stepwise: false }, branches });
  }

  /** A message that the coordinator drives, in order or to all receivers at once. */
  message(gid: string): BeginRequest {
    const { random } = this;
    const branches = Array.from({ length: random.int(1, 3) }, (_, index) => this.branch(`m${index + 1}`));
    const delay = random.chance(0.3) ? { delayMs: Math.round(random.between(...DELAY_MS)) } : {};
    return requestOf(gid, {
      ...{ pattern: 'message', driver: 'coordinator', policy: this.policy(['quick', 'endless', 'parking']), stepwise: false, ...delay },
      branches: random.chance(0.3) ? chained(branches) : branches,
    });
  }

  /** A message that is delivered if the local transaction of this service commits. */
  twoPhaseMessage(gid: string, service: string): BeginRequest {
    const branches = Array.from({ length: this.random.int(1, 2) }, (_, index) => this.branch(`m${index + 1}`));
    const policy = this.policy(['quick', 'slow']);
    const checkBack = { contract: `${service}.check` };
    return requestOf(gid, { pattern: 'message', driver: 'initiator', policy, stepwise: false, checkBack, branches });
  }

  /** A TCC to which its initiator registers branches. */
  initiated(gid: string, policy?: string): BeginRequest {
    const named = policy === undefined ? this.tccPolicy() : { name: policy, version: 1 };
    return requestOf(gid, { pattern: 'tcc', driver: 'initiator', policy: named, stepwise: false, branches: [] });
  }

  /** The same gid with other content. */
  conflicting({ gid }: BeginRequest): BeginRequest {
    return this.tcc(gid);
  }

  registration(id: string): BranchDefinition {
    return this.branch(id, { hash: `hash of ${id}`, run: this.random.chance(0.4) ? 'self' : 'coordinator' });
  }

  private branch(id: string, differing: Partial<BranchDefinition> = {}): BranchDefinition {
    const { random } = this;
    const service = random.pick([...this.shelves.keys()]);
    const order: Order = { pool: random.pick(this.shelves.get(service)!), quantity: random.int(1, MAX_QUANTITY) };
    const plain: BranchDefinition = {
      id,
      endpoint: { contract: `${service}.work` },
      payload: JSON.stringify(order),
      after: [],
      compensate: 'default',
      pivot: false,
      run: 'coordinator',
    };
    return { ...plain, ...differing };
  }

  private placed(
    branch: BranchDefinition,
    index: number,
    all: readonly BranchDefinition[],
    shape: 'chain' | 'graph' | 'parallel',
  ): BranchDefinition {
    if (index === 0 || shape === 'parallel') return branch;
    if (shape === 'chain') return { ...branch, after: [all[index - 1]!.id] };
    return {
      ...branch,
      after: all
        .slice(0, index)
        .filter(() => this.random.chance(0.5))
        .map(({ id }) => id),
    };
  }

  /** A chain with one pivot at any position. */
  private withPivot(branches: readonly BranchDefinition[]): readonly BranchDefinition[] {
    const pivot = this.random.int(0, branches.length - 1);
    return chained(branches).map((branch, index) => (index === pivot ? { ...branch, pivot: true } : branch));
  }

  private policy(names: readonly string[]): Definition['policy'] {
    const drawn = this.random.pick(names);
    const isFavoured = this.favourite !== null && this.random.chance(FAVOURED);
    return { name: isFavoured ? this.favourite : drawn, version: 1 };
  }

  private tccPolicy(): Definition['policy'] {
    return this.policy(['quick', 'hasty', 'slow', 'parking']);
  }
}

function chained(branches: readonly BranchDefinition[]): readonly BranchDefinition[] {
  return branches.map((branch, index) => (index === 0 ? branch : { ...branch, after: [branches[index - 1]!.id] }));
}

export function requestOf(gid: string, definition: Definition): BeginRequest {
  return { gid, name: 'order', businessKey: null, createdBy: 'local', contentHash: hashOf(JSON.stringify(definition)), definition };
}

/** 64 hex digits that depend on the text; only equality matters. */
function hashOf(text: string): string {
  let hash = 0x811c9dc5;
  for (let index = 0; index < text.length; index += 1) hash = Math.imul(hash ^ text.charCodeAt(index), 0x01000193);
  return (hash >>> 0).toString(16).padStart(64, '0');
}
