import { createReadStream, createWriteStream } from 'node:fs';
import { open } from 'node:fs/promises';
import { pipeline } from 'node:stream/promises';
import { type CommitId, commitIdSchema } from '../../protocol/values/ids.ts';
import { sessionRef } from '../bundle.ts';
import { type GitOptions, git } from '../git.ts';
import { refusal } from './clone.ts';

/** A checkpoint, split into its header and its objects. */
export interface BundlePack {
  readonly file: string;
  /** The commits of the repository that its objects build on. */
  readonly prerequisites: readonly CommitId[];
  readonly session: CommitId | null;
}

const mostHeaderBytes = 256 * 1024;

/** Copies the objects of a bundle to `file`. The peer may remove the bundle once a newer checkpoint arrives. */
export async function splitBundle(bundle: string, file: string): Promise<BundlePack> {
  const handle = await open(bundle);
  const { buffer } = await handle.read({ buffer: Buffer.alloc(mostHeaderBytes) }).finally(() => handle.close());
  const end = buffer.indexOf('\n\n');
  if (end < 0) throw refusal('the saved work is not a git bundle');
  await pipeline(createReadStream(bundle, { start: end + 2 }), createWriteStream(file));
  const header = buffer.toString('latin1', 0, end);
  const ids = (pattern: RegExp) => [...header.matchAll(pattern)].map(([, id]) => commitIdSchema.parse(id));
  return { file, prerequisites: ids(/^-(\w+)/gm), session: ids(new RegExp(`^(\\w+) ${sessionRef}$`, 'gm'))[0] ?? null };
}

/** Adds the objects to a repository, and checks each. Unlike a fetch, this needs no history below the prerequisites. */
export async function importPack({ file }: BundlePack, options: GitOptions): Promise<void> {
  await git(['index-pack', '--stdin', '--fix-thin', '--strict'], { ...options, inputFile: file });
}
