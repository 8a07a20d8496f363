import { oneLine } from '../base/lines.ts';
import type { TestProblem } from '../protocol/causes.ts';

/** The line for config.json that removes the problem; null if no setting does. */
export function settingAgainst({ code, subject }: TestProblem): string | null {
  const list = JSON.stringify([subject]);
  if (code === 'blocked-host' || code === 'local-service') return `"allowHosts": ${list}`;
  return code === 'hidden-path' ? `"allowPaths": ${list}` : null;
}

/** What happened and how to fix it, as a part of a sentence. The subject may come from an agent, so it stands in code. */
export function testProblemText(problem: TestProblem, pc = 'the PC that did the work'): string {
  const subject = code(problem.subject);
  const fix = `add ${code(settingAgainst(problem) ?? '')} to config.json`;
  switch (problem.code) {
    case 'blocked-host':
      return `the sandbox blocks ${subject}: ${fix}`;
    case 'local-service':
      return `the sandbox hides the service at ${subject}: ${fix}`;
    case 'hidden-path':
      return `the sandbox hides ${subject}: ${fix}`;
    case 'missing-program':
      return `${subject} needs a program that is not on ${pc}`;
    case 'missing-version':
      return `the repository asks for ${subject}, which is not on ${pc}`;
    case 'fails-on-base':
      return `${subject} fails without the change too`;
    case 'not-comparable':
      return `${subject} fails without the change too, but the failures cannot be compared`;
    default:
      return 'only a later version of issue-mesh can say why';
  }
}

const code = (text: string): string => `\`${oneLine(text, 250).replaceAll('`', "'")}\``;
