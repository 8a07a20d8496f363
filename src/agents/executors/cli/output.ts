import { isAbsolute, relative } from 'node:path';
import { clip } from '../../../base/lines.ts';
import type { OutputStream } from '../../../sandbox/processes/supervised.ts';
import type { ExecutorEvent, ExecutorOutcome, Unusable } from '../executor.ts';

export const maxProgress = 300;
const maxLogged = 64 * 1024;
const maxDetail = 500;
/** Limits for a tool's result in the log: enough to see how it went. The session contains more. */
const mostResult = { lines: 40, characters: 4_000 } as const;

export const output = (line: string, stream: OutputStream): ExecutorEvent => ({
  type: 'output',
  line: clip(line, maxLogged),
  stream,
});

export const progress = (text: string): readonly ExecutorEvent[] => (text === '' ? [] : [{ type: 'progress', text }]);

export const denied = (tool: string, detail: string): ExecutorEvent => ({
  type: 'denied',
  tool,
  detail: clip(detail, maxDetail),
});

/** The result of a tool, for the log. */
export function resultLines(text: string): readonly string[] {
  const lines = clip(text, mostResult.characters).trimEnd().split('\n');
  const left = lines.length - mostResult.lines;
  const shown = lines.slice(0, mostResult.lines).map((line) => `  ${line}`);
  return left > 0 ? [...shown, `  (${left} more lines)`] : shown;
}

/** Relative to the agent's folder, if the path is in it. */
export function shortPath(path: string, cwd: string): string {
  const within = relative(cwd, path);
  return isAbsolute(path) && within !== '' && !within.startsWith('..') ? within : path;
}

/** What the peer says in the agent's log. */
export const noted = (text: string): ExecutorEvent => ({ type: 'output', line: `[mesh] ${text}`, stream: 'stderr' });

/** This PC can no longer run the CLI. The agent has not failed, so another PC takes the task. */
export function declined({ problem, fixes }: Unusable, onEvent: (event: ExecutorEvent) => void): ExecutorOutcome {
  onEvent(noted(problem));
  return { type: 'quota', until: null, why: { code: 'no-executor', fixes: [...fixes] } };
}
