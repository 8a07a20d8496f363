import { copyFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { counted, printable } from '../../base/console-text.ts';
import { type CommitId, commitIdSchema } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { commitSession, packCheckpoint } from '../bundle.ts';
import { describeLeak, findLeaks } from '../commit/checks/leaks.ts';
import { WorkspaceError } from '../errors.ts';
import { type GitOptions, git } from '../git.ts';
import { found, joined, line, separated } from '../git-answers.ts';
import { initBare } from '../mirror.ts';
import type { UncommittedChanges } from './changes.ts';
import { type LocalClone, refusal } from './clone.ts';

export interface HandoverRequest {
  readonly clone: LocalClone;
  readonly changes: UncommittedChanges;
  readonly head: CommitId;
  /** The last commit of the work's history that the repository has. */
  readonly base: CommitId;
  /** For the commit of what the person has not committed. */
  readonly message: string;
  /** The files of their conversation; null if it stays here. */
  readonly sessionDir: string | null;
  /** An empty folder. */
  readonly scratch: string;
}

export interface Handover {
  /** A checkpoint, in `scratch`. */
  readonly file: string;
  readonly commit: CommitId;
}

const mostMiB = Limits.checkpoint / 1024 ** 2;

/**
 * Packs a person's commits and changes into a checkpoint. All new objects and the index are in `scratch`, so the clone
 * stays as it is. Null if there is nothing to pack. @throws CliError if the work must not or cannot leave this PC.
 */
export async function packHandover(request: HandoverRequest): Promise<Handover | null> {
  const { clone, base, sessionDir, scratch } = request;
  await checkChanges(request);
  const gitDir = join(scratch, 'work.git');
  const signal = AbortSignal.timeout(10 * 60_000);
  await initBare(gitDir, base);
  await writeFile(join(gitDir, 'objects', 'info', 'alternates'), `${join(clone.commonDir, 'objects')}\n`);
  // Only a shallow clone has this file.
  await copyFile(join(clone.commonDir, 'shallow'), join(gitDir, 'shallow')).catch(() => {});
  const commit = await commitChanges(request, gitDir);
  const [leak] = await findLeaks({ gitDir, commit, known: [base], byFormat: true, signal });
  if (leak !== undefined) {
    const fix = 'remove it, also from unpushed commits, or add the file to .gitignore';
    throw refusal(`nothing was sent, because the work contains ${printable(describeLeak(leak))}: ${fix}`);
  }
  const session = sessionDir === null ? null : await commitSession({ gitDir, base, sessionDir, scratch, signal });
  const file = join(scratch, 'bundle');
  const packed = await packCheckpoint({
    gitDir,
    base,
    commit,
    session,
    file,
    maxBytes: Limits.checkpoint,
    signal,
  }).catch((error: unknown) => {
    throw error instanceof WorkspaceError
      ? refusal(
          `nothing was sent, because ${error.message}: push your large commits, and name their branch with --base`,
        )
      : error;
  });
  if (packed?.leftOutBytes != null)
    throw refusal(
      `nothing was sent, because the work and the conversation have more than ${mostMiB} MiB: leave out --session`,
    );
  return packed && { file, commit };
}

async function checkChanges({ clone, changes: { written, conflicted }, base }: HandoverRequest): Promise<void> {
  if (conflicted.length > 0)
    throw refusal(
      `${counted(conflicted.length, 'file')} of this clone ${conflicted.length === 1 ? 'has' : 'have'} conflicts: resolve them, or abort the merge or rebase`,
    );
  const sizes = [...written].toSorted(([, a], [, b]) => b - a);
  const bytes = sizes.reduce((sum, [, size]) => sum + size, 0);
  if (bytes > Limits.checkpoint) {
    const what = `the changed files have ${Math.ceil(bytes / 1024 ** 2)} MiB, and the limit is ${mostMiB} MiB`;
    throw refusal(
      `nothing was sent, because ${what}: add the largest, ${printable(sizes[0]?.[0] ?? '')}, to .gitignore`,
    );
  }
  const committed = await git(['diff-tree', '-r', '-z', '--name-only', '--diff-filter=d', base, 'HEAD'], clone.options);
  const input = joined([...written.keys(), ...separated(committed.stdout)]);
  // Each answer has three fields: the path, the attribute and its value.
  const fields = (await git(['check-attr', '-z', '--stdin', 'filter'], { ...clone.options, input })).stdout.split('\0');
  const inLfs = fields.find((_, index) => index % 3 === 0 && fields[index + 2] === 'lfs');
  if (inLfs !== undefined)
    throw refusal(
      `nothing was sent, because ${printable(inLfs)} is in Git LFS: push it, and name its branch with --base`,
    );
}

/** The last commit of the work: `head`, or one on top of it. */
async function commitChanges(
  { clone, changes, head, message, scratch }: HandoverRequest,
  gitDir: string,
): Promise<CommitId> {
  const env = { GIT_INDEX_FILE: join(scratch, 'index'), GIT_OBJECT_DIRECTORY: join(gitDir, 'objects') };
  const options: GitOptions = { ...clone.options, env };
  // A split index would write its shared part into the clone.
  const indexing = ['-c', 'core.splitIndex=false', '-c', 'index.sparse=false'];
  const update = (flags: readonly string[], paths: readonly string[]) =>
    git([...indexing, 'update-index', ...flags, '-z', '--stdin'], { ...options, input: joined(paths) });
  await git([...indexing, 'read-tree', head], options);
  await update(['--force-remove'], changes.deleted);
  await update(['--add', '--replace'], [...changes.written.keys()]);
  const tree = await line([...indexing, 'write-tree'], options);
  if (tree === (await line(['rev-parse', `${head}^{tree}`], options))) return head;
  const name = (await found(['config', 'user.name'], options)) || 'issue-mesh';
  const email = (await found(['config', 'user.email'], options)) || 'issue-mesh@localhost';
  const identity = ['-c', `user.name=${name}`, '-c', `user.email=${email}`];
  return commitIdSchema.parse(
    await line([...identity, 'commit-tree', tree, '-p', head], { gitDir, input: `${message}\n` }),
  );
}
