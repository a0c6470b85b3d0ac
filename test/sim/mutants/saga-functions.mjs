/** Mutants of the library that runs saga functions. The invariants on generated programs detect them. */
const suite = 'test/sim/sagas/invariants/invariants.system.spec.ts';
const inFile = (file) => ({ file: `libs/saga/src/${file}`, suite });
const lostSteps = inFile('run/lost-steps.ts');
const waits = inFile('run/waits.ts');
const returns = inFile('decide/returns.ts');
const turns = inFile('decide/turns.ts');

/** @type {readonly import('./registry.mjs').Mutant[]} */
export const sagaFunctionMutants = [
  {
    name: 'aborts for a mistake that only the coordinator finds, although the function parks',
    file: 'libs/protocol/src/step/code.ts',
    suite: 'test/sim/sagas/invariants/effects.system.spec.ts',
    original: 'response.parksMistakes ?',
    mutated: 'false ?',
  },
  {
    name: 'lets a race return before its refund',
    ...lostSteps,
    original: 'race.awaited.push(request.id);',
    mutated: '',
  },
  {
    name: 'lets a race return before the refund of a race inside its loser',
    ...lostSteps,
    original: 'else race.awaited.push(id);',
    mutated: '',
  },
  {
    name: 'asks an older coordinator to abandon a step',
    ...lostSteps,
    original: 'rules.allowsAbandoning && ',
    mutated: '',
  },
  {
    name: 'returns the signals that a loser should consume',
    ...waits,
    original: "|| choice === 'return'",
    mutated: '|| choice !== undefined',
  },
  {
    name: 'consumes the signals that a loser should return',
    ...waits,
    original: "|| choice === 'return'",
    mutated: '',
  },
  {
    name: 'does not list the signal of a lost wait as unread',
    ...waits,
    original: '(this.undecided.has(wait) || !this.wasReceived(wait))',
    mutated: 'this.undecided.has(wait)',
  },
  {
    name: "gives a loser's signal to the next wait without a warning",
    ...waits,
    original: '      this.doubtSecondReading(wait, race);\n',
    mutated: '',
  },
  {
    name: "gives a loser's signal to the successor without a warning",
    ...waits,
    original: 'for (const [wait, race] of this.undecided) this.doubtSecondReading(wait, race);',
    mutated: '',
  },
  {
    name: 'runs the callback of a lost wait twice without a warning',
    ...waits,
    original: 'else if (!this.recordOf(wait).freed)',
    mutated: 'else if (this.recordOf(wait).freed)',
  },
  {
    name: 'loses a signal to a helper without a warning',
    ...waits,
    original: 'abandonedWaits.includes(id) && ',
    mutated: 'abandonedWaits.length < 0 && ',
  },
  {
    name: 'continues during a background handler without a warning',
    ...returns,
    original: 'this.awaitedAtHandOver ??= request.id;',
    mutated: '',
  },
  {
    name: 'returns a fallback for a passing error without a warning',
    ...returns,
    original: 'values.doubtFailures();',
    mutated: '',
  },
  {
    name: "lets a schema change a successor's payload without a warning",
    ...inFile('decide/successor.ts'),
    original: 'given === json || isSameDate(given, output)',
    mutated: 'json !== undefined',
  },
  {
    name: 'lets a retry overtake a compensation without a warning',
    ...inFile('decide/overtaking.ts'),
    original: 'retry === undefined || this.isCompensated(first.id)',
    mutated: 'retry === undefined || !first.isChild',
  },
  {
    name: 'delivers a timer before the signals that came in time',
    ...turns,
    original: ' || this.sendsWaitsBefore(entry)',
    mutated: '',
  },
  {
    name: 'records a passing error that has decided a race',
    ...turns,
    original: '!races.hasNewError',
    mutated: 'true',
  },
  {
    name: 'spends the attempts of a saga that strict refuses',
    ...inFile('run/warnings.ts'),
    original: 'return outdated(`strict: ',
    mutated: 'return new Error(`strict: ',
  },
];
