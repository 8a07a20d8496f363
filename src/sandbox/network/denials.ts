import type { OnDenied } from '../sandbox.ts';
import type { DeniedError } from './dial.ts';

const mostDenials = 50;

/** The connections that one attempt was denied. */
export class Denials {
  readonly #onDenied: OnDenied;
  readonly #reported = new Set<string>();
  readonly #blocked = new Set<string>();

  constructor(onDenied: OnDenied) {
    this.#onDenied = onDenied;
  }

  /** Reports each target once, because agents try again and again. */
  report(what: string, { message, entry }: DeniedError): void {
    if (this.#blocked.size < mostDenials) this.#blocked.add(entry);
    if (this.#reported.has(what) || this.#reported.size >= mostDenials) return;
    this.#reported.add(what);
    this.#onDenied(
      `not allowed: the network, ${what}: ${message}; to allow it, add "${entry}" to allowHosts in config.json`,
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
