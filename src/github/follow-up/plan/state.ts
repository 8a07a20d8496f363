import type { WallMs } from '../../../protocol/values/ids.ts';
import type { MergeRules } from '../../api/branch-rules.ts';
import type { QueueState, Removal } from '../merge-queue.ts';
import type { FailedCheck, OpenPull, PullCheck } from '../open-pull.ts';
import type { FollowUpDraft, FollowUpTask, OwnPull } from '../pull-mesh.ts';
import type { Conversations } from '../resolved-threads.ts';

/** What GitHub and the mesh show about an open pull request at one poll. */
export interface PullSnapshot {
  readonly pull: OpenPull;
  readonly own: OwnPull;
  /** Read before `pull`: a task that ends in between has answered what GitHub still shows as open. */
  readonly tasks: readonly FollowUpTask[];
  /** Those of its base. */
  readonly rules: MergeRules;
  readonly queue: QueueState;
  /** Which of the people on it have write access. */
  readonly writers: ReadonlySet<string>;
  /** Whether GitHub shows this login every check. */
  readonly seesAllChecks: boolean;
  /** Whether the overview shows when its checks change. */
  readonly areChecksTracked: boolean;
  readonly isStopped: boolean;
  /** When a person last continued the work after a stop. */
  readonly continuedAt: WallMs | null;
  /** Whether so many tasks are open that no other can start. */
  readonly isFull: boolean;
  readonly mayMerge: boolean;
  /** Whether another pull request is about to be merged, which would make this one outdated again. */
  readonly isOtherNext: boolean;
}

/** What costs too much to ask at every poll. */
export interface Answers {
  /** The code owners whose review is missing. */
  readonly owners: readonly string[];
  /** Null if GitHub does not show them. */
  readonly conversations: Conversations | null;
  /** With the checks of the commit that the queue has tested. */
  readonly removal: (Removal & { readonly checks: readonly PullCheck[] }) | null;
  readonly baseChecks: readonly PullCheck[];
  /** Why the failed ones of the question's `checks` have failed. */
  readonly failures: readonly FailedCheck[];
}

export interface Question {
  readonly type: 'ask';
  readonly topic: keyof Answers;
  /** The answer is outdated once this changes. */
  readonly version: string;
  readonly checks: readonly PullCheck[];
}

/** A write. One with the same `id` is carried out only once. */
export type PullAction = { readonly id: string } & (
  | { readonly type: 'say'; readonly text: string }
  | { readonly type: 'warn'; readonly problem: string }
  | { readonly type: 'submit'; readonly draft: FollowUpDraft }
  | { readonly type: 'cancel'; readonly reason: string }
  | { readonly type: 'rerun'; readonly checks: readonly PullCheck[] }
  | { readonly type: 'retitle'; readonly title: string }
  | { readonly type: 'auto-merge'; readonly isRepaired: boolean }
  | { readonly type: 'update-branch' }
);

/** `changed`: the snapshot is outdated now. `later`: the action was not carried out, and the next poll repeats it. */
export type ActionResult = 'done' | 'changed' | 'later';

/** `rest`: only a change on GitHub or in the mesh can make the plan different. `wait`: time can, too. */
export type PullStep = PullAction | Question | { readonly type: 'wait' } | { readonly type: 'rest' };

export const wait: PullStep = { type: 'wait' };

interface Kept<T> {
  readonly version: string;
  readonly poll: number;
  readonly at: WallMs;
  readonly value: T;
}

/**
 * All that the poller remembers of a pull request. It only saves requests: comments have markers and tasks have keys, so
 * a poller without it repeats nothing that people would see.
 */
export interface PullCache {
  /** Counts the polls. */
  readonly poll: number;
  /** The newest commit, and when it was first seen. */
  readonly head: { readonly commit: string; readonly since: WallMs } | null;
  readonly answers: { readonly [Topic in keyof Answers]?: Kept<Answers[Topic]> };
  readonly done: readonly { readonly id: string; readonly at: WallMs; readonly outcome: ActionResult }[];
}

export const noMemory: PullCache = { poll: 0, head: null, answers: {}, done: [] };

/** Far more than one poll can do, and than twenty follow-ups need. */
const actionsKept = 1_000;

export const afterPoll = (memory: PullCache, { head: commit }: OpenPull, now: WallMs): PullCache => ({
  ...memory,
  poll: memory.poll + 1,
  head: memory.head?.commit === commit ? memory.head : { commit, since: now },
});

export const afterAnswer = (
  memory: PullCache,
  { topic, version }: Question,
  value: unknown,
  at: WallMs,
): PullCache => ({
  ...memory,
  answers: { ...memory.answers, [topic]: { version, poll: memory.poll, at, value } },
});

export const afterAction = (memory: PullCache, { id }: PullAction, outcome: ActionResult, at: WallMs): PullCache =>
  outcome === 'later' ? memory : { ...memory, done: [...memory.done, { id, at, outcome }].slice(-actionsKept) };

/** The input of every decision. */
export interface PlanInput extends PullSnapshot {
  readonly memory: PullCache;
  readonly now: WallMs;
}

/** Null if the action was carried out before. */
export const once = ({ memory }: PlanInput, action: PullAction): PullAction | null =>
  memory.done.some(({ id }) => id === action.id) ? null : action;

/** A comment on the pull request. `event` is part of its marker, so it must stay the same in later versions. */
export const say = (view: PlanInput, event: string, text: string): PullAction | null =>
  once(view, { type: 'say', id: event, text });

/** Null if the memory has an answer for this version that is from this poll, or younger than `maxAgeMs`. */
export function ask(
  { memory, now }: PlanInput,
  topic: keyof Answers,
  version: string,
  maxAgeMs: number,
  checks: readonly PullCheck[] = [],
): Question | null {
  const kept = memory.answers[topic];
  const isValid = kept?.version === version && (kept.poll === memory.poll || now - kept.at < maxAgeMs);
  return isValid ? null : { type: 'ask', topic, version, checks };
}

/** Names within code spans. */
export const namesOf = (names: readonly string[]): string =>
  names.map((name) => `\`${name.replaceAll('`', "'")}\``).join(', ');
