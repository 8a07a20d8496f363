import { decline } from '../../../election/placement/eligibility.ts';
import type { BidAnswer } from '../../../protocol/coordination/bids.ts';
import type { TaskBody } from '../../../protocol/record.ts';
import { handoverOf } from '../../../protocol/task/source.ts';
import type { CoreConfig } from '../step/io.ts';

export function adjustBidForEarlierWork(answer: BidAnswer, body: TaskBody, { self, executor }: CoreConfig): BidAnswer {
  if (answer.type !== 'bid' || 'fixes' in executor) return answer;
  // Bid the maximum: the preceding task's unsaved work exists only on this PC.
  if (body.unsavedWork?.peer === self) return { ...answer, score: 1 };
  const sessionExecutor = sessionExecutorOf(body);
  const canResume = [executor, ...(executor.next ?? [])].some(({ name }) => name === (sessionExecutor ?? name));
  const handover = handoverOf(body);
  if (!canResume && handover?.session != null) {
    return decline({
      code: 'no-executor',
      fixes: [`only ${sessionExecutor} continues this conversation: add it to --executor`],
    });
  }
  // Another PC may be able to continue the branch's conversation.
  if (!canResume) return { ...answer, score: 0 };
  // Bid the minimum for work that a user handed over from this PC, because the user is about to shut the PC down.
  return handover !== null && body.submitter === self && body.savedWork === undefined
    ? { ...answer, score: 0 }
    : answer;
}

/** Returns the executor that holds the conversation which the task continues, or null if it continues none. */
export const sessionExecutorOf = (body: TaskBody): string | null =>
  handoverOf(body)?.session ?? body.savedSession?.checkpoint.session ?? null;
