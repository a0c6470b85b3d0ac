/** No request can contain text that forges a second line in the audit log, a timeline or a log. */
import { routes } from '../../features.js';
import { ApiError } from '../errors.js';
import { validator } from './requests.js';

interface Schema {
  readonly type?: string | readonly string[];
  readonly pattern?: string;
  readonly format?: string;
  readonly enum?: readonly unknown[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
}

/** Every string in a schema, with its path. */
function textsOf(schema: Schema, place: string): readonly (readonly [string, Schema])[] {
  const own = [schema.type].flat().includes('string') ? [[place, schema] as const] : [];
  const inside = Object.entries(schema.properties ?? {}).flatMap(([name, property]) => textsOf(property, `${place}/${name}`));
  return [...own, ...inside, ...(schema.items === undefined ? [] : textsOf(schema.items, `${place}/*`))];
}

/** The code of `GET /v1/transactions` checks queries, each command of a shared request is checked by its route, and signing keys are never shown. */
const CHECKED_ELSEWHERE = /^createJob\/query\/|^runCommands\/|\/signingKey$/;

const texts = routes
  .flatMap(({ name, body }) => (body === undefined ? [] : textsOf(body, name)))
  .filter(([place]) => !CHECKED_ELSEWHERE.test(place));

const odd = [
  ...['a\nb', 'a\u001b[2Kb', 'a\u0085b', 'a\u2028b', 'a\u202eb', 'a\u2066b', ' ', '\u3000', '\u200b'],
  ...['a\u{e0041}b', '\u{e0041}', '\u{e0100}', '\ufe0f\u200d'],
];

it.each(texts)('%s rejects hidden and blank text', (_place, { pattern = '', format, enum: values }) => {
  if (values !== undefined) return;
  const read = validator({ type: 'string', pattern, ...(format === undefined ? {} : { format }) });
  for (const text of odd) expect(() => read(text)).toThrow(ApiError);
});
