import { setTimeout as delay } from 'node:timers/promises';
import { pluralize, sanitizeLine } from '../../base/console-text.ts';
import { type CliError, failedError, usageError } from '../../base/exit.ts';
import type { ControlClient } from '../../peer/control/client.ts';
import type { LogChunkJson } from '../../peer/control/schemas/peer.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import { isRecheck } from '../../protocol/values/task-key.ts';
import {
  type Attempt,
  countAttempts,
  listShownAttempts,
  listStartedAttempts,
  wasRefusedAsBusy,
  wasRefusedBeforeStart,
} from '../../view/task/attempts.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { explainWait } from '../../view/text/placement/wait-reason.ts';
import { attemptName, createNameLookup, isEnded, outcomeText, statusWord } from '../../view/text/task-text.ts';
import { piecesOfWork, workWithStep } from '../../view/work.ts';
import type { Context } from '../context.ts';
import { withProgress } from '../output/progress.ts';

const pollIntervalMs = 500;
/**
 * The log counts as lost after this many consecutive failed requests. A single failure proves little, because peers do
 * not resend lost messages.
 */
const maxFailedRequests = 3;

interface LogRequest {
  readonly id: string;
  /** The attempt number. Null selects the latest attempt and, with `follow`, all later attempts. */
  readonly attempt: number | null;
  readonly follow: boolean;
}

/** Streams the logs of a task's attempts in order. Status messages go to stderr. */
export class LogStream {
  readonly #context: Context;
  readonly #client: ControlClient;
  readonly #request: LogRequest;
  readonly #printedNotices = new Set<string>();
  #attempt: number | null;
  #offset = 0;
  #hasReceivedLog = false;
  #failedRequestCount = 0;
  #hasTaskEnded = false;

  constructor(context: Context, client: ControlClient, request: LogRequest) {
    this.#context = context;
    this.#client = client;
    this.#request = request;
    this.#attempt = request.attempt;
  }

  /**
   * Yields the log in chunks.
   * @throws CliError if part of the log is unavailable, after yielding the available part.
   */
  async *chunks(): AsyncGenerator<LogChunkJson> {
    const { id, follow } = this.#request;
    await this.#selectAttempt();
    for (;;) {
      const response = this.#client.log(id, this.#attempt, this.#offset);
      const chunk = await withProgress(this.#context, 'asking the PC that has the log', response);
      if ('unavailable' in chunk) {
        await this.#onUnavailable(chunk.unavailable);
      } else {
        this.#attempt = chunk.attempt;
        this.#offset = chunk.nextOffset;
        this.#hasReceivedLog = true;
        this.#failedRequestCount = 0;
        if (chunk.text !== '') yield chunk;
        const isLast = chunk.end && !(await this.#onAttemptLogEnd(chunk.attempt));
        if (isLast || (chunk.text === '' && !follow)) return;
        // More output is ready, so do not wait.
        if (chunk.text !== '' && !chunk.end) continue;
      }
      if (follow) await this.#printWaitReason();
      await delay(pollIntervalMs);
    }
  }

  /** Without --attempt, selects the latest attempt that actually started. */
  async #selectAttempt(): Promise<void> {
    const { id, attempt: requestedAttempt } = this.#request;
    const task = await this.#client.task(id);
    if (requestedAttempt !== null && requestedAttempt > task.attempt) throw noSuchAttemptError(task);
    await this.#printLaterStep(task);
    const [latest, previous] = listStartedAttempts(task).toReversed();
    // A busy PC's refusal is no attempt, so `--attempt 1` means the first one after it.
    if (
      requestedAttempt !== null &&
      task.attempts.some((one) => one.number === requestedAttempt && wasRefusedAsBusy(one))
    )
      this.#attempt =
        listShownAttempts(task).find(({ number }) => number > requestedAttempt)?.number ?? requestedAttempt;
    if (requestedAttempt !== null || latest === undefined) return;
    this.#attempt = latest.number;
    if (previous === undefined) return;
    const command = `\`peer logs ${id} --attempt ${previous.number}\``;
    this.#printOnce(`${attemptName(task, latest.number)}; ${command} shows the previous one`);
  }

  /** An issue's number names its own task, also when the work has gone on in a follow-up. */
  async #printLaterStep({ id }: TaskJson): Promise<void> {
    const steps = workWithStep(piecesOfWork(await this.#client.tasks()), id)?.steps;
    const newest = steps?.findLast((step) => (step.attempt > 0 && !isRecheck(step)) || step.id === id);
    if (newest === undefined || newest.id === id) return;
    this.#printOnce(`the work went on: \`peer logs ${shortTaskId(newest.id)}\` shows its newest step`);
  }

  /**
   * Handles a failed log request by retrying, switching to the next attempt, or throwing. A log is stored on the PC
   * that ran the attempt, and that PC may be gone.
   */
  async #onUnavailable(reason: string): Promise<void> {
    const { id, follow, attempt: requestedAttempt } = this.#request;
    this.#failedRequestCount += 1;
    const isLogLost = !this.#hasReceivedLog || this.#failedRequestCount >= maxFailedRequests;
    const task = await this.#client.task(id);
    // If the task ended since the last request, retry once: the log may have become available at the same time.
    const hadEndedAtLastRequest = this.#hasTaskEnded;
    this.#hasTaskEnded = isEnded(task);
    const attempt = this.#attempt;
    const notStartedReason = await this.#explainNotStarted(task, attempt ?? task.attempt);
    if (!follow || (isLogLost && (requestedAttempt !== null || hadEndedAtLastRequest)))
      throw noLogError(notStartedReason ?? reason, id);
    if (attempt === null) return this.#printOnce(notStartedReason ?? reason);
    if (notStartedReason === null) this.#printOnce(`${attemptName(task, attempt)}: ${reason}; trying again`);
    if (!this.#hasTaskEnded) this.#printAttemptEnd(task, attempt);
    const next = nextStartedAttempt(task, attempt);
    if (next === undefined || (!isLogLost && notStartedReason === null)) return;
    if (notStartedReason === null) this.#printOnce(`the rest of ${attemptName(task, attempt)} is missing: ${reason}`);
    await this.#switchTo(task, next);
  }

  /**
   * Called at the end of an attempt's log. Switches to the next attempt if there is one, and returns whether to keep
   * polling.
   */
  async #onAttemptLogEnd(attempt: number): Promise<boolean> {
    const { id, follow, attempt: requestedAttempt } = this.#request;
    if (!follow || requestedAttempt !== null) return false;
    const task = await this.#client.task(id);
    const next = nextStartedAttempt(task, attempt);
    const isTaskFinished = next === undefined && isEnded(task);
    if (!isTaskFinished) this.#printAttemptEnd(task, attempt);
    if (next !== undefined) await this.#switchTo(task, next);
    return !isTaskFinished;
  }

  async #switchTo(task: TaskJson, { number, worker }: Attempt): Promise<void> {
    this.#attempt = number;
    this.#offset = 0;
    this.#failedRequestCount = 0;
    const nameOf = createNameLookup(await this.#client.peers());
    this.#printOnce(`${attemptName(task, number)} started on ${nameOf(worker)}`);
  }

  /** Explains why an attempt never started. Returns null if it did start. */
  async #explainNotStarted({ attempts }: TaskJson, attempt: number): Promise<string | null> {
    const entry = attempts.find(({ number }) => number === attempt);
    if (entry === undefined || !wasRefusedBeforeStart(entry)) return null;
    if (wasRefusedAsBusy(entry)) return 'no attempt has started yet';
    const nameOf = createNameLookup(await this.#client.peers());
    return `an attempt did not start on ${nameOf(entry.worker)}: ${entry.reason}`;
  }

  #printAttemptEnd(task: TaskJson, attempt: number): void {
    const endedAttempt = task.attempts.find(({ number }) => number === attempt);
    if (endedAttempt?.outcome == null || wasRefusedAsBusy(endedAttempt)) return;
    const reasonSuffix = endedAttempt.reason === null ? '' : `: ${endedAttempt.reason}`;
    this.#printOnce(`${attemptName(task, attempt)} ${outcomeText(endedAttempt, task)}${reasonSuffix}`);
  }

  async #printWaitReason(): Promise<void> {
    const task = await this.#client.task(this.#request.id);
    const waitReason = explainWait(task);
    if (waitReason !== null) this.#printOnce(`${statusWord(task)}: ${waitReason}`);
  }

  #printOnce(text: string): void {
    if (!this.#printedNotices.has(text)) this.#context.err(sanitizeLine(text));
    this.#printedNotices.add(text);
  }
}

/** Returns the next attempt after `attempt`, skipping those that ended without starting. */
const nextStartedAttempt = ({ attempts }: TaskJson, attempt: number): Attempt | undefined =>
  attempts.find((candidate) => candidate.number > attempt && !wasRefusedBeforeStart(candidate));

const noSuchAttemptError = (task: TaskJson): CliError => {
  const { id } = task;
  const count = pluralize(countAttempts(task), 'attempt');
  return usageError(`--attempt: task ${shortTaskId(id)} has had ${count} so far: omit --attempt to see the latest`);
};

const noLogError = (reason: string, id: string): CliError =>
  failedError(`${reason}: \`peer task ${id}\` lists the attempts and their PCs`);
