import { isBlockedComment } from '../../../../src/forge/text/marker.ts';
import type { TaskView } from '../../../../src/peer/core/step/io.ts';
import { isDuplicate, isTerminal, terminalPhaseOf } from '../../../../src/protocol/state.ts';
import { parseIssueKey } from '../../../../src/protocol/values/task-key.ts';
import type { Work } from '../../../../src/view/work.ts';
import { nameOf } from '../agents.ts';
import { numberOf } from '../decisions.ts';
import { anna, type MemoryForge, meshAccount } from '../forge.ts';
import type { Mesh } from '../mesh.ts';

/** Longer than a former poller goes on, and than the slowest poll takes from its decision to its submission. */
const raceMs = 3 * 60_000;

const findWaitNotice = (forge: MemoryForge, issue: number): string | undefined =>
  forge.commentsOn(issue).find(({ by, body }) => by === meshAccount && isBlockedComment(body))?.body;

export const isQueued = (forge: MemoryForge, issue: number): boolean =>
  findWaitNotice(forge, issue)?.includes('free slot') === true;

/** Counts the slots of `--max-open` from the forge and the tasks, without the poller's code. */
export class Limit {
  readonly exceeded: string[] = [];
  readonly #forge: MemoryForge;
  readonly #mesh: Mesh;
  readonly #maxOpen: number;
  readonly #stopped = new Set<number>();
  /** When Anna last started each issue on the page, which no poller can foresee. */
  readonly #retriedAt = new Map<number, number>();
  #secondPollerAt = Number.NEGATIVE_INFINITY;

  constructor(forge: MemoryForge, mesh: Mesh, maxOpen: number | null) {
    [this.#forge, this.#mesh, this.#maxOpen] = [forge, mesh, maxOpen ?? Number.POSITIVE_INFINITY];
    forge.activityListeners.push((event) => {
      if (event?.by !== anna) return;
      const isStop = event.type === 'comment' ? event.body.includes('/peer stop') : event.type !== 'labeled';
      if (isStop) this.#stopped.add(forge.timelineOf(event.issue));
    });
    const seen = new Set<string>();
    mesh.subscribe((event) => {
      const view = event.type === 'task' && !seen.has(event.task) ? mesh.view().task(event.task) : null;
      if (view === null) return;
      seen.add(view.task.id);
      this.#checkStart(view);
    });
  }

  noteSecondPoller(): void {
    this.#secondPollerAt = performance.now();
  }

  #checkStart({ task }: TaskView): void {
    const { source } = task.body;
    if (source.type !== 'issue') return;
    const earlier = [...this.#mesh.archive.values()].filter(
      (other) => other.task.id !== task.id && other.task.body.key === task.body.key,
    );
    const isRetry = earlier.some(
      ({ task: { body } }) => body.source.type === 'issue' && body.source.trigger?.at === source.trigger?.at,
    );
    if (isRetry) this.#retriedAt.set(source.number, performance.now());
    if (isRetry || source.trigger?.event !== 'label' || performance.now() - this.#secondPollerAt < raceMs) return;
    // A label that follows a `/peer`, a question or a pull request needs no new slot.
    const hasComment = this.#forge.commentsOn(source.number).some(({ by }) => by === anna);
    if (hasComment || earlier.some((round) => isAsking(round) || round.pull?.state === 'open')) return;
    const inReview = this.#forge
      .openPulls()
      .filter(({ author, issue }) => author === null && !this.#stopped.has(issue));
    const taken = [...new Set([...this.#listInProgress(), ...inReview.map(({ issue }) => issue)])].filter(
      (issue) => issue !== source.number && performance.now() - (this.#retriedAt.get(issue) ?? -raceMs) >= raceMs,
    );
    if (taken.length >= this.#maxOpen) this.exceeded.push(`${nameOf(task)} has started beside #${taken.join(', #')}`);
  }

  #listInProgress(): readonly number[] {
    const view = this.#mesh.view();
    const isLast = ({ task: { body } }: TaskView): boolean =>
      view.rounds(body.key).every(({ round, end }) => round <= body.round || isDuplicate(end));
    return view
      .tasks()
      .filter(({ task }) => parseIssueKey(task.body.key) !== null)
      .filter((one) => !isTerminal(one.state) || (isAsking(one) && isLast(one)))
      .map(({ task }) => numberOf(task));
  }

  /** Call it once the week is quiet. */
  listNeedlessWaits(rows: readonly Work[]): readonly string[] {
    const forge = this.#forge;
    const isStopped = (number: number): boolean => rows.some(({ pull }) => pull?.number === number && pull.stopped);
    const inReview = forge.openPulls().filter(({ author, number }) => author === null && !isStopped(number));
    const taken = new Set([...this.#listInProgress(), ...inReview.map(({ issue }) => issue)]);
    const waiting = forge.openIssues().filter(({ number }) => isQueued(forge, number));
    return taken.size < this.#maxOpen ? waiting.map(({ number }) => `#${number} waits, and a slot is free`) : [];
  }
}

function isAsking({ state, resolution }: TaskView): boolean {
  const end = terminalPhaseOf(state);
  return end?.name === 'failed' && end.question !== undefined && resolution === null;
}
