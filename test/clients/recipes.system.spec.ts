import { recipes } from './support/recipes.js';
import { describeConformance } from './support/stack.js';

// Sequelize reports each failed commit on the console.
beforeAll(() => {
  for (const method of ['log', 'warn'] as const) jest.spyOn(console, method).mockImplementation();
});
afterAll(() => jest.restoreAllMocks());

for (const recipe of recipes) describeConformance(recipe);
