import type { OnDenied } from '../sandbox.ts';
import type { DeniedError } from './dial.ts';

const maxDenials = 50;

/** Tracks the connections that the sandbox denied during one attempt. */
export class Denials {
  readonly #onDenied: OnDenied;
  readonly #reported = new Set<string>();
  readonly #blocked = new Set<string>();

  constructor(onDenied: OnDenied) {
    this.#onDenied = onDenied;
  }

  /** Reports each target only once, because agents retry often. */
  report(target: string, { message, entry }: DeniedError): void {
    if (this.#blocked.size < maxDenials) this.#blocked.add(entry);
    if (this.#reported.has(target) || this.#reported.size >= maxDenials) return;
    this.#reported.add(target);
    this.#onDenied(
      `not allowed: the network, ${target}: ${message}; to allow it, add "${entry}" to allowHosts in config.json`,
    );
  }

  startCommand(): void {
    this.#blocked.clear();
  }

  /** See `Sandbox.blockedHosts`. */
  blockedHosts(): readonly string[] {
    return [...this.#blocked];
  }
}
