import type { Octokit } from '@octokit/rest';
import { pluralize } from '../../base/console-text.ts';
import { clip } from '../../base/lines.ts';
import type { Environment } from '../../base/process-context.ts';
import { ForgeError } from '../../forge/errors.ts';
import type { GitHub } from '../../forge/github/api/github.ts';
import type { Comment, Issue } from '../../forge/github/api/issue-client.ts';
import { gitHubSettings } from '../../forge/github/api/settings.ts';
import type { WriteAccessChecker } from '../../forge/github/api/writers.ts';
import type { RepositoryName } from '../../forge/github/logins/login.ts';
import { stripInvisible } from '../../forge/text/invisible.ts';
import { isMeshComment } from '../../forge/text/marker.ts';
import type { Trigger } from '../../protocol/record.ts';
import type { TaskKey } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { issueKey } from '../../protocol/values/task-key.ts';

/** An issue as it was when its task was submitted. All its text is untrusted. */
export interface IssueSnapshot {
  /** The repository's current name, which differs from the requested name after a rename. */
  readonly repository: RepositoryName;
  readonly key: TaskKey;
  readonly number: number;
  readonly title: string;
  /** The visible body and comments, at most `Limits.prompt` bytes, with notes on any omissions. */
  readonly text: string;
  /** Whether `text` omits older comments or part of the body to fit the size limit. */
  readonly truncated: boolean;
  /** The number of comments omitted because their authors lack write access. */
  readonly strangers: number;
  readonly labels: readonly string[];
  readonly url: string;
  readonly author: string;
  readonly state: 'open' | 'closed';
  /** The name of the branch to push the work to. Set only if the repository's rules forbid the default name. */
  readonly branch?: string;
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
  env: Environment,
  requestedRepository: RepositoryName,
  number: number,
  { trigger = null, allComments = false }: IssueReadOptions = {},
): Promise<IssueSnapshot> {
  const [
    { GitHub },
    { IssueClient, repositoryOf },
    { WriteAccessChecker },
    { formatIssueText, visibleProse, visibleText, visibleTitle },
    { fetchLinkedIssueTexts },
    { findAlternativeBranch },
  ] = await Promise.all([
    import('../../forge/github/api/github.ts'),
    import('../../forge/github/api/issue-client.ts'),
    import('../../forge/github/api/writers.ts'),
    import('../../forge/text/issue-text.ts'),
    import('./linked-issues.ts'),
    import('../../forge/github/rulesets.ts'),
  ]);
  const github = new GitHub(gitHubSettings(env));
  const { octokit } = github;
  const issue = await new IssueClient(octokit, requestedRepository)
    .get(number)
    .catch((error) => rethrowNotFound(error, github, requestedRepository, number));
  const repository = repositoryOf(issue) ?? requestedRepository;
  if (issue.pull_request !== undefined && issue.pull_request !== null) {
    const problem = `${repository.owner}/${repository.name}#${number} is a pull request`;
    throw new ForgeError('invalid', problem, 'give the number of an issue', null);
  }
  // Start this request now, to run concurrently. Await it last, so that errors about the issue take precedence.
  const branchPromise = findAlternativeBranch(octokit, repository, issue.number);
  branchPromise.catch(() => {});
  const issues = new IssueClient(octokit, repository);
  const comments = issue.comments === 0 ? [] : await issues.listNewestComments(issue.number, issue.comments);
  const writers = new WriteAccessChecker(octokit, repository);
  // Check for edits after reading the text. Otherwise an edit could slip in between the check and the read.
  if (trigger !== null) await assertNoUntrustedEdits({ octokit, repository, number: issue.number, trigger, writers });
  const {
    selectedComments,
    notes,
    strangers: untrustedCommentCount,
  } = await selectComments(comments, {
    issue,
    trigger,
    allComments,
    writers,
  });
  const newestComments = selectNewestComments(selectedComments);
  const body = visibleText(issue.body);
  const commentTexts = newestComments.map((comment) => `${headingOf(comment)}\n${visibleText(comment.body)}`);
  const prose = [issue, ...newestComments].map((item) => visibleProse(item.body));
  const branch = await branchPromise;
  return {
    repository,
    ...(branch !== null && { branch }),
    key: issueKey(repository, issue.number),
    number: issue.number,
    title: visibleTitle(issue.title, Limits.title) || `Issue ${issue.number}`,
    ...formatIssueText({
      body,
      comments: commentTexts,
      linkedIssueTexts: await fetchLinkedIssueTexts(issue, [issue.title, ...prose].join('\n'), {
        octokit,
        repository,
        writers,
        serverUrl: github.settings.serverUrl,
      }),
      missingCommentCount:
        Math.max(0, issue.comments - comments.length) + selectedComments.length - newestComments.length,
      notes,
    }),
    strangers: untrustedCommentCount,
    labels: issue.labels
      .map(labelName)
      .filter((name) => name !== '')
      .slice(0, 100),
    url: issue.html_url,
    author: authorOf(issue),
    state: issue.state,
  };
}

/**
 * Throws a more specific error. GitHub returns the same 404 for a missing issue and for a missing or hidden repository.
 */
async function rethrowNotFound(
  error: unknown,
  github: GitHub,
  requestedRepository: RepositoryName,
  number: number,
): Promise<never> {
  if (!(error instanceof ForgeError && error.code === 'not-found')) throw error;
  const { owner, name } = requestedRepository;
  // Throws if the repository itself is not found.
  const { parent } = await github.fetchRepository(requestedRepository);
  const problem = `${owner}/${name} has no issue ${number}`;
  const fix =
    parent === undefined
      ? 'check the number'
      : `it is a fork of ${parent.full_name}. If you may push there, name ${parent.full_name}#${number}. Otherwise give a prompt, and the pull request opens in your fork`;
  throw new ForgeError('not-found', problem, fix, error.status, { cause: error });
}

interface EditCheckOptions {
  readonly octokit: Octokit;
  readonly repository: RepositoryName;
  readonly number: number;
  readonly trigger: Trigger;
  readonly writers: WriteAccessChecker;
}

/**
 * Throws if a user without write access edited the issue after the trigger. Such an edit could change the text that a
 * maintainer approved.
 */
async function assertNoUntrustedEdits({
  octokit,
  repository,
  number,
  trigger,
  writers,
}: EditCheckOptions): Promise<void> {
  const { fetchEditsSince } = await import('../../forge/github/issues/edits.ts');
  for (const { by } of await fetchEditsSince(octokit, repository, number, trigger.at)) {
    if (await writers.hasWriteAccess(by)) continue;
    const problem = `${by ?? 'somebody'}, who has no write access, changed ${repository.owner}/${repository.name}#${number} after work on it was requested`;
    const retriggerAdvice = trigger.event === 'label' ? 'label it again' : 'write `/peer` again';
    throw new ForgeError('invalid', problem, `read it, then ${retriggerAdvice}`, null);
  }
}

interface CommentFilter {
  readonly issue: Issue;
  readonly trigger: Trigger | null;
  readonly allComments: boolean;
  readonly writers: WriteAccessChecker;
}

/** Selects the comments that the agent may read, and returns notes on the omitted ones. */
async function selectComments(
  comments: readonly Comment[],
  { issue, trigger, allComments, writers }: CommentFilter,
): Promise<{
  readonly selectedComments: readonly Comment[];
  readonly notes: readonly string[];
  readonly strangers: number;
}> {
  // Drop the mesh's own comments: they are not part of the request.
  const userComments = comments.filter(({ body }) => !isMeshComment(body));
  const commentsBeforeTrigger = userComments.filter((comment) => trigger === null || isBeforeTrigger(comment, trigger));
  const selectedComments: Comment[] = [];
  for (const comment of commentsBeforeTrigger) {
    const author = comment.user?.login ?? null;
    const isAuthor = author !== null && author === issue.user?.login;
    if (allComments || isAuthor || (await writers.hasWriteAccess(author, comment.author_association)))
      selectedComments.push(comment);
  }
  const untrustedCount = commentsBeforeTrigger.length - selectedComments.length;
  const lateCount = userComments.length - commentsBeforeTrigger.length;
  const notes = [
    ...(untrustedCount === 0
      ? []
      : [`${pluralize(untrustedCount, 'comment')} by people without write access left out.`]),
    ...(lateCount === 0
      ? []
      : [`${pluralize(lateCount, 'comment')} left out, written or edited after this work was requested.`]),
  ];
  return { selectedComments, notes, strangers: untrustedCount };
}

/**
 * Whether a comment was last changed before the trigger. GitHub's timestamps have one-second precision, so an edit in
 * the same second counts as later. The triggering comment always qualifies: only its author and users with write access
 * can edit it.
 */
function isBeforeTrigger({ id, created_at, updated_at }: Comment, { at, comment }: Trigger): boolean {
  const createdMs = Date.parse(created_at);
  const updatedMs = Date.parse(updated_at);
  return id === comment || (createdMs <= at && (updatedMs === createdMs || updatedMs < at));
}

/** Returns the newest comments up to a total size, to bound the time spent parsing untrusted text. */
function selectNewestComments(comments: readonly Comment[]): readonly Comment[] {
  let remainingLength = 4 * Limits.prompt;
  const start = comments.findLastIndex(({ body }) => {
    remainingLength -= body?.length ?? 0;
    return remainingLength < 0;
  });
  return comments.slice(start + 1);
}

const headingOf = (comment: Comment): string =>
  `--- Comment by ${authorOf(comment)}, ${comment.created_at.slice(0, 10)} ---`;

const labelName = (label: Issue['labels'][number]): string =>
  clip(stripInvisible(typeof label === 'string' ? label : (label.name ?? '')), 100);

const authorOf = ({ user }: Pick<Issue, 'user'>): string => clip(user?.login ?? 'ghost', 100);
