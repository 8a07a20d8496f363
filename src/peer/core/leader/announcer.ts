import type { Committed } from '../../../election/proposer.ts';
import { generationOf } from '../../../protocol/generation.ts';
import type { Task } from '../../../protocol/record.ts';
import { isTerminal } from '../../../protocol/state.ts';
import type { Progress, RankedAnswer, StoryEvent, Summary } from '../../../protocol/summary.ts';
import type { MonoMs, PeerId } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import type { ElectorDeps } from '../electors/deps.ts';
import type { Membership } from '../mesh/membership.ts';
import type { Step } from '../step/step.ts';

type StoryDetails = Pick<StoryEvent, 'attempt' | 'declined'>;

/** Broadcasts a task summary. The peers in `direct` get a direct message even if the others get it by gossip. */
export function announce(membership: Membership, summary: Summary, direct: readonly PeerId[], step: Step): void {
  const message = {
    type: 'summary',
    summary: { ...summary, state: membership.downgradeForOldPeers(summary.state) },
  } as const;
  step.sendAll(direct, message);
  step.broadcast(message, direct);
}

/**
 * A leader's broadcasts: the state after each commit, the task history ("story") since the last summary, and throttled
 * progress.
 */
export class Announcer {
  readonly #task: Task;
  readonly #deps: ElectorDeps;
  #story: StoryEvent[] = [];
  #lastSentProgress: { readonly progress: Progress; readonly atMs: MonoMs } | null = null;
  /** The answers of the last auction, for display. Cleared once they have been sent in a summary. */
  answers: readonly RankedAnswer[] = [];

  constructor(task: Task, deps: ElectorDeps) {
    this.#task = task;
    this.#deps = deps;
  }

  /** Adds an event to the task's history. The event is sent with the next summary. */
  recordEvent(event: string, detail: string, step: Step, details: StoryDetails = {}): void {
    const { self } = this.#deps.config;
    this.#story.push({ at: step.wallMs, by: self, event, detail: detail.slice(0, Limits.reason), ...details });
  }

  /**
   * Broadcasts the committed state. In a fully connected mesh, the electors get only the version, because they have
   * already accepted the state. A leader that is about to release its lease always messages the electors directly, so
   * that none campaigns needlessly.
   */
  broadcastSummary(committed: Committed, stalled: Summary['stalled'], step: Step): void {
    const { config, catalogue, membership } = this.#deps;
    const electors = generationOf(this.#task, committed.value).electorate.filter((peer) => peer !== config.self);
    const hasEnded = isTerminal(committed.value);
    const summary: Summary = {
      task: this.#task.id,
      version: committed.valueVersion,
      state: committed.value,
      leader: stalled === null && !hasEnded ? config.self : null,
      stalled,
      answers: [...this.answers],
      story: this.#story.slice(-Limits.storyEventsPerSummary),
    };
    this.#story = [];
    this.answers = [];
    catalogue.applySummary(summary, step);
    if (!membership.isFullyConnected) return announce(membership, summary, stalled === null ? [] : electors, step);
    const { state: _, ...summaryWithoutState } = summary;
    step.sendAll(electors, { type: 'committed', ...summaryWithoutState });
    step.broadcast({ type: 'summary', summary }, electors);
  }

  /**
   * Records progress and broadcasts it, throttled. A skipped update is not lost, because the next heartbeat repeats it.
   */
  progress(attempt: number, progress: Progress, step: Step): void {
    const { catalogue, config } = this.#deps;
    catalogue.updateProgress(this.#task.id, attempt, progress, step);
    const isLatest = catalogue.get(this.#task.id)?.progress?.at === progress.at;
    const lastSent = this.#lastSentProgress;
    const isDue = lastSent === null || step.monoMs - lastSent.atMs >= config.timing.progressIntervalMs;
    if (!isDue || !isLatest || lastSent?.progress.at === progress.at) return;
    this.#lastSentProgress = { progress, atMs: step.monoMs };
    step.broadcast({ type: 'progress', task: this.#task.id, attempt, progress });
  }

  /** Formats the bids as `alpha bid 0.91, beta bid 0.85`. */
  describeBids(): string {
    const nameOf = (peer: PeerId): string => this.#deps.membership.nameOf(peer);
    return this.answers
      .flatMap(({ peer, answer }) => (answer.type === 'bid' ? [`${nameOf(peer)} bid ${answer.score.toFixed(2)}`] : []))
      .join(', ');
  }
}
