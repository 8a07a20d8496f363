import { expect } from 'vitest';
import type { TaskJson } from '../../support/mesh.ts';
import { letGo, untilLetGo } from '../held-agents.ts';
import { expectNothingLeft } from '../leftovers.ts';
import { generalists, Scene } from '../support.ts';

/** The number of each run. SOAK_RUNS sets how often the kill tests run. */
export const runs = Array.from({ length: Number(process.env.SOAK_RUNS ?? 1) }, (_, run) => run + 1);

/** The names of the peers that lead, work on and submitted a task. */
export interface Roles {
  readonly leader: string;
  readonly worker: string;
  readonly submitter: string;
}

/** Returns the peer to kill, or null if the test needs other roles. */
export type Victim = (roles: Roles) => string | null;

interface Assigned extends Roles {
  readonly issue: number;
  /** The task when its first attempt had been assigned. */
  readonly task: TaskJson;
}

/** GitHub numbers issues and pull requests together, so all issues exist before the first pull request. */
const issues = Array.from({ length: 400 }, (_, index) => 100 + index);

/** Three peers that can take any task. Their agents wait until `letGo` is called. */
export class Killing implements AsyncDisposable {
  readonly #scene: Scene;
  readonly #issues = issues.values();

  private constructor(scene: Scene) {
    this.#scene = scene;
  }

  static async start(): Promise<Killing> {
    const starts = generalists.slice(0, 3).map((start) => ({ ...start, args: ['--capacity', '20'] }));
    const scene = await Scene.start(starts, untilLetGo('sed -i s/helo/hello/ greeting.txt && echo fixed'));
    for (const number of issues) {
      scene.github.addIssue({ number, title: `Fix greeting ${number}`, body: 'It says helo.', labels: [] });
    }
    return new Killing(scene);
  }

  get #names(): readonly string[] {
    return this.#scene.mesh.peers.map(({ name }) => name);
  }

  makeWhole(): Promise<void> {
    return this.#scene.mesh.makeWhole();
  }

  /** Kills a peer while the agent works, and waits until the task is done. Expects one pull request. */
  async inTheMiddle(victim: Victim): Promise<{ readonly before: TaskJson; readonly after: TaskJson }> {
    const scene = this.#scene;
    const [{ task, issue, submitter }, killed] = await this.#withRoles(victim);
    const observer = this.#names.find((name) => name !== killed && name !== submitter) ?? '';
    await scene.peer(killed).end('SIGKILL');
    const isDone = ({ state }: TaskJson): boolean => {
      letGo(scene.mesh);
      return state === 'done';
    };
    const after = await scene.task(observer, task.id, 'the task is done', isDone);
    expect(scene.pullsFor(issue)).toBe(1);
    expect(after.result?.pullRequest).not.toBeNull();
    await expectNothingLeft(scene.mesh);
    return { before: task, after };
  }

  /** Submits issues from each peer in turn, until a task has the roles that the test needs. Cancels the other tasks. */
  async #withRoles(victim: Victim): Promise<readonly [Assigned, string]> {
    const seen: string[] = [];
    for (let round = 0; round < 100; round += 1) {
      const assigned = await this.#submitted(this.#names[round % this.#names.length] ?? '');
      const found = victim(assigned);
      if (found !== null) return [assigned, found];
      seen.push(`${assigned.submitter}/${assigned.leader}/${assigned.worker}`);
      await this.#scene.peer(assigned.submitter).cancel(assigned.task.id);
    }
    throw new Error(`no task had the roles that the test needs. Submitter/leader/worker: ${seen.join(' ')}`);
  }

  async #submitted(submitter: string): Promise<Assigned> {
    const issue = this.#issues.next().value ?? 0;
    const id = await this.#scene.submit(submitter, issue);
    // I14: the roles are not final while the worker still leads.
    const isAssigned = ({ state, leader, worker }: TaskJson): boolean =>
      state === 'assigned' && leader !== null && leader !== worker;
    const task = await this.#scene.task(submitter, id, 'a worker', isAssigned);
    const nameOf = (peer: string | null): string => this.#scene.peer(peer ?? '').name;
    return { issue, task, submitter, leader: nameOf(task.leader), worker: nameOf(task.worker) };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#scene[Symbol.asyncDispose]();
  }
}
