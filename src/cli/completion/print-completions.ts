import type { Command } from 'commander';
import type { Context } from '../context.ts';
import type { Candidate } from './candidate.ts';
import { type CompletionTarget, findCompletionTarget } from './completion-target.ts';
import { pathKindFor, valueCandidates } from './values.ts';

/**
 * Prints the completion candidates for the last word, for the shell scripts in scripts.ts. The first line says which
 * kind of paths the shell should complete itself. Each further line holds a candidate, a tab and a description.
 */
export async function printCompletions(context: Context, program: Command, words: readonly string[]): Promise<void> {
  const target = findCompletionTarget(program, words);
  const isValue = target?.type === 'value';
  const [typed, before] = isValue ? [target.typed, target.before] : [words.at(-1) ?? '', ''];
  const candidates = isValue
    ? await valueCandidates(target.owner, typed, words[0] ?? '', context)
    : commandOrFlagCandidates(target);
  const matches = candidates.filter(({ value }) => value.startsWith(typed));
  const lines = matches.map(({ value, about }) => `${before}${value}\t${about}`);
  context.out([isValue ? pathKindFor(target.owner) : 'none', ...lines].join('\n'));
}

/** Returns the subcommands or flags that are valid at the cursor. */
function commandOrFlagCandidates(target: Exclude<CompletionTarget, { type: 'value' }> | null): readonly Candidate[] {
  if (target === null) return [];
  const { owner } = target;
  const help = owner.createHelp();
  return target.type === 'command'
    ? help.visibleCommands(owner).map((subcommand) => ({ value: subcommand.name(), about: subcommand.description() }))
    : help.visibleOptions(owner).map(({ long, description }) => ({ value: long ?? '', about: description }));
}
