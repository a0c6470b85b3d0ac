/**
 * An initiator with one transaction: it repeats requests with unknown outcome, submits only branches that it saw succeed, or disappears.
 */
import type { AbortRequest, BeginRequest, CommandResult, Engine, EngineError, RegisterResult } from '@assent/engine';
import type { BranchDefinition } from '@assent/protocol';
import type { SimRandom, Timeline } from '../kernel/index.js';
import { CLOSE, ITEM } from '../participant/batch.js';
import type { Service } from '../participant/service.js';
import { COMMAND } from '../participant/subscription.js';
import type { MissedSignals, Promises } from '../truth/index.js';
import type { Api, Reply } from './api.js';
import { Attendant, type AttendantContext } from './attendant.js';
import { FamilyOperator } from './family-operator.js';
import { commitLocally } from './local-committer.js';
import { Operator } from './operator.js';
import type { RequestMaker } from './requests.js';
import type { Variety } from './reservations.js';
import { SIGNALS } from './workflows.js';

/** How often an initiator repeats a request. */
const BEGIN_TIMES = 8;
const COMMAND_TIMES = 10;
const OWN_TRY_TIMES = 4;
const REGISTER_WAIT_MS = 1_500;
/** After this an initiator takes its local transaction for cut off. */
const SEND_WAIT_MS = 3_000;
/** The share of initiators that submit a branch that never ran. */
const LIARS = 0.01;
/** The share of initiators of messages that abort before their local transaction. */
const GIVES_UP = 0.1;
/** The share of transactions with an `Operator`. */
const LOOKED_AFTER = 0.08;
/** Of the transactions with an `Attendant`, the share that has two. */
const TWO_HANDS = 0.4;
/** Of the sagas as code, the share that continues. */
const SUBSCRIBERS = 0.15;
const WAIT_MS = 2_000;

export interface InitiatorContext {
  readonly timeline: Timeline;
  readonly random: SimRandom;
  readonly api: Api;
  readonly maker: RequestMaker;
  readonly promises: Promises;
  readonly missedSignals: MissedSignals;
  readonly services: ReadonlyMap<string, Service>;
  /** Database time, for work that a service starts itself. */
  readonly nowMs: () => number;
  /** The share of messages among the transactions of this world. */
  readonly messages: number;
  /** The share of sagas as code. */
  readonly code: number;
  /** How long start requests say that they will wait. */
  readonly waitMs: number;
  /** The share of sagas and TCC transactions with a lock. */
  readonly locks: number;
  /** The share of XA transactions, and their requests. */
  readonly xa: { readonly share: number; readonly maker: RequestMaker };
  /** The context of an `Attendant`; `null`: none. */
  readonly attendance: Omit<AttendantContext, 'random'> | null;
}

export class Initiator {
  private reservation: BeginRequest | undefined;

  constructor(
    private readonly gid: string,
    private readonly context: InitiatorContext,
  ) {}

  async run(): Promise<void> {
    const { random } = this.context;
    // Separate random streams keep the rest of the run independent of these choices.
    if (random.fork('subscription').chance(this.context.code * SUBSCRIBERS)) return this.subscribe();
    const isLying = random.fork('lies').chance(LIARS);
    const { xa } = this.context;
    const isXa = !isLying && random.fork('xa').chance(xa.share);
    const isSender = !isLying && !isXa && random.fork('two phases').chance(this.context.messages / 2);
    const isCode = !isLying && !isXa && !isSender && random.fork('code').chance(this.context.code);
    const isWorkflow = isCode && random.fork('workflow').chance(0.5);
    const operator = isLying ? null : this.operate(isWorkflow ? 'family' : 'single');
    const attendants = isXa || isSender || isCode ? null : this.attend();
    if (isSender) await this.send();
    else if (isWorkflow) await Promise.all([this.leaveItToTheCoordinator(this.context.maker.workflow(this.gid)), this.signal()]);
    else if (isCode) await this.leaveItToTheCoordinator(this.context.maker.codeSaga(this.gid));
    else await (isLying ? this.lie() : isXa ? this.leaveItToTheCoordinator(xa.maker.xa(this.gid)) : this.act());
    await operator;
    await attendants;
  }

  /** Starts a saga with tries, on which operators may act. */
  async reserve(variety: Variety): Promise<void> {
    const { api, maker, random, attendance } = this.context;
    this.reservation = this.perhapsLocked(maker.reservation(this.gid, variety));
    const operators = attendance === null ? this.operate('family') : this.attend();
    await this.begin(this.reservation);
    await api.pause(random.between(0, 300));
    await (random.chance(0.15) ? this.abort() : this.wait());
    await operators;
  }

  /** Repeats the start of that saga until a node accepts it. */
  async sendAgain(): Promise<void> {
    for (let time = 0; this.reservation !== undefined && time < BEGIN_TIMES; time += 1) if (await this.begin(this.reservation)) return;
  }

  /** Lets a local transaction decide, while others may abort. Sometimes the method swallows the failure of a try, or does not await one. */
  async checkOut(): Promise<void> {
    const { api, maker, random, services, nowMs } = this.context;
    if (!(await this.begin(maker.initiated(this.gid)))) return;
    const others = [this.operate('single'), random.chance(0.3) ? api.pause(random.between(0, 600)).then(() => this.abort()) : null];
    const succeeded: string[] = [];
    for (const id of ['r1', 'r2'].slice(random.int(0, 1))) if (await this.join(maker.registration(id))) succeeded.push(id);
    if (random.chance(0.15)) void this.join(maker.registration('stray'));
    await commitLocally(this.gid, succeeded, {
      ...{ api, random, nowMs, service: random.pick([...services.values()]) },
      register: async (pivot) => (await this.register(pivot)).kind === 'answered',
      submit: (branches) => this.submit(branches),
      abort: () => this.abort(),
    });
    for (const other of others) await other;
  }

  /** Joins the queue of an overloaded lock. */
  async queue(): Promise<void> {
    await this.begin(this.context.maker.crowded(this.gid));
  }

  /** Sends bursts of items to a batch, and usually closes it before the last of them. */
  async fillBatch(): Promise<void> {
    const { api, maker, promises, random } = this.context;
    if (!(await this.begin(maker.workflow(this.gid, 'batch')))) return;
    const closesAt = random.int(2, 8);
    for (let number = 0; number < 7; number += 1) {
      if (number === 0 || random.chance(0.2)) await api.pause(random.between(20, 200));
      const signal = { id: `s${number}`, name: number === closesAt ? CLOSE : ITEM, payload: '{}', by: 'local' };
      const onAnswer = ({ view }: CommandResult) => promises.signalled(this.gid, signal.id, view);
      await api.persist(
        { name: `${this.gid} signal ${signal.id}`, ask: (engine) => engine.signal(this.gid, signal), onAnswer },
        COMMAND_TIMES,
      );
    }
  }

  private operate(kind: 'family' | 'single'): Promise<void> | null {
    const { api, promises, nowMs } = this.context;
    const context = { api, promises, nowMs, random: this.context.random.fork('operator') };
    if (kind === 'family') return context.random.chance(0.4) ? new FamilyOperator(this.gid, context).run() : null;
    return context.random.chance(LOOKED_AFTER) ? new Operator(this.gid, context).run() : null;
  }

  /** Sends commands to the first gid of a chain, some of them twice, while its sagas hand over to each other. */
  private async subscribe(): Promise<void> {
    const { api, maker, promises, random } = this.context;
    if (!(await this.begin(maker.workflow(this.gid, 'subscription')))) return;
    for (const id of ['c1', 'c2', 'c3', 'c2', 'c4', 'c3']) {
      await api.pause(random.between(0, 300));
      const signal = { id, name: COMMAND, payload: JSON.stringify({ id }), by: 'local' };
      const onAnswer = ({ view }: CommandResult) => promises.commanded(this.gid, id, view);
      await api.persist({ name: `${this.gid} signal ${id}`, ask: (engine) => engine.signal(this.gid, signal), onAnswer }, COMMAND_TIMES);
    }
    await this.wait();
  }

  /** Signals arrive at any node and any time: before the begin, before or after their wait, and after the end. */
  private async signal(): Promise<void> {
    const { api, promises, missedSignals } = this.context;
    const random = this.context.random.fork('signals');
    for (const id of ['first', 'second', 'third']) {
      await api.pause(random.between(0, 400));
      const signal = { id, name: random.pick(SIGNALS), payload: '{}', by: 'local' };
      const onAnswer = ({ view }: CommandResult) => promises.signalled(this.gid, id, view);
      const onRefusal = ({ code, view }: EngineError) => {
        if (code === 'signal_refused') missedSignals.refused(view!, signal);
      };
      const ask = (engine: Engine) => engine.signal(this.gid, signal);
      await api.persist({ name: `${this.gid} signal ${id}`, ask, onAnswer, onRefusal }, COMMAND_TIMES);
    }
  }

  /** One operator, or two at the same time. */
  private async attend(): Promise<void> {
    const { attendance, random } = this.context;
    if (attendance === null) return;
    const streams = [random.fork('by hand'), random.fork('by another hand')];
    const present = streams.slice(0, random.fork('hands').chance(TWO_HANDS) ? 2 : 1);
    await Promise.all(present.map((own) => new Attendant(this.gid, { ...attendance, random: own }).run()));
  }

  private async act(): Promise<void> {
    const { random, maker } = this.context;
    const kind = random.fraction();
    if (random.fork('message').chance(this.context.messages)) await this.leaveItToTheCoordinator(maker.message(this.gid));
    else if (kind < 0.45) await this.leaveItToTheCoordinator(maker.saga(this.gid));
    else if (kind < 0.65) await this.leaveItToTheCoordinator(maker.tcc(this.gid));
    else await this.drive(maker.initiated(this.gid));
  }

  private perhapsLocked(request: BeginRequest): BeginRequest {
    const random = this.context.random.fork('lock');
    if (!['saga', 'tcc'].includes(request.definition.pattern) || !random.chance(this.context.locks)) return request;
    const lock = { name: random.pick(['one', 'one', 'other']), ifHeld: random.chance(0.2) ? 'reject' : 'wait' } as const;
    return { ...request, definition: { ...request.definition, lock } };
  }

  private async leaveItToTheCoordinator(plain: BeginRequest): Promise<void> {
    const request = this.perhapsLocked(plain);
    const { random, maker } = this.context;
    if (random.chance(0.05)) void this.begin(maker.conflicting(request));
    if (random.chance(0.08)) void this.begin(request);
    if (!(await this.begin(request))) return;
    if (random.chance(0.15)) {
      await this.context.api.pause(random.between(0, 600));
      await this.abort();
    }
    if (random.chance(0.1)) await this.begin(request);
    if (random.chance(0.6)) await this.wait();
  }

  private async drive(request: BeginRequest): Promise<void> {
    const { random } = this.context;
    if (!(await this.begin(request))) return;
    const branches = Array.from({ length: random.int(1, 3) }, (_, index) => this.context.maker.registration(`r${index + 1}`));
    if (!(await this.joinAll(branches))) {
      if (random.chance(0.7)) await this.abort();
      return;
    }
    const succeeded = branches.map(({ id }) => id);
    const choice = random.fraction();
    if (choice < 0.08) return;
    if (choice < 0.2) await this.abort();
    else await this.submit(succeeded);
    if (random.chance(0.4)) await this.wait();
    if (random.chance(0.1)) await this.submit(succeeded);
    if (random.chance(0.05)) await this.abort();
  }

  /** A two-phase message. Its initiator may die at any point, or abort while a stalled instance goes on; only the local transaction counts. */
  private async send(): Promise<void> {
    const { api, maker, promises, random, services } = this.context;
    const name = random.pick([...services.keys()]);
    if (!(await this.begin(maker.twoPhaseMessage(this.gid, name))) || random.chance(0.1)) return;
    if (random.fork('nothing was done').chance(GIVES_UP)) {
      await this.abort('nothing was done');
      return;
    }
    if (random.chance(0.2)) void this.abortMessage();
    await api.pause(random.between(0, 500));
    // From now on a check-back may commit it.
    promises.submits(this.gid);
    const unknown = api.pause(SEND_WAIT_MS).then(() => 'unknown' as const);
    const end = await Promise.race([services.get(name)!.send(this.gid), unknown]);
    if (random.chance(0.3)) return;
    if (end !== 'committed') {
      await this.abortMessage();
      return;
    }
    const onAnswer = ({ view }: CommandResult) => promises.decided(this.gid, 'commit', view);
    const ask = (engine: Engine) => engine.submit(this.gid, { branches: null, by: 'local' });
    await api.persist({ name: `${this.gid} submit`, ask, onAnswer }, COMMAND_TIMES);
  }

  /** Each abort makes the coordinator ask again, even if the policy permits no further attempt. */
  private abortMessage(): Promise<void> {
    this.context.promises.renews(this.gid);
    return this.abort();
  }

  /** Submits a branch that its own service never ran. The barrier refuses to commit it, so an operator has to resolve it. */
  private async lie(): Promise<void> {
    const { maker } = this.context;
    if (!(await this.begin(maker.initiated(this.gid, 'parking')))) return;
    const branch = { ...maker.registration('r1'), run: 'self' as const };
    const registered = await this.register(branch);
    if (registered.kind === 'answered') await this.submit([branch.id]);
  }

  /** One after the other, or all at once. True if all succeeded. */
  private async joinAll(branches: readonly BranchDefinition[]): Promise<boolean> {
    if (this.context.random.chance(0.25)) return (await Promise.all(branches.map((branch) => this.join(branch)))).every(Boolean);
    for (const branch of branches) if (!(await this.join(branch))) return false;
    return true;
  }

  /** Registers a branch and awaits its try. True if the initiator knows that it succeeded. */
  private async join(branch: BranchDefinition): Promise<boolean> {
    const registered = await this.register(branch);
    if (registered.kind !== 'answered') return false;
    return branch.run === 'self' ? this.tryOwn(branch) : registered.value.forward?.outcome === 'succeeded';
  }

  private register(branch: BranchDefinition): Promise<Reply<RegisterResult>> {
    const { api, promises } = this.context;
    return api.persist(
      {
        name: `${this.gid} register ${branch.id}`,
        ask: (engine) => engine.register(this.gid, { branch, waitMs: REGISTER_WAIT_MS }),
        onAnswer: ({ view }) => promises.registered(this.gid, branch.id, view),
      },
      COMMAND_TIMES,
    );
  }

  /** The registering service runs its try itself, behind its own barrier. */
  private async tryOwn(branch: BranchDefinition): Promise<boolean> {
    const { services, api, random } = this.context;
    const contract = 'contract' in branch.endpoint ? branch.endpoint.contract : '';
    const service = services.get(contract.split('.')[0]!)!;
    const call = {
      ...{ gid: this.gid, branch: branch.id, op: 'try' as const, attempt: 1, endpoint: branch.endpoint, payload: branch.payload },
      ...{ timeoutMs: 1_000, begunAtMs: this.context.nowMs() },
    };
    for (let time = 0; time < OWN_TRY_TIMES; time += 1) {
      const outcome = await new Promise<string>((resolve) => service.receive(call, ({ kind }) => resolve(kind)));
      if (outcome === 'succeeded' || outcome === 'rejected') return outcome === 'succeeded';
      await api.pause(random.between(50, 600));
    }
    return false;
  }

  private async begin(request: BeginRequest): Promise<boolean> {
    const { api, promises, waitMs } = this.context;
    const reply = await api.persist(
      {
        name: `${this.gid} begin`,
        ask: (engine) => engine.begin({ ...request, waitMs }),
        onAnswer: ({ view }) => promises.begun(this.gid, request.contentHash, view),
      },
      BEGIN_TIMES,
    );
    return reply.kind === 'answered';
  }

  private async submit(branches: readonly string[]): Promise<void> {
    const { api, promises, random } = this.context;
    const onAnswer = ({ view }: CommandResult) => promises.decided(this.gid, 'commit', view);
    promises.submits(this.gid);
    if (random.chance(0.06)) {
      const others = branches.length > 1 && random.chance(0.5) ? branches.slice(1) : [...branches, 'nobody'];
      await api.once({
        name: `${this.gid} submit others`,
        ask: (engine) => engine.submit(this.gid, { branches: others, by: 'local' }),
        onAnswer: (result) => {
          if (result.kind === 'done') promises.submittedOthers(this.gid);
          onAnswer(result);
        },
      });
    }
    const name = `${this.gid} submit ${branches.join(' ')}`;
    await api.persist({ name, ask: (engine) => engine.submit(this.gid, { branches, by: 'local' }), onAnswer }, COMMAND_TIMES);
  }

  /** `nothing was done`: the initiator of a message answers the question whether it has committed, and need not be asked. */
  private async abort(state: 'nothing was done' | 'unknown' = 'unknown'): Promise<void> {
    const { api, promises } = this.context;
    const isDecided = state === 'nothing was done';
    const reason = { code: 'aborted_by_request', message: 'the initiator changed its mind', by: 'local' };
    const why: AbortRequest = isDecided ? { ...reason, answersCheck: true } : reason;
    await api.persist(
      {
        name: `${this.gid} abort`,
        ask: (engine) => engine.abort(this.gid, why),
        // The initiator of an undecided message is asked first.
        onAnswer: ({ view }) =>
          view.pattern === 'message' && !isDecided ? promises.shown(view) : promises.decided(view.gid, 'abort', view),
      },
      COMMAND_TIMES,
    );
  }

  private async wait(): Promise<void> {
    const { api, promises, random } = this.context;
    const until = random.pick(['decided', 'final'] as const);
    await api.once({
      name: `${this.gid} wait ${until}`,
      ask: (engine) => engine.wait(this.gid, { until, timeoutMs: WAIT_MS }),
      onAnswer: (view) => promises.shown(view),
    });
  }
}
