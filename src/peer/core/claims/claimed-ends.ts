import { chooseEndWriter } from '../../../election/claims.ts';
import { type Claim, type ReceivedClaim, toOpenTask } from '../../../protocol/coordination/claim.ts';
import type { Task } from '../../../protocol/record.ts';
import { compareNullableStamps, stampOf } from '../../../protocol/summary.ts';
import { encodeCbor } from '../../../protocol/values/cbor.ts';
import type { MonoMs, TaskId } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import { isRecheck } from '../../../protocol/values/task-key.ts';
import type { Membership } from '../mesh/membership.ts';
import type { Overruling } from '../requests/overruling.ts';
import type { CoreConfig } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import type { TaskUpdates } from '../task-updates.ts';
import type { Catalogue, CatalogueEntry, TaskStamp } from '../tasks/catalogue.ts';
import { hasOwnEnd } from '../tasks/rounds.ts';
import { type Absences, detectionMs } from './absences.ts';
import type { ClaimBook } from './claim-book.ts';
import type { CachedClaim, ClaimCache } from './claim-cache.ts';

interface ClaimedEndsDeps {
  readonly config: CoreConfig;
  readonly catalogue: Catalogue;
  readonly membership: Membership;
  readonly absences: Absences;
  readonly claims: ClaimBook;
  readonly taskUpdates: TaskUpdates;
  readonly overruling: Overruling;
}

/** Room for the holder and the encryption. */
const claimOverheadBytes = 16 * 1024;

/** Carries the ends of tasks through claims to the PCs that are out of reach (C5). */
export class ClaimedEnds {
  readonly #deps: ClaimedEndsDeps;
  /** A PC may have missed these ends, although it does not count as missing yet. */
  readonly #recentEnds = new Map<TaskId, MonoMs>();
  readonly #unwritten = new Set<TaskId>();

  constructor(deps: ClaimedEndsDeps) {
    this.#deps = deps;
    for (const { task, isEndUnwritten } of deps.catalogue.all()) if (isEndUnwritten) this.#unwritten.add(task.id);
  }

  onStateChange({ task, state }: CatalogueEntry, step: Step): void {
    const { config, claims } = this.#deps;
    // Sync also brings ends that another PC has dealt with long ago.
    const isNews = step.wallMs - (state.endedAt ?? 0) < config.timing.claimTtlMs;
    if (isNews && hasOwnEnd(state) && claims.usesClaims(task.body.repository))
      this.#recentEnds.set(task.id, step.monoMs);
  }

  /** Returns the ended tasks that this peer must still write into their claims. */
  listUnwritten(step: Step): readonly Task[] {
    const { config, catalogue, membership, absences, claims } = this.#deps;
    for (const [id, endedAt] of this.#recentEnds) {
      if (step.monoMs - endedAt < detectionMs(config.timing)) break;
      this.#recentEnds.delete(id);
    }
    for (const id of absences.isApart(step.monoMs) ? this.#recentEnds.keys() : []) {
      const entry = catalogue.get(id);
      const writer = entry && chooseEndWriter(entry.task, entry.state, (peer) => membership.isLive(peer));
      if (writer !== config.self) continue;
      this.#recentEnds.delete(id);
      this.#unwritten.add(id);
      catalogue.annotate(id, { isEndUnwritten: true }, step);
    }
    return [...this.#unwritten].flatMap((id) => {
      const entry = catalogue.get(id);
      const written = entry && claims.claimOf(entry.task)?.ends.find(({ task }) => task === id);
      const isNeeded = entry !== undefined && compareNullableStamps(written?.stamp ?? null, entry.stamp) < 0;
      if (isNeeded && hasOwnEnd(entry.state) && absences.isApart(step.monoMs)) return entry.task;
      this.#settle(id, step);
      return [];
    });
  }

  /** Returns the newest ends that fit into a claim beside its open tasks. An end without room is not tried again. */
  collect(cache: ClaimCache, name: string, open: CachedClaim['open'], step: Step): Claim['ends'] {
    const { catalogue, claims } = this.#deps;
    // After a repository is renamed, its claims also have the ends of tasks with the former name.
    const writtenEnds = new Set(cache.claims.get(name)?.ends.map(({ task }) => task));
    const entries = catalogue
      .all()
      .filter(({ task, state }) => hasOwnEnd(state) && claims.nameOf(task) === name)
      .filter(({ task }) => writtenEnds.has(task.id) || claims.cacheOf(task.body.repository) === cache)
      .reverse();
    // Only the PC that has rejected a change can answer that, so each PC's last recheck counts.
    const rechecks = entries.filter(({ task }) => isRecheck(task.body));
    const lastRechecks = new Map(rechecks.toReversed().map((entry) => [entry.state.attempts.at(-1)?.worker, entry]));
    const keptRechecks = new Set(lastRechecks.values());
    const ends: Claim['ends'] = [];
    let freeBytes = Limits.claim - claimOverheadBytes - encodeCbor(open.map(toOpenTask)).length;
    for (const entry of entries) {
      const summary = catalogue.summaryOf(entry.task.id);
      const end = summary && { record: entry.task.signed, summary };
      const bytes = encodeCbor(end).length;
      const isOutdated = isRecheck(entry.task.body) && !keptRechecks.has(entry);
      if (end === null || isOutdated || bytes > freeBytes || ends.length === Limits.endsPerClaim) {
        this.#settle(entry.task.id, step);
        continue;
      }
      freeBytes -= bytes;
      ends.unshift(end);
    }
    return ends;
  }

  apply({ ends }: ReceivedClaim, step: Step): void {
    const { taskUpdates, overruling } = this.#deps;
    for (const { task, summary } of ends) {
      const isKnown = this.isKnown({ task: task.id, stamp: stampOf(summary.state, summary.version) });
      if (isKnown) overruling.compare(task.id, summary.state, step);
      else taskUpdates.onReadFromClaim(task, summary, step);
    }
  }

  /** Whether the task's end must still get into its claim, where a PC out of reach can learn of it. */
  isMissingFromClaim({ task }: CatalogueEntry, now: MonoMs): boolean {
    const { absences, claims } = this.#deps;
    if (!absences.isApart(now) || !(this.#recentEnds.has(task.id) || this.#unwritten.has(task.id))) return false;
    return claims.claimOf(task)?.ends.some((end) => end.task === task.id) !== true;
  }

  isKnown({ task, stamp }: TaskStamp): boolean {
    const { catalogue } = this.#deps;
    return compareNullableStamps((catalogue.get(task) ?? catalogue.tombstones.get(task))?.stamp ?? null, stamp) >= 0;
  }

  #settle(id: TaskId, step: Step): void {
    if (this.#unwritten.delete(id)) this.#deps.catalogue.annotate(id, { isEndUnwritten: false }, step);
  }
}
