import { readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { CliError, ExitCodes } from '../../base/exit.ts';
import type { TaskJson } from '../../facts/task-json.ts';
import { isEnded } from '../../facts/task-text.ts';
import { type GitOptions, git } from '../../git/git.ts';
import { importPack } from '../../git/local/bundle-pack.ts';
import { localClone } from '../../git/local/clone.ts';
import { initBare } from '../../git/mirror.ts';
import type { ControlClient } from '../../peer/control/client.ts';
import type { WorkJson } from '../../peer/control/work-shapes.ts';
import { locateHome } from '../../peer/home/home.ts';
import type { Context } from '../context.ts';
import { linkTo } from './repository.ts';
import { ageText, askWork, fetchCommits, noWorkText, packOf, scratchFolder } from './saved-work.ts';

export interface Diff {
  readonly work: NonNullable<WorkJson['work']>;
  /** Says how old this state is. */
  readonly note: string;
  /** What git prints. With colours only if the agent's files contain nothing that a terminal would obey. */
  readonly text: string;
  readonly hasColours: boolean;
}

export interface DiffStyle {
  readonly stat?: boolean;
  readonly colours?: boolean;
  readonly columns?: number | null;
}

/** What the work changes against its base. It needs no clone, and changes none. @throws CliError if there is no work. */
export async function diffOf(
  context: Pick<Context, 'env' | 'cwd'>,
  client: ControlClient,
  task: TaskJson,
  { stat = false, colours = false, columns = null }: DiffStyle = {},
): Promise<Diff> {
  const { repository, work } = await askWork(client, task);
  if (work === null) throw new CliError(ExitCodes.failed, noWorkText(task));
  await using scratch = await scratchFolder(context);
  const options = await unpack(context, repository, work, scratch.path);
  const format = stat ? [columns === null ? '--stat' : `--stat=${columns}`] : [];
  const args = ['diff', '--no-ext-diff', '--no-textconv', ...format, work.base ?? `${work.commit}^`, work.commit];
  const print = async (colour: string) =>
    (await git([...args, `--color=${colour}`], { ...options, asPerson: true })).stdout;
  const plain = await print('never');
  const hasColours = colours && !/[^\P{Cc}\t\n]|[\u202a-\u202e\u2066-\u2069]/u.test(plain.replaceAll('\r\n', '\n'));
  const note = `${ageText(work)}${isEnded(task) ? '' : '; the task has not ended'}`;
  return { work, note, text: hasColours ? await print('always') : plain, hasColours };
}

/** Makes a repository with the work. It borrows the base from a clone or mirror of this PC, or fetches only that commit. */
async function unpack(
  context: Pick<Context, 'env' | 'cwd'>,
  repository: WorkJson['repository'],
  work: Diff['work'],
  scratch: string,
): Promise<GitOptions> {
  const gitDir = join(scratch, 'work.git');
  const options = { gitDir, cwd: scratch };
  const pack = work.branch === null ? await packOf(work, scratch) : null;
  const needed = [...(work.base === null ? [] : [work.base]), ...(pack?.prerequisites ?? [work.commit])];
  const clone = await localClone(context.cwd);
  const { mirrors } = locateHome(context.env);
  const lenders = [
    ...(clone === null ? [] : [clone.commonDir]),
    ...(await readdir(mirrors).catch(() => [])).map((name) => join(mirrors, name)),
  ];
  const alternates = join(gitDir, 'objects', 'info', 'alternates');
  await initBare(gitDir, work.commit);
  await writeFile(alternates, lenders.map((lender) => `${join(lender, 'objects')}\n`).join(''));
  // A partial clone has the commits without all of their files.
  const isHere = await git(['rev-list', '--objects', '--quiet', '--no-walk', ...needed], options).then(
    () => true,
    () => false,
  );
  if (!isHere) {
    await rm(alternates);
    const link = clone && (await linkTo(repository, clone, context));
    await fetchCommits(needed, {
      context,
      repository,
      link,
      options,
      flags: [`--depth=${work.base === null ? 2 : 1}`],
    });
  }
  if (pack !== null) await importPack(pack, options);
  return options;
}
