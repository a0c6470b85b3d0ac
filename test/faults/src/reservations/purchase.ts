/** What the scenario `reservations` and its order service exchange. */
import type { OrderRequest } from '../load/index.js';

export interface Purchase extends Pick<OrderRequest, 'account' | 'lines'> {
  readonly amount: number;
  readonly customer: 'approves' | 'declines' | 'forgets';
  readonly stockBy: 'saga' | 'child';
}

/** A start of the step after the pivot, with the number of services that had committed their confirm by then. */
export interface Shipment {
  readonly gid: string;
  readonly confirms: number;
}

/** The file of the shipments, which survives a kill. */
export const SHIPMENTS = 'shipments.jsonl';
/** The id of the step that starts the child. */
export const CHILD = 'stock';
