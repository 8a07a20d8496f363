import { quoteIfNeeded } from '../../../base/console-text.ts';
import { inlineCode } from '../../../base/lines.ts';
import { configAddCommand } from '../../../base/user-input/config-command.ts';
import type { TestProblem } from '../../../protocol/causes.ts';
import { awaitsAuthorCode } from '../../../protocol/watching/merging.ts';

/** The other problems lie in the change, or pass by themselves. */
export const hasWayOut = ({ code }: TestProblem): boolean =>
  ![
    'removed',
    'no-count',
    'unrun-file',
    'download',
    'unreadable',
    'missing-version',
    'no-browser',
    'browser-libraries',
    'memory-limit',
    'process-limit',
  ].includes(code);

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
  const subject = toInlineCode(problem.subject);
  switch (problem.code) {
    case 'blocked-host':
      return `the sandbox has blocked ${subject} during the checks`;
    case 'local-service':
      return `the sandbox has blocked the local service at ${subject} during the checks`;
    case 'hidden-path':
      return `the sandbox has hidden ${subject} during the checks`;
    case 'missing-program':
      return `${subject} needs a program that is not on ${pcDescription}`;
    case 'missing-version': {
      const [tool, version = ''] = problem.subject.split(' ');
      const advice =
        tool === 'rust' ? `: run ${toInlineCode(`rustup toolchain install ${quoteIfNeeded(version)}`)}` : '';
      return `the repository asks for ${subject}, which is not on ${pcDescription}${advice}`;
    }
    case 'no-route':
      return `${subject} fails without the change too, and connects to an IP address that the sandbox cannot reach`;
    case 'ci-service':
      return `the service ${subject} did not run on ${pcDescription}, and tests fail or may have skipped themselves`;
    case 'test-job':
      return `the job ${subject} runs tests that the project's own command may leave out, and did not pass on ${pcDescription}`;
    case 'no-sandbox':
      return `the steps of \`.peer/checks.yml\` need a sandbox, and ${pcDescription} has none`;
    case 'download':
      return `a download has failed in ${subject}`;
    case 'memory-limit':
      return `the checks need more than ${subject} of memory, even without the change, which ${pcDescription} does not give them (see \`agentLimits\`)`;
    case 'process-limit':
      return `the checks need more than ${subject} processes and threads, even without the change, which ${pcDescription} does not allow (see \`agentLimits\`)`;
    case 'no-browser':
      return `the tests need the browser ${subject}, which is not on ${pcDescription}`;
    case 'browser-libraries':
      return `the browser lacks system libraries on ${pcDescription}, which ${subject} installs`;
    case 'unreadable':
      return `there is a mistake in ${subject}`;
    case 'ci-variable':
      return `the repository's CI sets ${subject}, and ${pcDescription} does not`;
    case 'missing-variable':
      return `the test command of another PC needs the variable ${subject}, which is not set on ${pcDescription} (see \`passEnv\`)`;
    case 'ci-step':
      return `the tests fail without the change too, and may need ${subject}, which did not run on ${pcDescription}`;
    case awaitsAuthorCode:
      return `it waits for another PC to run ${subject}`;
    case 'skipped-tests':
      return `${subject} skips tests on ${pcDescription}, which lacks a file that another PC lends`;
    case 'no-tests':
      return `${subject} ran no test`;
    case 'no-count':
      return `${subject} no longer shows that any test has run`;
    case 'unrun-file':
      return `the checks did not run ${subject}`;
    case 'removed':
      return `${subject} runs fewer tests than without the change`;
    case 'fails-on-base':
      return `${subject} fails without the change too`;
    case 'not-comparable':
      return `${subject} fails without the change too, but the failures cannot be compared`;
    default:
      return 'only a later version of issue-mesh can say why';
  }
}

const toInlineCode = (text: string): string => inlineCode(text, 250);
