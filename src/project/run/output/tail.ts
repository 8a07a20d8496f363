import { clip } from '../../../base/lines.ts';

/** Keeps the last lines of a command's output, up to `maxLength` characters in total. */
export class Tail {
  readonly #maxLength: number;
  readonly #lines: string[] = [];
  #length = 0;
  #isComplete = true;

  constructor(maxLength: number) {
    this.#maxLength = maxLength;
  }

  /** `line` has no control characters. */
  push(line: string): void {
    const text = clip(line, this.#maxLength - 1);
    this.#lines.push(text);
    this.#length += text.length + 1;
    if (this.#length > this.#maxLength) this.#isComplete = false;
    while (this.#length > this.#maxLength) this.#length -= (this.#lines.shift()?.length ?? 0) + 1;
  }

  /** Whether it still has every line. */
  get isComplete(): boolean {
    return this.#isComplete;
  }

  get text(): string {
    return this.#lines.join('\n').trim();
  }
}
