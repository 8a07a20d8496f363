import { agentProfiles } from '../../base/agents/profiles.ts';
import { clip, escapeRegExp } from '../../base/lines.ts';
import { sanitizeCommitText, sanitizeLineForForge } from '../../base/text/sanitize-for-forge.ts';
import { type CommitId, commitIdSchema, type TaskId } from '../../protocol/values/ids.ts';
import { GitError, type GitOptions } from '../git.ts';
import { gitOutput, readCommitField } from '../git-queries.ts';
import { formatSignOff, stripSignOff } from './sign-off.ts';

/** Timeout for signing a commit. A slower signing tool is probably waiting for a passphrase. */
const signTimeoutMs = 10_000;

export interface GitIdentity {
  readonly name: string;
  readonly email: string;
  /** The `-c key=value` arguments that configure commit signing. Absent if commits are not signed. */
  readonly signing?: readonly string[];
  /**
   * Set if the user has enabled signing, but commits stay unsigned because signing needs interaction, such as a
   * passphrase.
   */
  readonly isUnsigned?: true;
  /** Set if the user allows the peer to add `Signed-off-by` in their name. */
  readonly signsOff?: true;
  /** The user's setting `coAuthor`. Absent if the agent's own settings decide. */
  readonly creditsAgent?: boolean | undefined;
}

/** An agent to credit. `trailers`, such as `Assisted-by: Claude`, take the place of `Co-authored-by`. */
export type CoAuthor = GitIdentity & { readonly trailers?: readonly string[] };

export function withAttribution(agent: CoAuthor | null, attribution: boolean | readonly string[]): CoAuthor | null {
  if (agent === null || attribution === false) return null;
  // A settings file must not speak for a person, as with `Signed-off-by`.
  const trailers = attribution === true ? [] : attribution.filter((line) => sanitizeCommitText(line) === line);
  return trailers.length === 0 ? agent : { ...agent, trailers };
}

/** The fallback author, used if the user has no name and email in git. */
export const meshIdentity: GitIdentity = { name: 'issue-mesh', email: 'issue-mesh@localhost' };

const agentIdentities: readonly GitIdentity[] = agentProfiles.flatMap(({ coAuthor }) => coAuthor ?? []);
const formatCoAuthor = ({ name, email }: GitIdentity): string => `Co-authored-by: ${name} <${email}>`;
const agentAddresses = agentIdentities.map(({ email }) => escapeRegExp(email)).join('|');
/** Only the address is fixed: Claude Code puts its model into the name. */
const agentCoAuthorPattern = new RegExp(`^[ \\t]*Co-authored-by:.*<(?:${agentAddresses})>[ \\t]*$\\n?`, 'gim');

/** The `Mesh-Review` trailer: `codex 2`, or `codex failed`. */
export interface ReviewTrailer {
  /** The name of the executor that reviewed the change, such as `codex`. */
  readonly by: string;
  /** The number of problems that the reviewer found. Null if the review failed. */
  readonly remarks: number | null;
}

/** The author and the trailer values of a published commit. */
export interface CommitMetadata {
  readonly title: string;
  readonly task: TaskId;
  readonly attempt: number;
  /** The id of the event that the task responds to, from `eventIdOf`. Duplicate tasks share this id. */
  readonly event: string;
  /** Whether the repository's tests passed. Null if they did not run. */
  readonly verified: boolean | null;
  /** Null if no review was requested. */
  readonly review: ReviewTrailer | null;
  /** The author and committer. Overrides those of the agent's own commits. */
  readonly identity: GitIdentity;
  /** The agent to credit as co-author, if any. */
  readonly coAuthor: CoAuthor | null;
}

export interface NewCommit {
  readonly message: string;
  /** Appended after the message's existing trailers. */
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
  const allTrailers = [...trailers, ...(signsOff ? [formatSignOff(identity)] : [])];
  const input = addTrailers(stripSignOff(message, identity).trimEnd(), allTrailers);
  const createCommit = async (
    globalArgs: readonly string[],
    flags: readonly string[],
    timeoutMs = options.timeoutMs,
  ) => {
    const args = [...globalArgs, 'commit-tree', ...flags, tree, ...parents.flatMap((parent) => ['-p', parent])];
    return commitIdSchema.parse(await gitOutput(args, { ...options, input: `${input}\n`, env, timeoutMs }));
  };
  try {
    if (signing !== undefined) return await createCommit(signing, ['-S'], signTimeoutMs);
  } catch (error) {
    // Fall back to an unsigned commit rather than lose the work.
    if (!(error instanceof GitError) || options.signal?.aborted) throw error;
  }
  return createCommit([], []);
}

/** `git interpret-trailers` would reformat a last line that only resembles a trailer: `https://…` becomes `https: //…`. */
function addTrailers(message: string, trailers: readonly string[]): string {
  const [, ...paragraphs] = message.split(/\n{2,}/);
  // An indented line continues the trailer above it.
  const endsInTrailers = paragraphs
    .at(-1)
    ?.split(/\n(?![ \t])/)
    .every((line) => /^[a-z\d-]+: /i.test(line));
  const present = endsInTrailers ? paragraphs.at(-1)?.split('\n') : [];
  const missing = trailers.filter((trailer) => !present?.includes(trailer));
  return `${message}${endsInTrailers ? '\n' : '\n\n'}${missing.join('\n')}`.trimEnd();
}

/**
 * Builds one commit message for all of the work. If the agent made a single commit, keeps its message. Otherwise uses
 * the task's title followed by the agent's messages, like a squash merge on GitHub.
 */
export function buildCommitMessage(title: string, agentMessages: readonly string[]): string {
  const subject = sanitizeLineForForge(title, 200);
  const bodies = agentMessages.map(stripMeshTrailers).filter((text) => text !== '' && text !== subject);
  return clip([...(bodies.length === 1 ? [] : [subject]), ...bodies].join('\n\n'), 64 * 1024);
}

/**
 * Returns the `Co-authored-by` trailer, or an empty list if there is no co-author. Every commit of a branch gets this
 * trailer, whereas only the last commit gets the `Mesh-*` trailers.
 */
export const coAuthorTrailers = (coAuthor: CoAuthor | null): readonly string[] =>
  coAuthor === null ? [] : (coAuthor.trailers ?? [formatCoAuthor(coAuthor)]);

/** Returns the metadata for rewriting a commit that a peer has made. Another PC's agent may have done that work. */
export function keepCoAuthor(metadata: CommitMetadata, message: string): CommitMetadata {
  const agents = metadata.identity.creditsAgent === false ? [] : agentIdentities;
  return { ...metadata, coAuthor: agents.find((agent) => message.includes(formatCoAuthor(agent))) ?? null };
}

export const trailersOf = ({ task, attempt, event, verified, review, coAuthor }: CommitMetadata): readonly string[] => [
  `Mesh-Task: ${task}`,
  `Mesh-Attempt: ${attempt}`,
  `Mesh-Event: ${event}`,
  ...(verified === null ? [] : [`Mesh-Verify: ${verified ? 'passed' : 'failed'}`]),
  ...(review === null ? [] : [`Mesh-Review: ${review.by} ${review.remarks ?? 'failed'}`]),
  ...coAuthorTrailers(coAuthor),
];

/** Marks a commit of changes that nobody had committed. The next attempt opens it again, unless a person made it. */
export const unfinishedTrailer = 'Mesh-Unfinished: true';

export const isUnfinishedCommit = ({ message }: { readonly message: string }): boolean =>
  message.split('\n').includes(unfinishedTrailer);

/** Whether a commit message's trailers name this task, or another task for the same event. */
export const isCommitMessageOfTask = (
  { task, event }: Pick<CommitMetadata, 'task' | 'event'>,
  message: string,
): boolean => message.split(/\r?\n/).some((line) => line === `Mesh-Task: ${task}` || line === `Mesh-Event: ${event}`);

/**
 * Removes the `Mesh-*` and agent co-author trailers, so that the message can be reused for a new commit. The old values
 * may be stale, or forged by the agent.
 */
export const stripMeshTrailers = (message: string): string =>
  sanitizeCommitText(
    message
      .replaceAll(agentCoAuthorPattern, '')
      .replaceAll(/^[ \t]*Mesh-(?:Task|Attempt|Event|Verify|Review|Unfinished|Left-Out)[ \t]*:.*$\n?/gim, '')
      .trim(),
  );

/** The test and review results that a commit's trailers record. */
export type CommitChecks = Pick<CommitMetadata, 'verified' | 'review'>;

/**
 * Reads the test and review trailers. Use only on commits that the mesh made, because an agent's commit could claim
 * anything.
 */
export async function readCheckTrailers(commit: CommitId, options: GitOptions): Promise<CommitChecks> {
  const readTrailer = (key: string): Promise<string> =>
    readCommitField(commit, `%(trailers:key=${key},valueonly)`, options);
  return {
    verified: parseVerifyTrailer(await readTrailer('Mesh-Verify')),
    review: parseReviewTrailer(await readTrailer('Mesh-Review')),
  };
}

export function parseVerifyTrailer(trailer: string | undefined): boolean | null {
  const value = trailer?.trim();
  return value === 'passed' || value === 'failed' ? value === 'passed' : null;
}

export function parseReviewTrailer(trailer: string | undefined): ReviewTrailer | null {
  const [, by, remarks] = /^([a-z-]{1,50}) (\d{1,2}|failed)$/.exec(trailer?.trim() ?? '') ?? [];
  if (by === undefined || remarks === undefined) return null;
  return { by, remarks: remarks === 'failed' ? null : Number(remarks) };
}
