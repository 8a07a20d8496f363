import { LimitError, orLimitError } from '../../../base/evidence-limits.ts';
import { clip } from '../../../base/lines.ts';
import { stripInvisible } from '../../../base/text/invisible.ts';
import { forgeTimeOf } from '../../../forge/clock.ts';
import { ForgeError, nullIfFailed } from '../../../forge/errors.ts';
import { type RepositoryName, slugOf } from '../../../forge/names.ts';
import type { ForgeRepository } from '../../../forge/server.ts';
import type { Issue } from '../../../forge/tracker.ts';
import type { Conversation } from '../../../protocol/conversation/conversation.ts';
import { joinPassages, PassageIds, toOutline } from '../../../protocol/conversation/passages.ts';
import type { Trigger } from '../../../protocol/task/source.ts';
import type { TaskKey } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import { issueKey } from '../../../protocol/values/task-key.ts';
import { listOpenBlockers, toReferences } from '../../blocked/blocked-issues.ts';
import { DescribedDependencies } from '../../blocked/described-dependencies.ts';
import type { Bots } from '../../commands/access/bots.ts';
import { writersOf } from '../../commands/access/writers.ts';
import { fitPassages } from '../fit.ts';
import { type Post, passagesOfIssue, titleOf } from '../posts.ts';
import { assertApproved } from './approval.ts';
import { readConversation } from './read.ts';

/** An issue as it was when its task was submitted. All its text is untrusted. */
export interface IssueSnapshot {
  /** The repository's current name, which differs from the requested name after a rename. */
  readonly repository: RepositoryName;
  readonly key: TaskKey;
  readonly number: number;
  readonly title: string;
  /** The visible body and comments, at most `Limits.prompt` bytes, with notes on any omissions. */
  readonly text: string;
  /** The structure of `text`. Absent for a part, and if an older peer has read the issue. */
  readonly conversation?: Conversation;
  /** Whether `text` omits parts of logs, older comments or part of the body to fit the size limit. */
  readonly truncated: boolean;
  /** The number of comments omitted because their authors lack write access. */
  readonly strangers: number;
  readonly labels: readonly string[];
  readonly url: string;
  readonly author: string;
  readonly state: 'open' | 'closed';
  /** The name of the branch to push the work to. Set only if the repository's rules forbid the default name. */
  readonly branch?: string;
  /** The open issues that block this one. Only `fetchIssueWithBlockers` sets it, and only if the lookup succeeds. */
  readonly blockedBy?: readonly string[];
  /** The open pull requests that will close this issue when merged. Set in the same cases as `blockedBy`. */
  readonly solvedBy?: readonly string[];
}

export interface IssueReadOptions {
  /** The label or comment that admits the text of the issue's author. If null, that text is read as it is now. */
  readonly trigger?: Trigger | null;
  /** Whether to include comments by users without write access. */
  readonly allComments?: boolean;
  /** The bots that the repository's watch names. */
  readonly bots?: Bots;
}

/**
 * Reads an issue for work that starts from nothing, with the comments of its author and of users with write access.
 *
 * @throws ForgeError if the request fails, if the number belongs to a pull request, or if a user without write access
 * edited the issue after the trigger.
 */
export async function fetchIssue(
  forge: ForgeRepository,
  number: number,
  options: IssueReadOptions = {},
): Promise<IssueSnapshot> {
  return readSnapshot(forge, await requireIssue(forge, number), options);
}

const requireIssue = (forge: ForgeRepository, number: number): Promise<Issue> =>
  forge.tracker.fetchIssue(number).catch((error) => rethrowNotFound(error, forge, number));

async function readSnapshot(
  requested: ForgeRepository,
  issue: Issue,
  { trigger = null, allComments = false, bots = {} }: IssueReadOptions,
): Promise<IssueSnapshot> {
  const { repository, number } = issue;
  if (issue.isPull)
    throw new ForgeError(
      'invalid',
      `${slugOf(repository)}#${number} is a pull request`,
      'give the number of an issue',
      null,
    );
  const forge = { ...requested, ...requested.server.repository(repository) };
  // Start this request now, to run concurrently. Await it last, so that errors about the issue take precedence.
  const branchPromise = forge.host.findAlternativeBranch?.(issue.number);
  branchPromise?.catch(() => {});
  const writers = writersOf(forge, () => bots);
  if (trigger !== null) await assertApproved(forge, issue, trigger, writers);
  const admits = (post: Post): boolean =>
    post.id === trigger?.comment ||
    ((allComments || post.by === issue.author) && (trigger === null || isBeforeTrigger(post, trigger)));
  const reading = await readConversation(forge, writers, {
    issue,
    pulls: [],
    known: passagesOfIssue(issue),
    trigger,
    admits,
  });
  const whole = reading.passages.filter(({ id }) => id !== PassageIds.title);
  const passages = fitPassages(whole, Limits.prompt, reading.unreadCount);
  const text = joinPassages(passages);
  const branch = await branchPromise;
  return {
    repository,
    ...(branch && { branch }),
    key: issueKey(repository, issue.number),
    number: issue.number,
    title: titleOf(issue),
    text,
    conversation: {
      outline: toOutline(passages),
      issue: issue.number,
      admittedAt: trigger?.at ?? forgeTimeOf(forge.server),
    },
    truncated: text !== joinPassages(whole),
    strangers: reading.strangers.length,
    labels: toLabels(issue),
    url: issue.url,
    author: clip(issue.author ?? 'ghost', 100),
    state: issue.state,
  };
}

/** Returns the labels as a task stores them. */
export const toLabels = ({ labels }: Issue): string[] =>
  labels
    .map((label) => clip(stripInvisible(label), 100))
    .filter((name) => name !== '')
    .slice(0, 100);

/** Fetches an issue that a user submits by hand. Its blockers only inform the user, so their lookup may fail. */
export async function fetchIssueWithBlockers(
  forge: ForgeRepository,
  number: number,
  allComments: boolean,
): Promise<IssueSnapshot> {
  const fetched = await requireIssue(forge, number);
  const described = new DescribedDependencies(forge, Date.now);
  described.update(number, fetched);
  const [issue, blockers, pulls] = await Promise.all([
    readSnapshot(forge, fetched, { allComments }),
    nullIfFailed(orLimitError(listOpenBlockers(forge, number, described))).then((one) =>
      one instanceof LimitError ? null : one,
    ),
    nullIfFailed(forge.tracker.listClosingPulls(number)),
  ]);
  return {
    ...issue,
    ...(blockers && { blockedBy: toReferences(blockers, issue.repository) }),
    ...(pulls && { solvedBy: toReferences(pulls, issue.repository) }),
  };
}

/** Throws a more specific error. A forge answers alike for a missing issue and for a missing or hidden repository. */
async function rethrowNotFound(error: unknown, { host, name }: ForgeRepository, number: number): Promise<never> {
  if (!(error instanceof ForgeError && error.code === 'not-found')) throw error;
  // Throws if the repository itself is not found.
  const { parent } = await host.fetchInfo();
  const fix =
    parent === null
      ? 'check the number'
      : `it is a fork of ${parent}. If you may push there, name ${parent}#${number}. Otherwise give a prompt, and the pull request opens in your fork`;
  throw new ForgeError('not-found', `${slugOf(name)} has no issue ${number}`, fix, error.status, { cause: error });
}

/** Timestamps have one-second precision, so an edit in the same second as the trigger counts as later. */
const isBeforeTrigger = ({ at, editedAt }: Post, trigger: Trigger): boolean =>
  at <= trigger.at && (editedAt === at || editedAt < trigger.at);
