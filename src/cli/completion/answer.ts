import type { Command } from 'commander';
import type { Context } from '../context.ts';
import type { Candidate } from './candidate.ts';
import { type Expected, expectedAt } from './expected.ts';
import { pathsFor, valuesFor } from './values.ts';

/**
 * Prints the candidates for the last word, for the shell scripts in scripts.ts. The first line says which paths the
 * shell adds by itself. Each other line has a candidate, a tab and its description.
 */
export async function printCompletions(context: Context, program: Command, words: readonly string[]): Promise<void> {
  const place = expectedAt(program, words);
  const isValue = place?.type === 'value';
  const [typed, before] = isValue ? [place.typed, place.before] : [words.at(-1) ?? '', ''];
  const candidates = isValue ? await valuesFor(place.of, typed, words[0] ?? '', context) : namesAt(place);
  const fitting = candidates.filter(({ value }) => value.startsWith(typed));
  const lines = fitting.map(({ value, about }) => `${before}${value}\t${about}`);
  context.out([isValue ? pathsFor(place.of) : 'none', ...lines].join('\n'));
}

/** Commands or flags. */
function namesAt(place: Exclude<Expected, { type: 'value' }> | null): readonly Candidate[] {
  if (place === null) return [];
  const { of } = place;
  const help = of.createHelp();
  return place.type === 'command'
    ? help.visibleCommands(of).map((one) => ({ value: one.name(), about: one.description() }))
    : help.visibleOptions(of).map(({ long, description }) => ({ value: long ?? '', about: description }));
}
