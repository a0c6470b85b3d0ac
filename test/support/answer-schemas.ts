/** Compares answers of a coordinator with its OpenAPI document, so that the document stays true. */
import { Ajv, type SchemaObject, type ValidateFunction } from 'ajv';
import { routes } from '../../apps/coordinator/src/features.js';
import { openApiDocument } from '../../apps/coordinator/src/rest/documentation.js';

type Content = Readonly<Record<string, { readonly schema?: SchemaObject }>>;
type Operation = { readonly responses: Readonly<Record<string, { readonly content?: Content }>> };

const document = openApiDocument(routes);
/** Each suite compiles the schemas again, and uses them only a few times. */
const QUICK_COMPILATION = { inlineRefs: false, code: { optimize: false } };
const ajv = new Ajv({ allowUnionTypes: true, allErrors: true, strictTypes: false, ...QUICK_COMPILATION });
ajv.addFormat('date-time', (text) => !Number.isNaN(Date.parse(text)));
ajv.addFormat('line', true);
for (const [name, schema] of Object.entries(document.components?.schemas ?? {})) ajv.addSchema(closed(schema), name);

/** The most specific path first: `/v1/audit/head` before `/v1/audit/{id}`. */
const paths = Object.entries(document.paths as unknown as Readonly<Record<string, Readonly<Record<string, Operation>>>>)
  .map(([path, operations]) => ({ path, pattern: new RegExp(`^${path.replaceAll(/\{[^}]+\}/g, '[^/]+')}$`), operations }))
  .sort((one, other) => one.path.split('{').length - other.path.split('{').length);

const validators = new Map<SchemaObject, ValidateFunction>();

/** How an answer differs from the document; empty for addresses that no coordinator serves. */
export function differencesIn(method: string, address: string, status: number, body: unknown): readonly string[] {
  const found = paths.find(({ pattern }) => pattern.test(address.split('?')[0] ?? ''));
  const operation = found?.operations[method.toLowerCase()];
  if (operation === undefined) return [];
  const answer = operation.responses[status];
  if (answer === undefined) return [`The document has no status ${status}`];
  const schema = Object.values(answer.content ?? {})[0]?.schema;
  if (schema === undefined) return [];
  const validate = validators.get(schema) ?? ajv.compile(closed(schema));
  validators.set(schema, validate);
  return validate(body)
    ? []
    : (validate.errors ?? []).map((error) => `${error.instancePath} ${error.message} ${JSON.stringify(error.params)}`);
}

/** The same schema without fields that it does not name. */
function closed(schema: SchemaObject): SchemaObject {
  return JSON.parse(JSON.stringify(schema), (name, part: SchemaObject | string) => {
    // A schema is known by its name alone.
    if (name === '$ref') return (part as string).split('/').at(-1);
    const isObject = typeof part === 'object' && part !== null && typeof part.properties === 'object' && Array.isArray(part.required);
    return isObject ? { additionalProperties: false, ...part } : part;
  }) as SchemaObject;
}
