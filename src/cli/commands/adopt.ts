import type { Command } from 'commander';
import { sanitizeLine } from '../../base/console-text.ts';
import { type CliError, failedError, usageError } from '../../base/exit.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { stallText } from '../../view/text/cause-text.ts';
import { referenceOf, taskName } from '../../view/text/task-name.ts';
import { hasLostMajority, isEnded } from '../../view/text/task-text.ts';
import { type Context, clientOf } from '../context.ts';
import { applyRepoOption, repoOption } from '../forge/repo-option.ts';
import { resolveTaskToChange } from '../forge/resolve-task-argument.ts';
import { parseTaskReference, taskArgumentHelp } from '../option-parsers.ts';
import { print } from '../output/print.ts';
import { withProgress } from '../output/progress.ts';

interface Flags {
  readonly yes?: boolean;
  readonly json?: boolean;
}

export function addAdoptCommand(program: Command, context: Context): void {
  program
    .command('adopt')
    .description('continue a task without the PCs that store it, if no PC takes it over by itself')
    .argument('<id>', taskArgumentHelp, parseTaskReference)
    .option(...repoOption)
    .hook('preAction', applyRepoOption(context))
    .option('--yes', 'do not ask for confirmation')
    .option('--json', 'as JSON')
    .addHelpText('after', '\nExamples:\n  peer adopt 3f9a\n  peer adopt 3f9a --yes')
    .action(async (id: string, flags: Flags) => {
      const client = clientOf(context);
      const task = await client.task(await resolveTaskToChange(context, client, id));
      const shortId = shortTaskId(task.id);
      if (isEnded(task)) throw alreadyEndedError(shortId);
      const warning = adoptionWarning(task);
      if (warning === null) throw adoptionNotNeededError(shortId);
      if (flags.yes !== true) await confirmOrThrow(context, warning);
      const reply = await withProgress(
        context,
        'waiting for the PCs that store the task',
        client.call('adopt', { id: task.id }),
      );
      switch (reply.type) {
        case 'adopted': {
          const { id, title, cancelPending } = task;
          const text = `adopted ${taskName(task)}${cancelPending ? ' and withdrew its pending cancellation' : ''}: see \`peer task ${referenceOf(task)}\``;
          return print<'adopt'>(context, flags.json, { id, title, result: 'adopted', givenUp: reply.givenUp }, text);
        }
        case 'refused':
          throw failedError(`${shortId} could not be adopted: ${reply.reason}`);
        case 'has-quorum':
          throw adoptionNotNeededError(shortId);
        case 'ended':
        case 'unknown-task':
          throw alreadyEndedError(shortId);
      }
    });
}

/**
 * Returns the warning that the user must confirm before adopting the task. An adopted task continues without its
 * unreachable electors (the PCs that store it). Returns null if most electors are reachable, so that no adoption is
 * needed.
 */
function adoptionWarning(task: TaskJson): string | null {
  if (!hasLostMajority(task)) return null;
  const { electors, cancelPending } = task;
  const unreachableElectors = electors.filter(({ reachable }) => !reachable);
  const stall = { type: 'unreachable', unreachable: unreachableElectors.length, electors: electors.length } as const;
  const names = unreachableElectors.map(({ name }) => sanitizeLine(name)).join(', ');
  return (
    `${stallText(stall, null)}. The task will continue without ${names}.\n` +
    'If an unreachable PC is still running, it may also work on the task until it reconnects. Only one pull request will be opened.' +
    (cancelPending ? '\nThe pending cancellation of this task will be withdrawn.' : '')
  );
}

async function confirmOrThrow(context: Context, warning: string): Promise<void> {
  if (context.ask === null) throw usageError(`${warning.replaceAll('\n', ' ')} Add --yes to continue`);
  context.err(warning);
  const answer = await context.ask('Continue? [y/N] ');
  if (!/^y(es)?$/i.test(answer.trim())) throw failedError('nothing was changed');
}

const alreadyEndedError = (shortId: string): CliError =>
  failedError(`${shortId} has already ended. For details, run \`peer task ${shortId}\`.`);
const adoptionNotNeededError = (shortId: string): CliError =>
  failedError(
    `${shortId} does not need to be adopted: most of the PCs that store it are reachable, so the task continues automatically`,
  );
