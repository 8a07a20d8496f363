import type { Octokit } from '@octokit/rest';
import { clip } from '../base/lines.ts';
import type { Trigger } from '../protocol/record.ts';
import type { TaskKey } from '../protocol/values/ids.ts';
import { Limits } from '../protocol/values/limits.ts';
import { issueKey } from '../protocol/values/task-key.ts';
import { ForgeError } from './api/errors.ts';
import type { GitHub } from './api/github.ts';
import type { Comment, Issue } from './api/issue-client.ts';
import { type Environment, gitHubSettings } from './api/settings.ts';
import type { Writers } from './api/writers.ts';
import type { RepositoryName } from './logins/login.ts';
import { isMeshComment } from './report/marker.ts';
import { withoutInvisible } from './text/invisible.ts';

/** An issue as it was when it was submitted. All of its text may come from strangers. */
export interface IssueSnapshot {
  /** The current name, even if the repository was renamed. */
  readonly repository: RepositoryName;
  readonly key: TaskKey;
  readonly number: number;
  readonly title: string;
  /** Body and comments as people see them, at most `Limits.prompt` bytes. It mentions what was left out. */
  readonly text: string;
  readonly truncated: boolean;
  /** How many comments were left out because their authors may not write to the repository. */
  readonly strangers: number;
  readonly labels: readonly string[];
  readonly url: string;
  readonly author: string;
  readonly state: 'open' | 'closed';
  /** The branch for the result, if the repository forbids the usual name. */
  readonly branch?: string;
}

export interface IssueReadOptions {
  /** The event that started the work. Changes after it are not read. Null: a person asks for the issue as it is. */
  readonly trigger?: Trigger | null;
  /** Whether comments by people without write access are read too. */
  readonly allComments?: boolean;
}

/**
 * Reads an issue, with comments by its author and by people who may write to the repository.
 * @throws ForgeError if that fails, if the number belongs to a pull request, or if somebody without write access
 * changed the issue after the trigger.
 */
export async function fetchIssue(
  env: Environment,
  asked: RepositoryName,
  number: number,
  { trigger = null, allComments = false }: IssueReadOptions = {},
): Promise<IssueSnapshot> {
  const [
    { GitHub },
    { IssueClient, repositoryOf },
    { Writers },
    { issueText, visibleProse, visibleText, visibleTitle },
    { linkedTexts },
    { branchFor },
  ] = await Promise.all([
    import('./api/github.ts'),
    import('./api/issue-client.ts'),
    import('./api/writers.ts'),
    import('./issue-text.ts'),
    import('./linked-issues.ts'),
    import('./rulesets.ts'),
  ]);
  const github = new GitHub(gitHubSettings(env));
  const { octokit } = github;
  const issue = await new IssueClient(octokit, asked)
    .get(number)
    .catch((error) => explainMissing(error, github, asked, number));
  const repository = repositoryOf(issue) ?? asked;
  if (issue.pull_request !== undefined && issue.pull_request !== null) {
    const what = `${repository.owner}/${repository.name}#${number} is a pull request`;
    throw new ForgeError('invalid', what, 'give the number of an issue', null);
  }
  // Asked while the rest is read, because each question takes a moment. Errors of the issue come first.
  const naming = branchFor(octokit, repository, issue.number);
  naming.catch(() => {});
  const issues = new IssueClient(octokit, repository);
  const comments = issue.comments === 0 ? [] : await issues.newestComments(issue.number, issue.comments);
  const writers = new Writers(octokit, repository);
  // Check this after reading the text, so that the text cannot contain a later edit.
  if (trigger !== null) await requireUnchanged({ octokit, repository, number: issue.number, trigger, writers });
  const { read, notes, strangers } = await chosenFrom(comments, { issue, trigger, allComments, writers });
  const newest = withinReach(read);
  const body = visibleText(issue.body);
  const texts = newest.map((comment) => `${headingOf(comment)}\n${visibleText(comment.body)}`);
  const prose = [issue, ...newest].map((one) => visibleProse(one.body));
  const branch = await naming;
  return {
    repository,
    ...(branch !== null && { branch }),
    key: issueKey(repository, issue.number),
    number: issue.number,
    title: visibleTitle(issue.title, Limits.title) || `Issue ${issue.number}`,
    ...issueText({
      body,
      comments: texts,
      linked: await linkedTexts(issue, [issue.title, ...prose].join('\n'), {
        octokit,
        repository,
        writers,
        serverUrl: github.settings.serverUrl,
      }),
      earlier: Math.max(0, issue.comments - comments.length) + read.length - newest.length,
      notes,
    }),
    strangers,
    labels: issue.labels
      .map(labelName)
      .filter((name) => name !== '')
      .slice(0, 100),
    url: issue.html_url,
    author: authorOf(issue),
    state: issue.state,
  };
}

/** GitHub gives the same answer for a missing issue and for a repository that is missing or hidden. */
async function explainMissing(error: unknown, github: GitHub, asked: RepositoryName, number: number): Promise<never> {
  if (!(error instanceof ForgeError && error.code === 'not-found')) throw error;
  const { owner, name } = asked;
  // If the repository is not there either, this throws an error that names it.
  await github.repository(asked);
  const what = `${owner}/${name} has no issue ${number}`;
  throw new ForgeError('not-found', what, 'check the number', error.status, { cause: error });
}

interface Started {
  readonly octokit: Octokit;
  readonly repository: RepositoryName;
  readonly number: number;
  readonly trigger: Trigger;
  readonly writers: Writers;
}

/**
 * Checks that no stranger has edited the issue since the trigger. Otherwise they could change what a person with write
 * access has read and approved.
 */
async function requireUnchanged({ octokit, repository, number, trigger, writers }: Started): Promise<void> {
  const { editsSince } = await import('./edits.ts');
  for (const { by } of await editsSince(octokit, repository, number, trigger.at)) {
    if (await writers.has(by)) continue;
    const what = `${by ?? 'somebody'}, who has no write access, changed ${repository.owner}/${repository.name}#${number} after work on it was requested`;
    const again = trigger.event === 'label' ? 'label it again' : 'write `/peer` again';
    throw new ForgeError('invalid', what, `read it, then ${again}`, null);
  }
}

interface Choice {
  readonly issue: Issue;
  readonly trigger: Trigger | null;
  readonly allComments: boolean;
  readonly writers: Writers;
}

/** The comments that an agent reads, and notes about the others. */
async function chosenFrom(
  comments: readonly Comment[],
  { issue, trigger, allComments, writers }: Choice,
): Promise<{ readonly read: readonly Comment[]; readonly notes: readonly string[]; readonly strangers: number }> {
  // The mesh's own comments are not part of the issue.
  const said = comments.filter(({ body }) => !isMeshComment(body));
  const inTime = said.filter((comment) => trigger === null || isBefore(comment, trigger));
  const read: Comment[] = [];
  for (const comment of inTime) {
    const author = comment.user?.login ?? null;
    const isAuthor = author !== null && author === issue.user?.login;
    if (allComments || isAuthor || (await writers.has(author, comment.author_association))) read.push(comment);
  }
  const strangers = inTime.length - read.length;
  const late = said.length - inTime.length;
  const notes = [
    ...(strangers === 0 ? [] : [`${countOf(strangers)} by people without write access left out.`]),
    ...(late === 0 ? [] : [`${countOf(late)} left out, written or edited after this work was requested.`]),
  ];
  return { read, notes, strangers };
}

const countOf = (comments: number): string => (comments === 1 ? '1 comment' : `${comments} comments`);

/**
 * GitHub's times have no fractions of a second, so an edit in the same second may be a later one. The comment that
 * started the work always belongs to it: only its author and people with write access can edit it.
 */
function isBefore({ id, created_at, updated_at }: Comment, { at, comment }: Trigger): boolean {
  const [created, updated] = [Date.parse(created_at), Date.parse(updated_at)];
  return id === comment || (created <= at && (updated === created || updated < at));
}

/** The newest comments, up to a total size. Parsing all that strangers can write would take too long. */
function withinReach(comments: readonly Comment[]): readonly Comment[] {
  let left = 4 * Limits.prompt;
  const start = comments.findLastIndex(({ body }) => {
    left -= body?.length ?? 0;
    return left < 0;
  });
  return comments.slice(start + 1);
}

const headingOf = (comment: Comment): string =>
  `--- Comment by ${authorOf(comment)}, ${comment.created_at.slice(0, 10)} ---`;

const labelName = (label: Issue['labels'][number]): string =>
  clip(withoutInvisible(typeof label === 'string' ? label : (label.name ?? '')), 100);

const authorOf = ({ user }: Pick<Issue, 'user'>): string => clip(user?.login ?? 'ghost', 100);
