import { BaseChecks } from '../../forge/checks/base-checks.ts';
import type { CheckSelection } from '../../forge/checks/counted-checks.ts';
import { MeshComments } from '../../forge/comments.ts';
import { nullIfInaccessible } from '../../forge/errors.ts';
import { changesFile } from '../../forge/pulls/pull-commits.ts';
import { findRemovedCommit } from '../../forge/pulls/removed-commits.ts';
import { failsAlike, type LineComment, type Pull, type PullCheck } from '../../forge/reviews.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import { onceMarkerPrefix } from '../../forge/text/marker.ts';
import type { Comment, IssueEvent } from '../../forge/tracker.ts';
import type { WatchJson } from '../../peer/control/watch-schemas.ts';
import { checksFile } from '../../protocol/checks.ts';
import { type CommitId, wallMs } from '../../protocol/values/ids.ts';
import { parseIssueKey } from '../../protocol/values/task-key.ts';
import type { Work } from '../../view/work.ts';
import { findBotAuthor } from '../../watch/commands/access/bots.ts';
import type { Writers } from '../../watch/commands/access/writers.ts';
import { type OpenPull, type Post, readOpenPull } from '../../watch/follow-up/open-pull.ts';
import { isFailing } from '../../watch/follow-up/plan/merge/ci.ts';
import { listBotFindings, listRecordedBases } from '../../watch/follow-up/plan/merge/forge-warnings.ts';
import { toHeads } from '../../watch/follow-up/plan/merge/heads.ts';
import {
  listChecksMissingSince,
  listEarlierCommits,
  type OpenCheck,
} from '../../watch/follow-up/plan/merge/missing-checks.ts';

/** What the forge says about an open pull request, its issue and the parent issue. */
export interface PullState {
  readonly pull: OpenPull;
  readonly baseTip: CommitId | null;
  /** By users with write access. */
  readonly posts: readonly Post[];
  readonly events: readonly IssueEvent[];
  /** The mesh's one-time comments on the pull request. */
  readonly notices: readonly Comment[];
  /** The failing checks that the base branch has too. They do not block a merge. */
  readonly inheritedFailures: readonly PullCheck[];
  /** The checks of an earlier commit that have not started on the head. */
  readonly missingChecks: readonly OpenCheck[];
  readonly botFindings: readonly LineComment[];
  readonly removedCommit: CommitId | null;
  readonly requiredChecks: ReadonlySet<string>;
  readonly lacksReview: boolean;
  readonly editsChecksFile: boolean;
}

/** Reads the pull request with the comments on the work's issue and on its parent. @throws ForgeError */
export function readPullOfWork(forge: ForgeRepository, { origin }: Work, pull: Pull, selection?: CheckSelection) {
  const now = wallMs(Date.now());
  const number = parseIssueKey(origin.key)?.number;
  const issue =
    number === undefined ? null : { number, askedAt: now, ...(origin.part && { parent: origin.part.parent }) };
  return readOpenPull(forge, pull, now, () => false, issue, selection);
}

/** @throws ForgeError */
export async function readPullState(
  forge: ForgeRepository,
  writers: Writers,
  { bots, ignoredChecks = [], reviewBots = [] }: WatchJson,
  work: Work,
  listed: Pull,
): Promise<PullState> {
  const { host, reviews, tracker } = forge;
  const { number, base, head } = listed;
  const now = wallMs(Date.now());
  const [rules, baseBranch] = await Promise.all([reviews.fetchMergeRules(base), host.findBranch(base)]);
  const baseTip = baseBranch?.commit ?? null;
  const selection = { ...rules, ignoredChecks, reviewBots };
  const places = [number, parseIssueKey(work.origin.key)?.number ?? [], work.origin.part?.parent ?? []].flat();
  const [pull, events, removedCommit, ruleState, editsChecksFile] = await Promise.all([
    readPullOfWork(forge, work, listed, selection),
    Promise.all(places.map((place) => tracker.listEvents(place))),
    findRemovedCommit(forge, listed, baseTip, listRecordedBases(work)),
    nullIfInaccessible(reviews.fetchRuleState(number)),
    changesFile(forge, listed, baseTip, checksFile),
  ]);

  const failing = pull.checks.filter((check) => isFailing(check) && !rules.requiredChecks.has(check.name));
  const baseChecks = new BaseChecks(forge, base, selection, () => now);
  const onBase =
    failing.length === 0 ? [] : await Promise.all([baseChecks.listOn(baseTip), baseChecks.listOnMergeBase(head)]);
  const threads = pull.comments.length === 0 ? null : await nullIfInaccessible(reviews.fetchThreadStatus(number));
  const bot = findBotAuthor(listed, { bots: bots.map((login) => ({ login })) });
  const posts: Post[] = [];
  for (const post of pull.posts) if (await writers.has(post.by)) posts.push(post);
  return {
    pull,
    baseTip,
    posts,
    events: events.flat(),
    notices: await new MeshComments(forge).filter(pull.conversation, onceMarkerPrefix),
    inheritedFailures: failing.filter((check) => onBase.every((checks) => failsAlike(checks, check))),
    missingChecks: await readMissingChecks(forge, baseChecks, work, pull, bot),
    botFindings: listBotFindings(pull, threads, { reviewBots }),
    removedCommit,
    requiredChecks: rules.requiredChecks,
    lacksReview: ruleState?.wait === 'review',
    editsChecksFile,
  };
}

async function readMissingChecks(
  forge: ForgeRepository,
  checks: BaseChecks,
  work: Work,
  pull: OpenPull,
  bot: string | null,
): Promise<readonly OpenCheck[]> {
  // CI may not start on a commit with a conflict, and the repair replaces that commit.
  if (pull.isMergeable === false) return [];
  const now = wallMs(Date.now());
  const heads = toHeads({ pull, work, headSeenAt: now }, await forge.reviews.listPushes(pull));
  const earlier = await checks.findFirstChecked(listEarlierCommits(heads));
  return listChecksMissingSince(earlier, { pull, bot, now, lastPush: heads.at(-1), isApprovedByLabel: false });
}
