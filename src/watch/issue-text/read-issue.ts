import { pluralize } from '../../base/console-text.ts';
import { stripInvisible } from '../../base/invisible.ts';
import { clip } from '../../base/lines.ts';
import { MeshComments } from '../../forge/comments.ts';
import { ForgeError, nullIfFailed } from '../../forge/errors.ts';
import { type RepositoryName, slugOf } from '../../forge/names.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import { formatIssueText, visibleProse, visibleText, visibleTitle } from '../../forge/text/issue-text.ts';
import { findingsMarkerPrefix, isMeshComment } from '../../forge/text/marker.ts';
import type { Comment } from '../../forge/tracker.ts';
import type { Trigger } from '../../protocol/task/source.ts';
import type { TaskKey } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { issueKey } from '../../protocol/values/task-key.ts';
import { listOpenBlockers, toReferences } from '../blocked/blocked-issues.ts';
import { Writers } from '../commands/access/writers.ts';
import { assertApproved } from './approval.ts';
import { fetchLinkedIssueTexts } from './linked-issues.ts';

/** An issue as it was when its task was submitted. All its text is untrusted. */
export interface IssueSnapshot {
  /** The repository's current name, which differs from the requested name after a rename. */
  readonly repository: RepositoryName;
  readonly key: TaskKey;
  readonly number: number;
  readonly title: string;
  /** The visible body and comments, at most `Limits.prompt` bytes, with notes on any omissions. */
  readonly text: string;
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
  /**
   * The label or comment that started the work. Later comments are ignored. If null, the issue is read as it is now.
   */
  readonly trigger?: Trigger | null;
  /** Whether to include comments by users without write access. */
  readonly allComments?: boolean;
}

/**
 * Fetches an issue, with the comments of its author and of users with write access.
 *
 * @throws ForgeError if the request fails, if the number belongs to a pull request, or if a user without write access
 * edited the issue after the trigger.
 */
export async function fetchIssue(
  requested: ForgeRepository,
  number: number,
  { trigger = null, allComments = false }: IssueReadOptions = {},
): Promise<IssueSnapshot> {
  const issue = await requested.tracker.fetchIssue(number).catch((error) => rethrowNotFound(error, requested, number));
  const { repository } = issue;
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
  const comments = issue.commentCount === 0 ? [] : await forge.tracker.listComments(issue.number, issue.commentCount);
  const writers = new Writers(forge);
  if (trigger !== null) await assertApproved(forge, issue, trigger, writers);
  // Of the mesh's own comments, only an agent's findings are part of the request: "go with option B" refers to them.
  const meshComments = comments.filter(({ body }) => isMeshComment(body));
  const findings = await new MeshComments(forge).filter(meshComments, findingsMarkerPrefix);
  const userComments = comments.filter((comment) => !isMeshComment(comment.body) || findings.includes(comment));
  const earlyComments = userComments.filter((comment) => trigger === null || isBeforeTrigger(comment, trigger));
  const trustedComments: Comment[] = [];
  for (const comment of earlyComments) {
    const author = comment.by?.login ?? null;
    const isByAuthor = author !== null && author === issue.author;
    if (allComments || isByAuthor || findings.includes(comment) || (await writers.hasKnown(author)))
      trustedComments.push(comment);
  }
  const strangers = earlyComments.length - trustedComments.length;
  const newestComments = selectNewestComments(trustedComments);
  const prose = [issue.title, ...[issue, ...newestComments].map(({ body }) => visibleProse(body))].join('\n');
  const branch = await branchPromise;
  return {
    repository,
    ...(branch && { branch }),
    key: issueKey(repository, issue.number),
    number: issue.number,
    title: visibleTitle(issue.title, Limits.title) || `Issue ${issue.number}`,
    ...formatIssueText({
      body: visibleText(issue.body),
      comments: newestComments.map((comment) => `${headingOf(comment)}\n${visibleText(comment.body)}`),
      linkedIssueTexts: await fetchLinkedIssueTexts(forge, writers, issue, prose),
      missingCommentCount:
        Math.max(0, issue.commentCount - comments.length) + trustedComments.length - newestComments.length,
      notes: [
        ...omissionNote(strangers, 'by people without write access left out.'),
        ...omissionNote(
          userComments.length - earlyComments.length,
          'left out, written or edited after this work was requested.',
        ),
      ],
    }),
    strangers,
    labels: issue.labels
      .map((label) => clip(stripInvisible(label), 100))
      .filter((name) => name !== '')
      .slice(0, 100),
    url: issue.url,
    author: nameOf(issue.author),
    state: issue.state,
  };
}

/** Fetches an issue that a user submits by hand. Its blockers only inform the user, so their lookup may fail. */
export async function fetchIssueWithBlockers(
  forge: ForgeRepository,
  number: number,
  allComments: boolean,
): Promise<IssueSnapshot> {
  const [issue, blockers, pulls] = await Promise.all([
    fetchIssue(forge, number, { allComments }),
    nullIfFailed(listOpenBlockers(forge.tracker, number)),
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

const omissionNote = (count: number, text: string): readonly string[] =>
  count === 0 ? [] : [`${pluralize(count, 'comment')} ${text}`];

/**
 * Whether a comment was last changed before the trigger. Timestamps have one-second precision, so an edit in
 * the same second counts as later. The triggering comment always qualifies: only its author and users with write access
 * can edit it.
 */
const isBeforeTrigger = ({ id, at, editedAt }: Comment, trigger: Trigger): boolean =>
  id === trigger.comment || (at <= trigger.at && (editedAt === at || editedAt < trigger.at));

/** Returns the newest comments up to a total size, to bound the time spent parsing untrusted text. */
function selectNewestComments(comments: readonly Comment[]): readonly Comment[] {
  let remainingLength = 4 * Limits.prompt;
  const start = comments.findLastIndex(({ body }) => {
    remainingLength -= body.length;
    return remainingLength < 0;
  });
  return comments.slice(start + 1);
}

const headingOf = ({ by, at }: Comment): string =>
  `--- Comment by ${nameOf(by?.login)}, ${new Date(at).toISOString().slice(0, 10)} ---`;

const nameOf = (login: string | null | undefined): string => clip(login ?? 'ghost', 100);
