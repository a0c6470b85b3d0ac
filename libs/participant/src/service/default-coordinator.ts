/** Chooses the database of an embedded coordinator for which the application names none, as with `coordinator: true`. */
import type { EmbeddedOptions } from '@assent/embedded';
import { OptionError } from '@assent/protocol';
import { type DefaultCoordinator, isProduction } from './options.js';
import type { PostgresSettings, Storage } from './ports.js';

const FILE = '.assent/coordinator.sqlite';
const REMEDY = "Set coordinator: { database: 'postgres://user:password@host/database' }";

/** If the URL has one of these parameters, `pg` ignores the option `ssl`. */
const TLS_PARAMETERS = ['sslmode', 'ssl', 'sslrootcert', 'sslcert', 'sslkey'];

/** Throws `OptionError` if there is no safe default. */
export function withDefaultDatabase(given: DefaultCoordinator, storage: Pick<Storage, 'postgresSettings'>, owner: string): EmbeddedOptions {
  const options = given === true ? {} : given;
  const { variables = {} } = options;
  if (variables.ASSENT_DATABASE_URL) return { ...options, database: variables.ASSENT_DATABASE_URL };
  if (storage.postgresSettings !== undefined) {
    const refuse = (cause: string): never => {
      throw new OptionError(`${owner}: the coordinator cannot use the application's PostgreSQL settings, because ${cause}. ${REMEDY}.`);
    };
    return { ...options, database: urlOf(storage.postgresSettings() ?? refuse('the pool does not reveal them'), refuse) };
  }
  if (isProduction() || isProduction(variables))
    throw new OptionError(
      `${owner}: in production, the coordinator does not default to the file ${FILE}, which a deployment may discard with its unfinished transactions. ${REMEDY}, or a mysql: URL, or sqlite:<path> on a persistent disk.`,
    );
  return { ...options, database: `sqlite:${FILE}`, variables: { ...variables, ASSENT_MODE: variables.ASSENT_MODE ?? 'development' } };
}

type Refuse = (cause: string) => never;

/** Writes the options of a `pg` pool as a URL. Both sides fill in the rest from the `PG*` variables. */
function urlOf(settings: PostgresSettings, refuse: Refuse): string {
  if (settings.stream !== undefined) refuse('they have a custom stream');
  const url = settings.connectionString || urlOfFields(settings, refuse);
  const [, base, query] = /^(postgres(?:ql)?:\/\/[^?]*)\??(.*)$/s.exec(url) ?? refuse('their URL does not start with postgres://');
  const parameters = new URLSearchParams(query);
  // In a URL for Prisma, this is the schema of the application's own tables.
  parameters.delete('schema');
  // `pg` checks the certificate and the host name in these modes, so the coordinator must not do less.
  if (/^(?:require|verify-ca)$/.test(parameters.get('sslmode') ?? '') && parameters.get('uselibpqcompat') !== 'true')
    parameters.set('sslmode', 'verify-full');
  if (settings.ssl !== undefined && !TLS_PARAMETERS.some((name) => parameters.has(name)))
    parameters.set('sslmode', modeOf(settings.ssl, refuse));
  const { options, sslnegotiation, enableChannelBinding } = settings;
  for (const [name, value] of Object.entries({ options, sslnegotiation, channel_binding: enableChannelBinding && 'require' }))
    if (value && !parameters.has(name)) parameters.set(name, value);
  return `${base}?${parameters.toString()}`;
}

function urlOfFields({ host, port, user, password, database = '' }: PostgresSettings, refuse: Refuse): string {
  if (typeof password === 'function') return refuse('their password is a function');
  const fields = Object.entries({ host, port, user, password }).flatMap(([name, value]) =>
    value ? `${name}=${encodeURIComponent(value)}` : [],
  );
  return `postgres:///${encodeURIComponent(database)}?${fields.join('&')}`;
}

function modeOf(ssl: PostgresSettings['ssl'], refuse: Refuse): string {
  if (!ssl) return 'disable';
  if (typeof ssl !== 'object') return ssl === 'no-verify' ? ssl : 'verify-full';
  // `require` is an option of Sequelize that is often copied, and has no effect.
  const other = Object.getOwnPropertyNames(ssl).find(
    (name) => !['rejectUnauthorized', 'require'].includes(name) && ssl[name] !== undefined,
  );
  if (other !== undefined) refuse(`they have ssl.${other}, and a URL can only name files, in sslrootcert, sslcert and sslkey`);
  return ssl.rejectUnauthorized === false ? 'no-verify' : 'verify-full';
}
