import { clip } from '../../../base/lines.ts';
import { Tail } from './tail.ts';

/** Characters of output to keep: enough to show the failure, and small enough for an agent's context. */
const maxLength = 8 * 1024;
const gap = '\n…\n';
const maxHeadLength = maxLength / 2 - gap.length;
/** A test's name, its assertion and the source around it. A stack trace usually follows. */
const linesPerFailure = 20;
const maxFailureLineLength = 200;

/** Keeps what explains a failed command: the end of its output, and the first failures if those came earlier. */
export class Excerpt {
  readonly #tail = new Tail(maxLength);
  readonly #shortTail = new Tail(maxLength / 2);
  readonly #failures = new Set<string>();
  #failuresLength = 0;
  #failureLines: string[] = [];
  /** The newest line waits here until it stops repeating. */
  #pending = { text: '', isFailure: false, count: 0 };

  /** `text` has no control characters but tabs. */
  push(text: string, isFailure: boolean): void {
    if (text !== this.#pending.text || text.trim() === '') {
      this.#flushLine();
      this.#pending = { text, isFailure, count: 0 };
    }
    this.#pending.count += 1;
  }

  end(): string {
    this.#flushLine();
    this.#flushFailure();
    if (this.#tail.isComplete) return this.#tail.text;
    const end = this.#shortTail.text;
    const earlier = [...this.#failures].filter((failure) => !end.includes(failure.trim()));
    return earlier.length === 0 ? this.#tail.text : `${earlier.join('\n')}${gap}${end}`;
  }

  #flushLine(): void {
    const { text, isFailure, count } = this.#pending;
    const line = count > 1 ? `${text} (${count} times)` : text;
    this.#tail.push(line);
    this.#shortTail.push(line);
    if (isFailure || this.#failureLines.length === linesPerFailure) this.#flushFailure();
    if (isFailure || this.#failureLines.length > 0) this.#failureLines.push(clip(line, maxFailureLineLength));
  }

  #flushFailure(): void {
    const failure = this.#failureLines.join('\n');
    this.#failureLines = [];
    if (failure === '' || this.#failures.has(failure)) return;
    this.#failuresLength += failure.length + 1;
    if (this.#failuresLength <= maxHeadLength) this.#failures.add(failure);
  }
}
