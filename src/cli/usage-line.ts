import type { CommanderError } from 'commander';
import { sanitizeLine } from '../base/console-text.ts';
import { clip } from '../base/lines.ts';

/** Formats a commander error as a one-line usage message. Pure. */
export function formatUsageError({ code, message }: CommanderError, command: string): string {
  const help = `see \`${`peer ${command}`.trim()} --help\``;
  const text = message.replace(/^error: /, '');
  const groups = patternsByErrorCode[code]?.exec(text)?.groups ?? null;
  if (groups === null) return `${text.trim().replace(/\.$/, '')}: ${help}`;
  const { flags = '', name = '', value = '', expected = '' } = groups;
  // `-c, --capacity <n>` → `--capacity`
  const subject = flags === '' ? argumentLabelOf(name) : (/--[\w-]+/.exec(flags)?.[0] ?? flags);
  switch (code) {
    case 'commander.invalidArgument':
      // `expected` is the error message of a value parser in values.ts.
      return `${subject} '${clip(sanitizeLine(value), 60)}' is not valid: ${expected}`;
    case 'commander.optionMissingArgument':
      return `${subject} needs a value, ${/<.+>/.exec(flags)?.[0] ?? ''}: ${help}`;
    case 'commander.missingArgument':
      return `${subject} is missing: ${help}`;
    default:
      if (command === 'watch' && value.includes('/'))
        return `name the repository with --repo: \`peer watch --repo ${clip(sanitizeLine(value), 60)}\``;
      if (command === 'pause' && /^\d\w*$/.test(value))
        return `give the duration with --for: \`peer pause --for ${clip(value, 60)}\``;
      return `too many arguments (${clip(sanitizeLine(value), 60)}), expected ${expected === '0' ? 'none' : expected}: ${help}`;
  }
}

const patternsByErrorCode: Readonly<Record<string, RegExp>> = {
  'commander.invalidArgument':
    /^(?:option '(?<flags>.+?)' argument|command-argument value) '(?<value>.*?)' is invalid(?: for argument '(?<name>\w+)')?\. (?<expected>.+)$/s,
  'commander.optionMissingArgument': /^option '(?<flags>.+)' argument missing$/,
  'commander.missingArgument': /^missing required argument '(?<name>\w+)'$/,
  'commander.excessArguments': /Expected (?<expected>\d+) arguments? but got \d+: (?<value>.+)\.$/s,
};

/** Display names of positional arguments in error messages. */
const argumentLabels: Readonly<Record<string, string>> = { id: 'the task id', text: 'the answer' };
const argumentLabelOf = (argument: string): string => argumentLabels[argument] ?? argument;
