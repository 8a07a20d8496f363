import { setTimeout as delay } from 'node:timers/promises';
import { counted, printable } from '../../base/console-text.ts';
import { CliError, ExitCodes, usageError } from '../../base/exit.ts';
import type { TaskJson } from '../../facts/task-json.ts';
import { isEnded, isUnbegun, namesOf, outcomeText, statusWord } from '../../facts/task-text.ts';
import { whyItWaits } from '../../facts/why-it-waits.ts';
import type { ControlClient } from '../../peer/control/client.ts';
import type { LogPieceJson } from '../../peer/control/shapes.ts';
import type { Context } from '../context.ts';
import { withProgress } from '../output/progress.ts';

const pollMs = 500;
/** After this many failed requests in a row, the log counts as lost. One means little, as messages are not resent. */
const maxMisses = 3;

interface LogRequest {
  readonly id: string;
  /** Null: the latest one, and with `follow` also later ones. */
  readonly attempt: number | null;
  readonly follow: boolean;
}

/** Reads the logs of a task's attempts in order. Remarks that are not part of a log go to stderr. */
export class LogStream {
  readonly #context: Context;
  readonly #client: ControlClient;
  readonly #asked: LogRequest;
  readonly #noted = new Set<string>();
  #attempt: number | null;
  #offset = 0;
  #hasHeard = false;
  #misses = 0;
  #hasEnded = false;

  constructor(context: Context, client: ControlClient, asked: LogRequest) {
    [this.#context, this.#client, this.#asked, this.#attempt] = [context, client, asked, asked.attempt];
  }

  /** @throws CliError if a part is not available, after yielding the rest. */
  async *pieces(): AsyncGenerator<LogPieceJson> {
    const { id, follow } = this.#asked;
    await this.#choose();
    for (;;) {
      const answer = this.#client.log(id, this.#attempt, this.#offset);
      const piece = await withProgress(this.#context, 'asking the PC that has the log', answer);
      if ('unavailable' in piece) {
        await this.#onUnavailable(piece.unavailable);
      } else {
        [this.#attempt, this.#offset] = [piece.attempt, piece.nextOffset];
        [this.#hasHeard, this.#misses] = [true, 0];
        if (piece.text !== '') yield piece;
        const isLast = piece.end && !(await this.#mayContinue(piece.attempt));
        if (isLast || (piece.text === '' && !follow)) return;
        // More output is ready, so do not wait.
        if (piece.text !== '' && !piece.end) continue;
      }
      if (follow) await this.#noteWait();
      await delay(pollMs);
    }
  }

  /** Without --attempt, begins with the latest attempt that has worked. */
  async #choose(): Promise<void> {
    const { id, attempt: only } = this.#asked;
    const task = await this.#client.task(id);
    if (only !== null && only > task.attempt) throw noSuchAttempt(task);
    const begun = task.attempts.filter((one) => !isUnbegun(one));
    const [latest, previous] = begun.toReversed();
    if (only !== null || latest === undefined) return;
    this.#attempt = latest.number;
    if (previous === undefined) return;
    const command = `\`peer logs ${id} --attempt ${previous.number}\``;
    this.#noteOnce(`attempt ${latest.number}; ${command} shows the previous one`);
  }

  /** The worker may be gone, and its log with it. The next attempt's log is then on another peer. */
  async #onUnavailable(reason: string): Promise<void> {
    const { id, follow, attempt: only } = this.#asked;
    this.#misses += 1;
    const isLost = !this.#hasHeard || this.#misses >= maxMisses;
    const task = await this.#client.task(id);
    // If the task has ended since the last request, ask once more: the log may have arrived with its end.
    const hadEnded = this.#hasEnded;
    this.#hasEnded = isEnded(task);
    const attempt = this.#attempt;
    const unbegun = await this.#whyNotStarted(task, attempt ?? task.attempt);
    if (!follow || (isLost && (only !== null || hadEnded))) throw noLog(unbegun ?? reason, id);
    if (attempt === null) return this.#noteOnce(unbegun ?? reason);
    if (unbegun === null) this.#noteOnce(`attempt ${attempt}: ${reason}; trying again`);
    if (!this.#hasEnded) this.#noteEnd(task, attempt);
    const next = begunAfter(task, attempt);
    if (next === undefined || (!isLost && unbegun === null)) return;
    if (unbegun === null) this.#noteOnce(`the rest of attempt ${attempt} is missing: ${reason}`);
    await this.#switchTo(next);
  }

  /** Whether more output may follow an ended attempt. Moves on to the next attempt once it has started. */
  async #mayContinue(attempt: number): Promise<boolean> {
    const { id, follow, attempt: only } = this.#asked;
    if (!follow || only !== null) return false;
    const task = await this.#client.task(id);
    const next = begunAfter(task, attempt);
    const isOver = next === undefined && isEnded(task);
    if (!isOver) this.#noteEnd(task, attempt);
    if (next !== undefined) await this.#switchTo(next);
    return !isOver;
  }

  async #switchTo({ number, worker }: Attempt): Promise<void> {
    [this.#attempt, this.#offset, this.#misses] = [number, 0, 0];
    this.#noteOnce(`attempt ${number} started on ${namesOf(await this.#client.peers())(worker)}`);
  }

  /** Why an attempt has no log; null if it has begun to work. */
  async #whyNotStarted({ attempts }: TaskJson, attempt: number): Promise<string | null> {
    const found = attempts.find(({ number }) => number === attempt);
    if (found === undefined || !isUnbegun(found)) return null;
    const nameOf = namesOf(await this.#client.peers());
    return `attempt ${attempt} did not start on ${nameOf(found.worker)}: ${found.reason}`;
  }

  #noteEnd(task: TaskJson, attempt: number): void {
    const ended = task.attempts.find(({ number }) => number === attempt);
    if (ended?.outcome == null) return;
    const why = ended.reason === null ? '' : `: ${ended.reason}`;
    this.#noteOnce(`attempt ${attempt} ${outcomeText(ended, task)}${why}`);
  }

  /** Explains a pause if the task is waiting. */
  async #noteWait(): Promise<void> {
    const task = await this.#client.task(this.#asked.id);
    const why = whyItWaits(task);
    if (why !== null) this.#noteOnce(`${statusWord(task)}: ${why}`);
  }

  #noteOnce(text: string): void {
    if (!this.#noted.has(text)) this.#context.err(printable(text));
    this.#noted.add(text);
  }
}

type Attempt = TaskJson['attempts'][number];

/** The next attempt that has begun to work, or may do so now. */
const begunAfter = ({ attempts }: TaskJson, attempt: number): Attempt | undefined =>
  attempts.find((one) => one.number > attempt && !isUnbegun(one));

const noSuchAttempt = ({ id, attempt }: TaskJson): CliError => {
  const count = counted(attempt, 'attempt');
  return usageError(`--attempt: task ${id.slice(0, 8)} has had ${count} so far: omit --attempt to see the latest`);
};

const noLog = (reason: string, id: string): CliError =>
  new CliError(ExitCodes.failed, `${reason}: \`peer task ${id}\` lists the attempts and their PCs`);
