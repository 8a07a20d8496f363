import { maxLineLength } from '../../../base/lines.ts';
import { parseJson } from '../../../base/parse-json.ts';
import type { OutputStream } from '../../../sandbox/processes/supervised.ts';
import type { ExecutorEvent } from '../executor.ts';
import { outputEvent } from './output.ts';

/**
 * Generous, because an event can contain a whole file that a tool wrote or read. Longer lines are not treated as
 * events.
 */
const maxEventLength = 16 * 1024 * 1024;

/** Braces outside strings show where an object ends. */
const braceOrQuote = /["{}]/g;
const quoteOrBackslash = /["\\]/g;

export interface JsonLine {
  readonly json: unknown;
  readonly line: string;
}

/** A chunk of output that does not complete a JSON line. */
export interface NonJsonOutput {
  /** Output events for the log. Empty while the line is incomplete. */
  readonly events: readonly ExecutorEvent[];
  readonly isIncomplete: boolean;
}

/** Parses the output of a CLI that prints one JSON object per line. Reassembles long lines that arrive in chunks. */
export class JsonLineReader {
  #chunks: string[] = [];
  #length = 0;
  #depth = new DepthTracker();

  push(chunk: string, stream: OutputStream): JsonLine | NonJsonOutput {
    if (stream === 'stderr') return { events: [outputEvent(chunk, stream)], isIncomplete: false };
    const jsonLine = this.#tryCompleteLine(chunk);
    if (jsonLine !== undefined) return jsonLine;
    const isIncomplete = this.#length > 0;
    return { events: isIncomplete ? [] : [outputEvent(chunk, stream)], isIncomplete };
  }

  /** Buffers the chunk. Returns undefined if the line is still incomplete or is not JSON. */
  #tryCompleteLine(chunk: string): JsonLine | undefined {
    this.#chunks.push(chunk);
    this.#length += chunk.length;
    if (this.#expectsMoreChunks(chunk)) return undefined;
    // Parse each line only once, and not after every chunk: parsing a long line blocks the event loop.
    const line = chunk.endsWith('}') ? this.#chunks.join('') : '';
    this.#chunks = [];
    this.#length = 0;
    this.#depth = new DepthTracker();
    const json = parseJson(line);
    return json === undefined ? undefined : { json, line };
  }

  #expectsMoreChunks(chunk: string): boolean {
    if (chunk.length <= maxLineLength || this.#length > maxEventLength || this.#chunks[0]?.startsWith('{') !== true)
      return false;
    return this.#depth.scan(chunk) > 0;
  }
}

/** Tracks the nesting depth of JSON objects across chunks. */
class DepthTracker {
  #depth = 0;
  #isInString = false;
  #isEscaped = false;

  scan(chunk: string): number {
    let index = 0;
    if (this.#isEscaped) {
      index = 1;
      this.#isEscaped = false;
    }
    while (index < chunk.length)
      index = this.#isInString ? this.#skipString(chunk, index) : this.#skipToBraceOrQuote(chunk, index);
    this.#isEscaped = index > chunk.length;
    return this.#depth;
  }

  #skipToBraceOrQuote(chunk: string, index: number): number {
    braceOrQuote.lastIndex = index;
    const match = braceOrQuote.exec(chunk);
    if (match === null) return chunk.length;
    if (match[0] === '"') this.#isInString = true;
    else this.#depth += match[0] === '{' ? 1 : -1;
    return match.index + 1;
  }

  /** Returns the next index to scan. The index is past the end if the chunk's last character escapes the next one. */
  #skipString(chunk: string, index: number): number {
    quoteOrBackslash.lastIndex = index;
    const match = quoteOrBackslash.exec(chunk);
    if (match === null) return chunk.length;
    if (match[0] === '\\') return match.index + 2;
    this.#isInString = false;
    return match.index + 1;
  }
}
