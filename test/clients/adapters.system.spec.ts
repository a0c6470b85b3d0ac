import { adapters } from './support/adapters.js';
import { describeConformance } from './support/stack.js';

for (const adapter of adapters) describeConformance(adapter);
