import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { isAbsolute, join } from 'node:path';
import { z } from 'zod';
import { parseReview, parseVerified } from '../../git/commit/commit.ts';
import { GitError, type GitErrorCode, type GitRemote, git } from '../../git/git.ts';
import { initBare } from '../../git/mirror.ts';
import { type CommitId, commitIdSchema, taskIdSchema } from '../../protocol/values/ids.ts';
import type { BranchTip, Push, Pushed } from './forge.ts';
import { refusalIn, remedyFor } from './refusal.ts';

/**
 * Reads and writes the branches of a remote using only git, so it works with every forge. All functions throw GitError.
 */

const ref = (branch: string): string => `refs/heads/${branch}`;

export async function commitAt(remote: GitRemote, branch: string, signal?: AbortSignal): Promise<CommitId | null> {
  const { stdout } = await git(['ls-remote', '--refs', '--', remote.url, ref(branch)], { remote, signal });
  // git treats the argument as a pattern, which also matches `refs/heads/other/refs/heads/<branch>`.
  const line = stdout.split('\n').find((one) => one.endsWith(`\t${ref(branch)}`));
  return line === undefined ? null : commitIdSchema.parse(line.slice(0, line.indexOf('\t')));
}

/**
 * Reads the tip with its trailers. It fetches the commit, but not its files. `scratch` is a folder for temporary files,
 * which stay there if the process is killed.
 */
export async function readTip(remote: GitRemote, branch: string, scratch: string): Promise<BranchTip | null> {
  const commit = await commitAt(remote, branch);
  if (commit === null) return null;
  const folder = await makeFolder(scratch);
  try {
    const gitDir = join(folder, 'tip.git');
    await initBare(gitDir, commit);
    const options = ['--quiet', '--filter=tree:0', '--no-tags', '--no-recurse-submodules'];
    // Fetches by the branch's name, because some servers refuse to send a commit by its id.
    const read = async (depth: number): Promise<BranchTip> => {
      const args = ['fetch', ...options, `--depth=${depth}`, '--', remote.url, `+${ref(branch)}:refs/tip`];
      await git(args, { gitDir, remote });
      return tipIn(gitDir, 'refs/tip');
    };
    const tip = await read(1);
    return tip.task === null ? await read(mostOnTop) : tip;
  } catch (error) {
    // Somebody may have removed the branch in the meantime.
    if (error instanceof GitError && (await commitAt(remote, branch)) === null) return null;
    throw error;
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

async function makeFolder(scratch: string): Promise<string> {
  await mkdir(scratch, { recursive: true, mode: 0o700 });
  return mkdtemp(join(scratch, 'branch-'));
}

/** More commits than others push on top of the mesh's before its pull request is open. */
const mostOnTop = 20;

const attemptSchema = z.string().regex(/^[1-9]\d{0,8}$/);

/** Reads the tip of a branch in a repository on this PC. */
export async function tipIn(gitDir: string, name: string): Promise<BranchTip> {
  const trailer = (key: string): string => `%(trailers:key=${key},valueonly,separator=%x0A)`;
  const names = ['Mesh-Task', 'Mesh-Attempt', 'Mesh-Event', 'Mesh-Verify', 'Mesh-Review'];
  const format = `--format=%H${names.map((name) => `%x00${trailer(name)}`).join('')}%x1e`;
  const { stdout } = await git(['log', '--first-parent', `-${mostOnTop}`, format, name], { gitDir });
  const [tip = commitOf(''), ...others] = stdout.split('\x1e').map(commitOf);
  const below = tip.task === null ? others.find(({ task }) => task !== null) : undefined;
  const commit = commitIdSchema.parse(tip.commit);
  return { ...tip, commit, ...(below && { below: { task: below.task, event: below.event } }) };
}

function commitOf(line: string) {
  const values = line.split('\0').map((all) => all.trim().split('\n').at(-1));
  const [commit, task, attempt, event, verified, review] = values;
  return {
    commit,
    task: taskIdSchema.safeParse(task).data ?? null,
    attempt: Number(attemptSchema.safeParse(attempt).data) || null,
    event: event || null,
    verified: parseVerified(verified),
    review: parseReview(review),
  };
}

const leased = (branch: string, expectedTip: CommitId | null): string =>
  `--force-with-lease=${ref(branch)}:${expectedTip ?? ''}`;

const pushOptions = [
  ...['push', '--quiet', '--porcelain', '--no-verify', '--no-signed', '--no-follow-tags'],
  '--recurse-submodules=no',
];

/**
 * I3: the server itself refuses the push if the branch is not at the expected commit.
 * @throws GitError `rejected` if the server refuses it for another reason, which is in the message.
 */
export async function pushBranch(remote: GitRemote, { gitDir, commit, branch, expectedTip }: Push): Promise<Pushed> {
  try {
    const args = [...pushOptions, leased(branch, expectedTip), '--', remote.url, `${commit}:${ref(branch)}`];
    await git(args, { gitDir, remote });
    return { type: 'pushed' };
  } catch (error) {
    if (!(error instanceof GitError) || !reachedServer.has(error.code)) throw error;
    // Servers report a moved branch in many ways, so look at the branch itself.
    const tip = await commitAt(remote, branch);
    if (tip === commit) return { type: 'pushed' };
    if (tip !== expectedTip) return { type: 'moved' };
    throw whyNotPushed(error, remote);
  }
}

const reachedServer: ReadonlySet<GitErrorCode> = new Set(['failed', 'not-found', 'rejected', 'network']);

/** Explains a failed push to a branch that can be read and has not moved. */
function whyNotPushed(error: GitError, { url }: GitRemote): GitError {
  const as = (code: GitErrorCode, message = error.message): GitError =>
    new GitError(code, message, error.stderr, error.exitCode, error.stdout);
  const refusal = refusalIn(error);
  if (refusal !== null) return as(remedyFor(as('rejected', refusal))?.by === 'time' ? 'network' : 'rejected', refusal);
  // The server's git accepts fetches but not pushes.
  if (error.code === 'not-found') return as('forbidden');
  return error.code === 'failed' && !isAbsolute(url) ? as('network') : error;
}

/** Removes the branch if it is still at `commit`. Otherwise returns false. */
export async function removeBranch(
  remote: GitRemote,
  branch: string,
  commit: CommitId,
  scratch: string,
): Promise<boolean> {
  // `git push` needs a repository, even if it only deletes a branch.
  const gitDir = await makeFolder(scratch);
  try {
    await initBare(gitDir, commit);
    await git([...pushOptions, leased(branch, commit), '--', remote.url, `:${ref(branch)}`], { gitDir, remote });
    return true;
  } catch (error) {
    if (!(error instanceof GitError && reachedServer.has(error.code))) throw error;
    if ((await commitAt(remote, branch)) !== commit) return false;
    throw whyNotPushed(error, remote);
  } finally {
    await rm(gitDir, { recursive: true, force: true });
  }
}
