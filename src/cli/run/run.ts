import { setTimeout as delay } from 'node:timers/promises';
import { sanitizeLine } from '../../base/console-text.ts';
import { CliError, type ExitCode, ExitCodes, usageError } from '../../base/exit.ts';
import { listClockProblems } from '../../daemon/checks/forge-clock.ts';
import type { SubmitRequest } from '../../daemon/requests/draft.ts';
import { runPeer } from '../../daemon/run-peer.ts';
import type { StartFlags } from '../../daemon/startup/start-options.ts';
import { confirmSkew } from '../../forge/clock.ts';
import { forgeAddress } from '../../forge/http/address.ts';
import { checkToken, openForge } from '../../forge/open.ts';
import type { ControlClient } from '../../peer/control/client.ts';
import { locateHome } from '../../peer/home/home.ts';
import { loadMesh } from '../../peer/home/mesh.ts';
import { formatProblem } from '../../peer/problems.ts';
import { StoreError } from '../../peer/store/store.ts';
import type { Cause } from '../../protocol/causes.ts';
import { formatRepository } from '../../protocol/task/repository.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import { parseTaskKey } from '../../protocol/values/task-key.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { localCauseText } from '../../view/text/cause-text.ts';
import { describeMergeByHand } from '../../view/text/merge/by-hand.ts';
import { needsUserAction } from '../../view/text/placement/wait-reason.ts';
import { isEnded } from '../../view/text/task-text.ts';
import { type Context, clientOf } from '../context.ts';
import type { FollowGuard } from '../follow/follow.ts';
import { rejectOnInterrupt } from '../follow/interrupt.ts';
import { withProgress } from '../output/progress.ts';
import {
  type AgentFlags,
  agentFlagNames,
  canBeContinued,
  formatContinueSteps,
  toAgentArgs,
} from '../output/start-hint.ts';
import { saveRunFlags } from '../start/run-flags.ts';
import { submitRequests } from '../submit.ts';
import { parseSubmitFlags, type SubmitFlags } from '../submit-flags.ts';
import { answerPull, fetchWaitingWork, type NumberedRequest } from './answer-pull.ts';
import { hasGuests, joinAsGuest } from './guests.ts';

const pollIntervalMs = 500;
/** A peer that stops hands over its work within 10 s. One that starts on a busy PC may take longer. */
const lockTimeoutMs = 60_000;

export type RunFlags = SubmitFlags & AgentFlags;

/**
 * `peer run`: submits tasks and follows them. If no peer is running, starts a temporary standalone peer for the
 * duration of the command. `loadStartFlags` returns this command's options merged with those of the last `peer start`.
 */
export async function run(context: Context, flags: RunFlags, loadStartFlags: () => Promise<StartFlags>): Promise<void> {
  const submitFlags = { ...flags, follow: true, allowsPull: true };
  const requests = await parseSubmitFlags(context, submitFlags);
  const deadline = performance.now() + lockTimeoutMs;
  for (;;) {
    await using guest = await joinAsGuest(clientOf(context), context.env);
    if (guest !== null) {
      const ignoredFlags = agentFlagNames.filter((name) => flags[name] !== undefined);
      const explanation = 'the running peer uses its own settings. To use this option, run `peer stop` first.';
      for (const name of ignoredFlags) context.err(`note: --${name} has no effect, because ${explanation}`);
      return await carryOut(context, submitFlags, requests, ignoreHours(clientOf(context)));
    }
    try {
      return await runAlone(context, submitFlags, requests, loadStartFlags);
    } catch (error) {
      // Another peer is starting or stopping here. Soon this command can use it, or start its own.
      if (!(error instanceof StoreError && error.code === 'locked') || performance.now() > deadline) throw error;
      await delay(pollIntervalMs);
    }
  }
}

/** The user waits at this PC, so the working hours of its running peer do not apply to the command's tasks. */
function ignoreHours(client: ControlClient): FollowGuard {
  const seenIds = new Set<string>();
  return async (task) => {
    const { id, waiting } = task;
    if (seenIds.has(id) && waiting === null) return task;
    seenIds.add(id);
    if ((await fetchUnavailableCause(client))?.code !== 'off-hours') return task;
    await client.call('ignoreHours', { id });
    const isOver = waiting?.type === 'declined' && waiting.declined.every(({ why }) => why.code === 'off-hours');
    return isOver ? { ...task, waiting: null, stalled: null } : task;
  };
}

/** Does the new work, and then answers the pull requests. The first task that does not succeed sets the exit code. */
async function carryOut(
  context: Context,
  flags: SubmitFlags,
  requests: readonly SubmitRequest[],
  guard?: FollowGuard,
  followedIds: string[] = [],
): Promise<void> {
  const { sandboxWarning } = await clientOf(context).call('node');
  if (sandboxWarning !== undefined) context.err(`warning: ${sanitizeLine(sandboxWarning)}`);
  const pulls: NumberedRequest[] = [];
  const newWork: SubmitRequest[] = [];
  for (const request of requests) {
    if (request.type === 'issue' && (await fetchWaitingWork(context, flags, request)) !== null) pulls.push(request);
    else newWork.push(request);
  }
  const exitCodes: ExitCode[] = [];
  const taskContext: Context = { ...context, setExitCode: (code) => void exitCodes.push(code) };
  if (newWork.length > 0) await submitRequests(taskContext, flags, newWork, guard, followedIds);
  for (const pull of pulls) await answerPull(taskContext, flags, pull, guard, followedIds);
  context.setExitCode(exitCodes.find((code) => code !== ExitCodes.done) ?? ExitCodes.done);
}

async function runAlone(
  context: Context,
  submitFlags: RunFlags,
  requests: readonly SubmitRequest[],
  loadStartFlags: () => Promise<StartFlags>,
): Promise<void> {
  const client = clientOf(context);
  await withProgress(
    context,
    `checking the ${forgeAddress(context.env).name} credentials`,
    checkLogin(context, requests),
  );
  const peerReady = Promise.withResolvers<void>();
  const quietContext: Context = {
    ...context,
    env: { LOG_LEVEL: 'error', ...context.env },
    isTerminal: false,
    err: () => {},
  };
  const { executor, command, sandbox } = await loadStartFlags();
  const agentFlags = { ...(executor && { executor }), ...(command && { command }), ...(sandbox && { sandbox }) };
  const peerExit = runPeer(
    quietContext,
    { ...agentFlags, ...standaloneFlags },
    { isAlone: true, onReady: () => peerReady.resolve() },
  );
  await withProgress(context, 'starting', Promise.race([peerReady.promise, peerExit]));
  let finalExitCode: ExitCode = ExitCodes.done;
  const followedTasks = new Map<string, TaskJson>();
  // Track which tasks this command submitted. The PC may also store older tasks, and other commands may use the same
  // peer.
  let preexistingIds: ReadonlySet<string> = new Set();
  const submittedTaskIds: string[] = [];
  const fetchOpenTasksSinceStart = async (): Promise<readonly TaskJson[]> =>
    (await client.tasks()).filter((task) => !isEnded(task) && !preexistingIds.has(task.id));
  const isFromThisCommand = ({ id }: TaskJson): boolean => submittedTaskIds.includes(id);
  const recordExitCode = (exitCode: ExitCode): void => {
    finalExitCode = exitCode;
    context.setExitCode(exitCode);
  };
  try {
    await clearStaleUnavailability(client);
    preexistingIds = new Set((await client.tasks()).map(({ id }) => id));
    const onTaskUpdate: FollowGuard = async (task) => {
      followedTasks.set(task.id, task);
      await assertNotBlocked(client, task);
      return task;
    };
    const taskContext: Context = { ...context, setExitCode: recordExitCode, isPeerTemporary: true };
    await carryOut(taskContext, submitFlags, requests, onTaskUpdate, submittedTaskIds);
  } catch (error) {
    if (!(error instanceof CliError) || error.exitCode === ExitCodes.noPeer) throw error;
    const wasAnyCancelled = await cancelPromptTasks(
      client,
      (await fetchOpenTasksSinceStart()).filter(isFromThisCommand),
    );
    if (error.exitCode !== ExitCodes.interrupted) throw error;
    const hasOpenIssueTask =
      requests.some(({ type }) => type === 'issue') && (await client.tasks()).some(isOpenIssueTask);
    const cancelText = wasAnyCancelled ? 'the task is cancelled' : 'it was too late to cancel the task';
    throw new CliError(
      ExitCodes.interrupted,
      `interrupted: ${hasOpenIssueTask ? 'to continue the work, run the same command again' : cancelText}`,
    );
  } finally {
    await waitForOtherCommands(
      context,
      async () =>
        (await hasGuests(context.env)) || (await fetchOpenTasksSinceStart()).some((task) => !isFromThisCommand(task)),
    );
    await client.call('stop');
    await peerExit;
  }
  const tasks = [...followedTasks.values()];
  if (context.isTerminal) for (const hint of tasks.slice(-1).flatMap(readingHints)) context.err(hint);
  const unfinishedTasks = tasks.filter(canBeContinued);
  if (unfinishedTasks.length > 0) {
    const taskIds = unfinishedTasks.map(({ id }) => id);
    // A full disk must not cost the advice.
    await saveRunFlags(locateHome(context.env), taskIds, toAgentArgs(submitFlags)).catch(() => {});
    context.err(await formatContinueSteps(context, unfinishedTasks, submitFlags));
  } else if (context.isTerminal) context.err(await nextStepHint(context, finalExitCode));
}

function readingHints(task: TaskJson): readonly string[] {
  const { id, repository, result } = task;
  const byHand = describeMergeByHand(task);
  const shortId = shortTaskId(id);
  const pull = result?.pullRequest;
  return [
    `For details, run \`peer task ${shortId}\`, \`peer logs ${shortId}\` or \`peer diff ${shortId}\`.`,
    ...(byHand === null || result?.verified === false ? [] : [`To merge the change, ${byHand}.`]),
    ...(pull
      ? [`To let the agent handle a review or a CI failure, run \`peer run ${repository}#${pull.number}\`.`]
      : []),
  ];
}

/**
 * Suggests what to do next. Does not suggest `peer retry`, which needs a running peer: the temporary peer has stopped
 * by now.
 */
async function nextStepHint({ env }: Context, finalExitCode: ExitCode): Promise<string> {
  if (finalExitCode === ExitCodes.failed) return 'To try again, run the same command with --again.';
  return (await loadMesh(locateHome(env), env)) === null
    ? 'To use several PCs, run `peer start` and `peer invite` here, then `peer join CODE` on another PC.'
    : 'To share the work with your other PCs, run `peer start`.';
}

/** Fails fast on a missing or rejected GitHub login. Otherwise the task would wait forever for another PC. */
async function checkLogin({ env, err }: Context, requests: readonly SubmitRequest[]): Promise<void> {
  const repository = requests.map((request) => request.repository).find(({ type }) => type === 'github');
  if (repository === undefined) return;
  const tokenCheck = await checkToken(env);
  if (tokenCheck.type === 'none') {
    const { name, loginAdvice } = forgeAddress(env);
    throw usageError(`work on ${formatRepository(repository)} needs ${name} credentials: ${loginAdvice}`);
  }
  if (tokenCheck.type === 'refused' && tokenCheck.error.code === 'unauthorized') throw tokenCheck.error;
  const server = openForge(env);
  await confirmSkew(server);
  for (const problem of listClockProblems(server, false)) err(`warning: ${formatProblem(problem)}`);
}

/**
 * Makes this PC accept work again if an earlier run left it unavailable, for example after a rejected login or an API
 * outage. The problem may have been fixed since.
 */
async function clearStaleUnavailability(client: ControlClient): Promise<void> {
  const cause = await fetchUnavailableCause(client);
  if (cause !== null && (needsUserAction(cause) || cause.code === 'api-down')) await client.call('resume');
}

/**
 * Throws if the task is blocked by a problem that will not clear by itself. A standalone peer has no other PC to hand
 * the task to. Temporary conditions, such as a usage limit, do not throw.
 * @throws CliError
 */
async function assertNotBlocked(client: ControlClient, task: TaskJson): Promise<void> {
  const cause = task.waiting && findBlockingCause(task, await fetchUnavailableCause(client));
  if (cause === null) return;
  throw new CliError(needsUserAction(cause) ? ExitCodes.usage : ExitCodes.failed, localCauseText(cause));
}

/**
 * Returns the problem that the user must fix before this PC can take the task, or null. `unavailableCause` says why
 * this PC accepts no work, and takes precedence because `task.waiting` may be stale. An unreachable model API counts
 * only if no attempt has made progress, because the API's address is then probably wrong.
 */
export function findBlockingCause(
  task: Pick<TaskJson, 'waiting' | 'attempts'>,
  unavailableCause: Cause | null,
): Cause | null {
  const { waiting } = task;
  const cause = unavailableCause ?? (waiting?.type === 'declined' ? waiting.declined[0]?.why : undefined);
  if (cause === undefined) return null;
  return needsUserAction(cause) || (cause.code === 'api-down' && !task.attempts.some(mayHaveMadeProgress))
    ? cause
    : null;
}

/**
 * An attempt that ran longer than this must have reached the model API: an agent gives up on an unreachable API within
 * three minutes.
 */
const minProductiveAttemptMs = 4 * 60_000;

/**
 * Whether the attempt probably did some work: it reported a cost, or it ran long enough. The duration matters because
 * some agents report no cost.
 */
const mayHaveMadeProgress = ({ costUsd, startedAt, endedAt }: TaskJson['attempts'][number]): boolean =>
  (costUsd ?? 0) > 0 || (endedAt !== null && Date.parse(endedAt) - Date.parse(startedAt) > minProductiveAttemptMs);

/** Returns why this PC accepts no work at all, or null. */
async function fetchUnavailableCause(client: ControlClient): Promise<Cause | null> {
  const { peers } = await client.peers();
  return peers.find(({ self }) => self)?.unavailable?.why ?? null;
}

/** Start flags for the temporary peer. */
const standaloneFlags = {
  mdns: false,
  http: null,
  webhook: null,
  keepAwake: true,
  notify: false,
  logFormat: 'text',
} as const satisfies StartFlags;

const isPromptTask = ({ key }: TaskJson): boolean => parseTaskKey(key)?.type === 'prompt';
const isOpenIssueTask = (task: TaskJson): boolean => !isEnded(task) && !isPromptTask(task);

/**
 * Cancels the tasks that were created from a prompt, and returns whether any was cancelled. Users do not expect a later
 * command to continue an old prompt. Tasks created from an issue stay open, so that rerunning the command resumes them.
 */
async function cancelPromptTasks(client: ControlClient, submittedTasks: readonly TaskJson[]): Promise<boolean> {
  let wasAnyCancelled = false;
  for (const { id } of submittedTasks.filter(isPromptTask)) {
    const { type } = await client.call('cancel', { id });
    wasAnyCancelled ||= type === 'cancelled' || type === 'cancel-pending';
  }
  return wasAnyCancelled;
}

/**
 * Waits until other commands and their tasks have ended. A second `peer run` on this PC uses the same temporary peer,
 * which must not stop while that work is running.
 */
async function waitForOtherCommands(context: Context, hasOtherTasks: () => Promise<boolean>): Promise<void> {
  if (!(await hasOtherTasks())) return;
  context.err('waiting for another command that uses the same peer. To stop the peer now, press Ctrl-C.');
  const wait = async (): Promise<void> => {
    while (await hasOtherTasks()) await delay(pollIntervalMs);
  };
  await rejectOnInterrupt(wait(), () => usageError('interrupted')).catch(() => {});
}
