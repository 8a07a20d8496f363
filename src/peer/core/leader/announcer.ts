import type { Committed } from '../../../election/proposer.ts';
import { generationOf } from '../../../protocol/generation.ts';
import type { Task } from '../../../protocol/record.ts';
import { isTerminal } from '../../../protocol/state.ts';
import type { Progress, RankedAnswer, StoryEvent, Summary } from '../../../protocol/summary.ts';
import type { MonoMs, PeerId } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import type { Parts } from '../electors/parts.ts';
import type { Membership } from '../mesh/membership.ts';
import type { Step } from '../step/step.ts';

type StoryFacts = Pick<StoryEvent, 'attempt' | 'declined'>;

/** The peers in `direct` get it directly even if the others get it by gossip. */
export function announce(membership: Membership, summary: Summary, direct: readonly PeerId[], step: Step): void {
  const message = { type: 'summary', summary: { ...summary, state: membership.forOlderPeers(summary.state) } } as const;
  step.sendAll(direct, message);
  step.broadcast(message, direct);
}

/**
 * What a leader tells everybody: the state at every commit, the story since the last summary, and progress at an
 * interval.
 */
export class Announcer {
  readonly #task: Task;
  readonly #parts: Parts;
  #story: StoryEvent[] = [];
  #progressTold: { readonly progress: Progress; readonly atMs: MonoMs } | null = null;
  /** The answers of the last auction, shown to people. Empty once they have been told. */
  answers: readonly RankedAnswer[] = [];

  constructor(task: Task, parts: Parts) {
    this.#task = task;
    this.#parts = parts;
  }

  /** Adds an event to the story. It goes out with the next summary. */
  note(event: string, detail: string, step: Step, facts: StoryFacts = {}): void {
    const { self } = this.#parts.config;
    this.#story.push({ at: step.wallMs, by: self, event, detail: detail.slice(0, Limits.reason), ...facts });
  }

  /**
   * If every peer has the same circle, the electors get only the version: they have accepted the state. If the leader is
   * about to release its lease, it tells them directly in any case, so that none of them tries to lead needlessly.
   */
  summarise(committed: Committed, stalled: Summary['stalled'], step: Step): void {
    const { config, catalogue, membership } = this.#parts;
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
    catalogue.learn(summary, step);
    if (!membership.isComplete) return announce(membership, summary, stalled === null ? [] : electors, step);
    const { state: _, ...remarks } = summary;
    step.sendAll(electors, { type: 'committed', ...remarks });
    step.broadcast({ type: 'summary', summary }, electors);
  }

  /** A heartbeat repeats what the last one said, so a line that comes too soon after another goes out with a later one. */
  progress(attempt: number, progress: Progress, step: Step): void {
    const { catalogue, config } = this.#parts;
    catalogue.progress(this.#task.id, attempt, progress, step);
    const isLatest = catalogue.get(this.#task.id)?.progress?.at === progress.at;
    const told = this.#progressTold;
    const isDue = told === null || step.monoMs - told.atMs >= config.timing.progressEveryMs;
    if (!isDue || !isLatest || told?.progress.at === progress.at) return;
    this.#progressTold = { progress, atMs: step.monoMs };
    step.broadcast({ type: 'progress', task: this.#task.id, attempt, progress });
  }

  /** `alpha bid 0.91, beta bid 0.85` */
  describeBids(): string {
    const nameOf = (peer: PeerId): string => this.#parts.membership.nameOf(peer);
    return this.answers
      .flatMap(({ peer, answer }) => (answer.type === 'bid' ? [`${nameOf(peer)} bid ${answer.score.toFixed(2)}`] : []))
      .join(', ');
  }
}
