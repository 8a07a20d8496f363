import { setTimeout as delay } from 'node:timers/promises';
import { spawn } from '../../base/supervisor.ts';
import { type ControlClient, ControlError, type ControlEvent } from '../../peer/control/client.ts';
import type { PeersJson } from '../../peer/control/shapes.ts';
import type { TaskJson } from '../../view/task-json.ts';
import type { ScreenInput } from './model.ts';

const reconnectDelayMs = 500;
/** Task updates are batched for this long. */
const batchMs = 50;
/** How often to poll the peers. Changes in load and cost have no event. */
const peersIntervalMs = 5_000;
/** How often the poll loop checks whether a request is due. */
const tickIntervalMs = 1_000;
/** The screen is marked stale if the peer does not respond within this time. */
const responseTimeoutMs = 5_000;
/** The maximum fraction of time spent on each kind of request, however many tasks and PCs there are. */
const statusDutyCycle = 1 / 20;
const peersDutyCycle = 1 / 250;

/** The log poll interval, which backs off while there is no new output. */
const logIntervalMs = { min: 500, max: 4_000 };
/** The log loads once the selection has rested this long. */
const debounceMs = 150;

const stoppedMessage = 'the peer here has stopped; waiting for it';
const unresponsiveMessage = 'the peer here does not answer; waiting for it';

/** Events that change which peers are reachable. They require a status refresh although no task has changed. */
const reachabilityEvents: readonly string[] = ['peer-up', 'peer-down'];

export interface LogSelection {
  readonly task: string;
  readonly attempt: number;
}

type StatusClient = Pick<ControlClient, 'events' | 'status' | 'peers' | 'log'>;

/**
 * Feeds the screen with updates from the local peer, and reconnects across its restarts. Runs until the process exits.
 */
export class StatusFeed {
  #client: StatusClient;
  readonly #dispatch: (input: ScreenInput) => void;
  readonly #pendingTasks = new Map<string, TaskJson>();
  #batchTimer: NodeJS.Timeout | null = null;
  #isConnected = false;
  #isStatusDue = false;
  /**
   * Whether any task is waiting. Wait reasons depend on the PCs' load, so a change from `#loadFingerprint` triggers a
   * status refresh.
   */
  #hasWaitingTasks = false;
  #loadFingerprint = '';
  #isFetchingStatus = false;
  #nextStatusAtMs = 0;
  #nextPeersAtMs = 0;
  #earliestPeersAtMs = 0;
  #log: LogSelection | null = null;

  constructor(client: StatusClient, dispatch: (input: ScreenInput) => void) {
    this.#client = client;
    this.#dispatch = dispatch;
  }

  /** Switches to another client. Its events are followed once the current event stream ends. */
  setClient(client: StatusClient): void {
    this.#client = client;
  }

  async followEvents(): Promise<never> {
    for (;;) {
      const client = this.#client;
      let reason = stoppedMessage;
      try {
        for await (const event of client.events()) await this.#onEvent(event);
      } catch (error) {
        if (!(error instanceof ControlError)) throw error;
        if (error.code === 'malformed') reason = error.message;
      }
      this.#isConnected = false;
      if (client !== this.#client) continue;
      this.#dispatch({ type: 'stale', reason });
      await delay(reconnectDelayMs);
    }
  }

  async #onEvent(event: ControlEvent): Promise<void> {
    if (event.event === 'task') return this.#onTask(event.data);
    if (event.name === 'hello') {
      await this.#fetchStatus();
      this.#isConnected = true;
    } else if (reachabilityEvents.includes(event.name)) {
      this.#isStatusDue = true;
    }
  }

  #onTask(task: TaskJson): void {
    this.#pendingTasks.set(task.id, task);
    this.#hasWaitingTasks ||= task.waiting !== null;
    this.#batchTimer ??= setTimeout(() => this.#flush(), batchMs);
    // A task may have started or ended, which changes a PC's load. Poll the peers sooner.
    this.#nextPeersAtMs = Math.min(this.#nextPeersAtMs, this.#earliestPeersAtMs);
  }

  /**
   * Dispatches the batched task updates. Holds them back during a status request, because they may be newer than its
   * response.
   */
  #flush(): void {
    this.#batchTimer = null;
    if (this.#isFetchingStatus || this.#pendingTasks.size === 0) return;
    this.#dispatch({ type: 'tasks', tasks: [...this.#pendingTasks.values()] });
    this.#pendingTasks.clear();
  }

  async #fetchStatus(): Promise<void> {
    const startMs = performance.now();
    this.#isStatusDue = false;
    this.#isFetchingStatus = true;
    try {
      const status = await this.#client.status();
      this.#hasWaitingTasks = status.tasks.some(({ waiting }) => waiting !== null);
      this.#loadFingerprint = loadFingerprintOf(status);
      this.#dispatch({ type: 'status', status });
    } finally {
      this.#isFetchingStatus = false;
    }
    this.#flush();
    const nowMs = performance.now();
    this.#nextStatusAtMs = nowMs + (nowMs - startMs) / statusDutyCycle;
    this.#nextPeersAtMs = nowMs + peersIntervalMs;
  }

  /** Polls for data that has no events. */
  async poll(): Promise<never> {
    for (;;) {
      await delay(tickIntervalMs);
      if (!this.#isConnected) continue;
      const timer = setTimeout(() => {
        this.#dispatch({ type: 'stale', reason: unresponsiveMessage });
        this.#isStatusDue = true;
      }, responseTimeoutMs);
      try {
        await this.#fetchIfDue(performance.now());
      } catch (error) {
        // Ignore connection errors: `followEvents` reports that the peer is gone.
        if (!(error instanceof ControlError)) throw error;
      } finally {
        clearTimeout(timer);
      }
    }
  }

  async #fetchIfDue(startMs: number): Promise<void> {
    if (this.#isStatusDue && startMs >= this.#nextStatusAtMs) return this.#fetchStatus();
    if (startMs < this.#nextPeersAtMs) return;
    const response = await this.#client.peers();
    this.#dispatch({ type: 'peers', peers: response });
    this.#isStatusDue ||= this.#hasWaitingTasks && loadFingerprintOf(response) !== this.#loadFingerprint;
    const nowMs = performance.now();
    this.#nextPeersAtMs = nowMs + Math.max(peersIntervalMs, (nowMs - startMs) / peersDutyCycle);
    this.#earliestPeersAtMs = nowMs + Math.max(tickIntervalMs, (nowMs - startMs) / statusDutyCycle);
  }

  /** Streams `log` from its beginning until another log is selected. */
  selectLog(log: LogSelection | null): void {
    if (log?.task === this.#log?.task && log?.attempt === this.#log?.attempt) return;
    this.#log = log;
    if (log !== null) spawn('following a log', () => this.#followLog(log));
  }

  async #followLog(log: LogSelection): Promise<void> {
    let offset = 0;
    let delayMs = logIntervalMs.min;
    await delay(debounceMs);
    while (this.#log === log) {
      const chunk = await this.#client.log(log.task, log.attempt, offset).catch(unavailable);
      if (this.#log !== log) return;
      if ('unavailable' in chunk) {
        this.#dispatch({ type: 'no-log', ...log, reason: chunk.unavailable });
      } else {
        this.#dispatch({ type: 'log', ...log, text: chunk.text, isStart: offset === 0 });
        offset = chunk.nextOffset;
        if (chunk.end) return;
        delayMs = chunk.text === '' ? Math.min(logIntervalMs.max, delayMs * 2) : logIntervalMs.min;
        // More output may be ready, so do not wait.
        if (chunk.text !== '') continue;
      }
      await delay(delayMs);
    }
  }
}

const loadFingerprintOf = ({ peers }: Pick<PeersJson, 'peers'>): string =>
  JSON.stringify(
    peers.map(({ peer, running, executor, unavailable, noGitHub }) => [peer, running, executor, unavailable, noGitHub]),
  );

function unavailable(error: unknown): { readonly unavailable: string } {
  if (!(error instanceof ControlError)) throw error;
  return { unavailable: error.message };
}
