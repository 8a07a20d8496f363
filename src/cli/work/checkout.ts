import { sanitizeLine } from '../../base/console-text.ts';
import { CliError, ExitCodes, usageError } from '../../base/exit.ts';
import { git } from '../../git/git.ts';
import { hasCommit, splitNul } from '../../git/git-queries.ts';
import { type CheckoutResult, checkOut } from '../../git/local/branch.ts';
import { importPack } from '../../git/local/bundle-pack.ts';
import { findLocalClone, type LocalClone } from '../../git/local/clone.ts';
import { type TakeOverReply, takeOverReplySchema, type WorkJson } from '../../peer/control/work-schemas.ts';
import { locateHome } from '../../peer/home/home.ts';
import { defaultPeerName, readSavedName } from '../../peer/home/name.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { isEnded } from '../../view/task-text.ts';
import type { MeshConnection } from '../connection.ts';
import type { Context } from '../context.ts';
import { print } from '../output/print.ts';
import { withProgress } from '../output/progress.ts';
import { taskName } from '../output/task-name.ts';
import { importConversation } from './conversations.ts';
import { findRemoteFor } from './repository.ts';
import {
  createScratchFolder,
  extractPack,
  type FetchContext,
  fetchCommits,
  formatNoWorkReason,
  formatWorkAge,
  requestWork,
} from './saved-work.ts';

export interface CheckoutFlags {
  readonly take?: boolean;
  readonly json?: boolean;
}

type Work = NonNullable<WorkJson['work']>;

/** Implements `peer checkout`. Validates the clone first, so that a rejected `--take` does not stop the agent. */
export async function checkout(
  context: Context,
  connection: MeshConnection,
  task: TaskJson,
  flags: CheckoutFlags,
): Promise<void> {
  const { client } = connection;
  const clone = await findLocalClone(context.cwd);
  const wrongFolderError = (problem: string) =>
    usageError(`${problem}: go to a clone of ${sanitizeLine(task.repository)}`);
  if (clone === null) throw wrongFolderError('this folder is not in a git clone');
  const fetchWork = () => withProgress(context, 'fetching the saved work', requestWork(client, task));
  let { repository, work } = await fetchWork();
  const remote = await findRemoteFor(repository, clone, context);
  // Accept a fork of the task's repository: its URL differs, but it contains the base commit.
  if (remote === null && !(work?.base && (await hasCommit(work.base, clone.options))))
    throw wrongFolderError('this is a clone of another repository');
  if (flags.take === true && task.retriedAs !== null) throw new CliError(ExitCodes.failed, formatNoWorkReason(task));
  const fetchContext: FetchContext = { context, repository, cloneRemote: remote, gitOptions: clone.options };
  await fetchMissingCommits(work?.base ? [work.base] : [], fetchContext);
  const requestTakeOver = createTakeOverRequester(context, connection, task);
  let takeOverResult = flags.take === true ? await requestTakeOver(false) : null;
  if (takeOverResult !== null) ({ work } = await fetchWork());
  if (work === null && takeOverResult !== 'taken' && takeOverResult !== 'idle')
    throw new CliError(ExitCodes.failed, formatNoWorkReason(task));
  const checkoutResult = work && (await importAndCheckOut(context, clone, task, work, fetchContext));
  // Taking over an idle task (no running agent) cancels the task and deletes its saved work. So allow the cancellation
  // only now that the work is in the clone.
  if (takeOverResult === 'idle') takeOverResult = await requestTakeOver(true);
  const branch = checkoutResult?.branch ?? null;
  const jsonOutput = {
    id: task.id,
    branch,
    commit: work?.commit ?? null,
    at: work?.at ?? null,
    switched: checkoutResult?.switchError === null,
    taken: takeOverResult === 'taken',
    resume: checkoutResult?.resume ?? null,
  };
  const lines = [
    work === null
      ? `${taskName(task)} had saved nothing`
      : `${jsonOutput.switched ? 'switched to' : 'made the'} branch ${branch}: ${taskName(task)}, ${formatWorkAge(work)}`,
    ...formatTakeOverResult(await client.task(task.id), takeOverResult),
    ...(jsonOutput.resume === null ? [] : [`to continue the conversation: ${jsonOutput.resume}`]),
  ];
  print<'checkout'>(context, flags.json, jsonOutput, lines.join('\n'));
  if (checkoutResult?.switchError != null) {
    const hint = `commit or move that, or run \`git stash --include-untracked\`; then \`git switch ${branch}\``;
    throw new CliError(
      ExitCodes.failed,
      `did not switch, because ${sanitizeLine(checkoutResult.switchError)}: ${hint}`,
    );
  }
  if (takeOverResult === 'unanswered') {
    const hint = `try again, or end the task with \`peer cancel ${task.id.slice(0, 8)}\``;
    throw new CliError(
      ExitCodes.failed,
      `the task was not taken, because its PCs are off or run an older version: ${hint}`,
    );
  }
}

/**
 * Returns a function that asks the mesh to stop the task's agent and leave the task to the user (`--take`). A task is
 * idle if it has no running agent.
 */
function createTakeOverRequester(context: Context, { client, isTemporaryClient }: MeshConnection, { id }: TaskJson) {
  return async (mayCancelIdleTask: boolean): Promise<TakeOverReply['type']> => {
    const by = isTemporaryClient
      ? ((await readSavedName(locateHome(context.env))) ?? defaultPeerName())
      : (await client.peers()).name;
    const request = client.requestJson(`/api/tasks/${id}/take`, takeOverReplySchema, {
      method: 'POST',
      body: { by, cancel: mayCancelIdleTask },
      timeoutMs: 90_000,
    });
    return (await withProgress(context, 'waiting for the agent to save its work and stop', request)).type;
  };
}

function formatTakeOverResult(task: TaskJson, takeOverResult: TakeOverReply['type'] | null): readonly string[] {
  const shortId = task.id.slice(0, 8);
  if (takeOverResult === 'taken')
    return ['the task is yours: the mesh has stopped, and `peer submit --here --prompt …` hands the work back'];
  if (takeOverResult === 'finished') return ['the agent had finished, so its work is published as usual'];
  return takeOverResult === null && !isEnded(task)
    ? [`the mesh works on: \`peer checkout ${shortId} --take\` stops it`]
    : [];
}

async function fetchMissingCommits(commits: readonly Work['commit'][], fetchContext: FetchContext): Promise<void> {
  const missing: Work['commit'][] = [];
  for (const commit of new Set(commits)) if (!(await hasCommit(commit, fetchContext.gitOptions))) missing.push(commit);
  if (missing.length > 0) await fetchCommits(missing, fetchContext);
}

async function importAndCheckOut(
  context: Context,
  clone: LocalClone,
  task: TaskJson,
  work: Work,
  fetchContext: FetchContext,
): Promise<CheckoutResult & { readonly resume: string | null }> {
  const { options } = clone;
  await using scratch = await createScratchFolder(context);
  const pack = await extractPack(work, scratch.path);
  await fetchMissingCommits(
    [
      ...(work.base === null ? [] : [work.base]),
      ...(pack?.prerequisites ?? []),
      ...(work.branch === null ? [] : [work.commit]),
    ],
    fetchContext,
  );
  if (pack !== null) await importPack(pack, options);
  // Unpublished work gets its own branch name. If this clone is the task's repository, the mesh will push the result
  // branch here, so that name must stay free.
  const checkedOut = await checkOut(clone, work.branch ?? `task/${task.id.slice(0, 8)}`, work.commit);
  await warnAboutToolConfig(context, clone, work);
  const executor = work.bundle?.session;
  const session = pack?.sessionCommit;
  if (executor == null || session == null) return { ...checkedOut, resume: null };
  const paths = splitNul((await git(['ls-tree', '-r', '-z', '--name-only', session], options)).stdout);
  const read = async (path: string) => (await git(['cat-file', 'blob', `${session}:${path}`], options)).stdout;
  return { ...checkedOut, resume: await importConversation(context, { executor, paths, readSavedFile: read }) };
}

/**
 * Warns if the work changes tool configuration. The checkout itself runs nothing, but the user's agent, shell or next
 * commit could run commands from these files.
 */
async function warnAboutToolConfig({ err }: Context, { options }: LocalClone, { base, commit }: Work): Promise<void> {
  const configPaths = ['.claude', '.codex', '.mcp.json', '.envrc', '.husky', '.githooks', '.vscode'];
  const args = [
    'diff-tree',
    '-z',
    '--name-only',
    ...(base === null ? ['--no-commit-id'] : [base]),
    commit,
    '--',
    ...configPaths,
  ];
  const changedPaths = splitNul((await git(args, options)).stdout);
  if (changedPaths.length > 0)
    err(`note: the work changes ${changedPaths.join(', ')}, which can start programs: read that first`);
}
