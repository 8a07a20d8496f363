/**
 * `/peer merge` accepts all that stands on a pull request by then. The terminal shows less than the forge, so these rules
 * keep `peer merge` from accepting anything unseen. Each returns a reason, or null. They are pure.
 */
import { sanitizeName } from '../../base/console-text.ts';
import type { Pull } from '../../forge/reviews.ts';
import { parsePullMarker } from '../../forge/text/pull-marker.ts';
import { hasWarning } from '../../forge/text/warning.ts';
import type { Comment, IssueEvent } from '../../forge/tracker.ts';
import { isBad } from '../../view/head.ts';
import { verdictText } from '../../view/text/checks/verdict-text.ts';
import { rowOf } from '../../view/text/merge/merge-table.ts';
import { polledReasonOf } from '../../view/text/merge/merge-text.ts';
import { findOpeningStep, isRequested, lastChangeTimeOf, type Work } from '../../view/work.ts';
import { commandOfEvent, parseCommand } from '../../watch/commands/command.ts';
import { isNonActionable } from '../../watch/commands/syntax/courtesy.ts';
import { isOnlyCommand } from '../../watch/commands/syntax/grammar.ts';
import { idOfPost, type Post } from '../../watch/conversation/posts.ts';

/** What the forge says about a pull request and its issue. */
export interface PullState {
  readonly pull: Pull;
  /** By users with write access. */
  readonly posts: readonly Post[];
  readonly events: readonly IssueEvent[];
  /** The mesh's own comments on the pull request. */
  readonly notices: readonly Comment[];
}

/** What the mesh itself knows against an approval. */
export function findWorkObstacle(work: Work): string | null {
  const { pull, head, waitsFor } = work;
  if (pull?.stopped) return 'someone has stopped the work';
  if (head && isBad(head)) return verdictText(head);
  if (waitsFor === 'fix') return 'CI fails';
  if (waitsFor === 'agent' || waitsFor === 'pc' || waitsFor === 'request')
    return 'an agent has yet to finish its work on it';
  if (waitsFor !== 'review') return 'a follow-up has failed or needs you';
  const reason = pull && polledReasonOf(pull);
  const warning =
    work.concerns.find((one) => one.level === 'warning')?.key ??
    (reason && rowOf(reason).kind === 'warning' ? reason : null);
  if (warning === 'edited-tests') return 'it has a warning: the change edits existing tests';
  if (warning !== null) return `it has a warning: ${rowOf(warning).text}`;
  return reason === 'by-hand' ? 'the mesh may not merge it, so you must merge it yourself' : null;
}

const short = (commit: string): string => commit.slice(0, 7);

/** `shown` is the state from before the question. */
export function findPullObstacle(work: Work, state: PullState, shown: PullState, label: string): string | null {
  const { pull, notices } = state;
  if (pull.state !== 'open') return `it is ${pull.state}`;
  if (pull.head !== shown.pull.head || pull.head !== work.head?.commit)
    return `it has a new commit, ${short(pull.head)}`;
  if (pull.base !== shown.pull.base) return 'it has another base branch now';
  if (pull.isDraft) return 'it is a draft';
  // An approval accepts the warnings of every earlier list, and some of them outlive a push.
  const isListed = notices.some(({ body }) => parsePullMarker(body)?.type === 'warnings');
  if (isListed || hasWarning(pull.body)) return 'it has a warning';
  return findObjection(state, shown, endOfLastRequest(work, pull), label);
}

/** In the forge's whole seconds. A recheck or a repair answers no comment, so neither hides one. */
function endOfLastRequest(work: Work, pull: Pull): number {
  const step = work.steps.findLast((one) => one.result !== null && isRequested(one));
  if (step === undefined || step === findOpeningStep(work)) return pull.openedAt;
  return Math.floor(Date.parse(lastChangeTimeOf(step)) / 1_000) * 1_000;
}

const versionOf = (post: Post): string => `${idOfPost(post)} ${post.editedAt} ${post.body}`;

/** What has appeared since `shown` counts at any time, because the clocks of the PCs and the forge may differ. */
function findObjection({ posts, events }: PullState, shown: PullState, since: number, label: string): string | null {
  const grammar = { label, isSpecialty: () => false };
  const known = new Set([...shown.posts.map(versionOf), ...shown.events.map(({ id }) => id)]);
  const stop = events
    .filter(({ id, at }) => at >= since || !known.has(id))
    .map((event) => commandOfEvent(event, grammar, false))
    .find((command) => command?.type === 'stop' || command?.type === 'drop-merge');
  if (stop) return `${sanitizeName(stop.by?.login ?? 'someone')} has stopped the work since the result`;
  for (const post of posts.filter((one) => one.editedAt >= since || !known.has(versionOf(one)))) {
    const { by, body, place } = post;
    if (parseCommand(body, grammar)?.type === 'stop')
      return `${sanitizeName(by)} has stopped the work since the result`;
    const saysNothing = body.trim() === '' || isOnlyCommand(body) || (place === 'review' && isNonActionable(body));
    if (!saysNothing)
      return `${sanitizeName(by)} has commented${place === 'issue' ? ' on the issue' : ''} since the result`;
  }
  return null;
}
