import { harmless, harmlessLine } from '../../base/harmless.ts';
import { clip } from '../../base/lines.ts';
import { type CommitId, commitIdSchema, type TaskId } from '../../protocol/values/ids.ts';
import { GitError, type GitOptions, git } from '../git.ts';
import { line } from '../git-answers.ts';
import { signOffOf, withoutSignOff } from './sign-off.ts';

/** If signing takes longer, a program waits for a password. */
const signMs = 10_000;

export interface GitIdentity {
  readonly name: string;
  readonly email: string;
  /** Options for git, if the person signs commits. */
  readonly signing?: readonly string[];
  /** The person signs commits, but git cannot do it without them. */
  readonly isUnsigned?: true;
  /** The person lets the peer sign off commits in their name. */
  readonly signsOff?: true;
}

/** The author if the person has not set a name and address in git. */
export const meshIdentity: GitIdentity = { name: 'issue-mesh', email: 'issue-mesh@localhost' };

/** Claude Code credits itself like this in its commits. GitHub shows it beside the author. */
export const claudeIdentity: GitIdentity = { name: 'Claude', email: 'noreply@anthropic.com' };
/** So does Codex. */
export const codexIdentity: GitIdentity = { name: 'Codex', email: 'noreply@openai.com' };
const credit = ({ name, email }: GitIdentity): string => `Co-authored-by: ${name} <${email}>`;
const ownCredits = [claudeIdentity, codexIdentity].map(credit).join('|');
const ownCredit = new RegExp(`^[ \\t]*(?:${ownCredits})[ \\t]*$\\n?`, 'gim');

/** The `Mesh-Review` trailer: `codex 2`, or `codex failed`. */
export interface ReviewTrailer {
  /** The name of the reviewer's executor. */
  readonly by: string;
  /** How many mistakes it found. Null if the review failed. */
  readonly remarks: number | null;
}

/** What the trailers and the author of a published commit say. */
export interface Signature {
  readonly title: string;
  readonly task: TaskId;
  readonly attempt: number;
  /** See `eventOf`. */
  readonly event: string;
  /** Whether the repository's tests pass; null if they did not run. */
  readonly verified: boolean | null;
  /** Null if nobody was asked for one. */
  readonly review: ReviewTrailer | null;
  /** Author and committer, whatever the agent's own commits say. */
  readonly identity: GitIdentity;
  /** The agent, if it is credited. */
  readonly coAuthor: GitIdentity | null;
}

export interface NewCommit {
  readonly message: string;
  /** Come last, after those that the message has. */
  readonly trailers: readonly string[];
  readonly tree: string;
  readonly parents: readonly string[];
}

export async function commitTree(
  identity: GitIdentity,
  { message, trailers, tree, parents }: NewCommit,
  options: GitOptions,
): Promise<CommitId> {
  const { name, email, signing, signsOff } = identity;
  const author = { GIT_AUTHOR_NAME: name, GIT_AUTHOR_EMAIL: email };
  const committer = { GIT_COMMITTER_NAME: name, GIT_COMMITTER_EMAIL: email };
  const env = { ...options.env, ...author, ...committer };
  // Otherwise git would remove lines that begin with `#`, such as headings.
  const noComments = ['-c', 'core.commentChar=\u0001'];
  const added = [...trailers, ...(signsOff ? [signOffOf(identity)] : [])].map((one) => `--trailer=${one}`);
  const adding = [...noComments, 'interpret-trailers', '--no-divider', ...added];
  const input = (await git(adding, { ...options, input: `${withoutSignOff(message, identity)}\n` })).stdout;
  const create = async (before: readonly string[], flags: readonly string[], timeoutMs = options.timeoutMs) => {
    const args = [...before, 'commit-tree', ...flags, tree, ...parents.flatMap((parent) => ['-p', parent])];
    return commitIdSchema.parse(await line(args, { ...options, input: `${input}\n`, env, timeoutMs }));
  };
  try {
    if (signing !== undefined) return await create(signing, ['-S'], signMs);
  } catch (error) {
    // The work is worth more than its signature.
    if (!(error instanceof GitError) || options.signal?.aborted) throw error;
  }
  return create([], []);
}

/**
 * The message for all of the work. If the agent made one commit, its message stays. Otherwise the task's title comes
 * first, then the messages of the agent's commits, as in a squash merge on GitHub.
 */
export function messageFor(title: string, said: readonly string[]): string {
  const subject = harmlessLine(title, 200);
  // A checkpoint that this work continues from may begin with the title.
  const words = said
    .map((text) => `${withoutTrailers(text)}\n\n`)
    .map((text) => (text.startsWith(`${subject}\n\n`) ? text.slice(subject.length) : text).trim())
    .filter((text) => text !== '');
  return clip([...(words.length === 1 ? [] : [subject]), ...words].join('\n\n'), 64 * 1024);
}

/** For a commit below the last one, which alone has the mesh's own trailers. */
export const creditTo = (coAuthor: GitIdentity | null): readonly string[] =>
  coAuthor === null ? [] : [credit(coAuthor)];

export const trailersOf = ({ task, attempt, event, verified, review, coAuthor }: Signature): readonly string[] => [
  `Mesh-Task: ${task}`,
  `Mesh-Attempt: ${attempt}`,
  `Mesh-Event: ${event}`,
  ...(verified === null ? [] : [`Mesh-Verify: ${verified ? 'passed' : 'failed'}`]),
  ...(review === null ? [] : [`Mesh-Review: ${review.by} ${review.remarks ?? 'failed'}`]),
  ...creditTo(coAuthor),
];

/** Whether the message of a commit says that it is this task's work, or that of a duplicate of it. */
export const isWorkOf = ({ task, event }: Pick<Signature, 'task' | 'event'>, message: string): boolean =>
  message.split(/\r?\n/).some((line) => line === `Mesh-Task: ${task}` || line === `Mesh-Event: ${event}`);

export const readMessage = (commit: CommitId, options: GitOptions): Promise<string> =>
  line(['log', '-1', '--format=%B', commit], options);

/** Removes the mesh's trailers, which do not apply to the next commit. The agent may also have invented some. */
export const withoutTrailers = (message: string): string =>
  harmless(
    message
      .replaceAll(ownCredit, '')
      .replaceAll(/^[ \t]*Mesh-[a-z-]+[ \t]*:.*$\n?/gim, '')
      .trim(),
  );

/** What a signature says about the quality of the work. */
export type Checks = Pick<Signature, 'verified' | 'review'>;

/** Use it only for commits that the mesh made, because an agent's commit could claim anything. */
export async function readChecks(commit: CommitId, options: GitOptions): Promise<Checks> {
  const trailer = (key: string): Promise<string> =>
    line(['log', '-1', `--format=%(trailers:key=${key},valueonly)`, commit], options);
  return {
    verified: parseVerified(await trailer('Mesh-Verify')),
    review: parseReview(await trailer('Mesh-Review')),
  };
}

export function parseVerified(trailer: string | undefined): boolean | null {
  switch (trailer?.trim()) {
    case 'passed':
      return true;
    case 'failed':
      return false;
    default:
      return null;
  }
}

export function parseReview(trailer: string | undefined): ReviewTrailer | null {
  const [, by, remarks] = /^([a-z-]{1,50}) (\d{1,2}|failed)$/.exec(trailer?.trim() ?? '') ?? [];
  if (by === undefined || remarks === undefined) return null;
  return { by, remarks: remarks === 'failed' ? null : Number(remarks) };
}
