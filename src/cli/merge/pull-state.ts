/** A person waits for these reads, so each request starts as soon as its inputs are known. All throw ForgeError. */

import { failedError } from '../../base/exit.ts';
import { BaseChecks } from '../../forge/checks/base-checks.ts';
import { MeshComments } from '../../forge/comments.ts';
import { nullIfFailed, nullIfInaccessible, nullIfNotFound } from '../../forge/errors.ts';
import { differsInFile } from '../../forge/pulls/pull-commits.ts';
import { findRemovedCommit } from '../../forge/pulls/removed-commits.ts';
import type { LineComment, Pull, PullCheck } from '../../forge/reviews.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import { onceMarkerPrefix } from '../../forge/text/marker.ts';
import type { Comment, Issue, IssueEvent } from '../../forge/tracker.ts';
import type { WatchJson } from '../../peer/control/schemas/watch.ts';
import { checksFile } from '../../protocol/checks.ts';
import { type CommitId, wallMs } from '../../protocol/values/ids.ts';
import { parseIssueKey } from '../../protocol/values/task-key.ts';
import type { Work } from '../../view/work.ts';
import { findBotAuthor } from '../../watch/commands/access/bots.ts';
import type { Writers } from '../../watch/commands/access/writers.ts';
import {
  describePull,
  type OpenPull,
  type Post,
  readPullChecks,
  toDiscussion,
} from '../../watch/follow-up/open-pull.ts';
import { isFailing, isInherited } from '../../watch/follow-up/plan/merge/ci.ts';
import { listBotFindings, listRecordedBases } from '../../watch/follow-up/plan/merge/forge-warnings.ts';
import { toHeads } from '../../watch/follow-up/plan/merge/heads.ts';
import {
  listAbsentChecks,
  listEarlierCommits,
  type OpenCheck,
} from '../../watch/follow-up/plan/merge/missing-checks.ts';

/** What the forge says about an open pull request, its issue and the parent issue. */
export interface PullState {
  readonly pull: OpenPull;
  readonly baseTip: CommitId | null;
  /** The commit that the whole pull request is compared with. */
  readonly mergeBase: CommitId | null;
  readonly pushedAt: number;
  readonly issue: Issue | null;
  /** By users with write access. */
  readonly posts: readonly Post[];
  readonly events: readonly IssueEvent[];
  /** The mesh's one-time comments on the pull request. */
  readonly notices: readonly Comment[];
  /** The failing checks that the base branch has too. They do not block a merge. */
  readonly inheritedFailures: readonly PullCheck[];
  /** The expected checks that have not started on the head. */
  readonly missingChecks: readonly OpenCheck[];
  readonly botFindings: readonly LineComment[];
  readonly removedCommit: CommitId | null;
  readonly requiredChecks: ReadonlySet<string>;
  readonly lacksReview: boolean;
  readonly editsChecksFile: boolean;
}

/** After a push, a forge shows the old head on the pull request for a while. The branch has the new one. */
export async function withNewestHead({ host }: ForgeRepository, pull: Pull): Promise<Pull> {
  const branch = pull.state === 'open' && pull.fork === null ? await host.findBranch(pull.branch) : null;
  return { ...pull, head: branch?.commit ?? pull.head };
}

/** Reads what people have written on the pull request, on the work's issue and on its parent. */
export async function readDiscussion({ reviews, tracker }: ForgeRepository, { origin }: Work, pull: Pull) {
  const issue = parseIssueKey(origin.key)?.number;
  const [rawReviews, onIssue, onParent, onPull, rawLineComments] = await Promise.all([
    reviews.listReviews(pull.number),
    issue === undefined ? [] : tracker.listComments(issue),
    origin.part && nullIfNotFound(tracker.listComments(origin.part.parent)),
    tracker.listComments(pull.number),
    reviews.listLineComments(pull.number),
  ]);
  return toDiscussion(pull, { rawReviews, onIssue, parentComments: onParent ?? [], onPull, rawLineComments });
}

export interface PullSource {
  readonly forge: ForgeRepository;
  readonly writers: Writers;
  readonly watch: WatchJson;
}

/** @throws CliError if the pull request has ended. */
export async function readPullState(source: PullSource, work: Work, number: number): Promise<PullState> {
  const { reviews, tracker, name } = source.forge;
  const issueNumber = parseIssueKey(work.origin.key)?.number;
  const places = [number, issueNumber ?? [], work.origin.part?.parent ?? []].flat();
  const readPull = async () => {
    const listed = await reviews.fetchPull(number);
    if (listed.state !== 'open') throw failedError(`it is ${listed.state}`);
    const [{ discussion, ...words }, { pull, ci, ...commits }] = await Promise.all([
      readWords(source, work, listed),
      readCommits(source, work, listed),
    ]);
    return { ...words, ...commits, pull: { ...describePull(name, pull), ...discussion, ...ci } };
  };
  const [{ earlierChecks, unstartedWorkflows, lastPush, bot, ...state }, events, ruleState, issue] = await Promise.all([
    readPull(),
    Promise.all(places.map((place) => tracker.listEvents(place))),
    nullIfInaccessible(reviews.fetchRuleState(number)),
    issueNumber === undefined ? null : nullIfFailed(tracker.fetchIssue(issueNumber)),
  ]);
  const now = wallMs(Date.now());
  return {
    ...state,
    issue,
    pushedAt: lastPush?.at ?? now,
    events: events.flat(),
    missingChecks: listAbsentChecks(earlierChecks, unstartedWorkflows, {
      pull: state.pull,
      bot,
      now,
      lastPush,
      isApprovedByLabel: false,
    }),
    lacksReview: ruleState?.wait === 'review',
  };
}

async function readWords({ forge, writers, watch: { reviewBots = [] } }: PullSource, work: Work, pull: Pull) {
  const discussion = await readDiscussion(forge, work, pull);
  const listWriterPosts = async () => {
    const posts: Post[] = [];
    for (const post of discussion.posts) if (await writers.has(post.by)) posts.push(post);
    return posts;
  };
  const [posts, notices, threads] = await Promise.all([
    listWriterPosts(),
    new MeshComments(forge).filter(discussion.conversation, onceMarkerPrefix),
    discussion.comments.length === 0 ? null : nullIfInaccessible(forge.reviews.fetchThreadStatus(pull.number)),
  ]);
  return { discussion, posts, notices, botFindings: listBotFindings(discussion, threads, { reviewBots }) };
}

/** Reads what depends on the head commit and the base branch. */
async function readCommits(
  { forge, watch: { bots, ignoredChecks = [], reviewBots = [] } }: PullSource,
  work: Work,
  listed: Pull,
) {
  const { host, reviews } = forge;
  const now = wallMs(Date.now());
  const [pull, rules, baseBranch, pushes] = await Promise.all([
    withNewestHead(forge, listed),
    reviews.fetchMergeRules(listed.base),
    host.findBranch(listed.base),
    reviews.listPushes(listed),
  ]);
  const baseTip = baseBranch?.commit ?? null;
  const selection = { ...rules, ignoredChecks, reviewBots };
  const baseChecks = new BaseChecks(forge, pull.base, selection, () => now);
  const heads = toHeads({ pull, work, headSeenAt: now }, pushes);
  const pendingMergeBase = baseTip === null ? Promise.resolve(null) : host.findMergeBase(baseTip, pull.head);
  const pendingCi = readPullChecks(reviews, pull, now, selection);
  const [ci, mergeBase, editsChecksFile, removedCommit, earlierChecks, unstartedWorkflows] = await Promise.all([
    pendingCi,
    pendingMergeBase,
    pendingMergeBase.then((start) => differsInFile(host, start ?? baseTip, pull.head, checksFile)),
    findRemovedCommit(forge, pull, baseTip, listRecordedBases(work)),
    // CI may not start on a commit with a conflict, and the repair replaces that commit.
    pull.isMergeable === false ? null : baseChecks.findFirstChecked(listEarlierCommits(heads)),
    pull.isMergeable === false
      ? null
      : pendingCi.then(({ checks }) => baseChecks.listUnstartedWorkflows({ ...pull, checks }, baseTip)),
  ]);
  const failing = ci.checks.filter((check) => isFailing(check) && !rules.requiredChecks.has(check.name));
  const earlierHeads = heads.slice(0, -1).map(({ commit }) => commit);
  const [onTip = [], onMergeBase = [], brokenEarlier = []] =
    failing.length === 0
      ? []
      : await Promise.all([
          baseChecks.listOn(baseTip),
          baseChecks.listOn(mergeBase),
          baseChecks.listOwnFailures(earlierHeads),
        ]);
  return {
    pull,
    ci,
    baseTip,
    mergeBase,
    editsChecksFile,
    removedCommit,
    earlierChecks,
    unstartedWorkflows,
    lastPush: heads.at(-1),
    bot: findBotAuthor(pull, { bots: bots.map((login) => ({ login })) }),
    requiredChecks: rules.requiredChecks,
    inheritedFailures: failing.filter((check) => isInherited(check, { onTip, onMergeBase, brokenEarlier })),
  };
}
