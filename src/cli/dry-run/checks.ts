import { badFinding, type Check, goodFinding, warningFinding } from '../../daemon/checks/finding.ts';
import type { DryRunResult } from '../../project/dry-run.ts';
import type { ProjectCommand } from '../../project/ecosystems/ecosystem.ts';
import type { CommandFailure } from '../../project/shell/shell.ts';
import { commandNotFoundCode } from '../../project/testing/compute-verdict.ts';
import type { Obstacle } from '../../protocol/causes.ts';
import { suggestedSettingFor, testProblemText } from '../../view/test-problem-text.ts';

/**
 * Summarizes a dry run of a repository's setup and tests. Returns the overall checks for `peer doctor`, and the
 * config.json lines that would fix the failures.
 */
export function summarizeDryRun(
  dryRunResult: DryRunResult,
  repository: string,
): { readonly checks: readonly Check[]; readonly settings: readonly string[] } {
  const { lendResult, setupSteps, suiteResults, suspectedObstacle } = dryRunResult;
  const outcomes = [...setupSteps, ...(suiteResults ?? [])];
  const failures = [...new Set(outcomes.flatMap((outcome) => (outcome.type === 'failed' ? [outcome.failure] : [])))];
  const obstacles = failures.map(
    (failure) => confirmedObstacleOf(failure) ?? failure.suspectedObstacle ?? suspectedObstacle,
  );
  const causes = new Set(obstacles.flatMap((obstacle) => (obstacle === null ? [] : [causeText(obstacle)])));
  const hasNoTests =
    suiteResults !== null && failures.length === 0 && suiteResults.every(({ type }) => type === 'no-tests');
  const checks: readonly Check[] = [
    ...lendResult.missing.map(({ path, why }) => ({ name: 'lend', ...warningFinding(`${path} is not lent: ${why}`) })),
    ...setupSteps.flatMap(({ type, command }) =>
      type === 'lacks-program' ? [{ name: 'install', ...warningFinding(missingExecutableText(command)) }] : [],
    ),
    ...(suiteResults ?? []).flatMap(({ type, suite }) =>
      type === 'lacks-program' ? [{ name: 'test', ...badFinding(missingExecutableText(suite)) }] : [],
    ),
    ...setupSteps
      .flatMap((step) =>
        step.type === 'failed' ? [{ name: 'setup', ...badFinding('it has failed, so no tests ran') }] : [],
      )
      .slice(0, 1),
    ...[...causes].map((cause) => ({ name: 'cause', ...badFinding(cause) })),
    ...(suiteResults === null ? [{ name: 'test', ...goodFinding('switched off in config.json') }] : []),
    ...(hasNoTests ? [{ name: 'test', ...warningFinding('none were found, so no change can be verified') }] : []),
  ];
  const customCommandSetting = (setting: string): string =>
    `"${setting}": { ${JSON.stringify(repository)}: "YOUR COMMAND" }`;
  const unexplainedFailures = failures.filter((_, index) => obstacles[index] === null);
  const suggestedSettings = [
    ...obstacles.flatMap((obstacle) => (obstacle && suggestedSettingFor(obstacle)) ?? []),
    ...unexplainedFailures.map(({ stage }) => customCommandSetting(stage === 'install' ? 'setup' : 'verify')),
    ...(hasNoTests ? [customCommandSetting('verify')] : []),
  ];
  return { checks, settings: [...new Set(suggestedSettings)] };
}

/**
 * Returns the obstacle that made a command fail: a problem with this PC, such as a missing executable. Null if none is
 * known.
 */
const confirmedObstacleOf = ({ obstacle, exitCode, command }: CommandFailure): Obstacle | null =>
  obstacle ?? (exitCode === commandNotFoundCode ? { code: 'missing-program', subject: command } : null);

const causeText = (obstacle: Obstacle): string => testProblemText(obstacle, 'this PC');

const missingExecutableText = ({ name, program }: ProjectCommand): string =>
  `\`${name}\` needs \`${program}\`, which is not on this PC`;
