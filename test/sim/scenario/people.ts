import type { Command } from '../../../src/peer/core/step/io.ts';
import { isStop } from '../../../src/peer/core/tasks/rounds.ts';
import type { Job } from '../../../src/protocol/agent.ts';
import { terminalPhaseOf } from '../../../src/protocol/state.ts';
import { reasonFor } from '../../../src/protocol/stored/ends.ts';
import type { Draft } from '../../../src/protocol/task/draft.ts';
import type { Repository } from '../../../src/protocol/task/repository.ts';
import type { TaskSource } from '../../../src/protocol/task/source.ts';
import { type TaskId, type TaskKey, wallMs } from '../../../src/protocol/values/ids.ts';
import { Priorities, type Priority } from '../../../src/protocol/values/names.ts';
import { promptKey, pullKey } from '../../../src/protocol/values/task-key.ts';
import type { TypedReply } from '../../../src/watch/replies/reply.ts';
import type { Observation, Observer } from '../observers/observation.ts';
import type { Clockwork } from '../queue.ts';
import type { Random } from '../random.ts';
import { toRetryCommand } from '../retry-command.ts';
import type { World } from '../world.ts';
import type { PeopleTraits } from './profile.ts';

/** What people need from the mesh. */
export interface PeoplesMesh extends Pick<World, 'names' | 'nowMs' | 'isRunning' | 'tasks'> {
  readonly queue: Clockwork;
  command(name: string, command: Command): void;
}

export interface Plan {
  readonly tasks: number;
  readonly durationMs: number;
  readonly specialties: readonly string[];
  /**
   * `even`: the specialties take turns, and nearly all tasks have the normal priority. Otherwise both are drawn, and half
   * of the tasks have no specialty. With `some required`, only a specialist may take one task in ten.
   */
  readonly mix: 'even' | 'random' | 'some required';
  /** The share of tasks whose priority somebody changes. */
  readonly priorityChanges?: number;
  /** The share of the rounds with earlier work whose request somebody deletes. */
  readonly withdrawals?: number;
  /** If set, all tasks are submitted at this time. */
  readonly backlogAtMs?: number;
  readonly traits: PeopleTraits;
}

/** Nobody submits in the last part of a run, so that every task meets some faults. */
const submittingShare = 0.85;
/** How long `peer submit` takes for each of several issues. */
export const submitMs = 20;
const usualPriorities = { low: 1, normal: 18, high: 1 } as const;
const repositories = ['shop', 'site', 'tools'] as const;
/** The share of tasks that end in a branch without a pull request. */
const plainShare = 0.15;
const mostAskedAgain = 3;
const budgetUsd = [0.05, 5] as const;
/** How long people wait before they retry a failed task, or answer its question. */
const thinkMs = [1_000, 240_000] as const;
/** The time from the first answer to that of a second person, unless both answer at the same moment. */
const secondMs = [1, 120_000] as const;

/** When they say something, counted from the start of an agent, and how many PCs hand that in. */
const noteMs = [1, 60_000] as const;
const mostTellers = 3;

/** All rechecks are about one pull request, each with another head. */
function recheckFields(head: number): Pick<Draft, 'key' | 'source' | 'repository'> {
  const repository = { type: 'github', owner: 'acme', name: 'blog' } as const;
  const url = 'https://forge.test/acme/blog/pull/1';
  return {
    key: pullKey(repository, 1, { kind: 'recheck', id: `${head}` }),
    source: { type: 'pull', number: 1, url, branch: 'feature', why: 'recheck', threads: [] },
    repository,
  };
}

/** What people ask of the mesh, on any PC. */
export class People implements Observer {
  readonly #world: PeoplesMesh;
  readonly #random: Random;
  readonly #plan: Plan;
  readonly #tasks: TaskId[] = [];
  readonly #drafts: Draft[] = [];
  readonly #failed = new Set<TaskId>();

  constructor(world: PeoplesMesh, random: Random, plan: Plan) {
    this.#world = world;
    this.#random = random;
    this.#plan = plan;
  }

  begin(): void {
    const { tasks, durationMs, backlogAtMs, traits } = this.#plan;
    const lastMs = durationMs * submittingShare;
    for (let number = 1; number <= tasks; number += 1) {
      const isRecheck = this.#random.fork(`recheck ${number}`).chance(traits.rechecks ?? 0);
      const draft = { ...this.#draft(number), ...(isRecheck && recheckFields(number)) };
      this.#drafts.push(draft);
      const atMs = backlogAtMs === undefined ? this.#random.between(0, lastMs) : backlogAtMs + number * submitMs;
      this.#at(atMs, (name) => this.#submit(name, draft, false));
      if (this.#random.chance(traits.twins)) {
        const laterMs = this.#random.chance(0.5) ? 0 : this.#random.magnitude(1, 10_000);
        this.#at(atMs + laterMs, (name) => this.#submit(name, draft, false));
      }
      if (this.#random.chance(traits.again))
        this.#at(this.#random.between(atMs, lastMs), (name) => this.#submit(name, draft, true));
      if (this.#random.chance(traits.cancels))
        this.#at(this.#random.between(atMs, durationMs), (name) => this.#cancel(name));
      const changes = this.#random.fork(`priority ${number}`);
      if (changes.chance(this.#plan.priorityChanges ?? 0))
        this.#at(atMs + changes.magnitude(...thinkMs), (name) =>
          this.#prioritize(name, draft, changes.pick(Priorities)),
        );
      if (this.#random.chance(traits.adopts))
        this.#at(this.#random.between(atMs, durationMs), (name) => this.#adopt(name));
    }
  }

  /** A month later, some people look at their old tasks, and some submit them again. */
  askAgain(): void {
    for (const draft of this.#random.shuffled(this.#drafts).slice(0, mostAskedAgain))
      this.#at(this.#world.nowMs, (name) => this.#submit(name, draft, this.#random.chance(0.5)));
  }

  see(observation: Observation): void {
    if (observation.type === 'record' && !this.#tasks.includes(observation.task.id))
      this.#tasks.push(observation.task.id);
    if (observation.type === 'agent-started') {
      this.#onWork(observation.job);
      this.#mayWithdraw(observation.job);
    }
    if (observation.type !== 'told-end' || this.#failed.has(observation.task)) return;
    const { task, state } = observation;
    if (state.phase.name !== 'failed' && !isStop(terminalPhaseOf(state))) return;
    this.#failed.add(task);
    if (state.phase.name === 'failed' && state.phase.question !== undefined) this.#onQuestion(task);
    else this.#onFailed(task);
  }

  /** Some people say more about a task when they see that an agent works on it. */
  #onWork({ run, task }: Job): void {
    const random = this.#random.fork(`note ${run}`);
    if (!random.chance(this.#plan.traits.notes)) return;
    const atMs = this.#world.nowMs + random.magnitude(...noteMs);
    const note = {
      key: `note-${random.next().toString(36).slice(2, 12)}`,
      by: 'ann',
      at: wallMs(1),
      text: 'The left one.',
    };
    for (let tellers = Math.ceil(random.next() * mostTellers); tellers > 0; tellers -= 1)
      this.#at(atMs, (name) => this.#world.command(name, { type: 'note', task: task.id, note }));
  }

  #mayWithdraw({ run, task }: Job): void {
    const random = this.#random.fork(`withdrawal ${run}`);
    if (task.body.savedWork === undefined || !random.chance(this.#plan.withdrawals ?? 0)) return;
    const command = { type: 'cancel', task: task.id, reason: reasonFor('withdrawal'), keepsWork: true } as const;
    this.#at(this.#world.nowMs + random.magnitude(...noteMs), (name) => this.#world.command(name, command));
  }

  /** Some people fix the cause of a failure, or regret a cancel, and retry the task. */
  #onFailed(task: TaskId): void {
    const random = this.#random.fork(`retry ${task}`);
    const atMs = this.#world.nowMs + random.magnitude(...thinkMs);
    if (random.chance(this.#plan.traits.retries)) this.#retry(atMs, { task });
  }

  /** Most questions are answered at some time. A second person may answer as well, or retry without an answer. */
  #onQuestion(task: TaskId): void {
    const { answers, secondAnswers } = this.#plan.traits;
    const random = this.#random.fork(`answer ${task}`);
    const atMs = this.#world.nowMs + random.magnitude(...thinkMs);
    if (!random.chance(answers)) return;
    this.#retry(atMs, { task, answer: 'The left one.' });
    if (!random.chance(secondAnswers)) return;
    const laterMs = random.chance(0.5) ? 0 : random.magnitude(...secondMs);
    this.#retry(atMs + laterMs, random.chance(0.8) ? { task, answer: 'The right one.' } : { task });
  }

  /** Nobody retries a task once the faults have ended. */
  #retry(atMs: number, { task, ...typed }: TypedReply & { readonly task: TaskId }): void {
    if (atMs > this.#plan.durationMs) return;
    this.#at(atMs, (name) => {
      const views = [name, ...this.#world.names].flatMap((one) => this.#world.tasks(one));
      const known = views.filter((view) => view.task.id === task);
      this.#world.command(name, toRetryCommand(task, known, typed));
    });
  }

  #at(atMs: number, act: (name: string) => void): void {
    this.#world.queue.after(atMs - this.#world.nowMs, () => {
      const running = this.#world.names.filter((name) => this.#world.isRunning(name));
      if (running.length > 0) act(this.#random.pick(running));
    });
  }

  #submit(name: string, draft: Draft, again: boolean): void {
    this.#world.command(name, { type: 'submit', draft, again });
  }

  #prioritize(name: string, { key }: Draft, priority: Priority): void {
    const view = this.#world.tasks(name).findLast(({ task }) => task.body.key === key);
    if (view !== undefined) this.#world.command(name, { type: 'prioritize', task: view.task.id, priority });
  }

  #cancel(name: string): void {
    const task = this.#tasks.at(-1);
    if (task !== undefined) this.#world.command(name, { type: 'cancel', task, reason: 'enough' });
  }

  /** Adopts a task that cannot make progress, as far as this peer can see. Any other is refused. */
  #adopt(name: string): void {
    const waiting = this.#world.tasks(name).find(({ stalled }) => stalled?.type === 'unreachable');
    const task = waiting?.task.id ?? this.#tasks.at(-1);
    if (task !== undefined) this.#world.command(name, { type: 'adopt', task });
  }

  #draft(number: number): Draft {
    const isPlain = this.#random.chance(plainShare);
    const name = this.#random.pick(repositories);
    const repository: Repository = isPlain
      ? { type: 'git', url: `https://git.test/${name}.git` }
      : { type: 'github', owner: 'acme', name };
    const url = `https://forge.test/acme/${name}/issues/${number}`;
    const source: TaskSource = isPlain ? { type: 'prompt' } : { type: 'issue', number, url, author: 'ann', labels: [] };
    return {
      key: isPlain ? promptKey(`${number}`) : (`github:acme/${name}#${number}` as TaskKey),
      title: `Task ${number}`,
      prompt: 'Fix what is broken.',
      source,
      repository,
      base: null,
      path: null,
      verify: null,
      requires: this.#requires(number),
      priority: this.#plan.mix === 'even' ? this.#random.weighted(usualPriorities) : this.#random.pick(Priorities),
      limits: { wallMs: 3_600_000, idleMs: 600_000, budgetUsd: this.#budget() },
    };
  }

  #budget(): number | null {
    return this.#random.chance(this.#plan.traits.budgets) ? this.#random.magnitude(...budgetUsd) : null;
  }

  #requires(number: number): Draft['requires'] {
    const { specialties, mix } = this.#plan;
    const isExplicit = this.#random.chance(0.1) && mix === 'some required';
    if (specialties.length === 0 || (mix !== 'even' && this.#random.chance(0.5)))
      return { specialties: [], explicit: false, reason: 'nothing is required' };
    const specialty = mix === 'even' ? this.#nextInTurn(number) : this.#random.pick(specialties);
    return { specialties: [specialty], explicit: isExplicit, reason: 'by its words' };
  }

  /** Each turn has every specialty once, in another order. */
  #nextInTurn(number: number): string {
    const { specialties } = this.#plan;
    const turn = this.#random.fork(`turn ${Math.floor((number - 1) / specialties.length)}`).shuffled(specialties);
    return turn[(number - 1) % specialties.length] ?? 'general';
  }
}
