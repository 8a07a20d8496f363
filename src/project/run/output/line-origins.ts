import { type Block, createBlockReaders, type LineOrigin } from './runner-blocks.ts';

export interface OutputLine {
  /** As it was printed, without colours. */
  readonly raw: string;
  /** Without control characters, and with single spaces. */
  readonly text: string;
  /** `text` before its cut. Patterns see only the start of a long line, but lines are compared by all of it. */
  readonly whole: string;
  /** `text` without a monorepo tool's prefix. */
  readonly bare: string;
}

/** Beyond this many characters, the oldest line no longer waits for its test's result, and counts as unknown. */
const maxWaitingLength = 4 * 1024 ** 2;
/** Empty lines take memory too. */
const lengthOf = ({ raw }: OutputLine): number => raw.length + 100;
const maxPrefixes = 1_000;

/** If one runner's output is quoted in another's, a failure wins. */
const precedence: readonly LineOrigin[] = ['message', 'failed', 'passed'];

/**
 * Says of each line whether a passed or a failed test has printed it. Runners report a result after the test's output, so
 * lines are held back until then, and keep their order.
 */
export class LineOrigins {
  /** The packages of a monorepo print at the same time, each behind its prefix. */
  readonly #readersByPrefix = new Map<string, ReturnType<typeof createBlockReaders>>();
  readonly #waiting: { readonly line: OutputLine; readonly blocks: readonly Block[] }[] = [];
  #waitingLength = 0;
  readonly #onLine: (line: OutputLine, origin: LineOrigin) => void;

  constructor(onLine: (line: OutputLine, origin: LineOrigin) => void) {
    this.#onLine = onLine;
  }

  push(line: OutputLine): void {
    const { raw, text, bare } = line;
    const prefix = text.slice(0, text.length - bare.length).trimEnd();
    if (!this.#readersByPrefix.has(prefix) && this.#readersByPrefix.size < maxPrefixes)
      this.#readersByPrefix.set(prefix, createBlockReaders());
    const isIndented = /^\s\s/.test(raw.slice(prefix.length));
    const blocks = (this.#readersByPrefix.get(prefix) ?? [])
      .map((read) => read(bare, isIndented))
      .filter((block) => block !== null);
    if (blocks.length === 0 && this.#waiting.length === 0) return this.#onLine(line, 'unknown');
    this.#waiting.push({ line, blocks });
    this.#waitingLength += lengthOf(line);
    this.#release(maxWaitingLength);
  }

  end(): void {
    this.#release(0);
  }

  #release(maxLength: number): void {
    for (let [first] = this.#waiting; first !== undefined; [first] = this.#waiting) {
      const origins = first.blocks.map(({ origin }) => origin);
      if (origins.includes(null) && this.#waitingLength <= maxLength) return;
      this.#waiting.shift();
      this.#waitingLength -= lengthOf(first.line);
      this.#onLine(first.line, precedence.find((origin) => origins.includes(origin)) ?? 'unknown');
    }
  }
}
