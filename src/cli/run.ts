import { setTimeout as delay } from 'node:timers/promises';
import { CliError, type ExitCode, ExitCodes, usageError } from '../base/exit.ts';
import type { SubmitRequest } from '../daemon/requests/draft.ts';
import { runPeer } from '../daemon/run-peer.ts';
import type { StartFlags } from '../daemon/start-options.ts';
import { checkToken } from '../github/api/access.ts';
import type { ControlClient } from '../peer/control/client.ts';
import { locateHome } from '../peer/home/home.ts';
import { loadMesh } from '../peer/home/mesh.ts';
import type { Cause } from '../protocol/causes.ts';
import { formatRepository } from '../protocol/record.ts';
import { parseTaskKey } from '../protocol/values/task-key.ts';
import { localCauseText } from '../view/cause-text.ts';
import type { TaskJson } from '../view/task-json.ts';
import { isEnded } from '../view/task-text.ts';
import { needsUserAction } from '../view/wait-reason.ts';
import { type Context, clientOf } from './context.ts';
import { untilInterrupted } from './follow/interrupt.ts';
import { withProgress } from './output/progress.ts';
import { submitRequests } from './submit.ts';
import { parseSubmitFlags, type SubmitFlags } from './submit-flags.ts';

const pollIntervalMs = 500;

export type RunFlags = SubmitFlags & Pick<StartFlags, 'executor' | 'command' | 'sandbox'>;

/**
 * `peer run`: starts a standalone peer for the duration of one command. `loadStartFlags` returns this command's options
 * merged with those of the last `peer start`.
 */
export async function run(context: Context, flags: RunFlags, loadStartFlags: () => Promise<StartFlags>): Promise<void> {
  const submitFlags = { ...flags, follow: true };
  const requests = await parseSubmitFlags(context, submitFlags);
  const client = clientOf(context);
  if (await client.isPeerRunning()) {
    const ignoredFlags = (['executor', 'command', 'sandbox'] as const).filter((name) => flags[name] !== undefined);
    const explanation = 'a peer is running here, and uses its own agent: `peer stop` first, or leave the option out';
    for (const name of ignoredFlags) context.err(`note: --${name} has no effect: ${explanation}`);
    return submitRequests(context, submitFlags, requests);
  }
  await withProgress(context, 'checking the GitHub login', checkLogin(context, requests));
  const ready = Promise.withResolvers<void>();
  const quietContext: Context = {
    ...context,
    env: { LOG_LEVEL: 'error', ...context.env },
    isTerminal: false,
    err: () => {},
  };
  const { executor, command, sandbox } = await loadStartFlags();
  const agentFlags = { ...(executor && { executor }), ...(command && { command }), ...(sandbox && { sandbox }) };
  const peer = runPeer(
    quietContext,
    { ...agentFlags, ...standaloneFlags },
    { isAlone: true, onReady: () => ready.resolve() },
  );
  await withProgress(context, 'starting', Promise.race([ready.promise, peer]));
  let code: ExitCode = ExitCodes.done;
  let hasQuestion = false;
  // Track which tasks are ours: this PC may store older tasks, and another command may share this peer.
  let preexistingIds: ReadonlySet<string> = new Set();
  const ownTaskIds: string[] = [];
  const openTasks = async (): Promise<readonly TaskJson[]> =>
    (await client.tasks()).filter((task) => !isEnded(task) && !preexistingIds.has(task.id));
  const isOwn = ({ id }: TaskJson): boolean => ownTaskIds.includes(id);
  const exit = (exitCode: ExitCode): void => {
    code = exitCode;
    context.exit(exitCode);
  };
  try {
    await resumeIfRecoverable(client);
    preexistingIds = new Set((await client.tasks()).map(({ id }) => id));
    const check = (task: TaskJson): Promise<void> => {
      hasQuestion ||= task.question !== null;
      return assertNotBlocked(client, task);
    };
    await submitRequests({ ...context, exit }, submitFlags, requests, check, ownTaskIds);
  } catch (error) {
    if (!(error instanceof CliError) || error.exitCode === ExitCodes.noPeer) throw error;
    const isCancelled = await cancelPrompts(client, (await openTasks()).filter(isOwn));
    if (error.exitCode !== ExitCodes.interrupted) throw error;
    const hasOpenIssue = requests.some(({ type }) => type === 'issue') && (await client.tasks()).some(isOpenIssue);
    const cancelText = isCancelled ? 'the task is cancelled' : 'it was too late to cancel the task';
    throw new CliError(
      ExitCodes.interrupted,
      `interrupted: ${hasOpenIssue ? 'the same command continues the work' : cancelText}`,
    );
  } finally {
    await waitForOtherCommands(context, async () => (await openTasks()).some((task) => !isOwn(task)));
    await client.stop();
    await peer;
  }
  const startCommand =
    (await loadMesh(locateHome(context.env), context.env)) === null ? 'peer init`, then `peer start' : 'peer start';
  if (hasQuestion) context.err(`to answer, first start a peer: \`${startCommand}\``);
  else if (context.isTerminal) context.err(await nextStepHint(context, code));
}

/**
 * Suggests the next command. The usual advice, such as `peer retry`, needs a running peer, and this peer has stopped.
 */
async function nextStepHint({ env }: Context, code: ExitCode): Promise<string> {
  if (code === ExitCodes.failed) return 'to try again without a running peer: the same command with --again';
  return (await loadMesh(locateHome(env), env)) === null
    ? 'to work on several PCs: `peer start` here, `peer invite`, and `peer join CODE` on the others'
    : 'to share the work with your other PCs: `peer start`';
}

/** Fails fast on a missing or rejected GitHub login. Otherwise the task would wait forever for another PC. */
async function checkLogin({ env }: Context, requests: readonly SubmitRequest[]): Promise<void> {
  const repository = requests.map((request) => request.repository).find(({ type }) => type === 'github');
  if (repository === undefined) return;
  const token = await checkToken(env);
  if (token.type === 'none') {
    const message = `work on ${formatRepository(repository)} needs a GitHub login`;
    throw usageError(`${message}: set GITHUB_TOKEN or run \`gh auth login\``);
  }
  if (token.type === 'refused' && token.error.code === 'unauthorized') throw token.error;
}

/**
 * Resumes this PC if an earlier run left it unavailable because of a rejected login, an API outage or a similar
 * problem. The cause may be fixed by now.
 */
async function resumeIfRecoverable(client: ControlClient): Promise<void> {
  const cause = await fetchUnavailableCause(client);
  if (cause !== null && (needsUserAction(cause) || cause.code === 'api-down')) await client.pauseOrResume('resume');
}

/**
 * Aborts if the task is blocked. No other PC can take it, so only wait for conditions that clear by themselves, such as
 * a usage limit.
 * @throws CliError if the user must fix something first.
 */
async function assertNotBlocked(client: ControlClient, task: TaskJson): Promise<void> {
  const cause = task.waiting && findBlockingCause(task, await fetchUnavailableCause(client));
  if (cause === null) return;
  throw new CliError(needsUserAction(cause) ? ExitCodes.usage : ExitCodes.failed, localCauseText(cause));
}

/**
 * Returns the problem that the user must fix before this PC can take the task, or null. `unavailable` takes precedence,
 * because it is newer than `task.waiting`.
 */
export function findBlockingCause(
  task: Pick<TaskJson, 'waiting' | 'attempts'>,
  unavailable: Cause | null,
): Cause | null {
  const { waiting } = task;
  const cause = unavailable ?? (waiting?.type === 'declined' ? waiting.declined[0]?.why : undefined);
  if (cause === undefined) return null;
  return needsUserAction(cause) || (cause.code === 'api-down' && !task.attempts.some(mayHaveWorked)) ? cause : null;
}

/**
 * An attempt that ran longer than this has reached its model's API. If the API never responds (a wrong URL, for
 * example), the agent gives up within three minutes.
 */
const minProductiveAttemptMs = 4 * 60_000;

/**
 * Whether the attempt may have done work that is worth waiting for. Also checks the duration, because some agents
 * report no cost.
 */
const mayHaveWorked = ({ costUsd, startedAt, endedAt }: TaskJson['attempts'][number]): boolean =>
  (costUsd ?? 0) > 0 || (endedAt !== null && Date.parse(endedAt) - Date.parse(startedAt) > minProductiveAttemptMs);

/** Returns why this PC accepts no work at all, or null. */
async function fetchUnavailableCause(client: ControlClient): Promise<Cause | null> {
  const { peers } = await client.peers();
  return peers.find(({ self }) => self)?.unavailable?.why ?? null;
}

const standaloneFlags = {
  mdns: false,
  http: null,
  webhook: null,
  keepAwake: true,
  notify: false,
  logFormat: 'text',
} as const satisfies StartFlags;

const isPrompt = ({ key }: TaskJson): boolean => parseTaskKey(key)?.type === 'prompt';
const isOpenIssue = (task: TaskJson): boolean => !isEnded(task) && !isPrompt(task);

/**
 * Cancels this run's prompt tasks. Issue tasks stay open because rerunning the command resumes them, but nobody expects
 * a later command to resume an old prompt. Returns whether any task was cancelled.
 */
async function cancelPrompts(client: ControlClient, ownTasks: readonly TaskJson[]): Promise<boolean> {
  let isCancelled = false;
  for (const { id } of ownTasks.filter(isPrompt)) {
    const { type } = await client.cancel(id);
    isCancelled ||= type === 'cancelled' || type === 'cancel-pending';
  }
  return isCancelled;
}

/**
 * Keeps the peer running until other commands' tasks have ended. A second `peer run` on this PC shares this peer, and
 * nothing else would continue its work.
 */
async function waitForOtherCommands(context: Context, hasOtherTasks: () => Promise<boolean>): Promise<void> {
  if (!(await hasOtherTasks())) return;
  context.err('another command uses the peer of this one, which goes on until that has ended; Ctrl-C ends it now');
  const wait = async (): Promise<void> => {
    while (await hasOtherTasks()) await delay(pollIntervalMs);
  };
  await untilInterrupted(wait(), () => usageError('interrupted')).catch(() => {});
}
