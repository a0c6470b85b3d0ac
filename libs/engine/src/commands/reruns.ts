/**
 * The operator action `rerun` (docs/design.md#reruns). It starts the new saga first, and then links the aborted one to it. The new gid is
 * derived from the newest saga with the same name and key, so that concurrent reruns compete for one row, and only one of them starts.
 */
import { type Definition, deadlineMsOf, type Policy, rerunDefinitionOf, rerunGidAfter, stepsLeftInEffect } from '@assent/protocol';
import { type BeginRequest, EngineError, type EngineErrorCode } from '../api.js';
import { outcomeUnknown } from '../driver/index.js';
import type { EngineOptions } from '../options.js';
import { drivableByAll } from '../requests.js';
import { everyTransaction, type SearchPorts, type SearchPosition } from '../transaction-search.js';
import type { StoredTransaction, TransactionStore } from '../transaction-store.js';
import { effectOf } from './action-effect.js';
import { type CommandPorts, type Commands, MAX_TRIES } from './commands.js';
import { type ActionRefusal, auditRowOf, derivedId, type OperatorAction, readActionAudit } from './operator-action.js';
import type { ActionResult, OperatorActions } from './operator-actions.js';
import { type ActionPreview, type Choice, type CurrentState, previewOf } from './previews.js';

export interface RerunPorts extends Pick<CommandPorts, 'driver' | 'policies' | 'time'>, SearchPorts {
  readonly store: Pick<TransactionStore, 'read' | 'findAudit' | 'rowBytes'>;
  readonly options: Pick<EngineOptions, 'maxSteps'>;
  readonly oldestVersion: () => number;
  readonly commands: Pick<Commands, 'begin'>;
  readonly single: OperatorActions;
}

/** What the other sagas with the same name and key allow. `started`: an interrupted or concurrent action has already started the rerun. */
type Verdict = { readonly kind: 'free' | 'started'; readonly gid: string } | { readonly kind: 'refused'; readonly refusal: ActionRefusal };

type Namesake = Pick<StoredTransaction, 'gid' | 'status' | 'mixed' | 'createdAtMs' | 'definition'>;

/** The content hash of all reruns. No request has it, so a start request is never mistaken for a duplicate of a rerun. */
const RERUN_HASH = 'e'.repeat(64);
const [PAGE, MAX_PAGES] = [100, 20];

export class Reruns {
  constructor(private readonly ports: RerunPorts) {}

  async preview(state: CurrentState, action: OperatorAction): Promise<ActionPreview> {
    return (await this.examine(state, action)).preview;
  }

  /** The entry in the list of actions, which only a transaction with a decision to abort has. */
  async choicesOf(state: CurrentState): Promise<readonly Choice[]> {
    if (state.stored.decision?.kind !== 'abort') return [];
    const anonymous = { id: '', spec: { kind: 'rerun' }, by: '', reason: '', ifVersion: null, metadata: {} } as const;
    const { refusal, unchanged, effect } = await this.preview(state, anonymous);
    if (unchanged === null) return [{ kind: 'rerun', targets: [], refusal, effect }];
    return [{ kind: 'rerun', targets: [], refusal: { code: 'already_so', detail: unchanged }, effect: null }];
  }

  async run(gid: string, action: OperatorAction): Promise<ActionResult> {
    const { store, single } = this.ports;
    if ((await readActionAudit(store, [action.id])).size > 0) return single.run(gid, action);
    for (let tries = 0; tries < MAX_TRIES; tries += 1) {
      const state = await single.currentState(gid);
      const { verdict } = await this.examine(state, action);
      if (verdict.kind === 'refused') throw await this.refuse(state, action, verdict.refusal);
      if (verdict.kind === 'started' || (await this.start(state, verdict.gid, action)))
        return single.run(gid, { ...action, spec: { kind: 'rerun', as: verdict.gid }, ifVersion: null });
    }
    throw outcomeUnknown(gid);
  }

  /** Judges the stored state, because an abort that is only in memory can still be lost. */
  private async examine(state: CurrentState, action: OperatorAction): Promise<{ preview: ActionPreview; verdict: Verdict }> {
    const { store, time } = this.ports;
    const { stored } = state;
    const own = previewOf({ ...state, tx: stored }, action, time.nowMs(), store);
    const { rerunAs, code } = stored.definition;
    if (own.refusal !== null) return { preview: own, verdict: { kind: 'refused', refusal: own.refusal } };
    if (rerunAs !== undefined) return { preview: own, verdict: { kind: 'started', gid: rerunAs } };
    const verdict = await this.verdictOn(state);
    if (verdict.kind === 'refused') return { preview: { ...own, refusal: verdict.refusal, after: null, effect: null }, verdict };
    const policy = await this.policyOf(state);
    const rerun = {
      ...stepsLeftInEffect(stored),
      policy: policy.name,
      deadlineMs: deadlineMsOf({ definition: stored.definition, policy }),
      signals: [...new Set(code?.signals?.map(({ name }) => name))],
      hasKey: stored.businessKey !== null,
    };
    return { preview: { ...own, effect: { ...effectOf(stored, stored, time.nowMs()), rerun } }, verdict };
  }

  private async verdictOn(state: CurrentState): Promise<Verdict> {
    const { store } = this.ports;
    const { gid, definition } = state.stored;
    // The time in memory may be more precise than the stored one.
    const own = await store.read(gid);
    if (own === null) throw new EngineError('not_found', `There is no transaction ${gid}.`, { gid });
    const found = await this.namesakesSince(own);
    if (found === null) return superseded(`The sagas with the name and key of ${gid} cannot all be checked. Rerun the newest one.`);
    const chain = definition.code?.chain;
    const newer = found.filter((other) => ![gid, chain?.first, chain?.previous].includes(other.gid));
    // A rerun is found by its gid even if it has just started, or has lost its key through erasure.
    let next = rerunGidAfter(found[0] ?? own);
    for (let row = await store.read(next); row !== null; row = await store.read(next)) {
      if (rerunSourceOf(row) !== undefined) newer.push(row);
      next = rerunGidAfter(row);
    }
    for (const other of newer.filter((one) => one.gid.startsWith('rerun-'))) {
      const row = other.definition === '' ? await store.read(other.gid) : other;
      if (row !== null && rerunSourceOf(row) === gid) return { kind: 'started', gid: other.gid };
    }
    const rival = newer.find(({ status, mixed }) => status !== 'aborted' || mixed);
    if (rival === undefined) return { kind: 'free', gid: next };
    const outcome = rival.status === 'aborted' ? 'has a mixed outcome' : `is ${rival.status}`;
    return superseded(`The newer transaction ${rival.gid} has the same name and key as ${gid}, and ${outcome}.`);
  }

  /** The transactions with this name and key that did not start earlier, newest first. `null` if they cannot all be read. */
  private async namesakesSince({ name, businessKey, createdAtMs }: StoredTransaction): Promise<readonly Namesake[] | null> {
    const { search } = this.ports;
    if (businessKey === null) return [];
    const filter = { ...everyTransaction, name, businessKey, createdFromMs: createdAtMs };
    const found: Namesake[] = [];
    let after: SearchPosition | null = null;
    for (let pages = 0; search !== undefined && pages < MAX_PAGES; pages += 1) {
      const page = await search.page({ filter, order: 'newest', after, limit: PAGE });
      found.push(...page.items);
      if (page.next === null) return found;
      after = page.next;
    }
    return null;
  }

  /** The latest version of the saga's policy, as for any new saga, or its own version if the policy has been retired. */
  private async policyOf({ stored: { policy } }: CurrentState): Promise<Policy> {
    const latest = await this.ports.policies.latest(policy.name);
    return latest === null || latest.isRetired === true ? policy : latest;
  }

  /** Starts the new saga, with an audit row in the same write. Returns false if another transaction has taken the gid. */
  private async start(state: CurrentState, gid: string, action: OperatorAction): Promise<boolean> {
    const { commands, driver, oldestVersion, options, time } = this.ports;
    const { gid: rerunOf, name, businessKey, createdBy } = state.stored;
    const definition = rerunDefinitionOf(state.stored, await this.policyOf(state));
    const recorded = { ...action, id: derivedId(action.id, gid, 0), metadata: { rerunOf, ...action.metadata } };
    const audit = { ...auditRowOf(gid, recorded, { outcome: 'done', version: 0 }, time.nowMs()), action: 'start-rerun' };
    const request: BeginRequest = { gid, name, businessKey, createdBy, contentHash: RERUN_HASH, definition, audit };
    try {
      return (await commands.begin(drivableByAll(request, oldestVersion(), options.maxSteps))).view.rerunOf === rerunOf;
    } catch (error) {
      if (!(error instanceof EngineError) || error.code !== 'gid_conflict') throw error;
      // The next check reads the store, which the other transaction may not have reached yet.
      const other = driver.find(gid);
      if (other?.durable === null) await driver.expectations.expect(other, 0);
      return false;
    }
  }

  private async refuse({ storedView: view }: CurrentState, action: OperatorAction, refusal: ActionRefusal): Promise<EngineError> {
    await this.ports.single.auditRefusal(view.gid, { ...action, action: 'rerun', refusal });
    return new EngineError(refusal.code as EngineErrorCode, refusal.detail, { gid: view.gid, view });
  }
}

function rerunSourceOf({ definition }: Namesake): string | undefined {
  return (JSON.parse(definition) as Definition).rerunOf;
}

function superseded(detail: string): Verdict {
  return { kind: 'refused', refusal: { code: 'superseded', detail } };
}
