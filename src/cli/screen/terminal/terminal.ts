import { emitKeypressEvents, type Interface, type Key } from 'node:readline';
import type { ReadStream, WriteStream } from 'node:tty';
import { widthOf } from '../../../base/text/width.ts';
import { encodeLine, type Line, plainText, toAsciiLine } from './text.ts';

/**
 * Switches to the alternate screen (which preserves the shell's output), hides the cursor, disables line wrap and
 * clears the screen.
 */
const enterScreenSequence = '\x1b[?1049h\x1b[?25l\x1b[?7l\x1b[2J';
/**
 * Reverses `enterScreenSequence`. Clears the screen first, because a terminal without an alternate screen, such as the
 * Linux console, would keep showing the UI.
 */
const leaveScreenSequence = '\x1b[H\x1b[2J\x1b[?7h\x1b[?25h\x1b[?1049l';
/**
 * Synchronized output: the terminal draws everything between these sequences at once. Terminals without support ignore
 * them.
 */
const beginSync = '\x1b[?2026h';
const endSync = '\x1b[?2026l';

/** How long to wait for the rest of an escape sequence, which a slow connection can delay. Node's default is 500 ms. */
const escapeTimeoutMs = 50;

export interface TerminalCapabilities {
  readonly hasColour: boolean;
  readonly hasUnicode: boolean;
}

/** Detects colour and Unicode support from `NO_COLOR` and the locale variables. Assumes UTF-8 if no locale is set. */
export function detectCapabilities({ NO_COLOR, LC_ALL, LC_CTYPE, LANG }: NodeJS.Dict<string>): TerminalCapabilities {
  const locale = LC_ALL || LC_CTYPE || LANG || 'UTF-8';
  return { hasColour: !NO_COLOR, hasUnicode: /utf-?8/i.test(locale) };
}

/** Wraps this process's TTY. While the full-screen UI is open, no other code writes to the terminal. */
export class Terminal {
  readonly #input: ReadStream;
  readonly #output: WriteStream;
  readonly #capabilities: TerminalCapabilities;
  #isOpen = false;
  /** The encoded lines currently on screen. */
  #paintedLines: readonly string[] = [];

  constructor(input: ReadStream, output: WriteStream, capabilities: TerminalCapabilities) {
    this.#input = input;
    this.#output = output;
    this.#capabilities = capabilities;
    emitKeypressEvents(input, { escapeCodeTimeout: escapeTimeoutMs } as unknown as Interface);
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  get size(): { readonly columns: number; readonly rows: number } {
    return { columns: this.#output.columns || 80, rows: this.#output.rows || 24 };
  }

  /**
   * Enters raw mode and the alternate screen. Safe to call again: the shell may reset the modes while this process is
   * suspended.
   */
  open(): void {
    this.#input.setRawMode(false);
    this.#input.setRawMode(true);
    this.#input.resume();
    this.#output.write(enterScreenSequence);
    this.#isOpen = true;
    this.#paintedLines = [];
  }

  /** Restores the terminal's original state. */
  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#output.write(leaveScreenSequence);
    this.#input.setRawMode(false);
    this.#input.pause();
  }

  /** Writes the lines that have changed. */
  paint(lines: readonly Line[]): void {
    if (!this.#isOpen) return;
    const { columns } = this.size;
    const { hasColour, hasUnicode } = this.#capabilities;
    const encodedLines = lines.map((unicodeLine) => {
      const line = hasUnicode ? unicodeLine : toAsciiLine(unicodeLine);
      const fillsWholeRow = widthOf(plainText(line)) >= columns;
      return encodeLine(line, hasColour) + (fillsWholeRow ? '' : '\x1b[K');
    });
    const changes = encodedLines.flatMap((text, row) =>
      text === this.#paintedLines[row] ? [] : [`\x1b[${row + 1};1H${text}`],
    );
    this.#paintedLines = encodedLines;
    if (changes.length > 0) this.#output.write(beginSync + changes.join('') + endSync);
  }

  /** Clears the screen, so the next `paint` redraws every line. */
  clear(): void {
    if (this.#isOpen) this.#output.write('\x1b[2J');
    this.#paintedLines = [];
  }

  onKey(listener: (key: string) => void): void {
    this.#input.on('keypress', (text: string | undefined, key: Key) => {
      for (const name of keyNames(text, key)) listener(name);
    });
  }
}

const keyAliases: Readonly<Record<string, string>> = { return: 'enter', space: ' ' };

/**
 * Maps a keypress to key names: `up`, `enter`, `ctrl-c`, or the character itself. Alt+key is reported as Escape
 * followed by the key.
 */
export function keyNames(text: string | undefined, key: Key): readonly string[] {
  const name = keyName(text, key);
  if (name === null) return [];
  return key.meta === true && key.sequence?.length === 2 && name !== 'escape' ? ['escape', name] : [name];
}

function keyName(text: string | undefined, { name, sequence, ctrl, shift }: Key): string | null {
  if (ctrl === true) return name === undefined ? null : `ctrl-${name}`;
  if (name === 'tab' && shift === true) return 'backtab';
  if (name !== undefined && name.length > 1) return keyAliases[name] ?? name;
  const character = text ?? sequence?.slice(-1) ?? '';
  return character === '' || /\p{C}/u.test(character) ? null : character;
}
