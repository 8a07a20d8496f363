import { setTimeout as delay } from 'node:timers/promises';
import type { ControlClient } from '../../peer/control/client.ts';
import { connectToMesh, type MeshConnection } from '../connection.ts';
import { type Context, clientOf } from '../context.ts';

/** How often to check whether the local peer is running. */
const pollIntervalMs = 5_000;
/** Fall back to a temporary client after this many consecutive failed checks. A normal peer restart takes less time. */
const failedChecksBeforeFailover = 3;

/**
 * Keeps the live status screen connected to the mesh. Uses the local peer while it runs, and a temporary mesh client
 * while it is down. Prefers the local peer, which has more data and needs no extra resources.
 */
export class FailoverConnection implements AsyncDisposable {
  readonly #context: Context;
  #connection: MeshConnection;

  constructor(context: Context, connection: MeshConnection) {
    // Suppress connection messages, which would corrupt the screen.
    this.#context = { ...context, err: () => {} };
    this.#connection = connection;
  }

  get client(): ControlClient {
    return this.#connection.client;
  }

  /** Polls the local peer forever, and calls `onSwitch` with the new client whenever the connection changes. */
  async monitor(onSwitch: (client: ControlClient) => void): Promise<never> {
    const localClient = clientOf(this.#context);
    for (let failedChecks = 0; ;) {
      await delay(pollIntervalMs);
      const isPeerRunning = await localClient.isPeerRunning().catch(() => false);
      failedChecks = isPeerRunning ? 0 : failedChecks + 1;
      const shouldKeepConnection = this.#connection.isTemporaryClient
        ? !isPeerRunning
        : failedChecks < failedChecksBeforeFailover;
      const newConnection = shouldKeepConnection
        ? null
        : await connectToMesh(this.#context, { needsTasks: true }).catch(() => null);
      if (newConnection === null) continue;
      onSwitch(newConnection.client);
      await this.#connection[Symbol.asyncDispose]();
      this.#connection = newConnection;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#connection[Symbol.asyncDispose]();
  }
}
