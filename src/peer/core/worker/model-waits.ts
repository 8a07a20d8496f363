import type { BidAnswer, Decline } from '../../../protocol/coordination/bids.ts';
import { transientAgentCauses } from '../../../protocol/values/attempt/transient-causes.ts';
import type { MonoMs, PeerId, TaskId } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import type { Membership } from '../mesh/membership.ts';
import type { CatalogueEntry } from '../tasks/catalogue.ts';

/** A PC that restarts or updates is back within this time. Until then, no other PC substitutes a model. */
export const restartGraceMs = 60_000;
/** A PC that has just connected has learned of a stalled task, and has answered, within this time. */
const firstAnswerMs = 30_000;
/** A correction can get lost, and an older elector ignores it. */
const correctionIntervalMs = 60_000;

export interface MissingMembers {
  readonly missing: readonly PeerId[];
}

/**
 * Decides when a task stops waiting for its model. Adverts name neither models nor their limits, so the decision rests
 * on the declines with which the task has stalled, and each PC keeps its own decline true.
 */
export class ModelWaits {
  readonly #self: PeerId;
  readonly #membership: Membership;
  readonly #absences: MissingMembers;
  /** A new auction clears `stalled`, so this peer must remember that it has accepted the task. */
  readonly #tasksWithSubstitute = new Set<TaskId>();
  readonly #lastCorrections = new Map<TaskId, { readonly outlook: string; readonly at: MonoMs }>();
  #peerUpAt = -Infinity;

  constructor(self: PeerId, membership: Membership, absences: MissingMembers) {
    this.#absences = absences;
    this.#self = self;
    this.#membership = membership;
  }

  /** Whether this PC may run another model: the task has stalled, and no other PC is merely busy or limited. */
  acceptsSubstitute({ task, stalled, answers }: CatalogueEntry, now: MonoMs): boolean {
    const membership = this.#membership;
    if (task.body.model === undefined || membership.knownPeers.size === 0) return true;
    if (stalled === null) return this.#tasksWithSubstitute.has(task.id);
    const isAwaited =
      answers.some(({ peer, answer }) => peer !== this.#self && willBid(answer) && membership.isLive(peer)) ||
      this.#awaitsNewcomer(answers, now) ||
      this.#absences.missing.some((peer) => membership.goneForMs(peer, now) < restartGraceMs);
    if (isAwaited) this.#tasksWithSubstitute.delete(task.id);
    else this.#tasksWithSubstitute.add(task.id);
    return !isAwaited;
  }

  /** Whether this peer must send `decline` now, because the stalled task shows a different outlook for this PC. */
  takeCorrection({ task, answers }: CatalogueEntry, decline: Decline, now: MonoMs): boolean {
    const recorded = answers.find(({ peer }) => peer === this.#self)?.answer;
    const isAboutModel = task.body.model !== undefined || isModelLimit(decline) || isModelLimit(recorded);
    // A full list has no room for this peer's answer.
    if (!isAboutModel || (recorded === undefined && answers.length >= Limits.bidsPerSummary)) return false;
    const outlook = outlookOf(decline);
    const last = this.#lastCorrections.get(task.id);
    if (outlook === outlookOf(recorded) || (last?.outlook === outlook && now - last.at < correctionIntervalMs))
      return false;
    this.#lastCorrections.set(task.id, { outlook, at: now });
    return true;
  }

  onPeerUp(now: MonoMs): void {
    this.#peerUpAt = now;
  }

  #awaitsNewcomer(answers: CatalogueEntry['answers'], now: MonoMs): boolean {
    if (now - this.#peerUpAt >= firstAnswerMs) return false;
    return this.#membership.livePeers().some((peer) => !answers.some((answer) => answer.peer === peer));
  }

  /** Called when the task no longer waits. */
  forget(task: TaskId): void {
    this.#tasksWithSubstitute.delete(task);
    this.#lastCorrections.delete(task);
  }
}

const isModelLimit = (answer: BidAnswer | undefined): answer is Decline =>
  answer?.type === 'decline' && answer.why.code === 'model-limit';

/** Whether the PC will bid without a user's help. */
export function willBid(answer: BidAnswer): boolean {
  if (answer.type === 'bid') return false;
  const { code } = answer.why;
  return code === 'busy' || code === 'draining' || transientAgentCauses.includes(code);
}

function outlookOf(answer: BidAnswer | undefined): string {
  if (isModelLimit(answer)) return `limited until ${answer.until}`;
  return answer !== undefined && willBid(answer) ? 'later' : 'never';
}
