import { type ReceivedClaim, type ReceivedOpenTask, toOpenTask } from '../../../protocol/coordination/claim.ts';
import type { Task } from '../../../protocol/record.ts';
import { hasNote, isTerminal } from '../../../protocol/state.ts';
import { compareNullableStamps, stampOf } from '../../../protocol/summary.ts';
import type { Note } from '../../../protocol/values/attempt/notes.ts';
import { encodeCbor } from '../../../protocol/values/cbor.ts';
import type { MonoMs } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import type { Requests } from '../requests/requests.ts';
import type { CoreConfig } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import type { TaskUpdates } from '../task-updates.ts';
import type { Catalogue, CatalogueEntry } from '../tasks/catalogue.ts';
import { hasTypedRequest, typedNotesOf } from '../tasks/typed-requests.ts';
import type { Absences } from './absences.ts';
import type { ClaimBook } from './claim-book.ts';
import type { ClaimCache } from './claim-cache.ts';

interface ClaimedRequestsDeps {
  readonly config: CoreConfig;
  readonly catalogue: Catalogue;
  readonly absences: Absences;
  readonly claims: ClaimBook;
  readonly taskUpdates: TaskUpdates;
  readonly requests: Requests;
}

/** The other half of a claim is for its ends. */
const maxOpenBytes = Limits.claim / 2;

/**
 * Carries typed requests through claims to the PCs that are out of reach (C10). Every PC writes what it misses in the
 * claim, so a crash needs no handling of its own.
 */
export class ClaimedRequests {
  readonly #deps: ClaimedRequestsDeps;
  /** These cause no write of their own, until another write has had room for them. */
  readonly #withoutRoom = new WeakSet<Task>();

  constructor(deps: ClaimedRequestsDeps) {
    this.#deps = deps;
  }

  /** A local folder exists on one PC only. */
  needsClaim(entry: CatalogueEntry, now: MonoMs): boolean {
    return this.#deps.absences.isApart(now) && entry.task.body.repository.type !== 'path' && hasTypedRequest(entry);
  }

  isWritten(entry: CatalogueEntry): boolean {
    return carries(this.#deps.claims.claimOf(entry.task)?.open ?? [], entry);
  }

  /** Whether this peer would try to write the task into its claim. */
  canWrite(task: Task, now: MonoMs): boolean {
    const { config, claims } = this.#deps;
    const { repository } = task.body;
    if (!claims.usesClaims(repository) || claims.isRefused(repository, now) || this.#hasEnded(task)) return false;
    const claim = claims.claimOf(task);
    // Replacing an unreadable claim would allow the takeover that it forbids (O1).
    if (claim?.defect !== undefined || claim?.hasUnreadableEnds) return false;
    return !this.#withoutRoom.has(task) && config.fitness(repository).noAccess === null;
  }

  /** Returns the tasks whose claims this peer must write. */
  listUnwritten({ monoMs }: Step): readonly Task[] {
    return this.#deps.catalogue.tasksWithTypedRequests().flatMap((entry) => {
      if (!this.needsClaim(entry, monoMs)) return [];
      if (!this.isWritten(entry)) return this.canWrite(entry.task, monoMs) ? entry.task : [];
      this.#withoutRoom.delete(entry.task);
      return [];
    });
  }

  /** Returns the claim's tasks that have not ended, with what this peer can add. The earlier ones keep their room. */
  collect(cache: ClaimCache, name: string): readonly ReceivedOpenTask[] {
    const { catalogue, claims } = this.#deps;
    const byTask = new Map(cache.claims.get(name)?.open.map((written) => [written.task.id, written]));
    const entries = catalogue
      .tasksWithTypedRequests()
      .filter(({ task }) => claims.nameOf(task) === name && claims.cacheOf(task.body.repository) === cache);
    for (const entry of entries) byTask.set(entry.task.id, this.#describe(entry, byTask.get(entry.task.id)));
    const open = [...byTask.values()].filter(({ task }) => !this.#hasEnded(task)).slice(0, Limits.openTasksPerClaim);
    while (encodeCbor(open.map(toOpenTask)).length > maxOpenBytes) open.pop();
    for (const entry of entries) if (!carries(open, entry)) this.#withoutRoom.add(entry.task);
    return open;
  }

  /**
   * Learns the requests that this side does not know. Its own task for a request gets only the notes: the other side's
   * state could win, and would then stop an agent here although no PC of that side is within reach.
   */
  apply({ open = [] }: ReceivedClaim, step: Step): void {
    const { catalogue, taskUpdates, requests } = this.#deps;
    for (const written of open) {
      const { task, summary } = written;
      const known = catalogue.get(task.id) ?? catalogue.findSurvivorOf(task.body);
      if (known === undefined && !this.#hasEnded(task)) taskUpdates.onReadFromClaim(task, summary, step);
      for (const note of this.#listNotesToKeep(written)) requests.resendNote((known?.task ?? task).id, note, step);
    }
  }

  #describe(entry: CatalogueEntry, written: ReceivedOpenTask | undefined): ReceivedOpenTask {
    const summary = this.#deps.catalogue.summaryOf(entry.task.id) ?? written?.summary ?? null;
    const all = [...(written ? this.#listNotesToKeep(written) : []), ...typedNotesOf(entry)];
    const notes = new Map(all.map((note) => [note.key, note]));
    for (const { key } of summary ? typedNotesOf(summary) : []) notes.delete(key);
    return { task: entry.task, summary, notes: [...notes.values()].slice(0, Limits.notes) };
  }

  /** A later state of the same history lacks a committed note only if it came too late, and its sender was told so. */
  #listNotesToKeep(written: ReceivedOpenTask): readonly Note[] {
    const { task, summary, notes } = written;
    const entry = this.#deps.catalogue.get(task.id);
    if (entry === undefined || summary === null) return notesOf(written);
    const stamp = stampOf(summary.state, summary.version);
    const isAhead = entry.stamp?.generation.id === stamp.generation.id && compareNullableStamps(entry.stamp, stamp) > 0;
    return [...typedNotesOf(summary).filter(({ key }) => !isAhead || hasNote(entry.state, key)), ...notes];
  }

  #hasEnded({ id, body }: Task): boolean {
    const { catalogue } = this.#deps;
    const entries = [catalogue.get(id) ?? [], catalogue.findSurvivorOf(body) ?? []].flat();
    return entries.some(({ state }) => isTerminal(state)) || catalogue.isPruned(id) || catalogue.hasLaterRound(body);
  }
}

const notesOf = ({ summary, notes }: ReceivedOpenTask): readonly Note[] => [
  ...(summary ? typedNotesOf(summary) : []),
  ...notes,
];

function carries(open: readonly ReceivedOpenTask[], entry: CatalogueEntry): boolean {
  const written = open.find(({ task }) => task.id === entry.task.id);
  if (written === undefined) return false;
  const keys = notesOf(written).map(({ key }) => key);
  return typedNotesOf(entry).every(({ key }) => keys.includes(key));
}
