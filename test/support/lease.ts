/**
 * The lease of a node inside Jest, whose process can stall for longer than the default lease while it compiles or collects garbage on a
 * busy machine. The node would then give up its transactions. A suite that tests a takeover sets a shorter one.
 */
export const STALL_PROOF_LEASE_MS = '30000';
