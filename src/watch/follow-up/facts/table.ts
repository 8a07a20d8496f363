/**
 * Data about a pull request that is too expensive to read at each poll. It is loaded on demand and cached. A `Rule`
 * asks for it with `yield*`, for example `yield* facts.pushes()`.
 */

import { CodedError } from '../../../base/exit.ts';
import { isTransient } from '../../../base/retry.ts';
import { ForgeError, nullIfInaccessible } from '../../../forge/errors.ts';
import { PullRequestForge } from '../../../forge/pull-request-forge.ts';
import { findEndedPullFrom, findLongLivedCause } from '../../../forge/pulls/long-lived.ts';
import {
  changesFile,
  compareOwnRepair,
  compareRepairs,
  findEditedSettings,
  hasRoutineConflict,
  type Repair,
} from '../../../forge/pulls/pull-commits.ts';
import { findRemovedCommit } from '../../../forge/pulls/removed-commits.ts';
import { countBlockingThreads, type EarlierBase, type PullCheck, type RuleState } from '../../../forge/reviews.ts';
import type { RelatedUpdate } from '../../../forge/updates/history.ts';
import { checksFile } from '../../../protocol/checks.ts';
import { type CommitId, taskIdSchema } from '../../../protocol/values/ids.ts';
import { defineFact, type FactSource } from './fact.ts';

const minuteMs = 60_000;
/** How long a forge may take to list a push. */
const pushLagMs = 2 * minuteMs;

const onePoll = () => 0;
const fiveMinutes = () => 5 * minuteMs;
const forever = () => Infinity;
const untilRetry = (value: unknown) => (value === 'retry' || value === 'not-comparable' ? 5 * minuteMs : Infinity);
const byHead = ({ pull }: FactSource) => pull.head;
const byBase = ({ pull }: FactSource) => pull.base;
const byCommits = (_: FactSource, commits: readonly CommitId[]) => commits;

/** Turns an error of git into a warning. The result is `retry` if the error may be temporary. */
const orWarn = <Value>({ warn }: FactSource, request: Promise<Value>) =>
  request.catch((error) => {
    if (!(error instanceof CodedError) || error instanceof ForgeError) throw error;
    warn(error.message);
    return isTransient(error) ? ('retry' as const) : ('not-comparable' as const);
  });

export const facts = {
  /** What branch protection requires, and what the pull request lacks. Expires, as no event reports a rule change. */
  protection: defineFact({
    load: async ({ forge, pull }): Promise<RuleState> =>
      (await nullIfInaccessible(forge.reviews.fetchRuleState(pull.number))) ?? { demand: 'review', wait: 'rules' },
    key: ({ pull: { head, decisions, checks } }) => [
      head,
      decisions.map(({ id, verdict }) => [id, verdict]),
      checks.map(({ name, state }) => [name, state]),
    ],
    lifetimeMs: ({ wait }) => (wait === 'forge' ? 0 : wait === 'rules' ? minuteMs : 5 * minuteMs),
    isReloadedBeforeMerge: true,
  }),
  missingCodeOwners: defineFact({
    load: async ({ forge, pull }) => (await forge.reviews.listMissingCodeOwners?.(pull.number)) ?? [],
    key: ({ pull }) => [pull.head, pull.pendingReviewerCount, pull.reviewDecision],
    lifetimeMs: forever,
    isReloadedBeforeMerge: false,
  }),
  /** A second request to the same person may leave the pull request as it was. */
  reviewRequests: defineFact({
    load: ({ forge, pull }) => forge.reviews.listReviewRequests(pull.number),
    key: byHead,
    lifetimeMs: onePoll,
    isReloadedBeforeMerge: true,
  }),
  isPrivate: defineFact({
    load: async ({ forge }) => (await forge.host.fetchInfo()).isPrivate,
    key: byBase,
    lifetimeMs: fiveMinutes,
    isReloadedBeforeMerge: false,
  }),
  /** Which review threads are resolved. Null if the token lacks access. Expires, as no event reports a resolution. */
  threads: defineFact({
    load: ({ forge, pull }, _age: 'recent' | 'current') =>
      nullIfInaccessible(forge.reviews.fetchThreadStatus(pull.number)),
    key: ({ pull }) => pull.comments.length,
    lifetimeMs: (threads, { mergeRules }, age) =>
      age === 'current' ? 0 : countBlockingThreads(threads, mergeRules) > 0 ? minuteMs : 5 * minuteMs,
    isReloadedBeforeMerge: false,
  }),
  /** Why the merge queue has removed the pull request, and which of the queue's checks have failed so far. */
  queueRemoval: defineFact({
    load: async ({ forge, checks, pull }, _eventId: number) => {
      const removal = await forge.reviews.mergeQueue?.findRemoval(pull.number);
      return removal ? { ...removal, checks: await checks.listOn(removal.testedCommit) } : null;
    },
    key: ({ pull }, eventId) => [pull.head, eventId],
    lifetimeMs: fiveMinutes,
    isReloadedBeforeMerge: false,
  }),
  baseTipChecks: defineFact({
    load: ({ checks, baseTip }) => checks.listOn(baseTip),
    key: byBase,
    lifetimeMs: onePoll,
    isReloadedBeforeMerge: true,
  }),
  mergeBaseChecks: defineFact({
    load: ({ checks, pull }) => checks.listOnMergeBase(pull.head),
    key: byHead,
    lifetimeMs: onePoll,
    isReloadedBeforeMerge: true,
  }),
  checksNearMergeBase: defineFact({
    load: ({ checks, pull }) => checks.listNearMergeBase(pull.head),
    key: byHead,
    lifetimeMs: forever,
    isReloadedBeforeMerge: false,
  }),
  ownFailuresOf: defineFact({
    load: ({ checks }, commits: readonly CommitId[]) => checks.listOwnFailures(commits),
    key: byCommits,
    lifetimeMs: fiveMinutes,
    isReloadedBeforeMerge: true,
  }),
  firstCheckedOf: defineFact({
    load: ({ checks }, commits: readonly CommitId[]) => checks.findFirstChecked(commits),
    key: byCommits,
    lifetimeMs: forever,
    isReloadedBeforeMerge: false,
  }),
  /** A run that starts changes the key. A workflow that somebody disables does not, so a finding expires. */
  unstartedWorkflows: defineFact({
    load: ({ checks, pull, baseTip }) => checks.listUnstartedWorkflows(pull, baseTip),
    key: ({ pull }) => [pull.head, [...new Set(pull.checks.map(({ workflowId }) => workflowId))].sort()],
    lifetimeMs: (workflows) => (workflows === null ? 0 : workflows.length > 0 ? minuteMs : Infinity),
    isReloadedBeforeMerge: false,
  }),
  failureDetails: defineFact({
    load: ({ forge }, checks: readonly PullCheck[], _taskKey: string) =>
      Promise.all(checks.map(async (check) => ({ ...check, ...(await forge.reviews.fetchFailureDetails(check)) }))),
    key: (_, checks, taskKey) => [checks, taskKey],
    lifetimeMs: forever,
    isReloadedBeforeMerge: false,
  }),
  /** The pushes that the forge lists. `mayLag` means that the head commit is missing, but was only just pushed. */
  pushes: defineFact({
    load: async ({ forge, pull, headAgeMs }) => {
      const listed = await forge.reviews.listPushes(pull);
      const hasHead = listed?.at(-1)?.commit === pull.head;
      return { listed, hasHead, mayLag: !hasHead && headAgeMs < pushLagMs };
    },
    key: byHead,
    lifetimeMs: ({ hasHead, mayLag }) => (hasHead ? Infinity : mayLag ? 0 : 5 * minuteMs),
    isReloadedBeforeMerge: false,
  }),
  /** Maps each commit that only merges the base branch, as "Update branch" does, to the commit before it. */
  cleanMerges: defineFact({
    load: async (source) => {
      const merges = await orWarn(source, new PullRequestForge(source.forge).findCleanMerges(source.pull));
      return merges === 'not-comparable' ? new Map<CommitId, CommitId>() : merges;
    },
    key: byHead,
    lifetimeMs: untilRetry,
    isReloadedBeforeMerge: false,
  }),
  /** Whether the conflict needs no agent. Further commits on the base branch rarely make a conflict easier. */
  hasRoutineConflict: defineFact({
    load: (source) => orWarn(source, hasRoutineConflict(source.forge, source.pull.head, source.baseTip)),
    key: byHead,
    lifetimeMs: (value) => (value === false ? Infinity : 5 * minuteMs),
    isReloadedBeforeMerge: false,
  }),
  /** The tasks that the commits name in their `Mesh-Task` trailers. */
  tasksOfCommits: defineFact({
    load: async ({ forge, pull }) =>
      (await forge.reviews.listCommitMessages(pull.number)).flatMap(
        (message) => taskIdSchema.safeParse(/^Mesh-Task: (\w+)$/m.exec(message)?.[1]).data ?? [],
      ),
    key: byHead,
    lifetimeMs: forever,
    isReloadedBeforeMerge: false,
  }),

  editsChecksFile: defineFact({
    load: ({ forge, pull, baseTip }) => changesFile(forge, pull, baseTip, checksFile),
    key: byHead,
    lifetimeMs: forever,
    isReloadedBeforeMerge: false,
  }),
  /** When the pull request was last reopened or given another base branch. Either event cancels earlier approvals. */
  lastReset: defineFact({
    load: ({ forge, pull }) => forge.reviews.findLastReset(pull.number),
    key: byBase,
    lifetimeMs: fiveMinutes,
    isReloadedBeforeMerge: true,
  }),
  earlierBases: defineFact({
    load: ({ forge, pull }) => forge.reviews.listEarlierBases(pull),
    key: byBase,
    lifetimeMs: fiveMinutes,
    isReloadedBeforeMerge: true,
  }),
  removedCommit: defineFact({
    load: ({ forge, pull, baseTip }, bases: readonly EarlierBase[]) => findRemovedCommit(forge, pull, baseTip, bases),
    key: ({ pull, baseTip }, bases) => [pull.head, baseTip, bases],
    lifetimeMs: forever,
    isReloadedBeforeMerge: true,
  }),
  repairEffect: defineFact({
    load: (source, commits: readonly CommitId[], kind: Repair['kind']) =>
      orWarn(source, compareRepairs(source.forge, source.pull.base, source.baseTip, commits, kind)),
    key: (_, commits, kind) => [commits, kind],
    lifetimeMs: untilRetry,
    isReloadedBeforeMerge: false,
  }),
  ownRepairEffect: defineFact({
    load: (source, repair: Repair) => orWarn(source, compareOwnRepair(source.forge, source.pull.base, repair)),
    key: (_, { kind, from, to }) => [kind, from, to],
    keepsEveryKey: true,
    lifetimeMs: untilRetry,
    isReloadedBeforeMerge: false,
  }),
  /** The settings of checks that differ between two heads, except by a merge of the base branch. */
  editedSettings: defineFact({
    load: (source, heads: readonly CommitId[]) =>
      orWarn(source, findEditedSettings(source.forge, source.pull.base, heads)),
    key: byCommits,
    keepsEveryKey: true,
    lifetimeMs: untilRetry,
    isReloadedBeforeMerge: false,
  }),
  /** The bot's recent pull requests that update one of the same dependencies as this one. */
  relatedUpdates: defineFact({
    load: (source) => orWarn(source, source.updates.listRelated(source.pull, source.baseTip, source.watchedSince)),
    key: byHead,
    lifetimeMs: fiveMinutes,
    isReloadedBeforeMerge: true,
  }),
  /** On which of these pull requests a person has removed the merge label, and which ones a person has approved. */
  decisionsOn: defineFact({
    load: ({ commands }, pulls: readonly RelatedUpdate[]) => commands.listUpdateDecisions(pulls),
    key: ({ pull }, pulls) => [pulls, pull.posts.length],
    lifetimeMs: fiveMinutes,
    isReloadedBeforeMerge: true,
  }),
  isHeadLongLived: defineFact({
    load: async ({ forge, pull, watchBase }) => (await findLongLivedCause(forge, pull.branch, watchBase)) !== null,
    key: ({ pull }) => pull.branch,
    lifetimeMs: fiveMinutes,
    isReloadedBeforeMerge: false,
  }),
  endedPullOfBase: defineFact({
    load: ({ forge, pull, watchBase }) => findEndedPullFrom(forge, pull.base, watchBase),
    key: byBase,
    lifetimeMs: fiveMinutes,
    isReloadedBeforeMerge: true,
  }),
};
