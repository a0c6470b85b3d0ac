/** Mutants of XA branches. */
const participant = 'libs/participant/src';
const onMysql = `${participant}/databases/typeorm/xa/xa-branches.db.spec.ts`;

/** @type {readonly import('./registry.mjs').Mutant[]} */
export const xaMutants = [
  {
    name: 'prepares XA branches in parallel',
    file: 'libs/protocol/src/plan.ts',
    original: 'if (only !== null && index !== only) continue;',
    mutated: '',
  },
  {
    name: 'prepares XA branches in the order in which they are listed',
    file: 'libs/protocol/src/plan.ts',
    original: ' || name < next.name',
    mutated: '',
  },
  {
    name: 'answers before XA PREPARE has returned',
    file: `${participant}/databases/typeorm/xa/mysql-xa.ts`,
    original: '() => this.prepare(session)]',
    mutated: 'async () => void this.prepare(session).catch(() => undefined)]',
    suite: `${participant}/databases/typeorm/xa/xa-boundary.spec.ts`,
  },
  {
    name: 'writes the barrier row outside the XA branch',
    file: `${participant}/core/barrier/barrier.ts`,
    original: ', work), call.op === PREPARE ? call : undefined);',
    mutated:
      ", async (_, forward) => call.op !== PREPARE ? work(_, forward) : this.store.inTransaction(async (own) => ({ end: 'commit', value: await own.work((tx) => work(tx, forward)) }), call)));",
  },
  {
    name: 'takes a missing XA branch for a committed one',
    file: `${participant}/databases/typeorm/xa/xa-barrier.ts`,
    original: '(await this.commit(call))) return',
    mutated: '((await this.commit(call)) || true)) return',
  },
  {
    name: 'leaves no row behind the rollback of a missing XA branch',
    file: `${participant}/databases/typeorm/xa/xa-barrier.ts`,
    original: "if (call.op === 'rollback') await this.database.rollBack(call);",
    mutated: "if (call.op === 'rollback') return this.database.rollBack(call).then(() => ({ kind: 'succeeded', result: null }));",
  },
  {
    name: 'takes a locked row for a finished rollback',
    file: `${participant}/databases/typeorm/xa/xa-barrier.ts`,
    original: 'return this.barrier.answer(call, nothing);',
    mutated:
      "const answer = await this.barrier.answer(call, nothing);\n    return answer.kind === 'busy' ? { kind: 'succeeded', result: null } : answer;",
    // As below.
    suite: onMysql,
  },
  {
    name: 'prepares an XA branch again by rolling the first one back',
    file: `${participant}/databases/typeorm/xa/xa-barrier.ts`,
    original: 'const row = (await this.database.isPrepared(call)) ? await this.database.readUncommitted(call) : null;',
    mutated: 'await this.database.rollBack(call);\n      return this.barrier.answer(call, work);\n      const row = null;',
  },
  {
    name: 'takes an active XA branch for a prepared one',
    file: `${participant}/databases/typeorm/xa/xa-barrier.ts`,
    original: '(await this.database.isPrepared(call)) ? await this.database.readUncommitted(call) : null',
    mutated: 'await this.database.readUncommitted(call)',
    // Only a second process of a participant can meet an active branch; the simulator has one.
    suite: onMysql,
  },
  {
    name: 'waits again for a lock that a prepared branch holds',
    file: `${participant}/core/local/transactions.ts`,
    original: " && this.dialect.name !== 'sqlite' && this.boundary === null)",
    mutated: " && this.dialect.name !== 'sqlite')",
    suite: onMysql,
  },
  {
    name: 'accepts the rollback of a committed XA branch',
    file: `${participant}/core/barrier/barrier.ts`,
    original: "    if (isCommittedXa(first)) return undo(refusal('already_committed'));\n",
    mutated: '',
    suite: onMysql,
  },
  {
    name: 'gives the XA branches of all participants one format id',
    file: `${participant}/databases/typeorm/xa/mysql-xa.ts`,
    original: '.digest().readUInt32BE(0) >>> 1',
    mutated: '.digest().length',
    suite: onMysql,
  },
  {
    name: 'rolls back the XA branch of an unknown transaction',
    file: `${participant}/databases/typeorm/xa/in-doubt-resolver.ts`,
    original: "return this.report(branch, 'the coordinator does not know its transaction');",
    mutated: "return this.end(branch, 'rollback');",
    suite: `${participant}/databases/typeorm/xa/in-doubt-resolver.spec.ts`,
  },
];
