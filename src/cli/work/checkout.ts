import { cliProfiles } from '../../base/agents/profiles.ts';
import { sanitizeLine } from '../../base/console-text.ts';
import { failedError, usageError } from '../../base/exit.ts';
import { escapeRegExp } from '../../base/lines.ts';
import { findRemoteFor } from '../../daemon/work/repository.ts';
import {
  createScratchFolder,
  extractPack,
  type FetchContext,
  fetchMissingCommits,
  formatNoWorkReason,
  formatWorkAge,
  requestWork,
} from '../../daemon/work/saved-work.ts';
import { gitList, hasCommit, readAttribute } from '../../git/git-queries.ts';
import { type CheckoutResult, checkOut, findCommitsLeftBehind, setUpstream } from '../../git/local/branch.ts';
import { importPack } from '../../git/local/bundle-pack.ts';
import { findLocalClone, type LocalClone } from '../../git/local/clone.ts';
import type { TakeOverReply, WorkJson } from '../../peer/control/schemas/work.ts';
import { locateHome } from '../../peer/home/home.ts';
import { defaultPeerName, readSavedName } from '../../peer/home/name.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { referenceOf, taskName } from '../../view/text/task-name.ts';
import { isEnded } from '../../view/text/task-text.ts';
import type { MeshConnection } from '../connection.ts';
import type { Context } from '../context.ts';
import { print } from '../output/print.ts';
import { withProgress } from '../output/progress.ts';
import { importConversation } from './conversations/transfer.ts';

export interface CheckoutFlags {
  readonly take?: boolean;
  readonly json?: boolean;
}

type Work = NonNullable<WorkJson['work']>;

/** Implements `peer checkout`. Validates the clone first, so that a rejected `--take` does not stop the agent. */
export async function checkout(
  context: Context,
  connection: MeshConnection,
  namedTask: TaskJson,
  flags: CheckoutFlags,
): Promise<void> {
  const { client } = connection;
  const clone = await findLocalClone(context.cwd);
  const wrongFolderError = (problem: string) =>
    usageError(`${problem}: go to a clone of ${sanitizeLine(namedTask.repository)}`);
  if (clone === null) throw wrongFolderError('this folder is not in a git clone');
  const fetchWork = () => withProgress(context, 'fetching the saved work', requestWork(context, client, namedTask));
  let { repository, work, lineage } = await fetchWork();
  const task = await client.task(lineage.task);
  const remote = await findRemoteFor(repository, clone, context);
  // Accept a fork of the task's repository: its URL differs, but it contains the base commit.
  if (remote === null && !(work?.base && (await hasCommit(work.base, clone.options))))
    throw wrongFolderError('this is a clone of another repository');
  const fetchContext: FetchContext = { context, repository, cloneRemote: remote, gitOptions: clone.options };
  await fetchMissingCommits(work?.base ? [work.base] : [], fetchContext);
  const requestTakeOver = createTakeOverRequester(context, connection, task);
  let takeOverResult = flags.take === true ? await requestTakeOver(false) : null;
  if (takeOverResult !== null) ({ work } = await fetchWork());
  if (work === null && takeOverResult !== 'taken' && takeOverResult !== 'idle')
    throw failedError(formatNoWorkReason(task));
  const checkoutResult = work && (await importAndCheckOut(context, clone, task, { work, lineage }, fetchContext));
  // Taking over an idle task (no running agent) cancels the task, which nobody can continue then. So allow that
  // only now that the work is in the clone.
  if (takeOverResult === 'idle' && checkoutResult?.switchError == null) takeOverResult = await requestTakeOver(true);
  const branch = checkoutResult?.hasWork ? checkoutResult.branch : null;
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
      ? `${taskName(task)} has no saved work`
      : `${branch === null ? 'fetched' : `${jsonOutput.switched ? 'switched to' : 'created'} branch ${branch}:`} ${taskName(task)}, ${formatWorkAge(work)}`,
    ...(checkoutResult?.hints ?? []).map(sanitizeLine),
    ...formatTakeOverResult(await client.task(task.id), takeOverResult),
    ...(jsonOutput.resume === null ? [] : [`to continue the conversation: ${jsonOutput.resume}`]),
  ];
  print<'checkout'>(context, flags.json, jsonOutput, lines.join('\n'));
  if (checkoutResult?.switchError != null) {
    // `git switch` would overwrite an ignored file, which `git stash` does not save.
    const hint = `Commit that work or move it away, and then run \`peer checkout ${referenceOf(task)}${flags.take ? ' --take' : ''}\` again.`;
    throw failedError(`did not switch branches, because ${sanitizeLine(checkoutResult.switchError)}. ${hint}`);
  }
  if (takeOverResult === 'unanswered') {
    const hint = `Try again, or cancel the task with \`peer cancel ${referenceOf(task)}\`.`;
    throw failedError(`could not take over the task, because the PCs that store it are offline. ${hint}`);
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
    const request = client.call('take', { id, body: { by, cancel: mayCancelIdleTask }, timeoutMs: 90_000 });
    return (await withProgress(context, 'waiting for the agent to save its work and stop', request)).type;
  };
}

function formatTakeOverResult(task: TaskJson, takeOverResult: TakeOverReply['type'] | null): readonly string[] {
  if (takeOverResult === 'taken')
    return [
      'the task is yours: the mesh stopped working on it. To hand the work back, run `peer submit --here --prompt …`.',
    ];
  if (takeOverResult === 'finished') return ['the agent had finished, so its work is published as usual'];
  return takeOverResult === null && !isEnded(task)
    ? [
        `the mesh is still working on this task, and will replace these changes. Before you commit, stop the agent with \`peer checkout ${referenceOf(task)} --take\`.`,
      ]
    : [];
}

async function importAndCheckOut(
  context: Context,
  clone: LocalClone,
  task: TaskJson,
  { work, lineage }: { readonly work: Work; readonly lineage: WorkJson['lineage'] },
  fetchContext: FetchContext,
): Promise<CheckoutResult & { readonly hints: readonly string[]; readonly resume: string | null }> {
  const { options } = clone;
  await using scratch = await createScratchFolder(context);
  const pack = await extractPack(work, scratch.path);
  await fetchMissingCommits(
    [
      ...(work.base === null ? [] : [work.base]),
      ...(pack?.prerequisites ?? []),
      // Saved work that has only a conversation names the commit that it started from.
      ...(work.branch !== null || pack?.hasWork === false ? [work.commit] : []),
    ],
    fetchContext,
  );
  if (pack !== null) await importPack(pack, options);
  const remoteName = fetchContext.cloneRemote?.name ?? null;
  const publishedBranch = lineage.continues?.branch ?? null;
  const { localBranch = null, commit: handedOver = null } = lineage.handover ?? {};
  const request = {
    commit: work.commit,
    taskIds: [...lineage.tasks, task.id],
    // If this clone is the task's repository, the mesh pushes to it, and git refuses a push to the current branch.
    name: (remoteName && (work.branch ?? publishedBranch)) ?? `task/${shortTaskId(task.id)}`,
    ownBranch: localBranch,
    handedOver,
    scratchDir: scratch.path,
  };
  const result = await checkOut(clone, request);
  const hints: string[] = [];
  if (result.hasWork && remoteName !== null && publishedBranch !== null) {
    const commit = work.branch === null ? null : work.commit;
    await setUpstream(clone, result.branch, { remote: remoteName, name: publishedBranch, commit });
    if (result.branch !== publishedBranch)
      hints.push(`to add commits to the published branch, run \`git push ${remoteName} HEAD:${publishedBranch}\``);
  }
  const leftBehind = result.switchError === null ? await findCommitsLeftBehind(clone, result.branch, request) : null;
  if (leftBehind !== null) {
    const command = `git cherry-pick ${leftBehind.since.slice(0, 10)}..${leftBehind.branch}`;
    hints.push(
      `your branch ${leftBehind.branch} has commits that this branch lacks. To copy them, run \`${command}\`.`,
    );
  }
  const checkedOut = { ...result, hints };
  await warnAboutToolConfig(context, clone, work);
  const executor = work.bundle?.session;
  const session = pack?.sessionCommit;
  if (executor == null || session == null) return { ...checkedOut, resume: null };
  const model = task.handoverModel?.agent === executor ? task.handoverModel.name : null;
  return { ...checkedOut, resume: await importConversation(context, { executor, commit: session, model, options }) };
}

/**
 * Warns if the work changes tool configuration. The checkout itself runs nothing, but the user's agent, shell or next
 * commit could run commands from these files.
 */
async function warnAboutToolConfig({ err }: Context, clone: LocalClone, { base, commit }: Work): Promise<void> {
  const { options, namedPaths, skippedFilters } = clone;
  const range = [...(base === null ? ['--no-commit-id'] : [base]), commit];
  const paths = await gitList(['diff-tree', '-r', '-z', '--name-only', ...range], options);
  const configNames = [
    ...cliProfiles.map((cli) => cli.configFolder),
    '.mcp.json',
    '.envrc',
    '.husky',
    '.githooks',
    '.vscode',
  ];
  const configPattern = new RegExp(`^(?:.*?/)??(?:${configNames.map(escapeRegExp).join('|')})(?=/|$)`, 's');
  const configPaths = paths.flatMap(
    (path) => configPattern.exec(path)?.[0] ?? namedPaths.find((named) => `${path}/`.startsWith(`${named}/`)) ?? [],
  );
  const list = (names: readonly string[]): string => sanitizeLine([...new Set(names)].join(', '));
  if (configPaths.length > 0)
    err(`note: the work changes ${list(configPaths)}, which can start programs. Review those changes first.`);
  if (skippedFilters.length === 0) return;
  const filters = await readAttribute('filter', paths, options);
  const unfiltered = paths.filter((path) => skippedFilters.includes(filters.get(path) ?? ''));
  if (unfiltered.length > 0)
    err(
      `note: your git filter did not run on ${list(unfiltered)}: read the work, then delete and \`git restore\` these files`,
    );
}
