/**
 * The history events on which a rule decides. Sync compares only states, and a long history drops events, so a PC may miss
 * any of them. Add none: what a new rule needs belongs in the state. An approval also needs the plan (`stored/texts.ts`).
 */
export const DecidingEvents = {
  /** The cost of an attempt whose history has lost. It counts against the budget, and its number is not used again. */
  discarded: 'discarded',
  /** The move of this attempt no longer counts against its PC (W4). */
  fitAgain: 'fit-again',
  /** A person has changed the priority. That wins over an earlier label, and the next round inherits it. */
  priority: 'priority',
  /** A result ignores a cancel or a note, and so has a warning (O3). The detail is the reason, or the note's text. */
  cancelOverruled: 'cancel-overruled',
  noteOverruled: 'note-overruled',
  /** A person has sent a note, or has sent it too late. The merge rules count both as requests. */
  note: 'note',
  lateNote: 'note-late',
  /** A repair may have pushed a commit, although its task has no result. */
  publishing: 'publishing',
} as const;
