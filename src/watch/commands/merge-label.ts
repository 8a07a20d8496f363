/** The label `peer:merge` is a standing approval for what a bot pushes to its own pull request. This file is pure. */
import { loginOf } from '../../forge/tracker.ts';
import { type Command, isMergeLabel } from './command.ts';
import { isMergeCommand } from './syntax/grammar.ts';
import type { Timeline } from './timeline.ts';

/** A person may set the label on any bot's pull request, and a bot only on its own. */
export const mayCarryMergeLabel = ({ by }: Command, botAuthor: string | null): boolean =>
  botAuthor !== null && (!by?.isBot || loginOf({ login: by.login, isBot: botAuthor.endsWith('[bot]') }) === botAuthor);

/**
 * Returns the event that has set the label, however old it is. Returns null if the label is gone, if the mesh has refused
 * it, or if a bot has put it back after a person removed it.
 */
export function findMergeLabel({ commands, forbidden }: Timeline): Command | null {
  const events = [...commands, ...forbidden]
    .filter((command) => isMergeLabel(command) || command.type === 'drop-merge')
    .sort((a, b) => a.at - b.at);
  const last = events.at(-1);
  if (last?.type !== 'merge' || last.answer !== undefined || !commands.includes(last)) return null;
  const isWithdrawn =
    events.findLast((event) => !event.by?.isBot && (event.type === 'drop-merge' || commands.includes(event)))?.type ===
    'drop-merge';
  return isWithdrawn ? null : last;
}

/** A person's removal of the merge label, or a person's approval of a bot's pull request. */
export interface UpdateDecision {
  readonly type: 'veto' | 'approval';
  readonly pull: number;
  readonly at: number;
}

/** Everybody who can remove the label can veto. Only an accepted label or `/peer merge` counts as an approval. */
export function listUpdateDecisions({ commands, forbidden }: Timeline): readonly UpdateDecision[] {
  const vetoes = [...commands, ...forbidden].filter(({ type }) => type === 'drop-merge');
  const approvals = commands.filter(
    (one) => one.type === 'merge' && one.answer === undefined && (isMergeLabel(one) || isMergeCommand(one.text)),
  );
  return [...vetoes, ...approvals]
    .filter(({ by }) => !by?.isBot)
    .map(({ type, issue, at }) => ({ type: type === 'merge' ? 'approval' : 'veto', pull: issue, at }));
}
