import { quoteIfNeeded } from '../../../base/console-text.ts';
import { inlineCode } from '../../../base/lines.ts';
import { configAddCommand } from '../../../base/user-input/config-command.ts';
import type { TestProblem } from '../../../protocol/causes.ts';
import { findCauseRow } from '../../../protocol/check-causes.ts';

export const hasWayOut = ({ code }: TestProblem): boolean => findCauseRow(code)?.advice !== 'none';

export const allowHostsText = (hosts: readonly string[]): string =>
  `run ${inlineCode(configAddCommand('allowHosts', hosts), 1_000)}`;

export const wayOutText = (repository: string): string =>
  `run ${toInlineCode(`peer doctor --repo ${quoteIfNeeded(repository)} --fix`)}`;

/**
 * Describes why the tests could not pass, as a sentence fragment. `problem.subject` may come from an
 * agent, so it is quoted as inline code.
 */
export function testProblemText(
  problem: TestProblem,
  pcDescription = 'the PC that did the work',
  missingProgram?: string,
): string {
  if (missingProgram === undefined) return describeProblem(problem, pcDescription);
  const program = toInlineCode(missingProgram);
  if (problem.code === 'missing-program')
    return `${toInlineCode(problem.subject)} needs ${program}, which is not on ${pcDescription}`;
  const lack = missingProgram === 'docker' ? 'Docker is not available' : `${program} is missing`;
  return `${describeProblem(problem, pcDescription)}, and the output says that ${lack}`;
}

function describeProblem(problem: TestProblem, pcDescription: string): string {
  const row = findCauseRow(problem.code);
  if (row === undefined) return 'only a later version of issue-mesh can say why';
  return `${row.problem?.(toInlineCode(problem.subject), pcDescription) ?? row.brief}${adviseOnToolchain(problem)}`;
}

function adviseOnToolchain({ code, subject }: TestProblem): string {
  const [tool, version = ''] = subject.split(' ');
  if (code !== 'missing-version' || tool !== 'rust') return '';
  return `: run ${toInlineCode(`rustup toolchain install ${quoteIfNeeded(version)}`)}`;
}

const toInlineCode = (text: string): string => inlineCode(text, 250);
