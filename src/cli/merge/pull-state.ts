/** A person waits for these reads, so each request starts as soon as its inputs are known. All throw ForgeError. */

import { CliError, ExitCodes } from '../../base/exit.ts';
import { MeshComments } from '../../forge/comments.ts';
import { nullIfFailed, nullIfInaccessible } from '../../forge/errors.ts';
import { listUnlessGone } from '../../forge/pulls/gone-issue.ts';
import type { LineComment, Pull, Push } from '../../forge/reviews.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import { onceMarkerPrefix } from '../../forge/text/marker.ts';
import type { Comment, Issue, IssueEvent } from '../../forge/tracker.ts';
import type { WatchJson } from '../../peer/control/schemas/watch.ts';
import { type CommitId, wallMs } from '../../protocol/values/ids.ts';
import { parseIssueKey } from '../../protocol/values/task-key.ts';
import type { Work } from '../../view/work.ts';
import { isListedBot } from '../../watch/commands/access/bots.ts';
import type { Writers } from '../../watch/commands/access/writers.ts';
import {
  describePull,
  type OpenPull,
  type Post,
  readPullChecks,
  toDiscussion,
} from '../../watch/follow-up/open-pull.ts';
import { listBotFindings } from '../../watch/follow-up/plan/merge/warnings/forge-warnings.ts';

/** What the forge says about an open pull request, its issue and the parent issue. */
export interface PullState {
  readonly pull: OpenPull;
  readonly baseTip: CommitId | null;
  /** The commit that the whole pull request is compared with. */
  readonly mergeBase: CommitId | null;
  /** Null if the forge does not list them. */
  readonly pushes: readonly Push[] | null;
  readonly issue: Issue | null;
  /** By users with write access. */
  readonly posts: readonly Post[];
  readonly events: readonly IssueEvent[];
  /** The mesh's one-time comments on the pull request. */
  readonly notices: readonly Comment[];
  readonly botFindings: readonly LineComment[];
  /** The people and teams who are asked for a review. */
  readonly askedReviewers: readonly string[];
}

/** After a push, a forge shows the old head on the pull request for a while. The branch has the new one. */
export async function withNewestHead({ host }: ForgeRepository, pull: Pull): Promise<Pull> {
  const branch = pull.state === 'open' && pull.fork === null ? await host.findBranch(pull.branch) : null;
  return { ...pull, head: branch?.commit ?? pull.head };
}

/** Reads what people have written on the pull request, on the work's issue and on its parent. */
export async function readDiscussion(forge: ForgeRepository, { origin }: Work, pull: Pull) {
  const { reviews, tracker } = forge;
  const issue = parseIssueKey(origin.key)?.number;
  const [rawReviews, onIssue, onParent, onPull, rawLineComments] = await Promise.all([
    reviews.listReviews(pull.number),
    issue === undefined ? [] : listUnlessGone(forge, tracker.listComments(issue)),
    origin.part && listUnlessGone(forge, tracker.listComments(origin.part.parent)),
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

export class EndedPullError extends CliError {
  readonly state: 'merged' | 'closed';

  constructor(state: 'merged' | 'closed') {
    super(ExitCodes.failed, `it is ${state}`);
    this.state = state;
  }
}

/** @throws EndedPullError */
export async function readPullState(source: PullSource, work: Work, number: number): Promise<PullState> {
  const { reviews, tracker, name } = source.forge;
  const issueNumber = parseIssueKey(work.origin.key)?.number;
  const places = [number, issueNumber ?? [], work.origin.part?.parent ?? []].flat();
  const readPull = async () => {
    const listed = await reviews.fetchPull(number);
    if (listed.state !== 'open') throw new EndedPullError(listed.state);
    const [{ discussion, ...words }, { pull, ci, ...commits }, askedReviewers] = await Promise.all([
      readWords(source, work, listed),
      readCommits(source, listed),
      listAskedReviewers(source, listed),
    ]);
    return { ...words, ...commits, askedReviewers, pull: { ...describePull(name, pull), ...discussion, ...ci } };
  };
  const [state, events, issue] = await Promise.all([
    readPull(),
    Promise.all(places.map((place) => listUnlessGone(source.forge, tracker.listEvents(place)))),
    issueNumber === undefined ? null : nullIfFailed(tracker.fetchIssue(issueNumber)),
  ]);
  return { ...state, issue, events: events.flat() };
}

async function listAskedReviewers({ forge, watch: { bots, reviewBots = [] } }: PullSource, pull: Pull) {
  const requests = pull.pendingReviewerCount === 0 ? [] : await forge.reviews.listReviewRequests(pull.number);
  const listed = { bots: bots.map((login) => ({ login })), reviewBots };
  return requests.map(({ name }) => name).filter((name) => !isListedBot(listed, name));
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
async function readCommits({ forge, watch: { ignoredChecks = [], reviewBots = [] } }: PullSource, listed: Pull) {
  const { host, reviews } = forge;
  const [pull, rules, baseBranch, pushes] = await Promise.all([
    withNewestHead(forge, listed),
    reviews.fetchMergeRules(listed.base),
    host.findBranch(listed.base),
    reviews.listPushes(listed),
  ]);
  const baseTip = baseBranch?.commit ?? null;
  const [ci, mergeBase] = await Promise.all([
    readPullChecks(reviews, pull, wallMs(Date.now()), { ...rules, ignoredChecks, reviewBots }),
    baseTip && host.findMergeBase(baseTip, pull.head),
  ]);
  return { pull, ci, baseTip, mergeBase, pushes };
}
