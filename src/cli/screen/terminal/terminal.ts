import { emitKeypressEvents, type Interface, type Key } from 'node:readline';
import type { ReadStream, WriteStream } from 'node:tty';
import { widthOf } from '../../../base/width.ts';
import { encode, inAscii, type Line, plainText } from './text.ts';

/** The other screen, so that the shell's lines come back; no cursor; a line that is too long does not go on below. */
const begin = '\x1b[?1049h\x1b[?25l\x1b[?7l\x1b[2J';
/** Cleared first: a terminal without another screen, such as the Linux console, goes on with the shell on this one. */
const end = '\x1b[H\x1b[2J\x1b[?7h\x1b[?25h\x1b[?1049l';
/** Between these, a terminal that knows them shows nothing half-drawn. The others ignore them. */
const [hold, release] = ['\x1b[?2026h', '\x1b[?2026l'];

/** How long an escape character may be the first of a longer key, as over a slow connection. Node's own is 500. */
const escapeMs = 50;

export interface TerminalCapabilities {
  readonly hasColour: boolean;
  readonly hasUnicode: boolean;
}

/** By the variables of the locale, in their order. Without any, a terminal of today takes UTF-8. */
export function abilitiesOf({ NO_COLOR, LC_ALL, LC_CTYPE, LANG }: NodeJS.Dict<string>): TerminalCapabilities {
  const locale = LC_ALL || LC_CTYPE || LANG || 'UTF-8';
  return { hasColour: !NO_COLOR, hasUnicode: /utf-?8/i.test(locale) };
}

/** The terminal that this process has been started in: the only place that writes to it while the screen is shown. */
export class Terminal {
  readonly #input: ReadStream;
  readonly #output: WriteStream;
  readonly #abilities: TerminalCapabilities;
  #isOpen = false;
  /** What the terminal shows. */
  #shown: readonly string[] = [];

  constructor(input: ReadStream, output: WriteStream, abilities: TerminalCapabilities) {
    [this.#input, this.#output, this.#abilities] = [input, output, abilities];
    emitKeypressEvents(input, { escapeCodeTimeout: escapeMs } as unknown as Interface);
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  get size(): { readonly columns: number; readonly rows: number } {
    return { columns: this.#output.columns || 80, rows: this.#output.rows || 24 };
  }

  /** Takes the terminal over, also again: a shell may have changed its modes while this process was stopped. */
  open(): void {
    this.#input.setRawMode(false);
    this.#input.setRawMode(true);
    this.#input.resume();
    this.#output.write(begin);
    [this.#isOpen, this.#shown] = [true, []];
  }

  /** Leaves the terminal as it was. */
  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#output.write(end);
    this.#input.setRawMode(false);
    this.#input.pause();
  }

  /** Writes the lines that have changed. */
  paint(lines: readonly Line[]): void {
    if (!this.#isOpen) return;
    const { columns } = this.size;
    const { hasColour, hasUnicode } = this.#abilities;
    const texts = lines.map((given) => {
      const line = hasUnicode ? given : inAscii(given);
      const isFull = widthOf(plainText(line)) >= columns;
      return encode(line, hasColour) + (isFull ? '' : '\x1b[K');
    });
    const changes = texts.flatMap((text, row) => (text === this.#shown[row] ? [] : [`\x1b[${row + 1};1H${text}`]));
    this.#shown = texts;
    if (changes.length > 0) this.#output.write(hold + changes.join('') + release);
  }

  /** Forgets what is shown: the next lines are all written. */
  clear(): void {
    if (this.#isOpen) this.#output.write('\x1b[2J');
    this.#shown = [];
  }

  onKey(listener: (key: string) => void): void {
    this.#input.on('keypress', (text: string | undefined, key: Key) => {
      for (const name of keyNames(text, key)) listener(name);
    });
  }
}

const names: Readonly<Record<string, string>> = { return: 'enter', space: ' ' };

/** `up`, `enter`, `ctrl-c`, or the character itself. Nothing here is for Alt: that is Escape and a key right after it. */
export function keyNames(text: string | undefined, key: Key): readonly string[] {
  const name = keyName(text, key);
  if (name === null) return [];
  return key.meta === true && key.sequence?.length === 2 && name !== 'escape' ? ['escape', name] : [name];
}

function keyName(text: string | undefined, { name, sequence, ctrl, shift }: Key): string | null {
  if (ctrl === true) return name === undefined ? null : `ctrl-${name}`;
  if (name === 'tab' && shift === true) return 'backtab';
  if (name !== undefined && name.length > 1) return names[name] ?? name;
  const character = text ?? sequence?.slice(-1) ?? '';
  return character === '' || /\p{C}/u.test(character) ? null : character;
}
