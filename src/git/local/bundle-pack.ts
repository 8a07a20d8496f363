import { createReadStream, createWriteStream } from 'node:fs';
import { open } from 'node:fs/promises';
import { pipeline } from 'node:stream/promises';
import { usageError } from '../../base/exit.ts';
import { type CommitId, commitIdSchema } from '../../protocol/values/ids.ts';
import { outputRef, sessionRef, workRef } from '../commit/bundle.ts';
import { type GitOptions, git } from '../git.ts';

/** A git bundle with a task's saved work, split into its packfile and its header fields. */
export interface BundlePack {
  /** Path of the packfile. */
  readonly file: string;
  /** The commits that a repository must have before it can import the pack. */
  readonly prerequisites: readonly CommitId[];
  /** False if the bundle has only a conversation. */
  readonly hasWork: boolean;
  /** The commit that holds the agent's saved conversation. Null if the bundle has none. */
  readonly sessionCommit: CommitId | null;
  /** The commit that holds the agent's output for reviewers. Null if the bundle has none. */
  readonly outputCommit: CommitId | null;
}

const maxHeaderBytes = 256 * 1024;

/**
 * Copies a bundle's packfile to `file` and parses the header. The copy is needed because the peer may delete the bundle
 * when newer saved work arrives.
 */
export async function splitBundle(bundle: string, file: string): Promise<BundlePack> {
  const handle = await open(bundle);
  const { buffer } = await handle.read({ buffer: Buffer.alloc(maxHeaderBytes) }).finally(() => handle.close());
  const headerEnd = buffer.indexOf('\n\n');
  if (headerEnd < 0) throw usageError('the saved work is not a git bundle');
  await pipeline(createReadStream(bundle, { start: headerEnd + 2 }), createWriteStream(file));
  const header = buffer.toString('latin1', 0, headerEnd);
  const matchCommitIds = (pattern: RegExp) => [...header.matchAll(pattern)].map(([, id]) => commitIdSchema.parse(id));
  return {
    file,
    prerequisites: matchCommitIds(/^-(\w+)/gm),
    hasWork: header.split('\n').some((line) => line.endsWith(` ${workRef}`)),
    outputCommit: matchCommitIds(new RegExp(`^(\\w+) ${outputRef}$`, 'gm'))[0] ?? null,
    sessionCommit: matchCommitIds(new RegExp(`^(\\w+) ${sessionRef}$`, 'gm'))[0] ?? null,
  };
}

/**
 * Verifies the pack's objects and adds them to a repository. Unlike `git fetch`, this also works if the repository
 * lacks the ancestors of the prerequisite commits.
 */
export async function importPack({ file }: BundlePack, options: GitOptions): Promise<void> {
  await git(['index-pack', '--stdin', '--fix-thin', '--strict'], { ...options, inputFile: file });
}
