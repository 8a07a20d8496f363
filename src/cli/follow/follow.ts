import { setTimeout as delay } from 'node:timers/promises';
import { CliError, ExitCodes } from '../../base/exit.ts';
import type { TaskJson } from '../../facts/task-json.ts';
import { isEnded, type Names, namesOf } from '../../facts/task-text.ts';
import { type ControlClient, ControlError } from '../../peer/control/client.ts';
import type { Context } from '../context.ts';
import { exitCodeOf } from '../output/submitted.ts';
import { jsonPrinter, type Printer, textPrinter } from './follow-printers.ts';
import { untilInterrupted } from './interrupt.ts';

/** A peer that restarts is back within this time. It first hands over its work, for up to 10 s. */
const patienceMs = 12_000;
const retryMs = 200;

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
  const print = json ? jsonPrinter(context) : textPrinter(context);
  let followed = id;
  const next = (): Promise<TaskJson> =>
    untilInterrupted(untilEnded(client, followed, print, check), () => taskContinues(followed));
  let task = await next();
  while (task.duplicateOf !== null) {
    followed = task.duplicateOf;
    task = await next();
  }
  context.exit(exitCodeOf(task));
}

async function untilEnded(client: ControlClient, id: string, print: Printer, check: AbortCheck): Promise<TaskJson> {
  let lostAt: number | null = null;
  let isAlone = false;
  for (;;) {
    let why: CliError | null = null;
    try {
      for await (const { task, nameOf, peers } of watch(client, id)) {
        [lostAt, isAlone] = [null, peers === 1];
        await check(task);
        print(task, nameOf);
        if (isEnded(task)) return task;
      }
    } catch (error) {
      if (!isTransient(error)) throw error;
      if (error.code === 'not-found') why = taskUnknown(id);
    }
    lostAt ??= performance.now();
    if (performance.now() - lostAt > patienceMs) throw why ?? peerStopped(id, isAlone);
    await delay(retryMs);
  }
}

/** These events change which electors are reachable, so the task looks different. */
const reachabilityEvents: readonly string[] = ['hello', 'peer-up', 'peer-down'];

interface Seen {
  readonly task: TaskJson;
  readonly nameOf: Names;
  /** How many there are, with the one on this PC. */
  readonly peers: number;
}

/** Yields the task now and after every change, until the peer stops. */
async function* watch(client: ControlClient, id: string): AsyncGenerator<Seen> {
  let [nameOf, peers]: [Names, number] = [namesOf({ peers: [], names: {} }), 0];
  for await (const event of client.events()) {
    if (event.event === 'task') {
      if (event.data.id === id) yield { task: event.data, nameOf, peers };
    } else if (reachabilityEvents.includes(event.name)) {
      const mesh = await client.peers();
      [nameOf, peers] = [namesOf(mesh), mesh.peers.length];
      // Includes everything that happened before the stream was open.
      yield { task: await client.task(id), nameOf, peers };
    }
  }
}

/** The peer is restarting, or has not yet received the original of a duplicate. */
const isTransient = (error: unknown): error is ControlError =>
  error instanceof ControlError && ['no-peer', 'broken', 'not-found', 'stopping'].includes(error.code);

function taskContinues(id: string): CliError {
  const short = id.slice(0, 8);
  const fix = `\`peer task ${short}\` shows its state, \`peer cancel ${short}\` ends it`;
  return new CliError(ExitCodes.interrupted, `task ${short} continues: ${fix}`);
}

function peerStopped(id: string, isAlone: boolean): CliError {
  const short = id.slice(0, 8);
  const what = isAlone
    ? `, and task ${short} waits until \`peer start\``
    : `; other peers continue task ${short}: run \`peer start\`, then \`peer task ${short}\``;
  return new CliError(ExitCodes.noPeer, `the peer on this PC has stopped${what}`);
}

const taskUnknown = (id: string): CliError =>
  new CliError(
    ExitCodes.noPeer,
    `the peer on this PC does not know task ${id.slice(0, 8)}: \`peer tasks\` lists the tasks it knows`,
  );
