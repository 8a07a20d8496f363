/**
 * ```text
 * feeds, webhooks, tasks → issue numbers → read the timeline → decide (pure) → actions and one reason
 * ```
 *
 * An event only says which issue to look at. The first decision is made from the feeds' copy of the timeline, and costs
 * no request. If it has something to do, the comments are read from the forge, and only a second decision is carried out.
 */

import { isTransient } from '../../../base/retry.ts';
import { ForgeError, nullIfInaccessible, nullIfNotFound, nullOn } from '../../../forge/errors.ts';
import { isSameRepository } from '../../../forge/names.ts';
import { isBlockedComment, progressMarker } from '../../../forge/text/marker.ts';
import type { Comment } from '../../../forge/tracker.ts';
import { dayMs } from '../../../protocol/values/durations.ts';
import type { WallMs } from '../../../protocol/values/ids.ts';
import { issueKey, pullKeyPrefix } from '../../../protocol/values/task-key.ts';
import { hasLabel, mergeLabelOf } from '../../../protocol/watching/labels.ts';
import type { Reason } from '../../../view/reason.ts';
import { feedStartOf, maxCommandAgeMs } from '../../commands/horizon.ts';
import type { ExpiredPull, TrackedPull } from '../../follow-up/tracked-pull.ts';
import { findLabelTime, listLabelledIssues } from '../../labelled-issues.ts';
import { isFull, listIssuesWithOpenTask, roundsOf } from '../../mesh/mesh-tasks.ts';
import { type Action, hasFreeSlot } from '../decide/facts.ts';
import type { Performer } from '../perform/performer.ts';
import { IssuePriorities } from '../read/issue-priorities.ts';
import { findExpiry, listPulls, type MeshPulls, readDecision, readMeshFacts, readSlots } from '../read/read-facts.ts';
import type { Sources } from '../read/sources.ts';
import { hasQuotaForTurns, maxTurnsPerPoll } from './turns.ts';
import type { IssueWait } from './wait-reporter.ts';

interface Look {
  /** What the last decision was made from. Null if the issue must be decided again. */
  version: string | null;
  reason?: Reason;
  /** The cycle of dependencies that the issue's notice shows. */
  cycle?: readonly number[] | undefined;
  /** When the request that waits was made. */
  waitsSince?: number;
  /** Set if its request is due, once the more urgent and the older ones have had their turn. */
  awaitsTurn?: true;
}

/** Decides about every issue and pull request with commands, whenever its facts change. Async methods throw ForgeError. */
export class Reconciler {
  readonly #sources: Sources;
  readonly #performer: Performer;
  readonly #priorities: IssuePriorities;
  readonly #looks = new Map<number, Look>();
  readonly #mentioned = new Set<number>();
  /** When a person last asked the mesh to follow or merge somebody else's pull request. */
  readonly #adoptedAt = new Map<number, WallMs>();
  /** The open pull requests that have the merge label. */
  readonly #withMergeLabel = new Set<number>();
  /** Null until the labelled issues and pull requests have been read. */
  #reconciledAt: WallMs | null = null;

  constructor(sources: Sources, performer: Performer) {
    this.#sources = sources;
    this.#performer = performer;
    this.#priorities = new IssuePriorities(sources);
  }

  notice(news: readonly Pick<Comment, 'issue'>[]): void {
    for (const { issue } of news) {
      this.#looks.set(issue, { ...this.#looks.get(issue), version: null });
      this.#priorities.invalidate(issue);
    }
  }

  mention(issue: number): void {
    this.#mentioned.add(issue);
  }

  /** Looks at what has changed. Returns false if the forge has failed for an issue, which the next poll then repeats. */
  async reconcile(): Promise<boolean> {
    const { mesh, watch, histories, now } = this.#sources;
    // Another PC may have polled for longer than the feeds go back.
    if (this.#reconciledAt === null || now() - this.#reconciledAt >= maxCommandAgeMs) {
      await this.#scanLabelledIssues();
      await this.#scanLabelledPulls();
    }
    this.#reconciledAt = now();
    for (const issue of this.#mentioned) {
      // After a refusal, the feeds show the same change a little later.
      await nullOn(['not-found', 'unconfirmed'], histories.reread(issue));
      this.#mentioned.delete(issue);
      this.notice([{ issue }]);
    }
    const pulls = listPulls(this.#sources);
    const issuesOfPulls = pulls.followed.flatMap(({ number, issue }) =>
      issue && histories.has(number) ? issue.number : [],
    );
    const numbers = new Set([...this.#looks.keys(), ...listIssuesWithOpenTask(mesh, watch()), ...issuesOfPulls]);
    let areAllSettled = true;
    for (const number of this.#sortByAge(numbers))
      if (this.#looks.get(number)?.version !== this.#versionOf(number, pulls))
        areAllSettled = (await this.#tryToLook(number, pulls)) && areAllSettled;
    return areAllSettled;
  }

  /**
   * Looks at the labels that wait, by priority and then oldest first. Nothing on their own timelines shows when that
   * ends. Only this method gives turns, so a new label never overtakes an older one of the same priority.
   */
  async reconcileWaiting(): Promise<void> {
    const { forge, mesh, blockers, now } = this.#sources;
    const waiting = [...this.#looks].filter(([, look]) => needsTurn(look) || isHeld(look));
    if (waiting.length === 0 || isFull(mesh)) return;
    const pulls = listPulls(this.#sources);
    blockers.refresh((issue) => isHeld(this.#looks.get(issue)), findLastMergeTime(mesh));
    let turnCount = 0;
    const hasTurn = (): boolean => turnCount < maxTurnsPerPoll && hasQuotaForTurns(forge.server, now());
    let isSlotFree = hasFreeSlot(readSlots(this.#sources));
    const byAge = this.#sortByAge(waiting.map(([issue]) => issue));
    // The order matters only while an issue can start.
    for (const number of isSlotFree && hasTurn() ? await this.#priorities.sort(byAge) : byAge) {
      const look = this.#looks.get(number);
      if (look === undefined || isFull(mesh)) continue;
      // A blocked issue is read in any case, so that its comment does not name a blocker that is closed.
      const isBlocked = look.reason?.type === 'blocked' && !look.awaitsTurn;
      if (!isBlocked && !(hasTurn() && (isSlotFree || needsTurn(look)))) continue;
      await this.#tryToLook(number, pulls, hasTurn());
      if (!isBlocked || this.#looks.get(number)?.reason?.type !== 'blocked') turnCount += 1;
      isSlotFree = hasFreeSlot(readSlots(this.#sources));
    }
  }

  /** An issue may wait for a blocker or a slot for longer than the feeds go back, and a pull request for its merge. */
  isWaiting(issue: number): boolean {
    return isHeld(this.#looks.get(issue)) || this.#withMergeLabel.has(issue);
  }

  /** Returns the issues whose request waits, and why. It costs no request. */
  listWaits(): readonly IssueWait[] {
    return [...this.#looks].flatMap(([issue, look]): IssueWait | [] => {
      const blockers = look.reason?.type === 'blocked' ? this.#sources.blockers.listKnown(issue) : [];
      if (blockers.length > 0) return { issue, type: 'blocked', blockers, isCircular: look.cycle !== undefined };
      if (look.reason?.type === 'queued') return { issue, type: 'queued' };
      return needsTurn(look) || isHeld(look) ? { issue, type: 'deferred' } : [];
    });
  }

  /** Returns other people's pull requests that the mesh follows, including those that a person has since stopped. */
  listAdoptedPulls(): readonly TrackedPull[] {
    const { pullTasks, watch, horizon } = this.#sources;
    const adopted = [...this.#adoptedAt].filter(
      ([number, askedAt]) => askedAt >= horizon().at || this.#withMergeLabel.has(number),
    );
    const expired = adopted.length === 0 ? [] : pullTasks.listExpiredPulls(watch());
    return adopted.map(([number, askedAt]) => ({
      number,
      task: null,
      issue: null,
      askedAt,
      expiredAt: findExpiry(expired, number),
    }));
  }

  /** Returns the mesh's own and the adopted pull requests whose time is over, unless a person has asked again. */
  listExpiredPulls(): readonly ExpiredPull[] {
    const { pullTasks, watch, now } = this.#sources;
    const adopted = [...this.#adoptedAt].map(([number, at]) => ({ number, expiredAt: at + maxCommandAgeMs }));
    const isFollowed = (pull: number) =>
      this.#withMergeLabel.has(pull) || adopted.some(({ number, expiredAt }) => number === pull && expiredAt >= now());
    return [...pullTasks.listExpiredPulls(watch()), ...adopted].filter(({ number }) => !isFollowed(number));
  }

  /** An issue may have waited, or have been in parts, for longer than the feeds go back. Only its comments show that. */
  async #scanLabelledIssues(): Promise<void> {
    const { forge, mesh, watch, histories, families } = this.#sources;
    const atWork = listIssuesWithOpenTask(mesh, watch());
    for (const { number, commentCount } of await listLabelledIssues(forge.tracker, watch().label)) {
      const known = histories.get(number);
      const hasRecentProgress = known.comments.some(({ body }) => body.startsWith(progressMarker));
      const isNew =
        findLabelTime(known.events, watch().label) !== undefined &&
        roundsOf(mesh, issueKey(watch(), number)).length === 0;
      if (commentCount === 0 || hasRecentProgress || isNew || atWork.includes(number)) continue;
      await nullIfNotFound(histories.rereadComments(number));
      const { comments } = histories.get(number);
      await families.lookForRecord(comments);
      if (comments.some(({ body }) => isBlockedComment(body))) this.notice([{ issue: number }]);
    }
  }

  /** A merge label may be older than the feeds. */
  async #scanLabelledPulls(): Promise<void> {
    const { forge, watch, histories, now } = this.#sources;
    const feedStart = feedStartOf(watch(), now());
    if (feedStart === watch().since) return;
    for (const { number, labels, openedAt } of (await nullIfInaccessible(forge.reviews.listOpenPulls())) ?? []) {
      if (openedAt > feedStart || !hasLabel(labels, mergeLabelOf(watch().label))) continue;
      await nullIfNotFound(histories.reread(number, true));
      this.notice([{ issue: number }]);
    }
  }

  /** The oldest request starts first. An issue that is new to this PC counts from its last label or comment. */
  #sortByAge(numbers: Iterable<number>): readonly number[] {
    const timeOf = (number: number): number => {
      const { events, comments } = this.#sources.histories.get(number);
      const labelledAt = findLabelTime(events, this.#sources.watch().label);
      return this.#looks.get(number)?.waitsSince ?? labelledAt ?? (events.at(-1) ?? comments.at(-1))?.at ?? 0;
    };
    const timed = [...numbers].map((number) => ({ number, at: timeOf(number) }));
    return timed.sort((a, b) => a.at - b.at || a.number - b.number).map(({ number }) => number);
  }

  #versionOf(number: number, pulls: MeshPulls): string {
    const { histories, watch } = this.#sources;
    const facts = readMeshFacts(this.#sources, number, histories.get(number).isPull, pulls);
    const versions = [number, facts.sharedPull ?? []].flat().map((one) => histories.versionOf(one));
    const { bots, maxOpen, from, liftedAt } = watch();
    // No event says that a pull request has ended, so one with an old merge label is read once a day.
    const isOld = this.#withMergeLabel.has(number) && (this.#adoptedAt.get(number) ?? 0) < this.#sources.horizon().at;
    const day = isOld ? Math.floor(this.#sources.now() / dayMs) : null;
    return JSON.stringify([facts, versions, bots, maxOpen, from, liftedAt, day]);
  }

  async #tryToLook(number: number, pulls: MeshPulls, hasTurn = false): Promise<boolean> {
    try {
      if (!(await this.#isStillBlocked(number, pulls))) await this.#look(number, pulls, hasTurn);
      return true;
    } catch (error) {
      if (!(error instanceof ForgeError) || (error.code !== 'not-found' && !isTransient(error))) throw error;
      if (error.code === 'not-found') this.#looks.delete(number);
      else this.notice([{ issue: number }]);
      // Only this issue waits. The follower of its pull request has its stop from the feeds, or fails on the same request.
      return error.code === 'not-found' || error.code === 'unconfirmed';
    }
  }

  /** Reading the timeline again would cost requests for the permissions of its authors. */
  async #isStillBlocked(number: number, pulls: MeshPulls): Promise<boolean> {
    const { version, reason, cycle, awaitsTurn } = this.#looks.get(number) ?? {};
    if (reason?.type !== 'blocked' || awaitsTurn || version !== this.#versionOf(number, pulls)) return false;
    const current = await this.#sources.blockers.read(number);
    return `${current.blockers}` === `${reason.blockers}` && `${current.cycle}` === `${cycle}`;
  }

  async #look(number: number, pulls: MeshPulls, hasTurn: boolean): Promise<void> {
    const { histories, families, mesh, watch } = this.#sources;
    const polledVersion = histories.versionOf(number);
    if (histories.hasUnconfirmed(number)) await histories.rereadComments(number);
    const { isPull } = histories.get(number);
    const isNew = (action: Action): boolean => this.#performer.isNew(action);
    // A task may change while the forge answers, so this is taken first.
    const version = this.#versionOf(number, pulls);
    const options = { isPull, lacksTurn: !hasTurn };
    let reading = await readDecision(this.#sources, number, { ...options, pulls });
    if (reading.decision.actions.some((action) => isNew(action) && !isReaction(action))) {
      if (await this.#hasMovedWhileWaiting(number, reading.decision.reason)) return void this.#looks.delete(number);
      await histories.rereadComments(number);
      // A comment that is newer than the claims may answer another side's work, for example approve its plan (C6).
      if (histories.versionOf(number) !== polledVersion) await mesh.otherSide.readClaims(watch());
      await families.lookForRecord(histories.get(number).comments);
      reading = await readDecision(this.#sources, number, {
        ...options,
        pulls: listPulls(this.#sources),
        lookups: reading.lookups,
      });
    }
    const { decision, timeline } = reading;
    const { reason, adoptedAt } = decision;
    const waitsSince = 'at' in reason ? { waitsSince: reason.at } : {};
    // A claim ends the look before these are read.
    if (reason.type !== 'claimed') {
      this.#updateAdoption(number, adoptedAt);
      if (decision.hasMergeLabel) this.#withMergeLabel.add(number);
      else this.#withMergeLabel.delete(number);
    }
    // A command that may have been deleted waits for the next poll.
    let isSettled = !histories.hasUnconfirmed(number);
    for (const action of decision.actions.filter(isNew))
      isSettled = (await this.#performer.perform(number, isPull, action)) && isSettled;
    const hasWork = reason.type === 'working' || reason.type === 'has-pull' || this.#adoptedAt.has(number);
    if (isSettled && timeline.commands.length === 0 && !hasWork) return void this.#looks.delete(number);
    const last = this.#looks.get(number);
    // Until its turn, the issue still waits as the mesh has written.
    const turn = decision.awaitsTurn && {
      awaitsTurn: true as const,
      ...(isHeld(last) && { reason: last?.reason ?? reason }),
    };
    const { cycle } = reading.lookups;
    this.#looks.set(number, { version: isSettled ? version : null, reason, cycle, ...waitsSince, ...turn });
  }

  /** If its command is gone, a pull request is followed until the follower has cancelled its agent. */
  #updateAdoption(number: number, adoptedAt: WallMs | undefined): void {
    const { pullTasks, watch, horizon } = this.#sources;
    if (adoptedAt !== undefined) return void this.#adoptedAt.set(number, adoptedAt);
    if ((this.#adoptedAt.get(number) ?? 0) < horizon().at) return;
    const tasks = pullTasks.listFollowUps(pullKeyPrefix(watch(), number));
    if (tasks.every(({ hasEnded }) => hasEnded)) this.#adoptedAt.delete(number);
  }

  /** The forge answers for an issue that was transferred, but the new repository's issue is none of this watch. */
  async #hasMovedWhileWaiting(number: number, reason: Reason): Promise<boolean> {
    const { forge } = this.#sources;
    if (reason.type !== 'due' || !isHeld(this.#looks.get(number))) return false;
    return !isSameRepository((await forge.tracker.fetchIssue(number)).repository, forge.name);
  }
}

/** Whether the mesh has written that the issue waits. */
const isHeld = (look: Look | undefined): boolean => look?.reason?.type === 'blocked' || look?.reason?.type === 'queued';

const needsTurn = (look: Look): boolean => look.awaitsTurn === true || look.reason?.type === 'mesh-full';

const isReaction = ({ type }: Action): boolean => type === 'accept' || type === 'ignore';

function findLastMergeTime(mesh: Sources['mesh']): number {
  const tasks = mesh.view().tasks();
  return Math.max(0, ...tasks.map(({ pull }) => (pull?.state === 'merged' ? (pull.endedAt ?? pull.at) : 0)));
}
