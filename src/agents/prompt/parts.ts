/** What an agent is told about plans with parts, and how its plan is read. */
import { stripInvisible } from '../../forge/text/invisible.ts';
import { parseParts } from '../../protocol/parts/sections.ts';
import type { TaskBody } from '../../protocol/record.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { answerPrefix } from './last-message.ts';

const planPrefix = 'PLAN:';

const prefixPattern = /^[#* ]*PLAN:\**\s*/;

/** Returns the plan that an agent proposes at the start of its last message, or null. */
export const parseProposal = (message: string | null): string | null =>
  message !== null && prefixPattern.test(message) ? message.replace(prefixPattern, '') : null;

/** A program's output begins with its progress, so its plan starts at the first line with the prefix. */
export function findProposalIn(output: string): string | null {
  const lines = output.split('\n');
  const start = lines.findIndex((line) => prefixPattern.test(line));
  return start < 0 ? null : parseProposal(lines.slice(start).join('\n'));
}

/** Whether the plan has sections that are meant as parts, with or without mistakes. */
export const hasPartSections = (plan: string): boolean =>
  Object.values(parseParts(plan)).some(({ length }) => length > 0);

/** Returns the plan as a person will see it. `problem` says why they must not, and `prompt` asks the agent to fix that. */
export function checkPlan(text: string, mayHaveParts: boolean, isProposal: boolean) {
  const plan = stripInvisible(text).toWellFormed();
  const mistakes = mayHaveParts ? parseParts(plan).mistakes.slice(0, 10) : [];
  const again = isProposal ? `\nWrite your whole plan again, and begin with \`${planPrefix}\`.` : '';
  if (plan.length > Limits.plan)
    return {
      plan,
      problem: `the plan has over ${Limits.plan} characters`,
      prompt: `Your plan is too long: shorten it.${again}`,
    };
  if (mistakes.length === 0) return { plan, problem: null, prompt: '' };
  const prompt = `Correct the parts of your plan:\n${mistakes.map((mistake) => `- ${mistake}\n`).join('')}${again}`;
  return { plan, problem: `the parts of the plan are wrong: ${mistakes.join(' ')}`, prompt };
}

const partsFormat = `Other agents build the parts side by side, one pull request each, once a person has approved the plan. Each part must pass the tests and be fit to merge alone. Parts that run at once should change different files, so spell out what they share, such as a route or a schema. Write 2 to ${Limits.parts} sections like this one. \`Specialty\` is backend, frontend, testing, devops or general. \`After\` names the parts that must be merged first. Both lines are optional.
  \`\`\`
  ## Part 3: TITLE
  Specialty: backend
  After: 1, 2

  What to change, where, and how to test it.
  \`\`\``;

const ruleStart = 'One pull request is the rule. Only if the issue asks for several, or is too large for one review,';

/** For an agent that is to do the work. */
export const proposalRule = `${ruleStart} change nothing, and begin your last message with \`${planPrefix}\` and a plan in parts. ${partsFormat}`;

/** For an agent that is to present a plan. */
export const partsRule = `${ruleStart} split your plan into parts. ${partsFormat}`;

/** Says what the task is within an issue that is built in parts. Null for other tasks. */
export function formatRole({ part, afterParts, source }: TaskBody): string | null {
  if (part !== undefined)
    return `This is part ${part.number} of the approved plan for issue #${part.parent}. Other agents build the other parts, some at this moment. Build only this one, keep to what the plan says that they share, and leave it fit to merge alone.`;
  if (!afterParts || source.type !== 'issue' || source.continues !== undefined) return null;
  return `Other agents have built this issue in parts, and your clone has their work. Compare it with the issue, and try whether the parts work together. If something that the issue asks for is missing or broken, fix only that. Otherwise change nothing, begin your last message with \`${answerPrefix}\`, and say what you have checked: that closes the issue. Do not plan again.`;
}
