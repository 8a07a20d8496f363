import { badFinding, type Check, goodFinding, warningFinding } from '../../daemon/checks/finding.ts';
import type { DryRunResult } from '../../project/dry-run.ts';
import type { ProjectCommand } from '../../project/ecosystems/ecosystem.ts';
import type { CommandFailure } from '../../project/shell/shell.ts';
import { commandNotFoundCode } from '../../project/testing/judge.ts';
import type { Obstacle } from '../../protocol/causes.ts';
import { settingThatFixes, testProblemText } from '../../view/test-problem-text.ts';

/**
 * Derives the summary checks of a rehearsal (a dry run of a repository's setup and tests), and the config.json lines
 * that would fix its failures. The per-command checks are made elsewhere.
 */
export function summarizeRehearsal(
  rehearsal: DryRunResult,
  repository: string,
): { readonly checks: readonly Check[]; readonly settings: readonly string[] } {
  const { lent, steps, results, suspect } = rehearsal;
  const outcomes = [...steps, ...(results ?? [])];
  const failures = [...new Set(outcomes.flatMap((outcome) => (outcome.type === 'failed' ? [outcome.failure] : [])))];
  const obstacles = failures.map((failure) => obstacleOf(failure) ?? failure.suspectedObstacle ?? suspect);
  const causes = new Set(obstacles.flatMap((obstacle) => (obstacle === null ? [] : [causeText(obstacle)])));
  const hasNoTests = results !== null && failures.length === 0 && results.every(({ type }) => type === 'no-tests');
  const checks: readonly Check[] = [
    ...lent.missing.map(({ path, why }) => ({ name: 'lend', ...warningFinding(`${path} is not lent: ${why}`) })),
    ...steps.flatMap(({ type, command }) =>
      type === 'lacks-program' ? [{ name: 'install', ...warningFinding(missingExecutableText(command)) }] : [],
    ),
    ...(results ?? []).flatMap(({ type, suite }) =>
      type === 'lacks-program' ? [{ name: 'test', ...badFinding(missingExecutableText(suite)) }] : [],
    ),
    ...steps
      .flatMap((step) =>
        step.type === 'failed' ? [{ name: 'setup', ...badFinding('it has failed, so no tests ran') }] : [],
      )
      .slice(0, 1),
    ...[...causes].map((cause) => ({ name: 'cause', ...badFinding(cause) })),
    ...(results === null ? [{ name: 'test', ...goodFinding('switched off in config.json') }] : []),
    ...(hasNoTests ? [{ name: 'test', ...warningFinding('none were found, so no change can be verified') }] : []),
  ];
  const customCommandSetting = (setting: string): string =>
    `"${setting}": { ${JSON.stringify(repository)}: "YOUR COMMAND" }`;
  const unexplained = failures.filter((_, index) => obstacles[index] === null);
  const settings = [
    ...obstacles.flatMap((obstacle) => (obstacle && settingThatFixes(obstacle)) ?? []),
    ...unexplained.map(({ stage }) => customCommandSetting(stage === 'install' ? 'setup' : 'verify')),
    ...(hasNoTests ? [customCommandSetting('verify')] : []),
  ];
  return { checks, settings: [...new Set(settings)] };
}

const obstacleOf = ({ obstacle, code, command }: CommandFailure): Obstacle | null =>
  obstacle ?? (code === commandNotFoundCode ? { code: 'missing-program', subject: command } : null);

const causeText = (obstacle: Obstacle): string => testProblemText(obstacle, 'this PC');

const missingExecutableText = ({ name, program }: ProjectCommand): string =>
  `\`${name}\` needs \`${program}\`, which is not on this PC`;
