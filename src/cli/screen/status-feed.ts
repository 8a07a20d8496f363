import { setTimeout as delay } from 'node:timers/promises';
import { spawn } from '../../base/supervisor.ts';
import type { TaskJson } from '../../facts/task-json.ts';
import { type ControlClient, ControlError, type ControlEvent } from '../../peer/control/client.ts';
import type { PeersJson } from '../../peer/control/shapes.ts';
import type { ScreenInput } from './model.ts';

const retryMs = 500;
/** Changes are told together at most this often. */
const batchMs = 50;
/** Load and cost of the PCs come without an event. */
const peersMs = 5_000;
/** Between two looks at whether there is anything to ask. */
const pulseMs = 1_000;
/** A peer that has not answered by then is busy at best. */
const silenceMs = 5_000;
/** At most this part of the time goes into asking, however many tasks and PCs there are. */
const statusShare = 1 / 20;
const peersShare = 1 / 250;

/** Between two questions for more of a log: less often while nothing comes. */
const logMs = { min: 500, max: 4_000 };
/** The log loads once the selection has rested this long. */
const debounceMs = 150;

const stopped = 'the peer here has stopped; waiting for it';
const silent = 'the peer here does not answer; waiting for it';

/** What changes the picture though no task has changed: who can be reached. */
const turns: readonly string[] = ['peer-up', 'peer-down'];

export interface WantedLog {
  readonly task: string;
  readonly attempt: number;
}

type Source = Pick<ControlClient, 'events' | 'status' | 'peers' | 'log'>;

/** Tells what happens at the peer of this PC, across its restarts. Runs as long as the process. */
export class StatusFeed {
  #client: Source;
  readonly #tell: (input: ScreenInput) => void;
  readonly #changed = new Map<string, TaskJson>();
  #batch: NodeJS.Timeout | null = null;
  #isConnected = false;
  #isStatusDue = false;
  /** Whether tasks wait. The reason changes with the load of the PCs, which was this when it was asked for. */
  #hasWaiting = false;
  #load = '';
  #isAsking = false;
  #statusFromMs = 0;
  #peersFromMs = 0;
  #peersSoonestMs = 0;
  #log: WantedLog | null = null;

  constructor(client: Source, tell: (input: ScreenInput) => void) {
    [this.#client, this.#tell] = [client, tell];
  }

  /** Asks this one from now on, once the events of the other have ended. */
  changeTo(client: Source): void {
    this.#client = client;
  }

  async followEvents(): Promise<never> {
    for (;;) {
      const client = this.#client;
      let reason = stopped;
      try {
        for await (const event of client.events()) await this.#onEvent(event);
      } catch (error) {
        if (!(error instanceof ControlError)) throw error;
        if (error.code === 'malformed') reason = error.message;
      }
      this.#isConnected = false;
      if (client !== this.#client) continue;
      this.#tell({ type: 'stale', reason });
      await delay(retryMs);
    }
  }

  async #onEvent(event: ControlEvent): Promise<void> {
    if (event.event === 'task') return this.#onTask(event.data);
    if (event.name === 'hello') {
      await this.#askStatus();
      this.#isConnected = true;
    } else if (turns.includes(event.name)) {
      this.#isStatusDue = true;
    }
  }

  #onTask(task: TaskJson): void {
    this.#changed.set(task.id, task);
    this.#hasWaiting ||= task.waiting !== null;
    this.#batch ??= setTimeout(() => this.#flush(), batchMs);
    // It has begun or ended somewhere, so the load there has changed.
    this.#peersFromMs = Math.min(this.#peersFromMs, this.#peersSoonestMs);
  }

  /** What came while a whole picture was asked for may be newer than that, so it waits for it. */
  #flush(): void {
    this.#batch = null;
    if (this.#isAsking || this.#changed.size === 0) return;
    this.#tell({ type: 'tasks', tasks: [...this.#changed.values()] });
    this.#changed.clear();
  }

  async #askStatus(): Promise<void> {
    const startMs = performance.now();
    [this.#isStatusDue, this.#isAsking] = [false, true];
    try {
      const status = await this.#client.status();
      this.#hasWaiting = status.tasks.some(({ waiting }) => waiting !== null);
      this.#load = loadOf(status);
      this.#tell({ type: 'status', status });
    } finally {
      this.#isAsking = false;
    }
    this.#flush();
    const nowMs = performance.now();
    this.#statusFromMs = nowMs + (nowMs - startMs) / statusShare;
    this.#peersFromMs = nowMs + peersMs;
  }

  /** Asks for what comes without an event. */
  async poll(): Promise<never> {
    for (;;) {
      await delay(pulseMs);
      if (!this.#isConnected) continue;
      const timer = setTimeout(() => {
        this.#tell({ type: 'stale', reason: silent });
        this.#isStatusDue = true;
      }, silenceMs);
      try {
        await this.#ask(performance.now());
      } catch (error) {
        // The events say that the peer is gone.
        if (!(error instanceof ControlError)) throw error;
      } finally {
        clearTimeout(timer);
      }
    }
  }

  async #ask(startMs: number): Promise<void> {
    if (this.#isStatusDue && startMs >= this.#statusFromMs) return this.#askStatus();
    if (startMs < this.#peersFromMs) return;
    const answer = await this.#client.peers();
    this.#tell({ type: 'peers', peers: answer });
    this.#isStatusDue ||= this.#hasWaiting && loadOf(answer) !== this.#load;
    const nowMs = performance.now();
    this.#peersFromMs = nowMs + Math.max(peersMs, (nowMs - startMs) / peersShare);
    this.#peersSoonestMs = nowMs + Math.max(pulseMs, (nowMs - startMs) / statusShare);
  }

  /** Tells this log from its beginning and as it grows, until another one is wanted. */
  want(log: WantedLog | null): void {
    if (log?.task === this.#log?.task && log?.attempt === this.#log?.attempt) return;
    this.#log = log;
    if (log !== null) spawn('following a log', () => this.#followLog(log));
  }

  async #followLog(log: WantedLog): Promise<void> {
    let [offset, pauseMs] = [0, logMs.min];
    await delay(debounceMs);
    while (this.#log === log) {
      const piece = await this.#client.log(log.task, log.attempt, offset).catch(unavailable);
      if (this.#log !== log) return;
      if ('unavailable' in piece) {
        this.#tell({ type: 'no-log', ...log, reason: piece.unavailable });
      } else {
        this.#tell({ type: 'log', ...log, text: piece.text, isStart: offset === 0 });
        offset = piece.nextOffset;
        if (piece.end) return;
        pauseMs = piece.text === '' ? Math.min(logMs.max, pauseMs * 2) : logMs.min;
        // There may be more at once.
        if (piece.text !== '') continue;
      }
      await delay(pauseMs);
    }
  }
}

const loadOf = ({ peers }: Pick<PeersJson, 'peers'>): string =>
  JSON.stringify(
    peers.map(({ peer, running, executor, unavailable, noGitHub }) => [peer, running, executor, unavailable, noGitHub]),
  );

function unavailable(error: unknown): { readonly unavailable: string } {
  if (!(error instanceof ControlError)) throw error;
  return { unavailable: error.message };
}
