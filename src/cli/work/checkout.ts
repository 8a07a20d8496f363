import { printable } from '../../base/console-text.ts';
import { CliError, ExitCodes, usageError } from '../../base/exit.ts';
import type { TaskJson } from '../../facts/task-json.ts';
import { isEnded } from '../../facts/task-text.ts';
import { git } from '../../git/git.ts';
import { hasCommit, separated } from '../../git/git-answers.ts';
import { type CheckedOut, checkOut } from '../../git/local/branch.ts';
import { importPack } from '../../git/local/bundle-pack.ts';
import { type LocalClone, localClone } from '../../git/local/clone.ts';
import { type TakeReply, takeReplySchema, type WorkJson } from '../../peer/control/work-shapes.ts';
import { locateHome } from '../../peer/home/home.ts';
import { defaultName, keptName } from '../../peer/home/name.ts';
import type { MeshConnection } from '../connection.ts';
import type { Context } from '../context.ts';
import { print } from '../output/print.ts';
import { withProgress } from '../output/progress.ts';
import { taskName } from '../output/task-name.ts';
import { importConversation } from './conversations.ts';
import { linkTo } from './repository.ts';
import { ageText, askWork, type Fetching, fetchCommits, noWorkText, packOf, scratchFolder } from './saved-work.ts';

export interface CheckoutFlags {
  readonly take?: boolean;
  readonly json?: boolean;
}

type Work = NonNullable<WorkJson['work']>;

/** `peer checkout`. Whatever can refuse comes before the agent is stopped. */
export async function checkout(
  context: Context,
  connection: MeshConnection,
  task: TaskJson,
  flags: CheckoutFlags,
): Promise<void> {
  const { client } = connection;
  const clone = await localClone(context.cwd);
  const wrongFolder = (what: string) => usageError(`${what}: go to a clone of ${printable(task.repository)}`);
  if (clone === null) throw wrongFolder('this folder is not in a git clone');
  const fetchWork = () => withProgress(context, 'fetching the saved work', askWork(client, task));
  let { repository, work } = await fetchWork();
  const link = await linkTo(repository, clone, context);
  // A fork has another address, but the same commits.
  if (link === null && !(work?.base && (await hasCommit(work.base, clone.options))))
    throw wrongFolder('this is a clone of another repository');
  if (flags.take === true && task.retriedAs !== null) throw new CliError(ExitCodes.failed, noWorkText(task));
  const fetching: Fetching = { context, repository, link, options: clone.options };
  await fetchMissing(work?.base ? [work.base] : [], fetching);
  const take = taker(context, connection, task);
  let taken = flags.take === true ? await take(false) : null;
  if (taken !== null) ({ work } = await fetchWork());
  if (work === null && taken !== 'taken' && taken !== 'idle') throw new CliError(ExitCodes.failed, noWorkText(task));
  const result = work && (await bring(context, clone, task, work, fetching));
  // A task without an agent is cancelled, which removes its saved work. So that must be in the clone first.
  if (taken === 'idle') taken = await take(true);
  const branch = result?.branch ?? null;
  const data = {
    id: task.id,
    branch,
    commit: work?.commit ?? null,
    at: work?.at ?? null,
    switched: result?.obstacle === null,
    taken: taken === 'taken',
    resume: result?.resume ?? null,
  };
  const lines = [
    work === null
      ? `${taskName(task)} had saved nothing`
      : `${data.switched ? 'switched to' : 'made the'} branch ${branch}: ${taskName(task)}, ${ageText(work)}`,
    ...meshLines(await client.task(task.id), taken),
    ...(data.resume === null ? [] : [`to continue the conversation: ${data.resume}`]),
  ];
  print<'checkout'>(context, flags.json, data, lines.join('\n'));
  if (result?.obstacle != null) {
    const fix = `commit or move that, or run \`git stash --include-untracked\`; then \`git switch ${branch}\``;
    throw new CliError(ExitCodes.failed, `did not switch, because ${printable(result.obstacle)}: ${fix}`);
  }
  if (taken === 'unanswered') {
    const fix = `try again, or end the task with \`peer cancel ${task.id.slice(0, 8)}\``;
    throw new CliError(
      ExitCodes.failed,
      `the task was not taken, because its PCs are off or run an older version: ${fix}`,
    );
  }
}

function taker(context: Context, { client, isClient }: MeshConnection, { id }: TaskJson) {
  return async (cancel: boolean): Promise<TakeReply['type']> => {
    const by = isClient ? ((await keptName(locateHome(context.env))) ?? defaultName()) : (await client.peers()).name;
    const asked = client.ask(`/api/tasks/${id}/take`, takeReplySchema, {
      method: 'POST',
      body: { by, cancel },
      waitMs: 90_000,
    });
    return (await withProgress(context, 'waiting for the agent to save its work and stop', asked)).type;
  };
}

function meshLines(task: TaskJson, taken: TakeReply['type'] | null): readonly string[] {
  const short = task.id.slice(0, 8);
  if (taken === 'taken')
    return ['the task is yours: the mesh has stopped, and `peer submit --here --prompt …` hands the work back'];
  if (taken === 'finished') return ['the agent had finished, so its work is published as usual'];
  return taken === null && !isEnded(task) ? [`the mesh works on: \`peer checkout ${short} --take\` stops it`] : [];
}

async function fetchMissing(commits: readonly Work['commit'][], fetching: Fetching): Promise<void> {
  const missing: Work['commit'][] = [];
  for (const commit of new Set(commits)) if (!(await hasCommit(commit, fetching.options))) missing.push(commit);
  if (missing.length > 0) await fetchCommits(missing, fetching);
}

async function bring(
  context: Context,
  clone: LocalClone,
  task: TaskJson,
  work: Work,
  fetching: Fetching,
): Promise<CheckedOut & { readonly resume: string | null }> {
  const { options } = clone;
  await using scratch = await scratchFolder(context);
  const pack = await packOf(work, scratch.path);
  await fetchMissing(
    [
      ...(work.base === null ? [] : [work.base]),
      ...(pack?.prerequisites ?? []),
      ...(work.branch === null ? [] : [work.commit]),
    ],
    fetching,
  );
  if (pack !== null) await importPack(pack, options);
  // In a repository that is a folder, the mesh needs the name of the result's branch to be free.
  const checkedOut = await checkOut(clone, work.branch ?? `task/${task.id.slice(0, 8)}`, work.commit);
  await warnOfSettings(context, clone, work);
  const [executor, session] = [work.bundle?.session, pack?.session];
  if (executor == null || session == null) return { ...checkedOut, resume: null };
  const paths = separated((await git(['ls-tree', '-r', '-z', '--name-only', session], options)).stdout);
  const read = async (path: string) => (await git(['cat-file', 'blob', `${session}:${path}`], options)).stdout;
  return { ...checkedOut, resume: await importConversation(context, { executor, paths, read }) };
}

/** The checkout runs nothing, but the person's agent, shell or next commit would run what these files say. */
async function warnOfSettings({ err }: Context, { options }: LocalClone, { base, commit }: Work): Promise<void> {
  const settings = ['.claude', '.codex', '.mcp.json', '.envrc', '.husky', '.githooks', '.vscode'];
  const args = [
    'diff-tree',
    '-z',
    '--name-only',
    ...(base === null ? ['--no-commit-id'] : [base]),
    commit,
    '--',
    ...settings,
  ];
  const changed = separated((await git(args, options)).stdout);
  if (changed.length > 0)
    err(`note: the work changes ${changed.join(', ')}, which can start programs: read that first`);
}
