/**
 * Each chunk starts with this many characters from the end of the previous chunk. Most secrets are shorter, so a search
 * still finds a secret that spans two chunks.
 */
const overlapChars = 64;

interface ObjectHeader {
  readonly id: string;
  /** `blob`, `tree`, `commit` or `tag` */
  readonly type: string;
}

/**
 * A streaming parser for the output of `git cat-file --batch`. Passes each object to a callback in slightly overlapping
 * Latin-1 chunks, so a large file is never fully in memory.
 */
export class ObjectReader {
  readonly #onChunk: (object: ObjectHeader, text: string) => void;
  #headerLine = '';
  #currentObject: ObjectHeader = { id: '', type: '' };
  #remainingBytes = 0;
  #previousTail = '';

  constructor(onChunk: (object: ObjectHeader, text: string) => void) {
    this.#onChunk = onChunk;
  }

  write(bytes: Buffer): void {
    for (let offset = 0; offset < bytes.length;)
      offset += this.#remainingBytes === 0 ? this.#readHeader(bytes, offset) : this.#readChunk(bytes, offset);
  }

  /** Reads the header line `<id> <type> <size>`. Returns the number of bytes consumed. */
  #readHeader(bytes: Buffer, offset: number): number {
    const end = bytes.indexOf('\n', offset);
    this.#headerLine += bytes.toString('latin1', offset, end < 0 ? bytes.length : end);
    if (end < 0) return bytes.length - offset;
    const [id = '', type = '', size = ''] = this.#headerLine.split(' ');
    this.#currentObject = { id, type };
    this.#headerLine = '';
    this.#previousTail = '';
    // The content is followed by a newline.
    this.#remainingBytes = Number(size) + 1;
    return end + 1 - offset;
  }

  #readChunk(bytes: Buffer, offset: number): number {
    const length = Math.min(this.#remainingBytes, bytes.length - offset);
    const contentLength = Math.min(this.#remainingBytes - 1, length);
    const text = this.#previousTail + bytes.toString('latin1', offset, offset + contentLength);
    this.#onChunk(this.#currentObject, text);
    this.#remainingBytes -= length;
    this.#previousTail = text.slice(-overlapChars);
    return length;
  }
}
