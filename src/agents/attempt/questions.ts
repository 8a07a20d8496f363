import type { Task } from '../../protocol/record.ts';

const questionPrefix = 'QUESTION:';

/** The part of the prompt that tells an agent how to ask the user a question. */
export const questionInstruction = `Only if you cannot go on without an answer from a person, stop, and end your last message with a line that starts with \`${questionPrefix}\`.`;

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
export const formatAnswers = ({ body: { answers = [] } }: Pick<Task, 'body'>): string =>
  answers
    .map(({ question, answer }) =>
      question === '' ? `People have also said:\n\n${answer}\n` : `You asked: ${question}\nThe answer is: ${answer}\n`,
    )
    .join('\n');
