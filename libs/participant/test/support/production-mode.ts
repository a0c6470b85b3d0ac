/** Runs a suite as in production, where a rule must refuse what it refuses in development. */

/** Call it before the suite starts its services. */
export function useProductionMode(): void {
  const { NODE_ENV } = process.env;
  beforeAll(() => void Object.assign(process.env, { NODE_ENV: 'production' }));
  afterAll(() => void Object.assign(process.env, { NODE_ENV }));
}
