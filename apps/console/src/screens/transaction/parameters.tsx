/** Makes form fields for the parameters of an operator action from its JSON schema, and reads the values that the user has entered. */
import { Fragment, useState } from 'react';
import { useLive } from '../../data/live.js';
import { ServerProblem } from '../../data/server.js';
import type { ActionChoice, Page, Policy, Transaction, Wait } from '../../data/types.js';
import { branchName } from '../../parts/branch-name.js';
import { fieldList, fieldText } from '../../parts/field-text.js';
import { ChoiceField, WHOLE_NUMBER } from '../../parts/fields.js';
import { roundedNumber } from '../../parts/json.js';
import { EveryDoubt } from './doubts.js';
import { OutcomeField, RepairAdvice, type Target } from './resolution.js';

/** The part of JSON Schema that parameters use. */
interface ParameterSchema {
  readonly type?: string | readonly string[];
  readonly description?: string;
  readonly pattern?: string;
}

interface ParametersSchema {
  readonly properties?: Readonly<Record<string, ParameterSchema>>;
  readonly required?: readonly string[];
}

export function ParameterFields({ choice, tx }: { readonly choice: ActionChoice; readonly tx: Transaction }) {
  const { properties = {}, required = [] }: ParametersSchema = choice.parameters;
  // The field for the branch also sets `op`: each choice is a branch with an operation. Without `targets` there is nothing to choose.
  const names = Object.keys(properties).filter((name) => name !== 'op' && !(name === 'branch' && choice.targets === undefined));
  const { targets = [], forceTargets = [] } = choice;
  const [target, choose] = useState<Target | undefined>(targets.length === 1 ? targets[0] : undefined);
  const needsForce = forceTargets.some(({ branch }) => branch === target?.branch);
  return names.map((name) => {
    const isRequired = required.includes(name);
    if (name === 'branch') return <TargetField key={name} targets={targets} isRequired={isRequired} tx={tx} choose={choose} />;
    if (name === 'accept') return <EveryDoubt key={name} doubts={choice.doubts ?? []} />;
    if (name !== 'outcome') return <Field key={name} name={name} schema={properties[name]!} isRequired={isRequired} tx={tx} />;
    if (targets.length > 1 && target === undefined) return null;
    // The key clears the answer when the question changes.
    return (
      <Fragment key={`outcome of ${target?.branch}`}>
        {needsForce && <RepairAdvice tx={tx} target={target} />}
        <OutcomeField tx={tx} target={target} />
      </Fragment>
    );
  });
}

interface FieldProps {
  readonly name: string;
  readonly schema: ParameterSchema;
  readonly isRequired: boolean;
  /** The form takes the names of branches, signals and sleeps from it. */
  readonly tx: Transaction;
}

function Field({ name, schema, isRequired, tx }: FieldProps) {
  const waits = tx.waitsFor ?? [];
  const { type, pattern } = schema;
  // The descriptions are written in Markdown, for the reference of the API.
  const description = schema.description?.replaceAll('`', '');
  if (name === 'policy') return <PolicyField />;
  if (name === 'sleep') return <SleepField sleeps={waits.filter(({ kind }) => kind === 'sleep')} />;
  const offered = name === 'name' ? waits.flatMap((wait) => wait.name ?? []) : [];
  const title = name.charAt(0).toUpperCase() + name.slice(1);
  if (type === 'boolean')
    return (
      <label>
        <input type="checkbox" name={name} /> {description ?? title}
      </label>
    );
  if (type === 'object' || name === 'result')
    return (
      <label className="field">
        {title}
        <textarea name={name} rows={name === 'result' ? 2 : 5} required={isRequired} spellCheck={false} placeholder="{ }" />
        <small>{description}</small>
      </label>
    );
  // In an HTML `pattern` attribute, a "-" at the end of a character class must be escaped.
  return (
    <label className="field">
      {title}
      <input
        name={name}
        required={isRequired}
        pattern={pattern?.replaceAll('-]', String.raw`\-]`)}
        defaultValue={offered.length === 1 ? offered[0] : undefined}
        {...(type === 'integer' && WHOLE_NUMBER)}
      />
      {offered.length > 1 && <small>The saga waits for: {offered.join(', ')}</small>}
      <small>{description}</small>
    </label>
  );
}

function SleepField({ sleeps }: { readonly sleeps: readonly Wait[] }) {
  if (sleeps.length < 2) return null;
  return <ChoiceField label="Sleep" name="sleep" choices={Object.fromEntries(sleeps.map(({ id }) => [id, id]))} />;
}

interface TargetFieldProps extends Pick<FieldProps, 'isRequired' | 'tx'> {
  readonly targets: readonly Target[];
  readonly choose: (target: Target | undefined) => void;
}

const optionOf = ({ branch, op }: Target) => `${branch} ${op ?? ''}`;

function TargetField({ targets, isRequired, tx, choose }: TargetFieldProps) {
  return (
    <label className="field">
      Branch
      <select
        name="branch"
        required={isRequired}
        onChange={({ currentTarget }) => choose(targets.find((one) => optionOf(one) === currentTarget.value))}
      >
        {!isRequired && <option value="">all</option>}
        {isRequired && targets.length > 1 && <option value="">Choose…</option>}
        {targets.map(({ branch, op }) => (
          <option key={optionOf({ branch, op })} value={optionOf({ branch, op })}>
            {op === undefined ? branchName(tx, branch) : `${branchName(tx, branch)}: ${op}`}
          </option>
        ))}
      </select>
    </label>
  );
}

function PolicyField() {
  const policies = useLive<Page<Policy>>('v1/policies', null).data?.items ?? [];
  const usable = policies.filter(({ retired }) => !retired).map(({ name, version }) => `${name} v${version}`);
  return <ChoiceField label="Policy" name="policy" choices={Object.fromEntries(usable.map((policy) => [policy, policy]))} />;
}

/** Converts the form's values to the action's parameters. Throws `ServerProblem` for invalid JSON, or a number that would be rounded. */
export function parametersOf(choice: ActionChoice, values: FormData): object {
  const { properties = {} }: ParametersSchema = choice.parameters;
  const given = Object.entries(properties).flatMap(([name, { type }]): readonly (readonly [string, unknown])[] => {
    if (type === 'array') return [[name, fieldList(values, name)]];
    const text = fieldText(values, name);
    if (text === '') return [];
    if (name === 'branch') return targetOf(text, 'op' in properties && choice.targets !== undefined);
    if (name === 'policy') return [[name, policyOf(text)]];
    if (type === 'boolean') return [[name, true]];
    if (type === 'integer') return [[name, Number(text)]];
    return [[name, type === 'object' || name === 'result' ? parsed(text) : text]];
  });
  return Object.fromEntries(given);
}

function targetOf(text: string, takesOp: boolean): readonly (readonly [string, string])[] {
  const [branch = '', op = ''] = text.split(' ');
  return takesOp && op !== ''
    ? [
        ['branch', branch],
        ['op', op],
      ]
    : [['branch', branch]];
}

function policyOf(text: string): object {
  const end = text.lastIndexOf(' v');
  return { name: text.slice(0, end), version: Number(text.slice(end + 2)) };
}

/** Parses JSON, and rejects numbers that JavaScript would round. */
function parsed(text: string): unknown {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    throw new ServerProblem(400, '', 'This is not valid JSON', (error as Error).message);
  }
  const rounded = roundedNumber(text);
  if (rounded === undefined) return value;
  throw new ServerProblem(400, '', 'A number would lose precision', `${rounded} would become ${Number(rounded)}. Write it as text.`);
}
