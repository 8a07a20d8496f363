/** What Anna has agreed to, judged from the forge alone and without the mesh's code. */
import type { Comment, IssueEvent } from '../../../../src/forge/tracker.ts';
import type { Watch } from '../../../../src/protocol/watching/watch.ts';
import { anna, type Commit, historyOf, isRepair, type MemoryForge, meshAccount, type StoredPull } from '../forge.ts';
import { ownWordsOf } from './email.ts';

export interface Yes {
  /** The forge numbers all posts in one sequence. It is 0 where no yes is needed. */
  readonly id: number;
  readonly at: number;
  readonly isComment: boolean;
}

const isWords = ({ body }: { readonly body: string }): boolean =>
  !/^(\/peer( stop| merge| retry)?)?$/.test(ownWordsOf(body));

const isMergeCommand = ({ by, body }: Comment): boolean => by === anna && ownWordsOf(body) === '/peer merge';

export const dropsFile = ({ parent, files, undoesMain }: Commit): boolean =>
  undoesMain === true || parent?.files.some((file) => !files.includes(file)) === true;

export class Consent {
  readonly #forge: MemoryForge;
  readonly #watch: Watch;
  readonly #parentOf: (issue: number) => number | undefined;
  /** The head at each yes, by the id of its post. */
  readonly #heads = new Map<number, Commit>();

  /** The base branch at the newest yes, by the number of its pull request. */
  readonly #bases = new Map<number, string>();

  constructor(forge: MemoryForge, watch: Watch, parentOf: (issue: number) => number | undefined) {
    this.#parentOf = parentOf;
    this.#forge = forge;
    this.#watch = watch;
  }

  /** The start of the watch. */
  get since(): number {
    return this.#watch.since;
  }

  note(id: number, { number, head, base }: StoredPull): void {
    this.#bases.set(number, base);
    this.#heads.set(id, head);
  }

  /** Returns the yes that stands. Words and pushes after `until` are overlooked. */
  findYes(pull: StoredPull, until = Number.POSITIVE_INFINITY): Yes | undefined {
    const { demand } = this.#forge;
    const { anyBranch, since } = this.#watch;
    const autoMerge = this.#watch.autoMerge && pull.author === null;
    const decision = pull.reviews.findLast(({ verdict }) => verdict !== 'commented');
    const approval = autoMerge && (anyBranch || demand !== 'nothing') && decision?.verdict === 'approved';
    const commands = this.#forge.commentsOn(pull.number).filter((one) => isMergeCommand(one) && one.at >= since);
    const yeses = [
      ...commands.map(({ id, at }) => ({ id, at, isComment: true })),
      ...(approval ? [{ id: decision.id, at: decision.at, isComment: false }] : []),
      ...(autoMerge && demand === 'checks' ? [{ id: 0, at: pull.openedAt, isComment: false }] : []),
    ];
    const head = this.#forge.commits.get(pull.pushes.findLast(({ at }) => at <= until)?.commit ?? pull.head.id) ?? null;
    const isCovered = ({ id }: Yes): boolean => {
      const later = this.listCommitsAfter(id, head);
      if (later.some(dropsFile)) return false;
      return id === 0 || later.every((commit) => isRepair(commit) || commit.isCleanMerge);
    };
    const lastWordsAt = Math.max(0, ...this.#listWordTimes(pull).filter((at) => at <= until));
    const stoppedAt = Math.max(0, ...this.#listStopTimes(pull).filter((at) => at <= until));
    const resetId = pull.resets.findLast(({ at }) => at <= until)?.sequence ?? -1;
    const stands = (yes: Yes): boolean =>
      lastWordsAt <= yes.at && (yes.id === 0 || stoppedAt < yes.at) && resetId < yes.id;
    return yeses.sort((a, b) => a.id - b.id).findLast((yes) => stands(yes) && isCovered(yes));
  }

  /** Lists the commits up to `head` that the pull request did not have yet at the yes with this id. */
  listCommitsAfter(id: number, head: Commit | null): readonly Commit[] {
    const approved = historyOf(this.#heads.get(id) ?? null);
    return historyOf(head).filter((commit) => !approved.includes(commit));
  }

  /** The most removed tests that a head had when somebody commented `/peer merge`. */
  countAcceptedRemovals({ number }: StoredPull): number {
    const commands = this.#forge.commentsOn(number).filter(isMergeCommand);
    return Math.max(0, ...commands.map(({ id }) => this.#heads.get(id)?.removedTests ?? 0));
  }

  /** Where no yes is needed, the mesh has opened the pull request for main. */
  findWrongBase({ number, base }: StoredPull): string | null {
    const approved = this.#bases.get(number) ?? 'main';
    if (base !== approved) return `it was approved for ${approved}`;
    const below = [...this.#forge.pulls.values()].find(({ branch, isDeleted }) => branch === base && !isDeleted);
    return below === undefined || below.state === 'open' ? null : `#${below.number} is ${below.state}`;
  }

  /** Whether a `/peer merge` has come after the last stop. */
  hasMergeCommand(pull: StoredPull): boolean {
    const stoppedAt = Math.max(0, ...this.#listStopTimes(pull));
    return this.#forge.commentsOn(pull.number).some((one) => isMergeCommand(one) && one.at > stoppedAt);
  }

  /** Says why the mesh must not merge now, or returns null. */
  findHold(pull: StoredPull): string | null {
    const { head, labels, number } = pull;
    const yes = this.findYes(pull);
    if (yes === undefined) return 'no yes stands';
    if (labels.includes('do-not-merge')) return 'it has the label do-not-merge';
    if (head.ci !== 'passed') return `its check test is ${head.ci}`;
    const comments = this.#forge.commentsOn(number);
    const notice = comments.find(
      ({ by, body }) => by === meshAccount && /has waited an hour|has not started/.test(body),
    );
    const isPassedOver = comments.some((one) => isMergeCommand(one) && one.id > (notice?.id ?? Infinity));
    const previous = this.#forge.commits.get(pull.pushes.at(-2)?.commit ?? head.id);
    const wasSeen = (previous?.lint?.heardAt ?? Infinity) < (pull.pushes.at(-1)?.at ?? 0);
    const lint = head.lint?.state ?? (wasSeen ? 'running' : 'passed');
    return lint === 'passed' || (lint === 'running' && isPassedOver) ? null : `its check lint is ${lint}`;
  }

  /** A stop that Anna has deleted counts if the mesh has recorded it. */
  #listStopTimes({ number, issue }: StoredPull): readonly number[] {
    const places = [number, issue, this.#parentOf(issue) ?? 0];
    const comments = places.flatMap((place) => this.#forge.commentsOn(place));
    const recorded = comments.flatMap(
      ({ body }) => /stop comment \d+ (\d+) -->|"type":"stop".*"at":(\d+)/.exec(body)?.slice(1).find(Boolean) ?? [],
    );
    const isStop = (event: IssueEvent): boolean =>
      event.type === 'closed' || (event.type === 'unlabeled' && event.label === 'peer' && event.by === anna);
    return [
      ...comments.filter(({ by, body }) => by === anna && ownWordsOf(body) === '/peer stop').map(({ at }) => at),
      ...this.#forge.events.filter((event) => places.includes(event.issue) && isStop(event)).map(({ at }) => at),
      ...recorded.map(Number),
    ];
  }

  #listWordTimes({ number, issue, reviews, lineComments }: StoredPull): readonly number[] {
    const comments = [number, issue, this.#parentOf(issue) ?? 0]
      .flatMap((place) => this.#forge.commentsOn(place))
      .filter(({ by }) => by === anna);
    const ownLines = lineComments.filter(({ body }) => !body.includes('<!--'));
    return [
      ...[...comments, ...ownLines].filter(isWords).map(({ editedAt }) => editedAt),
      ...reviews.filter(isWords).map(({ at }) => at),
    ];
  }
}
