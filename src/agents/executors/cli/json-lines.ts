import { maxLineLength } from '../../../base/lines.ts';
import { parseJson } from '../../../base/parse-json.ts';
import type { OutputStream } from '../../../sandbox/processes/output/transport.ts';
import type { ExecutorEvent } from '../executor.ts';
import { outputEvent } from './output.ts';

/**
 * Maximum length of a JSON line. It is large because an event can contain a whole file. Longer lines are not parsed.
 */
const maxEventLength = 16 * 1024 * 1024;

const braceOrQuote = /["{}]/g;
const quoteOrBackslash = /["\\]/g;

export interface JsonLine {
  readonly json: unknown;
  readonly line: string;
}

/** A chunk of output that does not complete a JSON line. */
export interface UnparsedOutput {
  /** Output events for the log. Empty while the line is incomplete. */
  readonly events: readonly ExecutorEvent[];
  readonly isIncomplete: boolean;
}

/**
 * Parses the output of a CLI that prints one JSON object per line. A line longer than `maxLineLength` arrives in
 * several chunks, which are reassembled.
 */
export class JsonLineReader {
  #chunks: string[] = [];
  #bufferedLength = 0;
  #depthTracker = new DepthTracker();

  push(chunk: string, stream: OutputStream): JsonLine | UnparsedOutput {
    if (stream === 'stderr') return { events: [outputEvent(chunk)], isIncomplete: false };
    const jsonLine = this.#tryCompleteLine(chunk);
    if (jsonLine !== undefined) return jsonLine;
    const isIncomplete = this.#bufferedLength > 0;
    return { events: isIncomplete ? [] : [outputEvent(chunk)], isIncomplete };
  }

  /** Buffers the chunk. Returns undefined if the line is still incomplete or is not JSON. */
  #tryCompleteLine(chunk: string): JsonLine | undefined {
    this.#chunks.push(chunk);
    this.#bufferedLength += chunk.length;
    if (this.#scanChunk(chunk)) return undefined;
    // Parse each line only once, and not after every chunk: parsing a long line blocks the event loop.
    const line = chunk.endsWith('}') ? this.#chunks.join('') : '';
    this.#chunks = [];
    this.#bufferedLength = 0;
    this.#depthTracker = new DepthTracker();
    const json = parseJson(line);
    return json === undefined ? undefined : { json, line };
  }

  /** Updates the nesting depth if the chunk is part of a split JSON line. Returns true if more chunks must follow. */
  #scanChunk(chunk: string): boolean {
    if (
      chunk.length <= maxLineLength ||
      this.#bufferedLength > maxEventLength ||
      this.#chunks[0]?.startsWith('{') !== true
    )
      return false;
    return this.#depthTracker.scan(chunk) > 0;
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

  /**
   * Scans to the next quote or backslash in a string, and returns the index at which to continue. The index exceeds the
   * chunk's length if the chunk ends with an escaping backslash.
   */
  #skipString(chunk: string, index: number): number {
    quoteOrBackslash.lastIndex = index;
    const match = quoteOrBackslash.exec(chunk);
    if (match === null) return chunk.length;
    if (match[0] === '\\') return match.index + 2;
    this.#isInString = false;
    return match.index + 1;
  }
}
