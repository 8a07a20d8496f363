import { oneLine } from '../../../base/lines.ts';
import { Limits } from '../../../protocol/values/limits.ts';

const intervalMs = 200;

/**
 * Throttles an agent's progress reports to one per `intervalMs`. The latest text wins, and is always sent unless
 * `close` is called first.
 */
export class ProgressThrottle {
  readonly #send: (text: string) => void;
  #pendingText: string | null = null;
  #lastSentText = '';
  #timer: NodeJS.Timeout | null = null;

  constructor(send: (text: string) => void) {
    this.#send = send;
  }

  update(text: string): void {
    this.#pendingText = oneLine(text, Limits.line);
    if (this.#timer !== null) return;
    this.#flush();
  }

  /** Resends the latest text. Call this when the cost changes, because each progress report also carries the cost. */
  resend(): void {
    this.update(this.#pendingText ?? this.#lastSentText);
  }

  close(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#pendingText = null;
  }

  #flush(): void {
    this.#timer = null;
    if (this.#pendingText === null) return;
    this.#send(this.#pendingText);
    this.#lastSentText = this.#pendingText;
    this.#pendingText = null;
    this.#timer = setTimeout(() => this.#flush(), intervalMs);
  }
}
