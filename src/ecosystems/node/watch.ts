/** A test script for people may wait for changes after its tests. `CI=true` stops only the runners that do so unasked. */
import type { Workspace } from './install.ts';
import { createScriptEditor } from './script-editor.ts';
import { type FollowedCommand, listPrograms, type ScriptRun } from './scripts.ts';

const runners: readonly { readonly watches: RegExp; readonly option: string }[] = [
  { watches: /\bng (?:test|t)\b(?!.*--(?:no-watch|watch[= ]false))/, option: '--watch=false' },
  {
    watches: /\b(?:jest|react-scripts test)\b.* --watch(?:All)?(?:=true)?(?: |$)/,
    option: '--watch=false --watchAll=false',
  },
  { watches: /\bvitest\b.* (?:--watch|-w|watch|dev)(?: |$)/, option: '--run' },
  { watches: /\bmocha\b.* (?:--watch|-w)(?: |$)/, option: '--no-watch' },
  { watches: /\bkarma start\b(?!.*--single-?[rR]un)/, option: '--single-run' },
];

/** No later option switches these off, so they must lose their own. */
const watchesByFlag = /^(?:(?:node|tsx) (?=(?:\S+ )*--test(?: |$))|bun test |ava )(?:\S+ )*--watch(?: |$)/;

/** By runner, the words that change nothing with `CI=true`, or only add a field to a report. */
const impliedWords: readonly { readonly runner: RegExp; readonly word: RegExp }[] = [
  { runner: /^vitest(?: |$)/, word: /^--(?:run|no-watch|watch=false)$/ },
  {
    runner: /^(?:jest|(?:react-scripts|craco) test)(?: |$)/,
    word: /^--(?:ci|no-watch(?:All)?|watch(?:All)?=false|testLocationInResults)$/,
  },
];

/** Returns what the program does as part of a test command: with `CI=true`, and ending after one run. */
export function toSingleRunWords(command: FollowedCommand): readonly string[] {
  const line = [...withoutWatchFlag(command.call, command), findOptionFor(command) ?? []].flat();
  const implied = impliedWords.find(({ runner }) => runner.test(line.join(' ')))?.word;
  const words = line[0] === 'vitest' && line[1] === 'run' ? line.toSpliced(1, 1) : line;
  return words.filter((word) => !implied?.test(word));
}

/** Returns the option that makes a program end after one run, if it needs one. */
function findOptionFor({ call, runs }: FollowedCommand): string | undefined {
  if (runs.length > 0 || /^(?:echo|printf)$/.test(call[0] ?? '')) return undefined;
  // A quoted command belongs to another program, which would get the option.
  const line = call.filter((word) => !/\s/.test(word)).join(' ');
  return runners.find(({ watches }) => watches.test(line))?.option;
}

const hasWatchFlag = ({ call }: FollowedCommand): boolean => watchesByFlag.test(call.join(' '));

const withoutWatchFlag = (words: readonly string[], command: FollowedCommand): readonly string[] =>
  hasWatchFlag(command) ? words.filter((word) => word !== '--watch') : words;

export const waitsForChanges = (command: FollowedCommand): boolean =>
  hasWatchFlag(command) || findOptionFor(command) !== undefined;

/** An option for a script reaches only its last command. Returns it if that is the only one that would wait. */
export function findSingleRunOption(run: ScriptRun): string | undefined {
  const last = run.commands.at(-1);
  const watchers = listPrograms(run).filter(waitsForChanges);
  return last && watchers.length === 1 ? findOptionFor(last) : undefined;
}

/**
 * No option reaches a runner behind another script, as in `npm test --workspaces`. So this returns a line with the
 * script's own commands, in which each runner ends after one run. Returns null if no runner would wait.
 */
export async function expandWatchingScript(workspace: Pick<Workspace, 'root' | 'manager'>, start: ScriptRun) {
  const { edits, toLine } = await createScriptEditor(workspace, (command) =>
    waitsForChanges(command)
      ? [...withoutWatchFlag(command.written, command), findOptionFor(command) ?? []].flat()
      : undefined,
  );
  return edits(start) ? toLine(start) : null;
}
