/** The plans of a week, and the rules for their parts. It judges from the forge and the tasks, without the mesh's code. */
import type { TaskView } from '../../../../src/peer/core/step/io.ts';
import { isDuplicate, terminalPhaseOf } from '../../../../src/protocol/state.ts';
import { parseIssueKey } from '../../../../src/protocol/values/task-key.ts';
import type { Random } from '../../../sim/random.ts';
import { type MemoryForge, meshAccount } from '../forge.ts';
import type { Mesh } from '../mesh.ts';

/** A slow poll acts on what was true this long ago, by a clock that stands still at night. */
const pollMs = 2 * 60_000;

interface Plan {
  readonly parent: number;
  readonly text: string;
  readonly parts: readonly Part[];
  isApproved: boolean;
}

interface Part {
  /** Unique in the week, so that it identifies the part's issue. */
  readonly title: string;
  readonly after: readonly number[];
}

export class Plans {
  readonly parents = new Set<number>();
  /** The issues of parts that Anna has closed. */
  readonly dropped = new Set<number>();
  readonly #plans: Plan[] = [];
  /** When she stopped each parent, unless she has gone on since. */
  readonly #stoppedAt = new Map<number, number>();
  /** How often she has asked for work on each issue. */
  readonly #asked = new Map<number, number>();
  /** Parents that have got their last agent. Whoever closes one then ends its plan. */
  readonly #nearlyDone = new Set<number>();
  readonly #early: string[] = [];
  readonly #closedEarly: string[] = [];
  readonly #forge: MemoryForge;
  readonly #random: Random;

  constructor(forge: MemoryForge, random: Random) {
    this.#forge = forge;
    this.#random = random;
  }

  /** Checks each new task, and each issue that the mesh closes. */
  observe(mesh: Mesh): void {
    const seen = new Set<string>();
    mesh.subscribe((event) => {
      const view = event.type === 'task' && !seen.has(event.task) ? mesh.view().task(event.task) : null;
      if (view === null) return;
      seen.add(view.task.id);
      const issue = parseIssueKey(view.task.body.key)?.number;
      if (issue === undefined) return;
      if (!this.parents.has(issue)) this.#checkStart(issue);
      if (!view.task.body.afterParts) return;
      this.#nearlyDone.add(issue);
      this.#checkEnd(issue, 'got its last agent');
    });
    this.#forge.onClosedByMesh = (issue) => this.parents.has(issue) && this.#checkEnd(issue, 'was closed');
  }

  /** Makes up a plan of two to four parts, some of which wait for others. */
  make(parent: number): string {
    const id = `${parent}.${this.#plans.filter((plan) => plan.parent === parent).length + 1}`;
    const random = this.#random.fork(id);
    const parts = Array.from({ length: random.whole(2, 4) }, (_, index) => ({
      title: `Step ${index + 1} of plan ${id}`,
      after: Array.from({ length: index }, (_unused, other) => other + 1).filter(() => random.chance(0.4)),
    }));
    const sections = parts.map(
      ({ title, after }, index) => `## Part ${index + 1}: ${title}\nAfter: ${after}\n\nDo it.`,
    );
    this.#plans.push({ parent, text: sections.join('\n\n'), parts, isApproved: false });
    return sections.join('\n\n');
  }

  approve(text: string): void {
    for (const plan of this.#plans) plan.isApproved ||= plan.text === text;
  }

  stop(parent: number): void {
    if (!this.#stoppedAt.has(parent)) this.#stoppedAt.set(parent, performance.now());
  }

  ask(issue: number): void {
    this.#stoppedAt.delete(issue);
    this.#asked.set(issue, (this.#asked.get(issue) ?? 0) + 1);
  }

  isStopped = (parent: number): boolean => this.#stoppedAt.has(parent);

  /** Returns the part for which the mesh has opened this issue. */
  partOf(number: number): { readonly plan: Plan; readonly part: Part } | undefined {
    const { title, author } = this.#forge.issues.get(number) ?? {};
    const all = this.#plans.flatMap((plan) => plan.parts.map((part) => ({ plan, part })));
    return author === meshAccount ? all.find(({ part }) => part.title === title) : undefined;
  }

  /** Returns the issues of a parent's parts. */
  issuesOf(parent: number): readonly number[] {
    return [...this.#forge.issues.keys()].filter((issue) => this.partOf(issue)?.plan.parent === parent);
  }

  /** Whether parts were made for the parent, and it has not been closed as done. */
  isUnfinished(parent: number): boolean {
    const isClosed = this.#forge.issues.get(parent)?.state === 'closed';
    return this.issuesOf(parent).length > 0 && !(isClosed && this.#nearlyDone.has(parent));
  }

  #issuesOfPart = (part: Part): readonly number[] =>
    [...this.#forge.issues.keys()].filter((issue) => this.partOf(issue)?.part === part);

  #isOver(part: Part): boolean {
    const pulls = [...this.#forge.pulls.values()];
    const isMerged = (issue: number): boolean => pulls.some((pull) => pull.issue === issue && pull.state === 'merged');
    return this.#issuesOfPart(part).some((issue) => isMerged(issue) || this.dropped.has(issue));
  }

  #checkStart(issue: number): void {
    const { plan, part } = this.partOf(issue) ?? {};
    if (!plan?.isApproved || part === undefined)
      return void this.#early.push(`#${issue} has started without an approval`);
    const blockers = plan.parts.filter((other, index) => part.after.includes(index + 1) && !this.#isOver(other));
    if (blockers.length > 0) this.#early.push(`#${issue} has started before ${blockers[0]?.title}`);
    if (performance.now() - (this.#stoppedAt.get(plan.parent) ?? Infinity) > pollMs)
      this.#early.push(`#${issue} has started after a stop`);
  }

  #checkEnd(parent: number, what: string): void {
    const plan = this.partOf(this.issuesOf(parent).at(-1) ?? 0)?.plan;
    const open = plan?.parts.find((part) => !this.#isOver(part));
    if (plan === undefined || open !== undefined) this.#closedEarly.push(`#${parent} ${what} before ${open?.title}`);
  }

  /** Call it once Anna has done all that the mesh has asked of her. */
  findViolations(tasks: readonly TaskView[]): readonly (readonly (string | false)[])[] {
    const runsOf = (issue: number): number =>
      tasks.filter(
        ({ task, state }) => parseIssueKey(task.body.key)?.number === issue && !isDuplicate(terminalPhaseOf(state)),
      ).length;
    const made = this.#plans.filter(({ parts }) => parts.some((part) => this.#issuesOfPart(part).length > 0));
    const eachRunsOnce = made.flatMap(({ parent, parts }) =>
      parts.flatMap((part) => {
        const issues = this.#issuesOfPart(part);
        const used = issues.filter((issue) => runsOf(issue) > 0 || this.#forge.issues.get(issue)?.state === 'open');
        const allowed = [parent, ...issues].reduce((sum, issue) => sum + (this.#asked.get(issue) ?? 0), 1);
        const runs = issues.reduce((sum, issue) => sum + runsOf(issue), 0);
        return [
          used.length > 1 && `${part.title} has the issues ${used}`,
          runs > allowed && `${part.title} has run ${runs} times`,
          !this.#isOver(part) && `${part.title} is never done`,
        ];
      }),
    );
    const unapproved = made.map(({ isApproved, parent }) => !isApproved && `#${parent} has parts without an approval`);
    const unclosed = [...this.parents].map((parent) => this.isUnfinished(parent) && `#${parent} is never closed`);
    return [eachRunsOnce, [...this.#early, ...unapproved], [...this.#closedEarly, ...unclosed]];
  }
}
