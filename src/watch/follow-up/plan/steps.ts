import { inlineCode } from '../../../base/lines.ts';
import type { Hold } from '../../../forge/pulls/hold.ts';
import type { PullCheck } from '../../../forge/reviews.ts';
import type { VerdictSection } from '../../../forge/text/description.ts';
import { markerIdOf, type PullMarker } from '../../../forge/text/pull-marker.ts';
import type { Note } from '../../../protocol/values/attempt/notes.ts';
import type { TaskId, TaskKey } from '../../../protocol/values/ids.ts';
import type { Command, ModelChoice } from '../../commands/command.ts';
import type { Post } from '../open-pull.ts';
import type { FollowUpDraft } from '../tracked-pull.ts';
import type { PollInput } from './input.ts';

/** A side effect on the forge or the mesh. Actions are deduplicated by `id`. */
export type PullAction = { readonly id: string } & (
  | { readonly type: 'comment' | 'dequeue' | 'disable-auto-merge'; readonly marker: PullMarker; readonly text: string }
  | { readonly type: 'record-stop'; readonly stop: Command; readonly savedWorkOf?: TaskId }
  | { readonly type: 'warn'; readonly problem: string }
  | { readonly type: 'submit'; readonly draft: FollowUpDraft }
  | {
      readonly type: 'retry';
      readonly key: TaskKey;
      readonly post: Post;
      readonly modelChoice?: ModelChoice | undefined;
    }
  | { readonly type: 'cancel'; readonly reason: string; readonly key?: string }
  | { readonly type: 'withdraw'; readonly reason: string; readonly key: TaskKey }
  | { readonly type: 'tell'; readonly key: TaskKey; readonly note: Note; readonly isEdit: boolean }
  | { readonly type: 'rerun'; readonly checks: readonly PullCheck[] }
  | { readonly type: 'retitle'; readonly title: string }
  | { readonly type: 'merge' | 'update-branch' | 'ready' }
  | { readonly type: 'hold'; readonly hold: Hold }
  | { readonly type: 'describe' | 'show-result'; readonly section: VerdictSection }
);

/** `changed`: the pull request must be read again. `later`: end this poll, and plan again at the next poll. */
export type ActionResult = 'done' | 'changed' | 'later';

/**
 * `wait` and `idle` both end the poll. After `wait`, the next poll plans again. After `idle`, the pull request is not
 * read until something changes on the forge or in the mesh.
 */
export type PullStep = PullAction | { readonly type: 'wait' } | { readonly type: 'idle' };

export const waitStep: PullStep = { type: 'wait' };

export const unlessPerformed = ({ performedActions }: PollInput, action: PullAction): PullAction | null =>
  performedActions.some(({ id }) => id === action.id) ? null : action;

/** How long the forge may take to show that a check has restarted. */
const restartGraceMs = 60_000;

/**
 * Plans an action that restarts checks. Returns `action` until it has been performed. Then returns a wait step until
 * the forge has had time to show the restart. After that, returns null.
 */
export function performThenWait({ performedActions, now }: PollInput, action: PullAction): PullStep | null {
  const performedAction = performedActions.find(({ id }) => id === action.id);
  if (performedAction === undefined) return action;
  return performedAction.outcome === 'changed' && now - performedAction.at < restartGraceMs ? waitStep : null;
}

/** Returns an action that posts the comment unless its marker is already posted. Null if the action has already run. */
export const commentOnce = (input: PollInput, marker: PullMarker, text: string): PullAction | null =>
  unlessPerformed(input, { type: 'comment', id: markerIdOf(marker), marker, text });

export const formatCodeSpans = (names: readonly string[]): string =>
  names.map((name) => inlineCode(name, 1_000)).join(', ');
