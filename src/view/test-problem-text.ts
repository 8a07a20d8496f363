import { inlineCode } from '../base/lines.ts';
import type { TestProblem } from '../protocol/causes.ts';

/** A host without a domain, such as `db`, is known only in a network of containers. */
const isContainerName = (host: string): boolean => /^(?!localhost\b)[\w-]+(?::\d+)?$/.test(host);

/** Returns the config.json line that fixes the problem, or null if no setting does. */
export function suggestedSettingFor({ code: problemCode, subject }: TestProblem): string | null {
  const list = JSON.stringify([subject]);
  if (problemCode === 'blocked-host' && isContainerName(subject)) return null;
  if (problemCode === 'blocked-host' || problemCode === 'local-service') return `"allowHosts": ${list}`;
  return problemCode === 'hidden-path' ? `"allowPaths": ${list}` : null;
}

/**
 * Describes why the tests could not pass, and the fix, as a sentence fragment. `problem.subject` may come from an
 * agent, so it is quoted as inline code.
 */
export function testProblemText(problem: TestProblem, pcDescription = 'the PC that did the work'): string {
  const subject = toInlineCode(problem.subject);
  const fix = `add ${toInlineCode(suggestedSettingFor(problem) ?? '')} to config.json`;
  switch (problem.code) {
    case 'blocked-host':
      return isContainerName(problem.subject)
        ? `the checks ask for the container ${subject}: ${serviceFix}, and point them to localhost`
        : `the sandbox blocks ${subject}: ${fix}`;
    case 'local-service':
      return `the sandbox hides the service at ${subject}: ${fix}`;
    case 'hidden-path':
      return `the sandbox hides ${subject}: ${fix}`;
    case 'missing-program':
      return `${subject} needs a program that is not on ${pcDescription}`;
    case 'missing-version':
      return `the repository asks for ${subject}, which is not on ${pcDescription}`;
    case 'no-route':
      return `${subject} fails without the change too: it dials an address to which the sandbox has no route, so try \`--sandbox off\``;
    case 'ci-service':
      return `the repository's CI provides the service ${subject}, and ${pcDescription} does not: ${serviceFix}`;
    case 'ci-variable':
      return `the repository's CI sets ${subject}, and ${pcDescription} does not: set it in \`verify\`, or \`lend\` a file that has it`;
    case 'ci-step':
      return `the repository's CI first runs ${subject}, which did not run on ${pcDescription}: do its work in \`setup\``;
    case 'no-tests':
      return `${subject} ran no test`;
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

const serviceFix = 'start it in `setup`, or run it on the PC and add its port to `allowHosts`';

const toInlineCode = (text: string): string => inlineCode(text, 250);
