import { inlineCode } from '../../base/lines.ts';
import { mayBeDatabase } from '../../base/service-address.ts';
import type { TestProblem } from '../../protocol/causes.ts';

/** Returns the config.json line that fixes the problem, or null if no setting does. */
export function suggestedSettingFor({ code: problemCode, subject }: TestProblem): string | null {
  const list = JSON.stringify([subject]);
  if (problemCode === 'blocked-host' && !mayBeDatabase(subject)) return `"allowHosts": ${list}`;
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
      return mayBeDatabase(problem.subject)
        ? `the checks ask for the service ${subject}: ${serviceFix}`
        : `the sandbox blocks ${subject}: ${fix}`;
    case 'local-service':
      return `the checks ask for a service at ${subject}, and never get the PC's own: ${serviceFix}`;
    case 'hidden-path':
      return `the sandbox hides ${subject}: ${fix}`;
    case 'missing-program':
      return `${subject} needs a program that is not on ${pcDescription}`;
    case 'missing-version':
      return `the repository asks for ${subject}, which is not on ${pcDescription}`;
    case 'no-route':
      return `${subject} fails without the change too: it dials an address to which the sandbox has no route, so try \`--sandbox off\``;
    case 'ci-service':
      return `the service ${subject} did not run on ${pcDescription}, and tests fail or may have skipped themselves`;
    case 'test-job':
      return `the job ${subject} runs tests that the project's own command may leave out, and did not pass on ${pcDescription}`;
    case 'download':
      return `a download has failed in ${subject}`;
    case 'unreadable':
      return `there is a mistake in ${subject}`;
    case 'ci-variable':
      return `the repository's CI sets ${subject}, and ${pcDescription} does not: set it in \`verify\`, or \`lend\` a file that has it`;
    case 'ci-step':
      return `the repository's CI first runs ${subject}, which did not run on ${pcDescription}: do its work in \`setup\``;
    case 'no-tests':
      return `${subject} ran no test`;
    case 'no-count':
      return `${subject} no longer shows that any test has run`;
    case 'unrun-file':
      return `nothing here has run ${subject}`;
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

const serviceFix = 'declare it in `.peer/checks.yml`';

const toInlineCode = (text: string): string => inlineCode(text, 250);
