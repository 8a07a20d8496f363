import type { AgentNeed } from '../../../election/placement/choose-agent.ts';
import type { Bid } from '../../../protocol/coordination/bids.ts';
import type { TaskBody } from '../../../protocol/record.ts';
import { handoverOf } from '../../../protocol/task/source.ts';
import type { PeerId } from '../../../protocol/values/ids.ts';

/** `agent` is the agent that would run the task here. */
export function adjustBidForEarlierWork(bid: Bid, body: TaskBody, self: PeerId, agent: string | null): Bid {
  // Bid the maximum: the preceding task's unsaved work exists only on this PC.
  if (body.unsavedWork?.peer === self) return { ...bid, score: 1 };
  // Another PC may be able to continue the branch's conversation.
  if (agent !== (sessionOf(body)?.agent ?? agent)) return { ...bid, score: 0 };
  // Bid the minimum for work that a user handed over from this PC, because the user is about to shut the PC down.
  const isLeaving = handoverOf(body) !== null && body.submitter === self && body.savedWork === undefined;
  return isLeaving ? { ...bid, score: 0 } : bid;
}

/** Returns the agent that holds the conversation which the task continues, or null if it continues none. */
export function sessionOf(body: TaskBody): AgentNeed['session'] {
  const handedOver = handoverOf(body)?.session ?? null;
  const agent = handedOver ?? body.savedSession?.checkpoint.session ?? null;
  return agent === null ? null : { agent, isRequired: handedOver !== null && body.unsavedWork === undefined };
}
