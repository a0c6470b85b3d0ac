/**
 * Generated programs give the same tables with and without conflicts, or an error and no change. Their closures change outer variables and
 * loaded entities, and their handlers change their payloads, none of which a rollback restores.
 */
import { AssentClient } from '@assent/client';
import type { EntityManager } from 'typeorm';
import { describeOn, mariadbFirst, sqlites } from '../../../../test/support/databases.js';
import { SeededRandom } from '../../../../test/support/random.js';
import { itForSeeds } from '../../../../test/support/seeds.js';
import { useCheckout } from '../../test/support/checkout.js';
import { conflictFunction, LOSE_CONFLICT } from '../../test/support/closure-suite.js';
import { type OpenDatabase, openOn } from '../../test/support/data-sources.js';
import { ignore, Note, Shelf } from '../../test/support/scripted-service.js';
import { type BranchContext, Cancel, Confirm, TccBranch, Try } from '../index.js';

const SEEDS = Array.from({ length: 60 }, (_, index) => index + 1);

/** What survives a rollback: a closure's outer variables and entities, or a handler's payload. */
interface Memory {
  quantity: number;
  readonly lines: { count: number }[];
  readonly entity: Shelf;
}

type Step = (manager: EntityManager, memory: Memory) => unknown;

const CARELESS = {
  multiply: (_manager, memory) => (memory.quantity *= 6),
  append: (_manager, { lines }) => lines.push({ count: lines.length + 1 }),
  changeLine: (_manager, { lines }) => (lines[0]!.count += 5),
  changeEntity(manager, { entity, quantity }) {
    entity.units -= quantity;
    return manager.save(Shelf, entity);
  },
} satisfies Record<string, Step>;

const CAREFUL = {
  async loadAndSave(manager, { quantity }) {
    const tea = await manager.findOneByOrFail(Shelf, { sku: 'tea' });
    await manager.save(Shelf, { ...tea, units: tea.units + quantity });
  },
  update: (manager, { lines }) => manager.increment(Shelf, { sku: 'tea' }, 'units', lines[0]!.count),
  insert: async (manager, { lines }) => manager.insert(Note, { name: `${await manager.count(Note)} ${JSON.stringify(lines)}` }),
} satisfies Record<string, Step>;

const STEPS: Readonly<Record<string, Step>> = { ...CARELESS, ...CAREFUL };

interface Program {
  readonly form: 'commitWith' | 'run' | 'try' | 'confirm';
  readonly retry: boolean | undefined;
  readonly steps: readonly string[];
  /** For each of the first runs, the step after which it loses a conflict. */
  readonly conflicts: readonly number[];
  readonly reaction: keyof typeof REACTIONS;
}

const REACTIONS = {
  passes: (error: Error) => Promise.reject(error),
  wraps: (cause: unknown) => Promise.reject(new Error('Could not save', { cause })),
  swallows: ignore,
};

function generate(seed: number): Program {
  const random = new SeededRandom(seed);
  const form = random.pick(['commitWith', 'commitWith', 'run', 'run', 'try', 'confirm'] as const);
  const retry = form === 'commitWith' || form === 'run' ? random.pick([undefined, undefined, true]) : undefined;
  const drawn = Array.from({ length: 1 + random.below(4) }, () => random.pick(Object.keys(retry ? CAREFUL : STEPS)));
  const steps = [...drawn, ...Object.keys(CAREFUL)];
  const conflicts = Array.from({ length: random.pick([1, 1, 2]) }, () => random.below(steps.length));
  return { form, retry, steps, conflicts, reaction: random.pick(['passes', 'wraps', 'swallows'] as const) };
}

type Body = (manager: EntityManager, memory: Memory) => Promise<void>;
const bodies: { try?: Body; confirm?: Body } = {};

@TccBranch('theatre.generated')
class GeneratedBranch {
  @Try()
  async reserve(payload: Memory, { manager }: BranchContext): Promise<void> {
    await bodies.try?.(manager, payload);
  }

  @Confirm()
  async sell(payload: Memory, { manager }: BranchContext): Promise<void> {
    await bodies.confirm?.(manager, payload);
  }

  @Cancel()
  release(): void {}
}

/** SQLite has no conflicts within a transaction, except that another process may lock the file. */
function loseOnSqlite(): Promise<never> {
  return Promise.reject(Object.assign(new Error('database is locked'), { driverError: { code: 'SQLITE_BUSY' } }));
}

function usePrograms(open: OpenDatabase, database: string) {
  const { order, service, coordinator } = useCheckout(open, {}, { providers: [GeneratedBranch] });
  beforeAll(() => database === 'sqlite' || service.dataSource.query(conflictFunction(database === 'postgres')));
  const tables = async () => ({ units: await service.units(), notes: await service.names() });

  function bodyOf({ steps, conflicts, reaction }: Program): Body {
    const left = [...conflicts];
    return async (manager, memory) => {
      const at = left.shift();
      for (const [index, name] of steps.entries()) {
        await STEPS[name]!(manager, memory);
        if (index === at) await (database === 'sqlite' ? loseOnSqlite() : manager.query(LOSE_CONFLICT).catch(REACTIONS[reaction]));
      }
    };
  }

  async function call(program: Program): Promise<unknown> {
    const { form, retry } = program;
    const memory = { quantity: 2, lines: [{ count: 1 }], entity: await service.shelves.findOneByOrFail({ sku: 'tea' }) };
    const body = bodyOf(program);
    const work = (manager: EntityManager) => body(manager, memory);
    if (form === 'commitWith') return order(work, {}, { retry });
    if (form === 'run') return service.transactions.run(work, { retry });
    Object.assign(bodies, { try: undefined, confirm: undefined, [form]: body });
    const assent = service.app.get(AssentClient);
    const method = () => assent.try('theatre.generated', memory).then(() => service.transactions.commitWith(async () => true));
    return assent.globalTransaction('checkout', method);
  }

  return async (program: Program) => {
    await service.reset();
    await coordinator.reset();
    const [{ status }] = await Promise.allSettled([call(program)]);
    await coordinator.settle();
    return { status, ...(await tables()) };
  };
}

describeOn([sqlites, mariadbFirst], 'generated programs', (dbms) => {
  const play = usePrograms(openOn(dbms), dbms.type);

  itForSeeds(
    { always: 20, inMatrix: SEEDS.length },
    'give the same tables with and without conflicts, or an error (seed %i)',
    async (seed) => {
      const program = generate(seed);
      const calm = await play({ ...program, conflicts: [] });
      const disturbed = await play(program);
      const runsOnce = (program.form === 'commitWith' || program.form === 'run') && program.retry === undefined;
      expect(calm.status).toBe('fulfilled');
      expect({ program, ...disturbed }).toEqual({ program, ...(runsOnce ? { status: 'rejected', units: 10, notes: [] } : calm) });
    },
  );
});
