import { setTimeout as delay } from 'node:timers/promises';
import { CliError, ExitCodes } from '../../base/exit.ts';
import { type ControlClient, ControlError } from '../../peer/control/client.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { createNameLookup, isEnded, type PeerNameLookup } from '../../view/task-text.ts';
import type { Context } from '../context.ts';
import { exitCodeOf } from '../output/submitted.ts';
import { createJsonPrinter, createTextPrinter, type TaskPrinter } from './follow-printers.ts';
import { untilInterrupted } from './interrupt.ts';

/** How long to wait for a restarting peer, which first spends up to 10 s handing over its work. */
const reconnectTimeoutMs = 12_000;
const retryIntervalMs = 200;

/** Throws if there is no point in waiting for the task any longer. */
export type AbortCheck = (task: TaskJson) => Promise<void>;

/** Prints a task's events until it ends, and sets the exit code. For a duplicate, continues with the original. */
export async function follow(
  context: Context,
  client: ControlClient,
  id: string,
  json: boolean,
  check: AbortCheck = async () => {},
): Promise<void> {
  const print = json ? createJsonPrinter(context) : createTextPrinter(context);
  let followedId = id;
  const followToEnd = (): Promise<TaskJson> =>
    untilInterrupted(printUntilEnded(client, followedId, print, check), () => taskContinuesError(followedId));
  let task = await followToEnd();
  while (task.duplicateOf !== null) {
    followedId = task.duplicateOf;
    task = await followToEnd();
  }
  context.exit(exitCodeOf(task));
}

async function printUntilEnded(
  client: ControlClient,
  id: string,
  print: TaskPrinter,
  check: AbortCheck,
): Promise<TaskJson> {
  let disconnectedAt: number | null = null;
  let isOnlyPeer = false;
  for (;;) {
    let notFoundError: CliError | null = null;
    try {
      for await (const { task, nameOf, peers } of watchTask(client, id)) {
        disconnectedAt = null;
        isOnlyPeer = peers === 1;
        await check(task);
        print(task, nameOf);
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

/** These events change which electors are reachable, so the task must be fetched again. */
const reachabilityEvents: readonly string[] = ['hello', 'peer-up', 'peer-down'];

interface TaskSnapshot {
  readonly task: TaskJson;
  readonly nameOf: PeerNameLookup;
  /** The number of peers, including the local peer. */
  readonly peers: number;
}

/** Yields the task immediately and after every change, until the peer stops. */
async function* watchTask(client: ControlClient, id: string): AsyncGenerator<TaskSnapshot> {
  let [nameOf, peers]: [PeerNameLookup, number] = [createNameLookup({ peers: [], names: {} }), 0];
  for await (const event of client.events()) {
    if (event.event === 'task') {
      if (event.data.id === id) yield { task: event.data, nameOf, peers };
    } else if (reachabilityEvents.includes(event.name)) {
      const mesh = await client.peers();
      nameOf = createNameLookup(mesh);
      peers = mesh.peers.length;
      // The fetch also covers everything that happened before the stream opened.
      yield { task: await client.task(id), nameOf, peers };
    }
  }
}

/** Whether the error can mean that the peer is restarting, or has not yet received the original of a duplicate task. */
const isTransient = (error: unknown): error is ControlError =>
  error instanceof ControlError && ['no-peer', 'broken', 'not-found', 'stopping'].includes(error.code);

function taskContinuesError(id: string): CliError {
  const shortId = id.slice(0, 8);
  const fix = `\`peer task ${shortId}\` shows its state, \`peer cancel ${shortId}\` ends it`;
  return new CliError(ExitCodes.interrupted, `task ${shortId} continues: ${fix}`);
}

function peerStoppedError(id: string, isOnlyPeer: boolean): CliError {
  const shortId = id.slice(0, 8);
  const consequence = isOnlyPeer
    ? `, and task ${shortId} waits until \`peer start\``
    : `; other peers continue task ${shortId}: run \`peer start\`, then \`peer task ${shortId}\``;
  return new CliError(ExitCodes.noPeer, `the peer on this PC has stopped${consequence}`);
}

const unknownTaskError = (id: string): CliError =>
  new CliError(
    ExitCodes.noPeer,
    `the peer on this PC does not know task ${id.slice(0, 8)}: \`peer tasks\` lists the tasks it knows`,
  );
