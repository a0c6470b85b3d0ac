/** The conformance tests of each shipped adapter. The full matrix repeats them on the adapter's second server. */
import { describeInMatrix } from '../support/databases.js';
import { adapters } from './support/adapters.js';
import { describeConformance } from './support/stack.js';

for (const adapter of adapters) {
  const isFirst = adapter === adapters.find(({ name }) => name === adapter.name);
  if (isFirst) describeConformance(adapter);
  else describeInMatrix('a second server', () => describeConformance(adapter));
}
