import { isAbsolute, relative } from 'node:path';
import { clip } from '../../../base/lines.ts';
import { wallMs } from '../../../protocol/values/ids.ts';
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
  return shortened(text.trimEnd().split('\n')).map((line) => `  ${line}`);
}

/** An edit as its changed lines, for the log. */
export function editLines(before: string, after: string): readonly string[] {
  const [old, fresh] = [linesOf(before), linesOf(after)];
  // Tools need some lines around the change to find its place.
  while (old.length > 0 && old[0] === fresh[0]) for (const lines of [old, fresh]) lines.shift();
  while (old.length > 0 && old.at(-1) === fresh.at(-1)) for (const lines of [old, fresh]) lines.pop();
  return [...shortened(old.map((line) => `- ${line}`)), ...shortened(fresh.map((line) => `+ ${line}`))].map(
    (line) => `  ${line}`,
  );
}

const linesOf = (text: string): string[] => (text === '' ? [] : text.replace(/\n$/, '').split('\n'));

/** Says how much is left out. */
function shortened(lines: readonly string[]): readonly string[] {
  const shown = clip(lines.slice(0, mostResult.lines).join('\n'), mostResult.characters).split('\n');
  const left = lines.length - shown.length;
  return left > 0 ? [...shown, `(${left} more lines)`] : shown.slice(0, lines.length);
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

export const planUsed = (usedPercent: number, resetsAtS?: number | null): ExecutorEvent => ({
  type: 'plan',
  usedPercent,
  resetsAt: resetsAtS == null ? null : wallMs(Math.ceil(resetsAtS * 1_000)),
});
