import { setTimeout as delay } from 'node:timers/promises';
import { CliError, ExitCodes } from '../../base/exit.ts';
import { type ControlClient, ControlError } from '../../peer/control/client.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import { addsToBranch, type Head } from '../../view/concerns/head.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { createNameLookup, isEnded, type PeerNameLookup } from '../../view/text/task-text.ts';
import { findCheckedHead, piecesOfWork, workWithStep } from '../../view/work.ts';
import type { Context } from '../context.ts';
import { exitCodeOf } from '../output/print-submission.ts';
import { createJsonPrinter, createTextPrinter, type TaskPrinter } from './follow-printers.ts';
import { rejectOnInterrupt } from './interrupt.ts';

/** How long to wait for a restarting peer, which first spends up to 10 s handing over its work. */
const reconnectTimeoutMs = 12_000;
const retryIntervalMs = 200;

/** Called on each update of the followed task. Returns the task as it is to be shown, or throws to stop following. */
export type FollowGuard = (task: TaskJson) => Promise<TaskJson>;

/**
 * Prints a task's events until it ends, and sets the exit code. If the task ends as a duplicate, follows the original
 * task instead.
 */
export async function follow(
  context: Context,
  client: ControlClient,
  id: string,
  json: boolean,
  guard: FollowGuard = async (task) => task,
): Promise<void> {
  const print = json ? createJsonPrinter(context) : createTextPrinter(context);
  let followedId = id;
  const followToEnd = (): Promise<TaskJson> =>
    rejectOnInterrupt(printUntilEnded(client, followedId, print, guard), () => followInterruptedError(followedId));
  let task = await followToEnd();
  while (task.duplicateOf !== null) {
    followedId = task.duplicateOf;
    task = await followToEnd();
  }
  context.setExitCode(exitCodeOf(task));
}

async function printUntilEnded(
  client: ControlClient,
  id: string,
  print: TaskPrinter,
  guard: FollowGuard,
): Promise<TaskJson> {
  let disconnectedAt: number | null = null;
  let isOnlyPeer = false;
  for (;;) {
    let notFoundError: CliError | null = null;
    try {
      for await (const { task, nameOf, peerCount } of watchTask(client, id)) {
        disconnectedAt = null;
        isOnlyPeer = peerCount === 1;
        print(await guard(task), nameOf, await fetchHead(client, task));
        if (isEnded(task)) return task;
      }
    } catch (error) {
      if (!isTransient(error)) throw error;
      if (error.code === 'not-found') notFoundError = unknownTaskError(id);
    }
    disconnectedAt ??= performance.now();
    if (performance.now() - disconnectedAt > reconnectTimeoutMs)
      throw notFoundError ?? peerStoppedError(id, isOnlyPeer);
    await delay(retryIntervalMs);
  }
}

/** A follow-up's pass does not answer an earlier step's failure on another PC, and only the whole work shows that. */
async function fetchHead(client: ControlClient, task: TaskJson): Promise<Head | null> {
  if (!isEnded(task) || !task.result?.verified || !addsToBranch(task)) return null;
  return findCheckedHead(workWithStep(piecesOfWork(await client.tasks()), task.id), task);
}

/**
 * Events after which the task is fetched again, because the task's JSON depends on which peers are reachable. `hello`
 * is the first event of every stream.
 */
const reachabilityEvents: readonly string[] = ['hello', 'peer-up', 'peer-down'];

interface TaskSnapshot {
  readonly task: TaskJson;
  readonly nameOf: PeerNameLookup;
  /** The number of peers, including the local peer. */
  readonly peerCount: number;
}

/** Yields the task immediately and after every change, until the peer stops. */
async function* watchTask(client: ControlClient, id: string): AsyncGenerator<TaskSnapshot> {
  let [nameOf, peerCount]: [PeerNameLookup, number] = [createNameLookup({ peers: [], names: {} }), 0];
  for await (const event of client.events()) {
    if (event.event === 'task') {
      if (event.data.id === id) yield { task: event.data, nameOf, peerCount };
    } else if (reachabilityEvents.includes(event.name)) {
      const peerList = await client.peers();
      nameOf = createNameLookup(peerList);
      peerCount = peerList.peers.length;
      // This fetch also picks up changes from before the event stream opened.
      yield { task: await client.task(id), nameOf, peerCount };
    }
  }
}

/** Whether a retry may succeed. The local peer may be restarting, or may not have synced the requested task yet. */
const isTransient = (error: unknown): error is ControlError =>
  error instanceof ControlError && ['no-peer', 'broken', 'not-found', 'stopping'].includes(error.code);

function followInterruptedError(id: string): CliError {
  const shortId = shortTaskId(id);
  const fix = `To see its state, run \`peer task ${shortId}\`. To cancel it, run \`peer cancel ${shortId}\`.`;
  return new CliError(ExitCodes.interrupted, `task ${shortId} continues in the background. ${fix}`);
}

function peerStoppedError(id: string, isOnlyPeer: boolean): CliError {
  const shortId = shortTaskId(id);
  const consequence = isOnlyPeer
    ? `. To continue task ${shortId}, run \`peer start\`.`
    : `, but other peers continue task ${shortId}. To see its state, run \`peer start\`, then \`peer task ${shortId}\`.`;
  return new CliError(ExitCodes.noPeer, `the peer on this PC has stopped${consequence}`);
}

const unknownTaskError = (id: string): CliError =>
  new CliError(
    ExitCodes.noPeer,
    `the peer on this PC does not know task ${shortTaskId(id)}. To list the known tasks, run \`peer tasks\`.`,
  );
