import { baseDigits } from '../../protocol/checks.ts';
import { type WallMs, wallMs } from '../../protocol/values/ids.ts';
import type { PullRequestStatus } from '../../protocol/watching/watch.ts';
import { arrangeMergeLine, type Clearance, type MergeLineEntry, type Position } from './plan/merge-line/arrange.ts';

interface Member {
  readonly base: string;
  readonly entry: MergeLineEntry;
  readonly position: Position;
  /** The first digits of the base branch's tip, and when the branch was seen to move there. */
  readonly tip: { readonly id: string; readonly since: WallMs } | undefined;
}

const noClearance: Clearance = { hasTurn: false };

/**
 * The lines of one repository, as a cache of each pull request's last entry. A new poller fills the cache by reading
 * the pull requests that wait in line, because their digests do not match without it.
 */
export class MergeLines {
  readonly #members = new Map<number, Member>();

  /** `lastStatus` may be that of an earlier poller. */
  enter(base: string, entry: MergeLineEntry, lastStatus: PullRequestStatus | null | undefined): void {
    const known = this.#members.get(entry.number);
    const tip = lastStatus?.wait && lastStatus.base ? { id: lastStatus.base, since: lastStatus.wait[1] } : undefined;
    this.#members.set(entry.number, { base, position: noClearance, tip, ...(known?.base === base && known), entry });
  }

  leave(number: number): void {
    this.#members.delete(number);
  }

  keepOnly(numbers: ReadonlySet<number>): void {
    for (const number of this.#members.keys()) if (!numbers.has(number)) this.leave(number);
  }

  noteBaseTip(number: number, commit: string | null, now: WallMs): void {
    const member = this.#members.get(number);
    const id = commit?.slice(0, baseDigits);
    if (member === undefined || id === undefined || id === member.tip?.id) return;
    this.#members.set(number, { ...member, tip: { id, since: member.tip ? now : wallMs(0) } });
  }

  clearanceOf(number: number, base: string): Clearance {
    const member = this.#members.get(number);
    return member?.base === base ? member.position : noClearance;
  }

  /** Returns a value that changes when the pull request must be read again. A new place is no reason for that. */
  wakeUpStateOf(number: number): unknown {
    const { entry, position } = this.#members.get(number) ?? {};
    const isWaiting = entry?.merge !== undefined || entry?.repair?.stage === 'needed';
    return isWaiting && [entry, position?.hasTurn, position?.repair];
  }

  get hasUnapprovedConflict(): boolean {
    return [...this.#members.values()].some(({ entry }) => !entry.merge && entry.repair?.stage === 'needed');
  }

  /** Gives each pull request its position, and returns those that have something new to do. */
  arrange(now: WallMs): readonly number[] {
    const cleared: number[] = [];
    for (const members of Map.groupBy(this.#members.values(), ({ base }) => base).values()) {
      const baseMovedAt = Math.max(...members.map(({ tip }) => tip?.since ?? 0));
      const positions = arrangeMergeLine({ entries: members.map(({ entry }) => entry), baseMovedAt, now });
      for (const member of members) {
        const { entry, position: before } = member;
        const position = positions.get(entry.number) ?? noClearance;
        // A repair that has started needs the turn only to keep others from merging.
        const getsTurn = position.hasTurn && !before.hasTurn && entry.repair?.stage !== 'started';
        if (getsTurn || (position.repair && position.repair !== before.repair)) cleared.push(entry.number);
        this.#members.set(entry.number, { ...member, position });
      }
    }
    return cleared;
  }

  /** Adds what changes while a pull request waits, and is not read. */
  completeStatus({ place: _, wait: __, ...status }: PullRequestStatus): PullRequestStatus {
    const { entry, position, tip } = this.#members.get(status.number) ?? {};
    return {
      ...status,
      ...(position?.place !== undefined && { place: position.place }),
      ...(entry?.repair?.stage === 'needed' && tip && { base: tip.id, wait: [wallMs(entry.repair.since), tip.since] }),
    };
  }
}
