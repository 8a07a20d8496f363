import { setTimeout as delay } from 'node:timers/promises';
import { spawnJob } from '../../base/supervisor.ts';
import { type ControlClient, ControlError, type ControlEvent } from '../../peer/control/client.ts';
import type { PeersJson } from '../../peer/control/schemas/peer.ts';
import type { TaskJson } from '../../view/task-json.ts';
import type { ScreenInput } from './model.ts';

const reconnectDelayMs = 500;
/** Task updates are batched for this long. */
const batchDelayMs = 50;
/** How often to poll the peer list. Polling is needed because changes in load and cost emit no event. */
const peersIntervalMs = 5_000;
/** How often the poll loop checks whether a request is due. */
const tickIntervalMs = 1_000;
/** The screen is marked stale if the peer does not respond within this time. */
const responseTimeoutMs = 5_000;
/**
 * Maximum fraction of time spent waiting for status requests. Slow responses lengthen the interval between requests.
 */
const statusDutyCycle = 1 / 20;
/** Maximum fraction of time spent waiting for routine peer list requests. */
const peersDutyCycle = 1 / 250;

/** The log poll interval, which backs off while there is no new output. */
const logIntervalMs = { min: 500, max: 4_000 };
/** Delay before loading the selected log, so that scrolling through the tasks does not fetch every log. */
const logDebounceMs = 150;

const stoppedMessage = 'the peer on this PC stopped; reconnecting';
const unresponsiveMessage = 'the peer on this PC is not responding';

/** Events that trigger a status refresh, because they change which peers are reachable. */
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
   * Whether any task is waiting. If so, a change in the PCs' load triggers a status refresh, because wait reasons
   * depend on the load.
   */
  #hasWaitingTasks = false;
  /** The PCs' load and availability at the last status request, serialized for comparison. */
  #loadFingerprint = '';
  #isFetchingStatus = false;
  #nextStatusAtMs = 0;
  #nextPeersAtMs = 0;
  /** A task update can make the next peer list request due sooner, but not before this time. */
  #earliestPeersAtMs = 0;
  #selectedLog: LogSelection | null = null;

  constructor(client: StatusClient, dispatch: (input: ScreenInput) => void) {
    this.#client = client;
    this.#dispatch = dispatch;
  }

  /** Switches to another client. `followEvents` subscribes to the new client when the current event stream ends. */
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
    this.#batchTimer ??= setTimeout(() => this.#flush(), batchDelayMs);
    // A task may have started or ended, which changes a PC's load. Poll the peers sooner.
    this.#nextPeersAtMs = Math.min(this.#nextPeersAtMs, this.#earliestPeersAtMs);
  }

  /**
   * Dispatches the batched task updates. Does nothing while a status request is in flight, because its response may be
   * older than these updates and would overwrite them. `#fetchStatus` flushes afterwards.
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

  /** Polls forever for changes that emit no event, such as load and cost. */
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
    if (log?.task === this.#selectedLog?.task && log?.attempt === this.#selectedLog?.attempt) return;
    this.#selectedLog = log;
    if (log !== null) spawnJob('following a log', () => this.#followLog(log));
  }

  async #followLog(log: LogSelection): Promise<void> {
    let offset = 0;
    let delayMs = logIntervalMs.min;
    await delay(logDebounceMs);
    while (this.#selectedLog === log) {
      const chunk = await this.#client.log(log.task, log.attempt, offset).catch(toUnavailableResult);
      if (this.#selectedLog !== log) return;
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
    peers.map(({ peer, connected, running, executor, unavailable, noGitHub }) => [
      peer,
      connected,
      running,
      executor,
      unavailable,
      noGitHub,
    ]),
  );

function toUnavailableResult(error: unknown): { readonly unavailable: string } {
  if (!(error instanceof ControlError)) throw error;
  return { unavailable: error.message };
}
