import { type IssueName, isSameRepository, slugOf } from '../../../forge/names.ts';
import type { WallMs } from '../../../protocol/values/ids.ts';
import { issueKey } from '../../../protocol/values/task-key.ts';
import { toExcerpts, type WaitingIssueLists } from '../../../protocol/watching/waiting-issues.ts';
import { watchKeyOf } from '../../../protocol/watching/watch.ts';
import { roundsOf } from '../../mesh/mesh-tasks.ts';
import { latestOf } from '../../tasks/rounds.ts';
import type { Sources } from '../read/sources.ts';

/** Why an issue has no task yet. `protocol/watching/waiting-issues.ts` explains the types. */
export type IssueWait = { readonly issue: number } & (
  | { readonly type: 'blocked'; readonly blockers: readonly IssueName[]; readonly isCircular: boolean }
  | { readonly type: 'queued' | 'deferred' }
);

/** Gossip can get lost, and another PC may have polled in the meantime. */
const repeatMs = 5 * 60_000;

/** Tells every PC which issues of one repository wait without a task. It sends no request to the forge. */
export class WaitReporter {
  readonly #sources: Sources;
  #last: { readonly version: string; readonly at: WallMs } | undefined;

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  async report(waits: readonly IssueWait[]): Promise<void> {
    const { mesh, watch, now } = this.#sources;
    const lists = this.#toLists(waits.toSorted((a, b) => a.issue - b.issue));
    const [version, at] = [JSON.stringify(lists), now()];
    if (version === this.#last?.version && Math.abs(at - this.#last.at) < repeatMs) return;
    const report = { type: 'waiting-issues', repository: watchKeyOf(watch()), waiting: toExcerpts(lists), at } as const;
    await mesh.send({ type: 'report', report });
    this.#last = { version, at };
  }

  #toLists(waits: readonly IssueWait[]): WaitingIssueLists {
    const numbersOf = (type: IssueWait['type']) => waits.flatMap((wait) => (wait.type === type ? wait.issue : []));
    const blocked = waits.filter((wait) => wait.type === 'blocked');
    const blockedNumbers = new Set<number | string>(numbersOf('blocked'));
    const blockers = this.#sortBlockers(blocked.flatMap((wait) => wait.blockers));
    return {
      blocked: numbersOf('blocked'),
      blockers: blockers.filter((blocker) => !blockedNumbers.has(blocker)),
      circular: blocked.flatMap(({ issue, isCircular }) => (isCircular ? issue : [])),
      queued: numbersOf('queued'),
      deferred: numbersOf('deferred'),
    };
  }

  /** An issue that an agent has only answered stays open until a person closes it, so it must be among those that fit. */
  #sortBlockers(blockers: readonly IssueName[]): readonly (number | string)[] {
    const { mesh, watch } = this.#sources;
    const toReference = ({ repository, number }: IssueName) =>
      isSameRepository(repository, watch()) ? number : `${slugOf(repository)}#${number}`;
    const unique = [...new Map(blockers.map((blocker) => [toReference(blocker), blocker])).values()];
    const answered = unique.filter(
      ({ repository, number }) => latestOf(roundsOf(mesh, issueKey(repository, number)))?.hadNothingToDo,
    );
    return [...new Set([...answered, ...unique].map(toReference))];
  }
}
