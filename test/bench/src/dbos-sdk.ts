/** The part of DBOS's SDK that the benchmark uses. */

export const DBOS_PACKAGE = '@dbos-inc/dbos-sdk@5.3.0';

export interface Dbos {
  setConfig(configuration: { readonly name: string; readonly systemDatabaseUrl: string; readonly logLevel: string }): void;
  registerWorkflow<Work>(work: Work, options: { readonly name: string }): Work;
  runStep<Result>(step: () => Promise<Result>, options: { readonly name: string; readonly retriesAllowed?: boolean }): Promise<Result>;
  withNextWorkflowID<Result>(id: string, work: () => Promise<Result>): Promise<Result>;
  launch(): Promise<void>;
}
