/** The table in a confirmation dialog that shows each affected value before and after the change. */
import { Icon } from './icon.js';

export type Effect = ValueChange | Remark;

export interface ValueChange {
  /** What changes, such as `Policy` or the id of a branch. */
  readonly what: string;
  readonly before: string;
  readonly after: string;
}

/** A row with a sentence, which needs the whole width. */
interface Remark {
  readonly what: string;
  readonly remark: string;
}

/** Describes what happens to a transaction's calls, depending on whether an operator has paused it. */
export const pauseWords = ({ paused }: { readonly paused: boolean }) => (paused ? 'held back' : 'sent when due');

export function Effects({ effects }: { readonly effects: readonly Effect[] }) {
  if (effects.length === 0) return null;
  return (
    <table className="effect">
      <tbody>
        {effects.map((effect) => (
          <tr key={JSON.stringify(effect)}>{'remark' in effect ? <RemarkCell {...effect} /> : <ChangeCells {...effect} />}</tr>
        ))}
      </tbody>
    </table>
  );
}

function RemarkCell({ what, remark }: Remark) {
  return (
    <td colSpan={4}>
      <b>{what}</b> {remark}
    </td>
  );
}

function ChangeCells({ what, before, after }: ValueChange) {
  return (
    <>
      <th scope="row">{what}</th>
      <td>{before}</td>
      <td>
        <Icon shape="next" />
      </td>
      <td>
        <b>{after}</b>
      </td>
    </>
  );
}
