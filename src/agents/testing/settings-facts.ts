/** What a verdict records about the settings that it was made with, because they differ between PCs. */
import { toComparableCommand } from '../../base/secrets/commands.ts';
import type { Verdict } from '../../project/judge/verdict.ts';
import { checkIdOf } from '../../protocol/task/findings.ts';
import { settingsOf, testCommandsFor, type WorkingCopyContext } from './working-copies.ts';

export function describeSettings({ checks }: Verdict, context: WorkingCopyContext): Partial<Verdict> {
  const { borrowedCommands = [], unlentFiles = [] } = settingsOf(context);
  const testCommands = testCommandsFor(context);
  const borrowedChecks = borrowedCommands.map(({ command, ...author }) => ({
    name: command,
    id: checkIdOf(toComparableCommand(command)),
    ...author,
  }));
  const mayLackFiles = checks.some(
    ({ result, skippedCount = 0 }) =>
      skippedCount > 0 || ['failed', 'fails-on-base', 'not-comparable'].includes(result),
  );
  return {
    ...(context.pcName !== null && { pcName: context.pcName }),
    ...(testCommands && { testCommands }),
    ...(borrowedChecks.length > 0 && { borrowedChecks }),
    ...(mayLackFiles && unlentFiles.length > 0 && { unlentFiles }),
  };
}
