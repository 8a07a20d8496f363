/** Of a longer log, the end is kept. */
const maxLines = 5_000;
const maxLineLength = 10_000;

/** The log of one attempt, as far as it is kept here. */
export interface LogBuffer {
  readonly task: string;
  readonly attempt: number;
  /** The number of the first line that is kept. */
  readonly first: number;
  /** The last one may still grow. */
  readonly lines: readonly string[];
  /** Why there is none, or no more. */
  readonly note: string | null;
}

export const emptyLog = (task: string, attempt: number): LogBuffer => ({
  task,
  attempt,
  first: 0,
  lines: [''],
  note: null,
});

export function appended(log: LogBuffer, text: string): LogBuffer {
  const [head = '', ...rest] = text.split(/\r?\n/);
  const last = (log.lines.at(-1) ?? '') + head;
  const lines = [...log.lines.slice(0, -1), last, ...rest].map((line) => line.slice(0, maxLineLength));
  const dropped = Math.max(0, lines.length - maxLines);
  return { ...log, first: log.first + dropped, lines: lines.slice(dropped), note: null };
}

/** The lines that say anything: what ends with a line end has no last line. */
export const endOf = ({ first, lines }: LogBuffer): number => first + lines.length - (lines.at(-1) === '' ? 1 : 0);
