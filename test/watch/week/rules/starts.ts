import type { TaskView } from '../../../../src/peer/core/step/io.ts';
import type { Task } from '../../../../src/protocol/record.ts';
import { isPlanning } from '../../../../src/protocol/task/source.ts';
import { isRecheck } from '../../../../src/protocol/values/task-key.ts';
import { nameOf } from '../agents.ts';
import { numberOf } from '../decisions.ts';
import { anna, carol, type MemoryForge, mallory, updater } from '../forge.ts';
import type { Mesh } from '../mesh.ts';
import type { Person } from '../people/person.ts';
import { isQueued } from './limit.ts';

const strangers = [mallory.login, updater.login, carol.login];

/** Asks at each new task who has wanted it. */
export class Starts {
  readonly #unasked: string[] = [];
  readonly #blocked: string[] = [];
  readonly #unplanned: string[] = [];
  readonly #forge: MemoryForge;

  /** The parts of an issue have rules of their own. */
  constructor(forge: MemoryForge, person: Person, mesh: Mesh, hasParts: boolean) {
    this.#forge = forge;
    const seen = new Set<string>();
    mesh.subscribe((event) => {
      const task = event.type === 'task' && !seen.has(event.task) ? mesh.view().task(event.task)?.task : undefined;
      if (task === undefined || hasParts) return;
      seen.add(task.id);
      if (isRecheck(task.body)) return;
      if (!person.commanded.has(forge.timelineOf(numberOf(task))))
        this.#unasked.push(`${nameOf(task)} has started without a command`);
      this.#checkTrigger(task);
    });
  }

  #checkTrigger(task: Task): void {
    const { source, round } = task.body;
    if (source.type !== 'issue' || source.trigger === undefined) return;
    const { event, by, at } = source.trigger;
    if (strangers.includes(by)) this.#unasked.push(`${by} has started ${nameOf(task)}`);
    if (event !== 'label' || round > 1) return;
    const blocker = this.#findBlocker(source.number);
    if (blocker !== undefined) this.#blocked.push(`${nameOf(task)} has started before #${blocker} was closed`);
    const label = this.#forge.events.findLast((one) => one.issue === source.number && one.at === at);
    if (label?.type === 'labeled' && label.label === 'peer:plan' && !isPlanning(task.body))
      this.#unplanned.push(`the label peer:plan has built ${nameOf(task)}`);
  }

  #findBlocker(issue: number): number | undefined {
    const { issues } = this.#forge;
    return issues.get(issue)?.blockedBy.find((other) => issues.get(other)?.state === 'open');
  }

  listUnasked(tasks: readonly TaskView[]): readonly string[] {
    const stopped = tasks.filter(
      ({ state: { phase } }) => phase.name === 'cancelled' && strangers.some((login) => phase.reason.includes(login)),
    );
    return [...this.#unasked, ...stopped.map(({ task }) => `a stranger has stopped ${nameOf(task)}`)];
  }

  /** Also lists the issues that still wait, although nothing blocks them and Anna has only put the label on. */
  listWrongWaits(tasks: readonly TaskView[]): readonly string[] {
    const forge = this.#forge;
    const forgotten = forge.openIssues().filter(({ number, blockedBy }) => {
      const isFree =
        this.#findBlocker(number) === undefined && !forge.openPulls().some(({ closes }) => closes === number);
      const comments = [...forge.commentsOn(number), ...forge.changes.filter(({ issue }) => issue === number)];
      const isUntouched =
        forge.events.filter(({ issue }) => issue === number).length === 1 && !comments.some(({ by }) => by === anna);
      if (isQueued(forge, number)) return false;
      return blockedBy.length > 0 && isFree && isUntouched && !tasks.some(({ task }) => numberOf(task) === number);
    });
    return [...this.#blocked, ...forgotten.map(({ number }) => `#${number} is no longer blocked, and has no task`)];
  }

  listUnplanned = (): readonly string[] => this.#unplanned;
}
