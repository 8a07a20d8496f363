import type { Argument, Command, Option } from 'commander';

/** What can be completed at the cursor. `owner` is the command, argument or option that the completion belongs to. */
export type CompletionTarget =
  | { readonly type: 'command' | 'flag'; readonly owner: Command }
  /** `typed` is the value so far. `before` is the part of the word before the value, such as `--priority=`. */
  | { readonly type: 'value'; readonly owner: Argument | Option; readonly typed: string; readonly before: string };

/**
 * Determines what the last word is: a subcommand, a flag or a value. `words` is the command line after `peer`. Pure.
 */
export function findCompletionTarget(program: Command, words: readonly string[]): CompletionTarget | null {
  let command = program;
  let positionalCount = 0;
  let option: Option | null = null;
  let takesFlags = true;
  for (const word of words.slice(0, -1)) {
    if (option !== null) {
      // bash passes `--priority=low` as three words.
      if (word !== '=') option = null;
    } else if (takesFlags && word.startsWith('-')) {
      takesFlags = word !== '--';
      option = findValueOption(command, word);
    } else {
      const subcommand =
        positionalCount === 0 ? command.commands.find((candidate) => candidate.name() === word) : undefined;
      if (subcommand === undefined) positionalCount += 1;
      else command = subcommand;
    }
  }
  const typed = words.at(-1) ?? '';
  if (option !== null) return { type: 'value', owner: option, typed, before: '' };
  if (takesFlags && typed.startsWith('-')) return findFlagTarget(command, typed);
  if (command.commands.length > 0) return positionalCount === 0 ? { type: 'command', owner: command } : null;
  const argument = argumentAt(command, positionalCount);
  if (argument !== null) return { type: 'value', owner: argument, typed, before: '' };
  return takesFlags && typed === '' ? { type: 'flag', owner: command } : null;
}

/** Returns the option for `flag` if it requires a value, otherwise null. */
const findValueOption = (command: Command, flag: string): Option | null =>
  command.options.find(({ long, short, required }) => required && (flag === long || flag === short)) ?? null;

function findFlagTarget(command: Command, typed: string): CompletionTarget | null {
  const [, before = '', value = ''] = /^(--[^=]+=)(.*)$/s.exec(typed) ?? [];
  if (before === '') return { type: 'flag', owner: command };
  const owner = findValueOption(command, before.slice(0, -1));
  return owner && { type: 'value', owner, typed: value, before };
}

function argumentAt({ registeredArguments: declaredArguments }: Command, index: number): Argument | null {
  const lastArgument = declaredArguments.at(-1);
  return declaredArguments[index] ?? (lastArgument?.variadic === true ? lastArgument : null);
}
