import { decline } from '../../../election/placement.ts';
import type { Answer } from '../../../protocol/bids.ts';
import { handoverOf, type TaskBody } from '../../../protocol/record.ts';
import type { CoreConfig } from '../step/io.ts';

/** Adjusts this peer's bid for a task that continues earlier work. */
export function forEarlierWork(answer: Answer, body: TaskBody, { self, executor }: CoreConfig): Answer {
  if (answer.type !== 'bid' || 'fixes' in executor) return answer;
  // Only here can the task continue from the work that the last round left.
  if (body.unsavedWork?.peer === self) return { ...answer, score: 1 };
  const handover = handoverOf(body);
  if (handover === null) return answer;
  const { session } = handover;
  if (session !== null && ![executor, ...(executor.next ?? [])].some(({ name }) => name === session)) {
    return decline({
      code: 'no-executor',
      fixes: [`only ${session} continues this conversation: add it to --executor`],
    });
  }
  // The person is about to close this PC.
  return body.submitter === self && body.round === 1 ? { ...answer, score: 0 } : answer;
}
