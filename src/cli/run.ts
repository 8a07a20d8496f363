import { setTimeout as delay } from 'node:timers/promises';
import { CliError, type ExitCode, ExitCodes, usageError } from '../base/exit.ts';
import type { Wanted } from '../daemon/requests/draft.ts';
import { runPeer } from '../daemon/run-peer.ts';
import type { StartFlags } from '../daemon/start-options.ts';
import { causeHere } from '../facts/cause-text.ts';
import type { TaskJson } from '../facts/task-json.ts';
import { isEnded } from '../facts/task-text.ts';
import { needsPerson } from '../facts/why-it-waits.ts';
import { checkToken } from '../github/api/access.ts';
import type { ControlClient } from '../peer/control/client.ts';
import { locateHome } from '../peer/home/home.ts';
import { loadMesh } from '../peer/home/mesh.ts';
import type { Cause } from '../protocol/causes.ts';
import { repositoryText } from '../protocol/record.ts';
import { factsOf } from '../protocol/values/task-key.ts';
import { type Context, clientOf } from './context.ts';
import { untilInterrupted } from './follow/interrupt.ts';
import { withProgress } from './output/progress.ts';
import { submitWanted } from './submit.ts';
import { type SubmitFlags, wantedBy } from './wanted.ts';

const lookEveryMs = 500;

export type RunFlags = SubmitFlags & Pick<StartFlags, 'executor' | 'command' | 'sandbox'>;

/** `peer run`: runs a peer for the time of one command, alone. `last`: with the options of the last `peer start`. */
export async function run(context: Context, flags: RunFlags, last: () => Promise<StartFlags>): Promise<void> {
  const wanted = { ...flags, follow: true };
  const work = await wantedBy(context, wanted);
  const client = clientOf(context);
  if (await client.isThere()) {
    const unused = (['executor', 'command', 'sandbox'] as const).filter((name) => flags[name] !== undefined);
    const why = 'a peer is running here, and uses its own agent: `peer stop` first, or leave the option out';
    for (const name of unused) context.err(`note: --${name} has no effect: ${why}`);
    return submitWanted(context, wanted, work);
  }
  await withProgress(context, 'checking the GitHub login', checkLogin(context, work));
  const ready = Promise.withResolvers<void>();
  const quiet: Context = { ...context, env: { LOG_LEVEL: 'error', ...context.env }, isTerminal: false, err: () => {} };
  const { executor, command, sandbox } = await last();
  const agent = { ...(executor && { executor }), ...(command && { command }), ...(sandbox && { sandbox }) };
  const peer = runPeer(quiet, { ...agent, ...alone }, { isAlone: true, onReady: () => ready.resolve() });
  await withProgress(context, 'starting', Promise.race([ready.promise, peer]));
  let code: ExitCode = ExitCodes.done;
  let asks = false;
  // This PC may keep older tasks, and another command may use this peer too.
  let before: ReadonlySet<string> = new Set();
  const own: string[] = [];
  const openTasks = async (): Promise<readonly TaskJson[]> =>
    (await client.tasks()).filter((task) => !isEnded(task) && !before.has(task.id));
  const isOwn = ({ id }: TaskJson): boolean => own.includes(id);
  const exit = (given: ExitCode): void => {
    code = given;
    context.exit(given);
  };
  try {
    await retryRejected(client);
    before = new Set((await client.tasks()).map(({ id }) => id));
    const check = (task: TaskJson): Promise<void> => {
      asks ||= task.question !== null;
      return checkTask(client, task);
    };
    await submitWanted({ ...context, exit }, wanted, work, check, own);
  } catch (error) {
    if (!(error instanceof CliError) || error.exitCode === ExitCodes.noPeer) throw error;
    const isCancelled = await cancelPrompts(client, (await openTasks()).filter(isOwn));
    if (error.exitCode !== ExitCodes.interrupted) throw error;
    const isLeft = work.some(({ type }) => type === 'issue') && (await client.tasks()).some(isOpenIssue);
    const ended = isCancelled ? 'the task is cancelled' : 'it was too late to cancel the task';
    throw new CliError(ExitCodes.interrupted, `interrupted: ${isLeft ? 'the same command continues the work' : ended}`);
  } finally {
    await untilOthersEnd(context, async () => (await openTasks()).some((task) => !isOwn(task)));
    await client.stop();
    await peer;
  }
  const start =
    (await loadMesh(locateHome(context.env), context.env)) === null ? 'peer init`, then `peer start' : 'peer start';
  if (asks) context.err(`to answer, first start a peer: \`${start}\``);
  else if (context.isTerminal) context.err(await hintFor(context, code));
}

/** What to type next. Advice such as `peer retry` needs a running peer, and there is none any more. */
async function hintFor({ env }: Context, code: ExitCode): Promise<string> {
  if (code === ExitCodes.failed) return 'to try again without a running peer: the same command with --again';
  return (await loadMesh(locateHome(env), env)) === null
    ? 'to work on several PCs: `peer start` here, `peer invite`, and `peer join CODE` on the others'
    : 'to share the work with your other PCs: `peer start`';
}

/** Reports a missing or rejected GitHub login at once. The task would wait for another PC, and there is none. */
async function checkLogin({ env }: Context, work: readonly Wanted[]): Promise<void> {
  const repository = work.map((one) => one.repository).find(({ type }) => type === 'github');
  if (repository === undefined) return;
  const token = await checkToken(env);
  if (token.type === 'none') {
    const what = `work on ${repositoryText(repository)} needs a GitHub login`;
    throw usageError(`${what}: set GITHUB_TOKEN or run \`gh auth login\``);
  }
  if (token.type === 'refused' && token.error.code === 'unauthorized') throw token.error;
}

/**
 * In an earlier run, a problem such as a rejected login may have made this PC unavailable. It may be fixed by now, and an
 * API may be back.
 */
async function retryRejected(client: ControlClient): Promise<void> {
  const why = await unavailability(client);
  if (why !== null && (needsPerson(why) || why.code === 'api-down')) await client.takeWork('resume');
}

/**
 * No other PC can take the task, so it waits only for what ends without a person, such as a usage limit.
 * @throws CliError if a person must fix something first.
 */
async function checkTask(client: ControlClient, task: TaskJson): Promise<void> {
  const why = task.waiting && problemOf(task, await unavailability(client));
  if (why === null) return;
  throw new CliError(needsPerson(why) ? ExitCodes.usage : ExitCodes.failed, causeHere(why));
}

/** What a person must fix before this PC can take the task, or null. `unavailable` is newer than `waiting`. */
export function problemOf(task: Pick<TaskJson, 'waiting' | 'attempts'>, unavailable: Cause | null): Cause | null {
  const { waiting } = task;
  const why = unavailable ?? (waiting?.type === 'declined' ? waiting.declined[0]?.why : undefined);
  if (why === undefined) return null;
  return needsPerson(why) || (why.code === 'api-down' && !task.attempts.some(hasBegun)) ? why : null;
}

/** An agent whose model's API never answers gives up within three minutes. Perhaps the address is wrong. */
const leastWorkMs = 4 * 60_000;

/** Whether the attempt may have done work that is worth waiting for. Some agents do not report what they spend. */
const hasBegun = ({ costUsd, startedAt, endedAt }: TaskJson['attempts'][number]): boolean =>
  (costUsd ?? 0) > 0 || (endedAt !== null && Date.parse(endedAt) - Date.parse(startedAt) > leastWorkMs);

/** Why this PC takes no work at all, or null. */
async function unavailability(client: ControlClient): Promise<Cause | null> {
  const { peers } = await client.peers();
  return peers.find(({ self }) => self)?.unavailable?.why ?? null;
}

const alone = {
  mdns: false,
  http: null,
  webhook: null,
  keepAwake: true,
  notify: false,
  logFormat: 'text',
} as const satisfies StartFlags;

const isPrompt = ({ key }: TaskJson): boolean => factsOf(key)?.type === 'prompt';
const isOpenIssue = (task: TaskJson): boolean => !isEnded(task) && !isPrompt(task);

/**
 * Cancels the prompts among the tasks of this run. The same command finds an issue's task again by its number, but nobody
 * expects a later command to continue an old prompt. Returns false if none could be cancelled.
 */
async function cancelPrompts(client: ControlClient, own: readonly TaskJson[]): Promise<boolean> {
  let isCancelled = false;
  for (const { id } of own.filter(isPrompt)) {
    const { type } = await client.cancel(id);
    isCancelled ||= type === 'cancelled' || type === 'cancel-pending';
  }
  return isCancelled;
}

/** A second `peer run` on this PC uses the peer of the first one, and nobody would continue its work. */
async function untilOthersEnd(context: Context, areLeft: () => Promise<boolean>): Promise<void> {
  if (!(await areLeft())) return;
  context.err('another command uses the peer of this one, which goes on until that has ended; Ctrl-C ends it now');
  const wait = async (): Promise<void> => {
    while (await areLeft()) await delay(lookEveryMs);
  };
  await untilInterrupted(wait(), () => usageError('interrupted')).catch(() => {});
}
