import { setTimeout as delay } from 'node:timers/promises';
import { spawnJob } from '../../base/supervisor.ts';
import type { RestOfRehearsal } from './verifier.ts';

/** The next task of a queue, or the end of `peer run`, comes sooner. */
const idleDelayMs = 3_000;

/** Finishes the rehearsals that quick agents have cut short. Otherwise their jobs would stay cold in every task. */
export class IdleRehearsals {
  readonly #byRepository = new Map<string, RestOfRehearsal>();
  #abortController = new AbortController();
  #running: Promise<void> = Promise.resolve();

  /** A later attempt in the same repository knows better what is left. */
  set(repository: string, rest: RestOfRehearsal | null): void {
    if (rest === null) this.#byRepository.delete(repository);
    else this.#byRepository.set(repository, rest);
  }

  /** Call it when the PC has become idle. */
  resume(): void {
    if (this.#byRepository.size === 0) return;
    this.#abortController = new AbortController();
    const { signal } = this.#abortController;
    const running = this.#run(signal).catch((error: unknown) => (signal.aborted ? undefined : Promise.reject(error)));
    spawnJob('finishing a rehearsal', () => running);
    this.#running = running.catch(() => {});
  }

  /** Resolves when no command of a rehearsal runs. */
  pause(): Promise<void> {
    this.#abortController.abort();
    return this.#running;
  }

  async #run(signal: AbortSignal): Promise<void> {
    await delay(idleDelayMs, undefined, { signal });
    for (const [repository, rest] of this.#byRepository)
      await rest(signal).finally(() => signal.aborted || this.#byRepository.delete(repository));
  }
}
