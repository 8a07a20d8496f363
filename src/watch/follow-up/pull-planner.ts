import type { WallMs } from '../../protocol/values/ids.ts';
import { FactDriver, type Poll } from './facts/driver.ts';
import type { FactLoaders } from './facts/fact.ts';
import { emptyMemory, type PlanInput, type PullSnapshot, type Refusal, recordPoll, withThreads } from './plan/input.ts';
import { judgeApprovals } from './plan/merge/approval.ts';
import { decideMerge, isApprovedDuringWait, type MergeDecision } from './plan/merge/decide.ts';
import { previewMerge } from './plan/merge/preview.ts';
import { findMergeLineEntry } from './plan/merge-line/entry.ts';
import { planPullStep } from './plan/plan.ts';
import type { ActionResult, PullAction } from './plan/steps.ts';

/** How many performed actions to remember. A pull request normally needs far fewer in its whole life. */
const maxRecordedActions = 1_000;

/** The state of a pull request at one poll, and the means to load more facts about it. */
export interface PullReading {
  readonly snapshot: PullSnapshot;
  readonly loaders: FactLoaders;
}

/**
 * Runs the rules in `plan/` for one pull request, from poll to poll. Losing this state in a restart is harmless: hidden
 * markers prevent duplicate comments, and task keys prevent duplicate tasks. Async methods throw ForgeError.
 */
export class PullPlanner {
  readonly facts = new FactDriver();
  memory = emptyMemory;
  #pollCount = 0;

  /** Performs the actions of one poll. `isIdle` means that no action is needed until the pull request changes. */
  async run(reading: PullReading, now: WallMs, perform: (action: PullAction) => Promise<ActionResult>) {
    const poll = this.#beginPoll(reading, now);
    const readInput = () => ({ ...reading.snapshot, ...this.memory, now });
    let outcome: ActionResult = 'done';
    let isIdle = false;
    while (outcome === 'done') {
      const step = await this.facts.run(planPullStep(readInput()), poll);
      isIdle = step.type === 'idle';
      if (step.type === 'idle' || step.type === 'wait') break;
      outcome = await perform(step);
      if (outcome !== 'later') this.#recordAction(step.id, outcome, now);
    }
    // Compute the status from cached facts only, to save requests. A fact can be missing if an action ended the loop
    // early. The status is then `forge-pending` until the next poll.
    const input = this.facts.runFromCache(withThreads(readInput()), poll) ?? { ...readInput(), threads: null };
    const pending: MergeDecision = { reason: { type: 'forge-pending' }, requirements: [] };
    const decision = this.facts.runFromCache(decideMerge(input), poll) ?? pending;
    const pendingSince = decision.reason?.type === 'forge-pending' ? (this.memory.pendingSince ?? now) : undefined;
    this.memory = { ...this.memory, pendingSince };
    const entry = await this.facts.run(findMergeLineEntry({ ...input, pendingSince }, decision), poll);
    const isApprovedWait =
      decision.reason?.type === 'awaits-author' && (await this.facts.run(isApprovedDuringWait(input), poll));
    const approval = decision.approval ?? this.facts.runFromCache(judgeApprovals(input), poll);
    return { isIdle, input, decision: { ...decision, approval }, entry, isApprovedWait };
  }

  /**
   * Decides again with fresh facts, right before a merge. `readLast` reads what can change at any moment, such as the
   * base branch's tip, or returns null to cancel the merge. It is the last request, so its data is as new as possible.
   */
  async confirmMerge(reading: PullReading, now: WallMs, readLast: () => Promise<Partial<PlanInput> | null>) {
    this.facts.forgetVolatile();
    const poll = this.#beginPoll(reading, now);
    const input = await this.#readInput(reading, poll);
    if ((await this.facts.run(decideMerge(input), poll)).reason !== null) return false;
    const latest = await readLast();
    return latest !== null && this.facts.runFromCache(decideMerge({ ...input, ...latest }), poll)?.reason === null;
  }

  /** Returns the input of the rules, and performs no action. */
  read(reading: PullReading, now: WallMs): Promise<PlanInput> {
    return this.#readInput(reading, this.#beginPoll(reading, now));
  }

  /** Says what an approval by `login` would do, and performs no action. */
  async preview(reading: PullReading, now: WallMs, login: string) {
    const poll = this.#beginPoll(reading, now);
    return this.facts.run(previewMerge(await this.#readInput(reading, poll), login), poll);
  }

  recordRefusal(refused: Omit<Refusal, 'since'>): void {
    const { refusal } = this.memory;
    const since = refusal?.head === refused.head ? refusal.since : refused.at;
    this.memory = { ...this.memory, refusal: { ...refused, since } };
  }

  #recordAction(id: string, outcome: ActionResult, at: WallMs): void {
    const performedActions = [...this.memory.performedActions, { id, at, outcome }].slice(-maxRecordedActions);
    this.memory = { ...this.memory, performedActions };
  }

  #beginPoll({ snapshot, loaders }: PullReading, now: WallMs): Poll {
    if (snapshot.pull.base !== this.memory.lastSeen?.base) this.facts.forgetAll();
    this.memory = recordPoll(this.memory, snapshot, now);
    this.#pollCount += 1;
    const source = { ...snapshot, ...loaders, headAgeMs: now - this.memory.headSeenAt };
    return { number: this.#pollCount, source, now };
  }

  #readInput({ snapshot }: PullReading, poll: Poll): Promise<PlanInput> {
    return this.facts.run(withThreads({ ...snapshot, ...this.memory, now: poll.now }), poll);
  }
}
