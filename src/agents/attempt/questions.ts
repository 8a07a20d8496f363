import { splitReplies } from '../../forge/text/replies.ts';
import { planQuestion } from '../../protocol/plan.ts';
import type { Task } from '../../protocol/record.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { markAsMeshRules } from './mesh-rules.ts';

const questionPrefix = 'QUESTION:';

/** The part of the prompt that tells an agent how to ask the user a question. */
export const questionInstruction = `Only if you cannot go on without an answer from a person, stop, and end your last message with a line that starts with \`${questionPrefix}\`.`;

/** The mesh only guesses whether a comment asks for work. The agent understands it. */
export const nothingToDoInstruction =
  'What people write may call the work off, or ask for no change at all. Then begin your last message with `NOTHING TO DO:` and answer them. None of your changes is published.';

/** In a reply to one of several comments, these words must not discard the work on the others. */
export const hasNothingToDo = (summary: string | null): boolean =>
  /^NOTHING TO DO:/m.test(splitReplies(summary).summary ?? '');

/** Ends every prompt until a person has approved a plan. */
export const planInstruction = markAsMeshRules(
  `Plan first: the rules on changing and committing apply only after a person has approved your plan. For now, read the code and change nothing. Any change is thrown away. Your last message must be your whole plan, not only what is new in it: what you will change, where, why, and how you will test it. Put your questions into the plan. Use Markdown, and at most ${Limits.plan} characters.`,
);

const approvalInstruction = 'The plan is approved: carry it out now. Nothing that you changed while planning was kept.';

/** Returns the question (possibly several lines) at the end of an agent's last message, or null if there is none. */
export function parseQuestion(summary: string | null): string | null {
  const lines = (summary ?? '').trimEnd().split('\n');
  const start = lines.findLastIndex((line) => line.startsWith(questionPrefix));
  const question = start < 0 ? '' : lines.slice(start).join('\n').slice(questionPrefix.length).trim();
  return question === '' ? null : question;
}

/**
 * Formats the users' answers to earlier questions, and their other comments, for the agent's prompt. Returns an empty
 * string if there are none.
 */
export function formatAnswers({ body: { answers = [], source } }: Pick<Task, 'body'>): string {
  const isApproved = source.type !== 'pull' && source.plan === 'approved';
  const formatEntry = ({ question, answer, plan }: (typeof answers)[number]): string => {
    if (question === '') return `People have also said:\n\n${answer}\n`;
    const exchange = `You asked: ${question}\nThe answer is: ${answer}\n`;
    if (plan === undefined && question !== planQuestion) return exchange;
    const verdict = isApproved ? approvalInstruction : 'The plan is not approved yet.';
    // A record that would be too large has no plan.
    const planText = plan === undefined ? '' : `Your plan was:\n\n<plan>\n${plan}\n</plan>\n\n`;
    return `${planText}${exchange}${verdict}\n`;
  };
  return answers.map(formatEntry).join('\n');
}
