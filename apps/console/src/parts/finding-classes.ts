/** The classes of findings in words, for the pages of a participant and of a transaction. */

/** `repair` describes the coordinator's automatic repair, and is `null` if an operator must correct the data. */
export const FINDING_CLASSES: Readonly<Record<string, { readonly title: string; readonly repair: string | null }>> = {
  unconfirmed: { title: 'Committed, but only reserved', repair: 'resends the confirmation' },
  unreleased: { title: 'Aborted, but still reserved', repair: 'resends the cancellation' },
  not_undone: { title: 'Aborted, but not undone', repair: 'resends the compensation' },
  missing: { title: 'Committed, but missing', repair: 'resends the whole branch' },
  contradiction: { title: 'Finished with the opposite outcome', repair: null },
  unknown: { title: 'Unknown to the coordinator', repair: null },
  total_differs: { title: 'Total differs from another participant', repair: null },
  lost_call: { title: 'Acknowledged, but lost', repair: null },
  not_repeated: { title: 'Lost, and could not be repeated', repair: null },
  result_changed: { title: 'Repeated with another result', repair: null },
  left_paused: { title: 'Left paused by a recovery', repair: null },
};
