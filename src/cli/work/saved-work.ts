import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { ago, localTime, printable } from '../../base/console-text.ts';
import { CliError, ExitCodes } from '../../base/exit.ts';
import type { TaskJson } from '../../facts/task-json.ts';
import { isEnded } from '../../facts/task-text.ts';
import { type GitOptions, git, quietFetch } from '../../git/git.ts';
import { type BundlePack, splitBundle } from '../../git/local/bundle-pack.ts';
import type { ControlClient } from '../../peer/control/client.ts';
import { ControlError } from '../../peer/control/errors.ts';
import { type WorkJson, workJsonSchema } from '../../peer/control/work-shapes.ts';
import { locateHome } from '../../peer/home/home.ts';
import { repositoryText } from '../../protocol/record.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { Context } from '../context.ts';
import { taskName } from '../output/task-name.ts';
import { askRemote, isRemoteError, type RepositoryRemote } from './repository.ts';

/** Long enough to copy the largest checkpoint over a slow network. */
export const transferMs = 11 * 60_000;

/** A folder that the peer can read too. It may not see this process's temporary folder. */
export async function scratchFolder({
  env,
}: Pick<Context, 'env'>): Promise<AsyncDisposable & { readonly path: string }> {
  const { scratch } = locateHome(env);
  await mkdir(scratch, { recursive: true, mode: 0o700 });
  const path = await mkdtemp(join(scratch, 'work-'));
  return { path, [Symbol.asyncDispose]: () => rm(path, { recursive: true, force: true }) };
}

/** The tasks of these requests were found a moment ago, so it is the route that the peer does not know. */
export function explainOlderPeer(error: unknown): never {
  if (!(error instanceof ControlError && error.code === 'not-found')) throw error;
  throw new CliError(ExitCodes.failed, 'the peer on this PC runs an older version: run `peer restart`');
}

/** The newest work of a task, with its checkpoint on this PC. */
export const askWork = (client: ControlClient, { id }: TaskJson): Promise<WorkJson> =>
  client.ask(`/api/tasks/${id}/work`, workJsonSchema, { waitMs: transferMs }).catch(explainOlderPeer);

export const packOf = ({ bundle }: NonNullable<WorkJson['work']>, scratch: string): Promise<BundlePack> | null =>
  bundle && splitBundle(bundle.file, join(scratch, 'pack'));

export function noWorkText(task: TaskJson): string {
  const name = taskName(task);
  if (task.retriedAs !== null) return `the work of ${name} went on as ${task.retriedAs.slice(0, 8)}: name that task`;
  if (!isEnded(task)) return `${name} has saved nothing yet: a working agent's changes are saved every minute`;
  if (task.status === 'cancelled') return `${name} was cancelled, which removes its saved work`;
  return `${name} has no saved work: its agent changed nothing, or the task ended too long ago`;
}

/** `saved at 14:05, 40 s ago` */
export const ageText = ({ branch, at }: NonNullable<WorkJson['work']>): string =>
  `${branch === null ? 'saved' : 'published'} at ${localTime(at)}, ${ago(Date.now() - Date.parse(at))} ago`;

export interface Fetching {
  readonly context: Pick<Context, 'env'>;
  readonly repository: WorkJson['repository'];
  readonly link: RepositoryRemote | null;
  readonly options: GitOptions;
  readonly flags?: readonly string[];
}

/** @throws CliError if the repository cannot be reached, or no longer has the commits. */
export async function fetchCommits(
  commits: readonly CommitId[],
  { context, repository, link, options, flags = [] }: Fetching,
): Promise<void> {
  try {
    await askRemote(context, repository, link, (remote) =>
      git([...quietFetch, ...flags, '--', remote.url, ...commits], { ...options, remote }),
    );
  } catch (error) {
    if (!isRemoteError(error)) throw error;
    const what = `cannot fetch the commits that the work needs from ${repositoryText(repository)} (${error.message})`;
    throw new CliError(ExitCodes.failed, `${printable(what)}: run \`git fetch\` in a clone of it, and try again there`);
  }
}
