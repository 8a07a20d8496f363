import { stat } from 'node:fs/promises';
import type { UnusableReason } from '../executor.ts';

/**
 * Caches the result of probing a CLI, such as its version. `Answer` is the result of a successful probe. Probes again
 * when the executable changes, because users update a CLI while the peer runs.
 */
export class ProbeCache<Answer extends object> {
  readonly #probe: (file: string) => Promise<Answer | UnusableReason>;
  #cached: { readonly fingerprint: string; readonly result: Promise<Answer | UnusableReason> } | null = null;

  constructor(probe: (file: string) => Promise<Answer | UnusableReason>) {
    this.#probe = probe;
  }

  async get(file: string): Promise<Answer | UnusableReason> {
    const { ino, size, mtimeMs } = await stat(file);
    const fingerprint = [file, ino, size, mtimeMs].join(' ');
    if (this.#cached?.fingerprint !== fingerprint) this.#cached = { fingerprint, result: this.#probe(file) };
    const result = await this.#cached.result;
    // Do not cache a failure: the executable may have been in the middle of an update.
    if ('problem' in result) this.#cached = null;
    return result;
  }
}
