/** As long as most secrets: one that is cut in two is found in the next piece. */
const overlap = 64;

interface ObjectHeader {
  readonly id: string;
  /** `blob`, `tree`, `commit` or `tag` */
  readonly type: string;
}

/**
 * Reads the output of `git cat-file --batch` as it arrives, so that a large file never is in memory as a whole. Each
 * byte becomes one character. The pieces of an object overlap a little.
 */
export class ObjectReader {
  readonly #onPiece: (object: ObjectHeader, text: string) => void;
  #header = '';
  #object: ObjectHeader = { id: '', type: '' };
  #leftBytes = 0;
  #last = '';

  constructor(onPiece: (object: ObjectHeader, text: string) => void) {
    this.#onPiece = onPiece;
  }

  write(bytes: Buffer): void {
    for (let at = 0; at < bytes.length; )
      at += this.#leftBytes === 0 ? this.#readHeader(bytes, at) : this.#readPiece(bytes, at);
  }

  /** `<id> <type> <size>`, and a line end. Returns how many bytes were read. */
  #readHeader(bytes: Buffer, at: number): number {
    const end = bytes.indexOf('\n', at);
    this.#header += bytes.toString('latin1', at, end < 0 ? bytes.length : end);
    if (end < 0) return bytes.length - at;
    const [id = '', type = '', size = ''] = this.#header.split(' ');
    this.#object = { id, type };
    this.#header = '';
    this.#last = '';
    // The content ends with one more line end.
    this.#leftBytes = Number(size) + 1;
    return end + 1 - at;
  }

  #readPiece(bytes: Buffer, at: number): number {
    const read = Math.min(this.#leftBytes, bytes.length - at);
    const text = this.#last + bytes.toString('latin1', at, at + read);
    this.#onPiece(this.#object, text);
    this.#leftBytes -= read;
    this.#last = text.slice(-overlap);
    return read;
  }
}
