import { claimSubjectOf } from '../../../../src/protocol/coordination/claim.ts';
import { requestOf, type Task } from '../../../../src/protocol/record.ts';
import { isDuplicate } from '../../../../src/protocol/state.ts';
import type { Draft } from '../../../../src/protocol/task/draft.ts';
import type { TaskSource } from '../../../../src/protocol/task/source.ts';
import { type TaskId, type TaskKey, wallMs } from '../../../../src/protocol/values/ids.ts';
import { issueKey } from '../../../../src/protocol/values/task-key.ts';
import { watchKeyOf } from '../../../../src/protocol/watching/watch.ts';
import type { FollowUps } from '../../forge/follow-ups.ts';
import type { Observation, Observer } from '../../observers/observation.ts';
import { draftOf } from '../../pc/script.ts';
import type { Random } from '../../random.ts';
import type { World } from '../../world.ts';

const repository = { type: 'github', owner: 'acme', name: 'shop' } as const;
const watchKey = watchKeyOf(repository);
const pollEveryMs = 30_000;
const answerMs = [20_000, 400_000] as const;

/** One watched repository: people label its issues and answer questions there, and each side's poller acts on that. */
export class CommuterRepository implements Observer {
  readonly #world: World;
  readonly #random: Random;
  readonly #followUps: FollowUps;
  readonly #offlinePcs: ReadonlySet<string>;
  readonly #issues: Draft[] = [];
  readonly #tasks = new Map<TaskId, Task>();
  readonly #closed = new Set<TaskKey>();
  /** By PC: the commands that its poll still waits for. */
  readonly #unansweredCancels = new Map<string, Set<string>>();
  /** When each request's question is answered on the forge. */
  readonly #answeredAt = new Map<string, number>();
  #outageEndsAt = 0;

  constructor(world: World, random: Random, followUps: FollowUps, offlinePcs: ReadonlySet<string>) {
    this.#offlinePcs = offlinePcs;
    this.#world = world;
    this.#random = random;
    this.#followUps = followUps;
  }

  watch(names: readonly string[]): void {
    const { owner, name } = repository;
    const watch = { owner, name, label: 'peer', since: wallMs(0), bots: [], budgetUsd: null };
    this.#world.command('desktop', { type: 'watch', watch });
    for (const pc of names) this.#world.queue.after(this.#random.between(0, pollEveryMs), () => this.#poll(pc));
  }

  label(model: string | null = null): void {
    const number = 1_001 + this.#issues.length;
    const source: TaskSource = { type: 'issue', number, url: '', author: 'ann', labels: [] };
    const key = issueKey(repository, number);
    this.#issues.push(draftOf({ key, title: `Issue ${number}`, source, repository, ...(model && { model }) }));
  }

  /** Polls fail for this long, as at a rate limit. The git server still answers. */
  beginOutage(durationMs: number): void {
    this.#outageEndsAt = this.#world.nowMs + durationMs;
  }

  /** Closes one of the three newest issues, which are the most likely to wait. */
  closeIssue(observer: Observer): void {
    if (this.#issues.length === 0) return;
    const { key } = this.#random.pick(this.#issues.slice(-3));
    this.#closed.add(key);
    observer.see({ at: this.#world.nowMs, type: 'issue-closed', key });
  }

  /** Returns the open issues for which this PC shows neither a result nor a cancel. */
  listUnsolved(name: string): readonly TaskKey[] {
    const isSolved = (key: TaskKey): boolean =>
      this.#closed.has(key) ||
      this.#world.rounds(name, key).some(({ end }) => end !== null && end.name !== 'failed' && !isDuplicate(end));
    return this.#issues.flatMap(({ key }) => (isSolved(key) ? [] : key));
  }

  see(observation: Observation): void {
    if (observation.type === 'replied' && observation.reply.type === 'claims-read')
      this.#world.queue.after(0, () => this.#decide(observation.peer));
    if (observation.type === 'replied' && this.#unansweredCancels.get(observation.peer)?.delete(observation.id))
      this.#world.queue.after(0, () => this.#finishPoll(observation.peer));
    if (observation.type === 'record') this.#tasks.set(observation.task.id, observation.task);
    const task = observation.type === 'told-end' ? this.#tasks.get(observation.task) : undefined;
    if (task !== undefined && !this.#answeredAt.has(requestOf(task.body)))
      this.#answeredAt.set(requestOf(task.body), observation.at + this.#random.magnitude(...answerMs));
  }

  #poll(name: string): void {
    this.#world.queue.after(pollEveryMs, () => this.#poll(name));
    if (!this.#world.isRunning(name)) return;
    this.#world.command(name, { type: 'polls', keys: [watchKey] });
    if (this.#world.watches(name).some(({ isOurs }) => isOurs))
      this.#world.command(name, { type: 'read-claims', repository, maxAgeMs: 0 });
  }

  #decide(name: string): void {
    if (this.#world.nowMs < this.#outageEndsAt || this.#offlinePcs.has(name)) return;
    const cancels: string[] = [];
    const reason = 'the issue was closed';
    for (const draft of this.#issues) {
      if (!this.#world.isRunning(name) || this.#world.view(name)?.remoteHolder(repository, claimSubjectOf(draft)))
        continue;
      const [latest] = this.#world.rounds(name, draft.key).filter(({ end }) => !isDuplicate(end));
      if (this.#closed.has(draft.key)) {
        if (latest?.end === null)
          cancels.push(this.#world.command(name, { type: 'cancel', task: latest.task, reason }));
        continue;
      }
      if (latest === undefined) this.#world.submit(name, draft);
      if (latest?.end?.name !== 'failed') continue;
      const answeredAt = this.#answeredAt.get(requestOf({ ...draft, round: latest.round })) ?? Infinity;
      if (answeredAt <= this.#world.nowMs) this.#world.retry(name, latest.task, { words: 'The left one.' });
    }
    this.#followUps.poll(name, watchKey);
    this.#unansweredCancels.set(name, new Set(cancels));
    this.#finishPoll(name);
  }

  /** Like the real poller, it waits for the replies to its cancels. */
  #finishPoll(name: string): void {
    if (this.#unansweredCancels.get(name)?.size !== 0) return;
    this.#unansweredCancels.delete(name);
    if (this.#world.isRunning(name)) this.#world.command(name, { type: 'polled', key: watchKey });
  }
}
