import { type Draft, draftOf } from '../../../protocol/record.ts';
import { notesIn } from '../../../protocol/state.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import { raised } from '../../../protocol/values/names.ts';
import type { Note } from '../../../protocol/values/notes.ts';
import type { Command } from '../step/io.ts';
import type { Entry } from '../tasks/catalogue.ts';

export type RetryCommand = Extract<Command, { type: 'retry' }>;

/** The request for the round after `entry`, with what the person adds. `question`: what their words answer. */
export function nextDraft(entry: Entry, command: RetryCommand, question: string | null): Draft {
  const { allowWorkflows, model, budgetUsd, timeoutMs, answer, words } = command;
  const earlier = draftOf(entry.task);
  const isFailed = entry.state.phase.name === 'failed';
  const known = withWords(earlier.answers ?? [], isFailed ? notesIn(entry.state).map(quoted) : []);
  const said = answer ?? words;
  const more =
    said === undefined ? known : question === null ? withWords(known, [said]) : [...known, { question, answer: said }];
  const answers = more.slice(-Limits.answers);
  const { limits } = earlier;
  return {
    ...earlier,
    limits: { ...limits, budgetUsd: budgetUsd ?? limits.budgetUsd, wallMs: timeoutMs ?? limits.wallMs },
    ...(allowWorkflows && { allowWorkflows }),
    ...(model !== undefined && { model }),
    ...(answers.length > 0 && { answers }),
    // Somebody has turned to this work, and waits for it. Further answers must not raise it above all other work.
    ...(question !== null && !earlier.answers?.some(isAnswer) && { priority: raised(earlier.priority) }),
  };
}

type Answers = NonNullable<Draft['answers']>;

/** And not only words that answer no question. */
const isAnswer = ({ question }: Answers[number]): boolean => question !== '';

/** Words that answer no question. The first version takes three answers, so short texts share one. */
function withWords(answers: Answers, texts: readonly string[]): Answers {
  const all = [...answers];
  for (const text of texts) {
    const last = all.at(-1);
    const joined = last?.question === '' ? `${last.answer}\n\n${text}` : '';
    const hasRoom = joined !== '' && joined.length <= Limits.answer;
    if (hasRoom) all.pop();
    all.push({ question: '', answer: hasRoom ? joined : text });
  }
  return all;
}

const quoted = ({ by, text }: Note): string => (by === null ? text : `${by}: ${text}`.slice(0, Limits.answer));
