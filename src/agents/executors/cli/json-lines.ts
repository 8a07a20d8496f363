import { MaxLine } from '../../../base/lines.ts';
import { parseJson } from '../../../base/parse-json.ts';
import type { OutputStream } from '../../../sandbox/processes/supervised.ts';
import type { ExecutorEvent } from '../executor.ts';
import { output } from './output.ts';

/** An event contains the whole file that a tool has written or read. Anything longer than this is not an event. */
const maxLength = 16 * 1024 * 1024;

/** Braces show where an object ends, except for those inside strings. */
const mark = /["{}]/g;
const stringEnd = /["\\]/g;

export interface JsonLine {
  readonly json: unknown;
  readonly line: string;
}

/** A piece of output that completes no line of JSON. */
export interface OtherOutput {
  /** For the log, unless more of the line is to come. */
  readonly events: readonly ExecutorEvent[];
  readonly isIncomplete: boolean;
}

/** Reads the output of a CLI that prints a JSON object in each line. Joins the pieces of long lines. */
export class JsonLines {
  #pieces: string[] = [];
  #length = 0;
  #depth = new Depth();

  take(piece: string, stream: OutputStream): JsonLine | OtherOutput {
    if (stream === 'stderr') return { events: [output(piece, stream)], isIncomplete: false };
    const whole = this.#completedBy(piece);
    if (whole !== undefined) return whole;
    const isIncomplete = this.#length > 0;
    return { events: isIncomplete ? [] : [output(piece, stream)], isIncomplete };
  }

  /** Undefined if the line is incomplete or is not JSON. */
  #completedBy(piece: string): JsonLine | undefined {
    this.#pieces.push(piece);
    this.#length += piece.length;
    if (this.#mayGoOn(piece)) return undefined;
    // Parse each line only once, however many pieces it came in: parsing a long line blocks the peer.
    const line = piece.endsWith('}') ? this.#pieces.join('') : '';
    this.#pieces = [];
    this.#length = 0;
    this.#depth = new Depth();
    const json = parseJson(line);
    return json === undefined ? undefined : { json, line };
  }

  #mayGoOn(piece: string): boolean {
    if (piece.length <= MaxLine || this.#length > maxLength || this.#pieces[0]?.startsWith('{') !== true) return false;
    return this.#depth.after(piece) > 0;
  }
}

/** Counts the open objects as the text arrives. */
class Depth {
  #depth = 0;
  #isInString = false;
  #isEscaped = false;

  after(piece: string): number {
    let at = 0;
    if (this.#isEscaped) {
      at = 1;
      this.#isEscaped = false;
    }
    while (at < piece.length) at = this.#isInString ? this.#passString(piece, at) : this.#passMark(piece, at);
    this.#isEscaped = at > piece.length;
    return this.#depth;
  }

  #passMark(piece: string, at: number): number {
    mark.lastIndex = at;
    const found = mark.exec(piece);
    if (found === null) return piece.length;
    if (found[0] === '"') this.#isInString = true;
    else this.#depth += found[0] === '{' ? 1 : -1;
    return found.index + 1;
  }

  /** Returns an index past the end of the piece if the piece's last character escapes the next one. */
  #passString(piece: string, at: number): number {
    stringEnd.lastIndex = at;
    const found = stringEnd.exec(piece);
    if (found === null) return piece.length;
    if (found[0] === '\\') return found.index + 2;
    this.#isInString = false;
    return found.index + 1;
  }
}
