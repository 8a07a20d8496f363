import { isAbsolute, join } from 'node:path';
import { z } from 'zod';
import { createTempFolder } from '../../base/files/temp-folder.ts';
import { parseReviewTrailer, parseVerifyTrailer } from '../../git/commit/commit.ts';
import { GitError, type GitErrorCode, type GitRemote, git } from '../../git/git.ts';
import { initBare } from '../../git/remote/mirror.ts';
import { type CommitId, commitIdSchema, taskIdSchema } from '../../protocol/values/ids.ts';
import type { BranchTip, PushRequest, PushResult } from '../forge.ts';
import { parsePushRejection, remedyFor } from './refusal.ts';

/**
 * This module reads and writes the branches of a remote using only git, so it works with every forge. All functions can
 * throw GitError.
 */

const branchRef = (branch: string): string => `refs/heads/${branch}`;

export const readBranchCommit = (remote: GitRemote, branch: string, signal?: AbortSignal): Promise<CommitId | null> =>
  readRef(remote, branchRef(branch), signal);

async function readRef(remote: GitRemote, ref: string, signal?: AbortSignal): Promise<CommitId | null> {
  const { stdout } = await git(['ls-remote', '--refs', '--', remote.url, ref], { remote, signal });
  // git treats the argument as a pattern, which also matches `refs/heads/other/refs/heads/<branch>`.
  const line = stdout.split('\n').find((candidate) => candidate.endsWith(`\t${ref}`));
  return line === undefined ? null : commitIdSchema.parse(line.slice(0, line.indexOf('\t')));
}

/**
 * Reads the branch's tip and its trailers. Fetches the commit, but not its files. `scratchDir` holds temporary files,
 * which remain there if the process is killed.
 */
export async function readTip(remote: GitRemote, branch: string, scratchDir: string): Promise<BranchTip | null> {
  const commit = await readBranchCommit(remote, branch);
  if (commit === null) return null;
  await using folder = await createTempFolder('branch-', scratchDir);
  try {
    const gitDir = join(folder.path, 'tip.git');
    await initBare(gitDir, commit);
    const options = ['--quiet', '--filter=tree:0', '--no-tags', '--no-recurse-submodules'];
    // Fetch by branch name, because some servers refuse to send a commit by its id.
    const fetchTip = async (depth: number): Promise<BranchTip> => {
      const args = ['fetch', ...options, `--depth=${depth}`, '--', remote.url, `+${branchRef(branch)}:refs/tip`];
      await git(args, { gitDir, remote });
      return readLocalTip(gitDir, 'refs/tip');
    };
    const tip = await fetchTip(1);
    return tip.task === null ? await fetchTip(maxSearchDepth) : tip;
  } catch (error) {
    // The branch may have been deleted in the meantime.
    if (error instanceof GitError && (await readBranchCommit(remote, branch)) === null) return null;
    throw error;
  }
}

/**
 * Maximum number of commits to search for the mesh's last commit. The limit is enough, because users rarely push this
 * many commits to a branch that has no pull request yet.
 */
const maxSearchDepth = 20;

const attemptSchema = z.string().regex(/^[1-9]\d{0,8}$/);

/** Reads the tip of a branch in a local repository. */
export async function readLocalTip(gitDir: string, name: string): Promise<BranchTip> {
  const trailerFormat = (key: string): string => `%(trailers:key=${key},valueonly,separator=%x0A)`;
  const trailerKeys = ['Mesh-Task', 'Mesh-Attempt', 'Mesh-Event', 'Mesh-Verify', 'Mesh-Review'];
  const format = `--format=%H${trailerKeys.map((name) => `%x00${trailerFormat(name)}`).join('')}%x1e`;
  const { stdout } = await git(['log', '--first-parent', `-${maxSearchDepth}`, format, name], { gitDir });
  const [tip = parseLogRecord(''), ...ancestors] = stdout.split('\x1e').map(parseLogRecord);
  const meshAncestor = tip.task === null ? ancestors.find(({ task }) => task !== null) : undefined;
  const commit = commitIdSchema.parse(tip.commit);
  return {
    ...tip,
    commit,
    ...(meshAncestor && { meshAncestor: { task: meshAncestor.task, event: meshAncestor.event } }),
  };
}

/** Maximum number of commits to search for an event. GitHub shows at most 250 for a pull request. */
const maxPullCommits = 250;

/**
 * Returns the newest commit of a branch whose `Mesh-Event` trailer is `eventId`, or null. The commit need not be the
 * tip, because someone may have pushed since.
 */
export async function findCommitForEvent(gitDir: string, tip: CommitId, eventId: string, signal: AbortSignal) {
  const format = '--format=%H %(trailers:key=Mesh-Event,valueonly,separator=%x20)';
  const { stdout } = await git(['log', `-${maxPullCommits}`, format, tip], { gitDir, signal });
  const match = stdout.split('\n').find((line) => line.split(' ').slice(1).includes(eventId));
  return match === undefined ? null : commitIdSchema.parse(match.split(' ')[0]);
}

function parseLogRecord(line: string) {
  const values = line.split('\0').map((field) => field.trim().split('\n').at(-1));
  const [commit, task, attempt, event, verified, review] = values;
  return {
    commit,
    task: taskIdSchema.safeParse(task).data ?? null,
    attempt: Number(attemptSchema.safeParse(attempt).data) || null,
    event: event || null,
    verified: parseVerifyTrailer(verified),
    review: parseReviewTrailer(review),
  };
}

const forceWithLeaseOption = (ref: string, expectedTip: CommitId | null): string =>
  `--force-with-lease=${ref}:${expectedTip ?? ''}`;

const noPushOptions = [['push.pushOption', '']] as const;

const basePushArgs = [
  ...['push', '--quiet', '--porcelain', '--no-verify', '--no-signed', '--no-follow-tags'],
  '--recurse-submodules=no',
];

/**
 * Pushes with `--force-with-lease`, so the server itself rejects the push if the branch is not at the expected commit
 * (see I3 in docs/internals/protocol.md).
 * @throws GitError `rejected` if the server rejects the push for another reason, which is in the message.
 */
export const pushBranch = (remote: GitRemote, { branch, ...request }: PushRequest): Promise<PushResult> =>
  swapRef(remote, { ...request, ref: branchRef(branch) });

interface RefSwap extends Pick<PushRequest, 'gitDir' | 'expectedTip'> {
  /** Ignores the user's `push.pushOption`, such as `merge_request.create`. */
  readonly omitsPushOptions?: true;
  readonly ref: string;
  /** Null deletes the ref. */
  readonly commit: CommitId | null;
  readonly signal?: AbortSignal;
}

/** Like `pushBranch`, for any ref. */
export async function swapRef(remote: GitRemote, swap: RefSwap): Promise<PushResult> {
  const { gitDir, commit, ref, expectedTip, signal, omitsPushOptions } = swap;
  try {
    const args = [...basePushArgs, forceWithLeaseOption(ref, expectedTip), '--', remote.url, `${commit ?? ''}:${ref}`];
    await git(args, { gitDir, remote, signal, settings: omitsPushOptions && noPushOptions });
    return { type: 'pushed' };
  } catch (error) {
    if (!(error instanceof GitError) || !ambiguousPushErrors.has(error.code)) throw error;
    // The user's global options may be meant for another server.
    if (!omitsPushOptions && error.stderr.includes('does not support push options'))
      return swapRef(remote, { ...swap, omitsPushOptions: true });
    // Each server reports a moved ref differently, so read the ref to see whether it has moved.
    const tip = await readRef(remote, ref, signal);
    if (tip === commit) return { type: 'pushed' };
    if (tip !== expectedTip) return { type: 'moved' };
    throw classifyPushError(error, remote);
  }
}

/** Error codes that can also mean that the remote branch has moved. */
const ambiguousPushErrors: ReadonlySet<GitErrorCode> = new Set(['failed', 'not-found', 'rejected', 'network']);

/** Classifies a failed push to a branch that is readable and has not moved. */
function classifyPushError(error: GitError, { url }: GitRemote): GitError {
  const withCode = (code: GitErrorCode, message = error.message): GitError =>
    new GitError(code, message, error.stderr, error.exitCode, error.stdout);
  const refusal = parsePushRejection(error);
  if (refusal !== null)
    return withCode(remedyFor(withCode('rejected', refusal))?.by === 'time' ? 'network' : 'rejected', refusal);
  // The repository is readable, so `not-found` means that pushing is not allowed.
  if (error.code === 'not-found') return withCode('forbidden');
  return error.code === 'failed' && !isAbsolute(url) ? withCode('network') : error;
}

/** Deletes the branch if it is still at `commit`. Otherwise returns false. */
export async function removeBranch(
  remote: GitRemote,
  branch: string,
  commit: CommitId,
  scratchDir: string,
): Promise<boolean> {
  // `git push` needs a repository, even if it only deletes a branch.
  await using folder = await createTempFolder('branch-', scratchDir);
  const gitDir = folder.path;
  try {
    await initBare(gitDir, commit);
    await git(
      [...basePushArgs, forceWithLeaseOption(branchRef(branch), commit), '--', remote.url, `:${branchRef(branch)}`],
      {
        gitDir,
        remote,
        settings: noPushOptions,
      },
    );
    return true;
  } catch (error) {
    if (!(error instanceof GitError && ambiguousPushErrors.has(error.code))) throw error;
    if ((await readBranchCommit(remote, branch)) !== commit) return false;
    throw classifyPushError(error, remote);
  }
}
