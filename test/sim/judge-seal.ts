/** The coordinator's own check of a participant's answer to a seal, so that the simulator also tests it. */
import { verdictOf } from '@assent/engine';
import type { JudgeSeal } from './simulator/index.js';

export const judgeSeal: JudgeSeal = (sealing, op, outcome) => verdictOf(sealing, op, outcome).objection?.code ?? null;
