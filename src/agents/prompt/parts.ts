/** What an agent is told about plans with parts, and how its plan is checked. */

import { clip, inlineCode } from '../../base/lines.ts';
import { stripInvisible } from '../../base/text/invisible.ts';
import { fenceFor } from '../../forge/text/markdown/code-block.ts';
import type { TextFile } from '../../git/commit/snapshot.ts';
import { parseParts } from '../../protocol/parts/sections.ts';
import type { TaskBody } from '../../protocol/record.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { answerPrefix, planPrefix } from './last-message.ts';

/** Whether the plan has sections that are meant as parts, with or without mistakes. */
export const hasPartSections = (plan: string): boolean =>
  Object.values(parseParts(plan)).some(({ length }) => length > 0);

const toVisible = (text: string): string => stripInvisible(text).toWellFormed();

/** Returns the plan as a person will see it. `problem` says why they must not, and `request` asks the agent to fix that. */
export function checkPlan(text: string, mayHaveParts: boolean) {
  const plan = toVisible(text).trim();
  if (plan.length > Limits.plan)
    return {
      plan,
      problem: `the plan has over ${Limits.plan} characters`,
      request: 'Your plan is too long: shorten it.',
    };
  const mistakes = mayHaveParts ? parseParts(plan).mistakes.slice(0, 10) : [];
  if (mistakes.length === 0) return { plan, problem: null, request: null };
  const request = ['Correct the parts of your plan:', ...mistakes.map((mistake) => `- ${mistake}`)].join('\n');
  return { plan, problem: `the parts of the plan are wrong: ${mistakes.join(' ')}`, request };
}

/** Room for the name, the fences and the notice of a file that is truncated. */
const fileFrameLength = 400;

/**
 * Appends the files that the agent has written beside its plan, which are not published. They share the room that the
 * plan leaves, and the shortest come first. The heading has level 1, which ends the plan's last part.
 */
export function withFiles(plan: string, files: readonly TextFile[]): string {
  if (files.length === 0) return plan;
  let whole = `${plan}\n\n# Files that the agent has written`.trimStart();
  for (const [index, file] of files.toSorted((a, b) => a.text.length - b.text.length).entries()) {
    const [text, name] = [toVisible(file.text), inlineCode(toVisible(file.path))];
    const fence = fenceFor(text);
    const room = Math.floor((Limits.plan - whole.length) / (files.length - index)) - fileFrameLength - 2 * fence.length;
    const notice = text.length > room ? ` (truncated, because a plan has at most ${Limits.plan} characters)` : '';
    whole += room > 0 ? `\n\n${name}${notice}:\n\n${fence}\n${clip(text, room)}\n${fence}` : `\n\n${name}${notice}`;
  }
  return clip(whole, Limits.plan - 1);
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
