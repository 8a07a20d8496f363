/** A longer log drops its oldest lines. */
const maxLines = 5_000;
const maxLineLength = 10_000;

/** The buffered tail of one attempt's log. */
export interface LogBuffer {
  readonly task: string;
  readonly attempt: number;
  /** The line number of the first buffered line. */
  readonly first: number;
  /** The last line may be incomplete. */
  readonly lines: readonly string[];
  /** Why the log is unavailable or stopped early, or null. */
  readonly note: string | null;
}

export const emptyLog = (task: string, attempt: number): LogBuffer => ({
  task,
  attempt,
  first: 0,
  lines: [''],
  note: null,
});

export function appendToLog(log: LogBuffer, text: string): LogBuffer {
  const [head = '', ...rest] = text.split(/\r?\n/);
  const joinedLine = (log.lines.at(-1) ?? '') + head;
  const lines = [...log.lines.slice(0, -1), joinedLine, ...rest].map((line) => line.slice(0, maxLineLength));
  const dropped = Math.max(0, lines.length - maxLines);
  return { ...log, first: log.first + dropped, lines: lines.slice(dropped), note: null };
}

/** Returns the line number just past the last line. Does not count the empty line after a trailing newline. */
export const endLineOf = ({ first, lines }: LogBuffer): number => first + lines.length - (lines.at(-1) === '' ? 1 : 0);
