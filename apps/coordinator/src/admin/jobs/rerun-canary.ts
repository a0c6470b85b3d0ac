/** Judges the sagas that the canary of a `rerun` job has started, so that the job stops if the cause of the aborts is still there. */
import { EngineError } from '@assent/engine';
import { abortKindOf, HANDLER_THREW, type TransactionView } from '@assent/protocol';
import type { ActionService } from '../actions/action.service.js';

type Reader = Pick<ActionService, 'viewOf'>;

interface Trouble {
  readonly code: string;
  readonly detail: string;
}

/** Returns `null` if the rerun of the saga `gid` shows no trouble. While it is `early`, a rerun without a decision is `unknown`. */
export async function troubleOfRerun(reader: Reader, gid: string, time: 'early' | 'late'): Promise<Trouble | 'unknown' | null> {
  const rerun = await rerunOf(reader, gid);
  if (rerun === null) return null;
  const kind = abortKindOf(rerun);
  const failedAgain = (how: string) => ({ code: 'failed_again', detail: `It was rerun as ${rerun.gid}, which ${how}.` });
  if (kind === 'error' || kind === 'deadline') return failedAgain(`has aborted again with ${rerun.decision?.reason?.code}`);
  if (rerun.decision !== null) return null;
  if (time === 'early') return 'unknown';
  return keepsThrowing(rerun) ? failedAgain('keeps failing') : null;
}

async function rerunOf(reader: Reader, gid: string): Promise<TransactionView | null> {
  try {
    const { rerunAs } = await reader.viewOf(gid);
    return rerunAs === undefined ? null : await reader.viewOf(rerunAs);
  } catch (error) {
    if (error instanceof EngineError && error.code === 'not_found') return null;
    throw error;
  }
}

function keepsThrowing({ code, branches }: TransactionView): boolean {
  const calls = [code?.call, ...branches.flatMap(({ forward, failure }) => (failure === undefined ? [forward] : []))];
  return calls.some((call) => call?.problem?.code === 'http_500' || call?.problem?.error?.code === HANDLER_THREW);
}
