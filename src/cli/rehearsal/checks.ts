import { bad, type Check, good, warning } from '../../daemon/checks/finding.ts';
import { settingAgainst, testProblemText } from '../../facts/test-problem-text.ts';
import type { ProjectCommand } from '../../project/ecosystems/ecosystem.ts';
import type { Rehearsal } from '../../project/rehearsal.ts';
import type { Failure } from '../../project/shell/shell.ts';
import { notFound } from '../../project/testing/judge.ts';
import type { Obstacle } from '../../protocol/causes.ts';

/** What a rehearsal has found besides the commands that ran, and the lines for config.json that would help. */
export function conclusionsOf(
  rehearsal: Rehearsal,
  repository: string,
): { readonly checks: readonly Check[]; readonly settings: readonly string[] } {
  const { lent, steps, results, suspect } = rehearsal;
  const all = [...steps, ...(results ?? [])];
  const failures = [...new Set(all.flatMap((one) => (one.type === 'failed' ? [one.failure] : [])))];
  const obstacles = failures.map((failure) => obstacleOf(failure) ?? failure.suspect ?? suspect);
  const causes = new Set(obstacles.flatMap((obstacle) => (obstacle === null ? [] : [causeText(obstacle)])));
  const hasNoTests = results !== null && failures.length === 0 && results.every(({ type }) => type === 'no-tests');
  const checks: readonly Check[] = [
    ...lent.missing.map(({ path, why }) => ({ name: 'lend', ...warning(`${path} is not lent: ${why}`) })),
    ...steps.flatMap(({ type, command }) =>
      type === 'lacks-program' ? [{ name: 'install', ...warning(lacksText(command)) }] : [],
    ),
    ...(results ?? []).flatMap(({ type, suite }) =>
      type === 'lacks-program' ? [{ name: 'test', ...bad(lacksText(suite)) }] : [],
    ),
    ...steps
      .flatMap((step) => (step.type === 'failed' ? [{ name: 'setup', ...bad('it has failed, so no tests ran') }] : []))
      .slice(0, 1),
    ...[...causes].map((cause) => ({ name: 'cause', ...bad(cause) })),
    ...(results === null ? [{ name: 'test', ...good('switched off in config.json') }] : []),
    ...(hasNoTests ? [{ name: 'test', ...warning('none were found, so no change can be verified') }] : []),
  ];
  const ownCommand = (setting: string): string => `"${setting}": { ${JSON.stringify(repository)}: "YOUR COMMAND" }`;
  const unexplained = failures.filter((_, index) => obstacles[index] === null);
  const settings = [
    ...obstacles.flatMap((obstacle) => (obstacle && settingAgainst(obstacle)) ?? []),
    ...unexplained.map(({ stage }) => ownCommand(stage === 'install' ? 'setup' : 'verify')),
    ...(hasNoTests ? [ownCommand('verify')] : []),
  ];
  return { checks, settings: [...new Set(settings)] };
}

const obstacleOf = ({ obstacle, code, command }: Failure): Obstacle | null =>
  obstacle ?? (code === notFound ? { code: 'missing-program', subject: command } : null);

const causeText = (obstacle: Obstacle): string => testProblemText(obstacle, 'this PC');

const lacksText = ({ name, program }: ProjectCommand): string =>
  `\`${name}\` needs \`${program}\`, which is not on this PC`;
