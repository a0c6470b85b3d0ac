/** Computes the score of a part from its tested mutants, and words the report. */

/** The statuses that the report lists. A timeout counts as a detection, but on an overloaded machine it can hide a survivor. */
const LISTED = { Survived: 'survived', NoCoverage: 'not covered', Timeout: 'timed out', RuntimeError: 'not judged' };
const MAX_CODE_LENGTH = 100;

/** `sample.mjs` reports the other mutants as compile errors. */
export function isInSample({ status }) {
  return status !== 'Ignored' && status !== 'CompileError';
}

/** As in Stryker's own score, a mutant that has crashed the test runner counts neither way. */
export function judge(name, floor, mutants) {
  const count = (...statuses) => mutants.filter(({ status }) => statuses.includes(status)).length;
  const detected = count('Killed', 'Timeout');
  const judged = detected + count('Survived', 'NoCoverage');
  const score = judged === 0 ? 0 : Math.floor((100 * detected) / judged);
  const passes = score >= floor;
  const verdict = passes ? `the floor is ${floor} %` : `BELOW THE FLOOR of ${floor} %`;
  const details = mutants
    .filter(({ status }) => status in LISTED)
    .sort((a, b) => a.file.localeCompare(b.file) || a.line - b.line)
    .map(({ status, file, line, original, replacement }) =>
      [`${file}:${line} ${LISTED[status]}`, `  - ${shortened(original)}`, `  + ${shortened(replacement)}`].join('\n'),
    );
  return { passes, details, summary: `${name}: ${score} % (${detected} of ${judged} mutants detected), ${verdict}` };
}

function shortened(code) {
  const line = code.replaceAll(/\s+/g, ' ');
  return line.length > MAX_CODE_LENGTH ? `${line.slice(0, MAX_CODE_LENGTH)}...` : line;
}
