import type { Command } from 'commander';
import { formatCliNames } from '../../base/agents/profiles.ts';
import {
  createChoiceParser,
  createTextParser,
  parseDurationOption,
  parseSpecialties,
  parseUsdOption,
} from '../../peer/home/settings/flag-parsers.ts';
import { defaultBudgetUsd } from '../../protocol/task/budget.ts';
import { Priorities } from '../../protocol/values/names.ts';
import type { Context } from '../context.ts';
import { exitCodeHelp, followOption } from '../follow/help.ts';
import {
  collectRepeated,
  parseCommaList,
  parseModelName,
  parseSubfolderOption,
  withOption,
} from '../option-parsers.ts';
import type { SubmitFlags } from '../submit-flags.ts';

/** Only a priority that the user has typed overrides the issue's labels, or changes a waiting task. */
function dropDefaultPriority(command: Command): void {
  if (command.getOptionValueSource('priority') === 'default') command.setOptionValue('priority', undefined);
}

/** The headings in the help, under which `submit` and `run` also list options of their own. */
export const taskOptionGroups = { work: 'What to work on:', agent: 'The agent:', output: 'Output:' } as const;

/** Adds the arguments and options that `submit` and `run` share. */
export const addTaskOptions = (command: Command): Command =>
  command
    .argument('[issues...]', 'issues on GitHub or Gitea: 7, acme/widgets#7 or a URL; each becomes a task')
    .optionsGroup(taskOptionGroups.work)
    .option('--issue <n|url>', 'same as the argument; may be repeated', collectRepeated)
    .option('--prompt <text>', 'what to do, or - for standard input; may be repeated', collectRepeated)
    .option('--file <path>', 'a text file with the prompt, or -; may be repeated', collectRepeated)
    .option('--repo <repository>', "owner/name, a URL or a path (default: the current clone's origin)")
    .option(
      '--base <branch>',
      "the branch to start from (default: the repository's default branch)",
      createTextParser(250),
    )
    .option('--path <dir>', 'the folder to work in, for monorepos; --verify runs there too', parseSubfolderOption)
    .option('--plan', 'let the agent write a plan first; the work starts after `peer answer --approve`')
    .option('--again', 'start a new task even if the issue is closed or its task has ended')
    .optionsGroup(taskOptionGroups.agent)
    .option(
      '--model <name>',
      "the agent's model, such as opus (default: chosen by the PC that does the work)",
      parseModelName,
    )
    .option('--budget-usd <amount>', 'the cost limit in US dollars for all attempts together', parseUsdOption)
    .option(
      '--timeout <duration>',
      "the agent's time limit for each attempt, not counting the checks (default: 60m)",
      parseDurationOption,
    )
    .option(
      '--priority <which>',
      `${Priorities.join(', ')}; without it, a label such as "priority: high" counts`,
      createChoiceParser(Priorities),
      'normal',
    )
    .option(...withOption)
    .option('--all-comments', 'let the agent read comments by people without write access, too')
    .optionsGroup('Tests and the pull request:')
    .option(
      '--verify <cmd>',
      "the test command; if it fails, the pull request is a draft (default: the repository's tests)",
      createTextParser(2_000),
    )
    .option('--label <name>', 'labels for the pull request, separated by commas; may be repeated', parseCommaList)
    .option('--allow-workflows', 'also publish changes to CI workflows; CI runs them before anyone reviews them')
    .hook('preAction', dropDefaultPriority);

export function addSubmitCommand(program: Command, context: Context): void {
  addTaskOptions(program.command('submit').description('submit issues or a prompt, and print the ids of the tasks'))
    .optionsGroup(taskOptionGroups.work)
    .option('--here', 'continue the work in this clone: send its unpushed commits, changes and new files')
    .option(
      '--session [id]',
      `with --here, also send a ${formatCliNames('or')} conversation (default: the last one here)`,
    )
    .optionsGroup(taskOptionGroups.agent)
    .option('--requires <list>', 'run the task only on a PC that has all these specialties', parseSpecialties)
    .optionsGroup(taskOptionGroups.output)
    .option(...followOption)
    .option('--json', 'print JSON; with --follow, one event per line, and the task on the last line')
    .helpOption(true)
    .addHelpText(
      'after',
      `
Examples:
  peer submit 7 8                      # in a clone of the repository
  peer submit acme/widgets#7 --follow
  peer submit https://github.com/acme/widgets/issues/7
  peer submit --prompt 'Fix the typo in the README' --repo ./my-repository
  peer submit --file task.md --requires backend,testing --timeout 30m
  peer submit --here --prompt 'Finish the parser'
  peer submit 7 --here --session
  git log -1 | peer submit --prompt -

A task gets up to three attempts, each on a different PC if one is free. An
attempt also fails if the agent runs out of time, or prints nothing for 10
minutes. If the agent changes nothing and says why, you get its answer instead
of another attempt. With an API key, all attempts together can cost up to $${defaultBudgetUsd}.
To change that limit, use --budget-usd.

To open a pull request, the peer that does the work needs GitHub credentials.
Set GITHUB_TOKEN or GH_TOKEN before you start the peer, or run \`gh auth login\`.

${exitCodeHelp('peer submit 7 --follow')}`,
    )
    .action(async (issues: readonly string[], flags: SubmitFlags) => {
      const { submit } = await import('../submit.ts');
      await submit(context, mergePositionalArguments(issues, flags));
    });
}

/**
 * Merges the positional arguments into the flags. `-` becomes `--prompt -`, and any other argument becomes `--issue`.
 */
export function mergePositionalArguments(issues: readonly string[], flags: SubmitFlags): SubmitFlags {
  const { issue = [], prompt = [] } = flags;
  const allIssues = [...issue, ...issues.filter((argument) => argument !== '-')];
  const allPrompts = [...prompt, ...issues.filter((argument) => argument === '-')];
  return {
    ...flags,
    ...(allIssues.length > 0 && { issue: allIssues }),
    ...(allPrompts.length > 0 && { prompt: allPrompts }),
  };
}
