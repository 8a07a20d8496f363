import { isAbsolute, relative } from 'node:path';
import { clip } from '../../../base/lines.ts';
import { wallMs } from '../../../protocol/values/ids.ts';
import type { ExecutorEvent, ExecutorOutcome, UnusableReason } from '../executor.ts';
import type { WindowScope } from '../usage-windows.ts';

export const maxProgressLength = 300;
const maxLogLineLength = 64 * 1024;
const maxDetailLength = 500;
const toolResultLimits = { lines: 40, characters: 4_000 } as const;

export const outputEvent = (line: string): ExecutorEvent => ({ type: 'output', line: clip(line, maxLogLineLength) });

export const progressEvents = (text: string): readonly ExecutorEvent[] =>
  text === '' ? [] : [{ type: 'progress', text }];

export const deniedEvent = (tool: string, detail: string): ExecutorEvent => ({
  type: 'denied',
  tool,
  detail: clip(detail, maxDetailLength),
});

export function formatResultLines(text: string): readonly string[] {
  return truncateLines(text.trimEnd().split('\n')).map((line) => `  ${line}`);
}

export function formatEditLines(oldText: string, newText: string): readonly string[] {
  const oldLines = linesOf(oldText);
  const newLines = linesOf(newText);
  // Drop the unchanged context lines that edit tools need to locate the change.
  while (oldLines.length > 0 && oldLines[0] === newLines[0]) for (const lines of [oldLines, newLines]) lines.shift();
  while (oldLines.length > 0 && oldLines.at(-1) === newLines.at(-1))
    for (const lines of [oldLines, newLines]) lines.pop();
  return [
    ...truncateLines(oldLines.map((line) => `- ${line}`)),
    ...truncateLines(newLines.map((line) => `+ ${line}`)),
  ].map((line) => `  ${line}`);
}

const linesOf = (text: string): string[] => (text === '' ? [] : text.replace(/\n$/, '').split('\n'));

/** Truncates the lines, and appends how many were omitted. */
function truncateLines(lines: readonly string[]): readonly string[] {
  const shownLines = clip(lines.slice(0, toolResultLimits.lines).join('\n'), toolResultLimits.characters).split('\n');
  const omittedCount = lines.length - shownLines.length;
  return omittedCount > 0 ? [...shownLines, `(${omittedCount} more lines)`] : shownLines.slice(0, lines.length);
}

/** Returns the path relative to `cwd` if it is inside `cwd`. */
export function shortPath(path: string, cwd: string): string {
  const relativePath = relative(cwd, path);
  return isAbsolute(path) && relativePath !== '' && !relativePath.startsWith('..') ? relativePath : path;
}

/** Creates a log line that comes from the peer and not from the agent. The `[mesh]` prefix marks it. */
export const meshLogEvent = (text: string): ExecutorEvent => ({ type: 'output', line: `[mesh] ${text}` });

/**
 * Logs why this PC can no longer run the CLI. Returns a `quota` outcome, which means "the agent is unavailable here":
 * the task does not fail, and another PC can take it.
 */
export function declineRun(
  { problem, fixes }: UnusableReason,
  onEvent: (event: ExecutorEvent) => void,
): ExecutorOutcome {
  onEvent(meshLogEvent(problem));
  return { type: 'quota', until: null, why: { code: 'no-executor', fixes: [...fixes] } };
}

export const subscriptionUsageEvent = (
  usedPercent: number,
  resetsAtSeconds: number | null | undefined,
  { minutes, family }: WindowScope,
): ExecutorEvent => ({
  type: 'plan',
  ...(minutes && { minutes }),
  ...(family && { family }),
  usedPercent,
  resetsAt: resetsAtSeconds == null ? null : wallMs(Math.ceil(resetsAtSeconds * 1_000)),
});
