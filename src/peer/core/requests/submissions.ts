import { chooseElectorate, rankByHash } from '../../../election/electorate.ts';
import { majorityOf } from '../../../election/majority.ts';
import type { MessageOf, SubmitReply } from '../../../protocol/messages.ts';
import { type Draft, handoverOf, signTask, type Task, type TaskBody } from '../../../protocol/record.ts';
import { endTimeOf, isTerminal } from '../../../protocol/state.ts';
import type { Tombstone } from '../../../protocol/tombstone.ts';
import type { CommandId, PeerId, TaskId, TaskKey, WallMs } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import type { Membership } from '../mesh/membership.ts';
import type { CoreConfig } from '../step/io.ts';
import { randomHex } from '../step/random.ts';
import type { Step } from '../step/step.ts';
import type { StoredState } from '../step/stored.ts';
import type { TaskUpdates } from '../task-updates.ts';
import { isAbandoned, isOld } from '../tasks/age.ts';
import { type Catalogue, type CatalogueEntry, endedWithoutResult } from '../tasks/catalogue.ts';
import { savedWorkOf, shouldKeepWork, unsavedWorkOf } from '../tasks/saved-work.ts';
import type { Pulls } from '../watches/pulls.ts';
import type { Bidder } from '../worker/bidder.ts';
import { createRetryDraft, type RetryCommand } from './next-round.ts';

/** The recipient of the reply: a local command, or a client on another PC. */
export type Requester =
  | { readonly type: 'command'; readonly id: CommandId }
  | { readonly type: 'client'; readonly peer: PeerId; readonly request: string };

/** The task to create: one round of its key. */
interface PlannedRound {
  readonly draft: Draft;
  readonly round: number;
  readonly earlierWork: EarlierWork;
}

/** The saved work that a retry or a follow-up continues from. */
type EarlierWork = Pick<TaskBody, 'savedWork' | 'unsavedWork' | 'savedSession'>;

/** A running probe for reachable peers. The electorate is chosen from the peers that answer. */
interface Preflight extends PlannedRound {
  readonly nonce: string;
  readonly requesters: Requester[];
  readonly probed: readonly PeerId[];
  readonly answered: Set<PeerId>;
}

interface Submission {
  readonly task: Task;
  /** Whether the task was submitted here. If not, it already existed, but no majority was known to store it. */
  readonly isSubmittedHere: boolean;
  readonly requesters: Requester[];
  /** The electors that have confirmed that they store the record. */
  readonly stored: Set<PeerId>;
  /** Number of resends left before the reply is `pending`. The peer keeps resending after that reply. */
  resendsLeft: number;
}

interface SubmissionsDeps {
  readonly config: CoreConfig;
  readonly catalogue: Catalogue;
  readonly membership: Membership;
  readonly pulls: Pulls;
  readonly news: Pick<TaskUpdates, 'onLocalSubmit'>;
  readonly bidder: Pick<Bidder, 'onLocalRequest'>;
}

/**
 * Maximum number of peers in a preflight. It exceeds the electorate size, so that one unresponsive peer does not delay
 * a submission.
 */
const maxPreflightPeers = 8;

/**
 * Submits tasks: finds peers that can be electors, signs the record, and waits until a majority of the electors has
 * stored it. Only then is the task acknowledged (I4, I8).
 */
export class Submissions {
  readonly #config: CoreConfig;
  readonly #catalogue: Catalogue;
  readonly #membership: Membership;
  readonly #pulls: Pulls;
  readonly #news: SubmissionsDeps['news'];
  readonly #bidder: SubmissionsDeps['bidder'];
  readonly #preflights = new Map<string, Preflight>();
  readonly #submissions = new Map<TaskId, Submission>();

  constructor(
    { config, catalogue, membership, pulls, news, bidder }: SubmissionsDeps,
    stored: Pick<StoredState, 'submissions'>,
  ) {
    this.#config = config;
    this.#catalogue = catalogue;
    this.#membership = membership;
    this.#pulls = pulls;
    this.#news = news;
    this.#bidder = bidder;
    for (const id of stored.submissions) {
      const task = catalogue.get(id)?.task;
      if (task !== undefined) this.#submissions.set(id, this.#createSubmission(task, true, []));
    }
  }

  /** Resumes the submissions that were unfinished when this peer last stopped. */
  begin(step: Step): void {
    for (const id of this.#submissions.keys()) this.onTimer(id, step);
  }

  /**
   * Starts the next round of an ended task. If the last round failed, the new round continues from its saved work and
   * receives the notes that users have sent.
   */
  retry(command: RetryCommand, requester: Requester, step: Step): void {
    const { task, answer, words } = command;
    const entry = this.#catalogue.get(task);
    if (entry === undefined) {
      return this.#reply(
        [requester],
        { type: 'refused', reason: 'the task is not known here: `peer tasks` lists the tasks' },
        step,
      );
    }
    const question = answer === undefined && words === undefined ? null : this.#findOpenQuestion(entry);
    if (answer !== undefined && question === null) {
      return this.#reply(
        [requester],
        { type: 'refused', reason: 'the task has no open question: there is nothing to answer' },
        step,
      );
    }
    this.submit(createRetryDraft(entry, command, question), true, requester, step, true);
  }

  /** Returns the refusal for a PC with too many open tasks. The limit keeps a runaway script from flooding the mesh. */
  #tooManyTasksReply(): SubmitReply {
    const { openTasks = Limits.openTasks } = this.#config;
    const problem = `${openTasks} tasks that were submitted on ${this.#membership.name} are still open, which is the limit`;
    return {
      type: 'refused',
      reason: `${problem}: wait until some have ended, or end some with \`peer cancel\``,
      full: true,
    };
  }

  /**
   * Returns the agent's unanswered question, or null. A later round, or a duplicate task with a result, closes the
   * question.
   */
  #findOpenQuestion({ task: { body }, state: { phase } }: CatalogueEntry): string | null {
    const [latest] = this.#catalogue.withKey(body.key);
    const isLatestRound = latest?.task.body.round === body.round && endedWithoutResult(latest.state);
    const isAwaitingAnswer = isLatestRound && this.#findPreflight(body.key) === undefined;
    const tombstone = this.#catalogue.tombstones.latest(body.key);
    const isSuperseded = (tombstone?.round ?? 0) > body.round || isRoundDone(tombstone, body.round);
    return isAwaitingAnswer && !isSuperseded && phase.name === 'failed' ? (phase.question ?? null) : null;
  }

  /** Returns the running preflight for this key, if any. */
  #findPreflight(key: TaskKey): Preflight | undefined {
    return [...this.#preflights.values()].find(({ draft }) => draft.key === key);
  }

  /**
   * Submits a draft, or replies with the existing task of its key. An ended task gets a new round only if a user asks
   * for it (`again`) or the triggering GitHub event is newer than the task's end. The check belongs here because many
   * peers handle the same event, and the first peer's task may already have ended. A new round starts from scratch
   * unless `continueWork` is set.
   */
  submit(draft: Draft, again: boolean, requester: Requester, step: Step, continueWork = false): void {
    const latest = this.#catalogue.withKey(draft.key).find((entry) => !isAbandoned(entry, step, this.#config.timing));
    const tombstone = this.#catalogue.tombstones.latest(draft.key);
    const round = Math.max(latest?.task.body.round ?? 0, tombstone?.round ?? 0);
    const isLatestCurrent =
      latest?.task.body.round === round && !(isRoundDone(tombstone, round) && endedWithoutResult(latest.state));
    if (isLatestCurrent) {
      const { task, state } = latest;
      const needsNewRound = isTerminal(state) && (again || isTriggeredAfter(draft, endTimeOf(task.body, state)));
      if (!needsNewRound) return this.#replyWithExisting(latest, requester, step);
    } else if (tombstone !== undefined && !again && !isTriggeredAfter(draft, tombstone.endedAt)) {
      return this.#reply([requester], { type: 'existing', task: tombstone.task, ended: true }, step);
    }
    const runningPreflight = this.#findPreflight(draft.key);
    if (runningPreflight !== undefined) {
      runningPreflight.requesters.push(requester);
      return;
    }
    const { self } = this.#config;
    if (!this.#catalogue.open.canAdd(self, this.#preflights.size))
      return this.#reply([requester], this.#tooManyTasksReply(), step);
    const savedSession = this.#pulls.sessionFor(draft, step);
    const work = continueWork ? this.#findEarlierWork(draft.key, round, step) : {};
    if (continueWork && handoverOf(draft) !== null && work.savedWork === undefined) {
      const reason = 'the work that it began with is no longer kept: run `peer submit --here` in your clone again';
      return this.#reply([requester], { type: 'refused', reason }, step);
    }
    const earlierWork = { ...work, ...(savedSession && { savedSession }) };
    this.#startPreflight({ draft, round: round + 1, earlierWork }, requester, step);
  }

  /**
   * Finds the work that a failed round left behind. After a network partition, several tasks can share a round, and
   * only some may have saved work.
   */
  #findEarlierWork(key: TaskKey, round: number, step: Step): EarlierWork {
    const failed = this.#catalogue
      .withKey(key)
      .filter(({ task, state }) => task.body.round === round && state.phase.name === 'failed')
      .filter(({ task }) => shouldKeepWork(task.id, this.#catalogue, step, this.#config.timing));
    const [savedWork] = failed.flatMap((entry) => savedWorkOf(entry) ?? []);
    const [unsavedWork] = failed.flatMap((entry) => unsavedWorkOf(entry) ?? []);
    return { ...(savedWork && { savedWork }), ...(unsavedWork && { unsavedWork }) };
  }

  onPreflightOk(from: PeerId, message: MessageOf<'preflight-ok'>, step: Step): void {
    const preflight = this.#preflights.get(message.nonce);
    if (preflight === undefined || !preflight.probed.includes(from)) return;
    preflight.answered.add(from);
    if (preflight.probed.every((peer) => preflight.answered.has(peer))) this.#createTask(preflight, step);
  }

  onPreflightTimer(nonce: string, step: Step): void {
    const preflight = this.#preflights.get(nonce);
    if (preflight !== undefined) this.#createTask(preflight, step);
  }

  onStored(from: PeerId, task: TaskId, step: Step): void {
    const submission = this.#submissions.get(task);
    if (submission === undefined || !submission.task.body.electorate.includes(from)) return;
    submission.stored.add(from);
    if (submission.stored.size < majorityOf(submission.task.body.electorate.length)) return;
    this.#close(submission, step);
    const { isSubmittedHere, requesters } = submission;
    this.#reply(
      requesters,
      isSubmittedHere ? { type: 'submitted', task } : { type: 'existing', task, ended: false },
      step,
    );
  }

  /** Resends the record to the electors that have not stored it, until a majority has. */
  onTimer(task: TaskId, step: Step): void {
    const submission = this.#submissions.get(task);
    if (submission === undefined) return;
    if (this.#canStopResending(submission, step)) return this.#close(submission, step);
    submission.resendsLeft -= 1;
    if (submission.resendsLeft <= 0 && submission.requesters.length > 0) {
      const electors = submission.task.body.electorate.length;
      this.#reply(submission.requesters, { type: 'pending', task, stored: submission.stored.size, electors }, step);
      submission.requesters.length = 0;
      if (!submission.isSubmittedHere) return void this.#submissions.delete(task);
    }
    this.#sendRecord(submission, step);
  }

  /**
   * Replies with an existing task. A stamp comes from a leader, which proves that a majority stores the task. Without a
   * stamp, this peer may hold the only copy, so it replicates the record to a majority before it replies.
   */
  #replyWithExisting({ task, stamp, state }: CatalogueEntry, requester: Requester, step: Step): void {
    const pending = this.#submissions.get(task.id);
    if (pending !== undefined) return void pending.requesters.push(requester);
    if (stamp !== null)
      return this.#reply([requester], { type: 'existing', task: task.id, ended: isTerminal(state) }, step);
    const submission = this.#createSubmission(task, false, [requester]);
    this.#submissions.set(task.id, submission);
    this.#sendRecord(submission, step);
  }

  /**
   * Whether resending can stop: nobody waits for an answer, and either a majority has stored the task at some time or
   * the record is too old to be accepted.
   */
  #canStopResending({ task, requesters }: Submission, step: Step): boolean {
    const stamp = this.#catalogue.get(task.id)?.stamp;
    return requesters.length === 0 && (stamp !== null || isOld(task, step, this.#config.timing));
  }

  #close({ task, isSubmittedHere }: Submission, step: Step): void {
    this.#submissions.delete(task.id);
    if (isSubmittedHere) step.persistLazily({ kind: 'submission', task: task.id, pending: false });
  }

  #createSubmission(task: Task, isSubmittedHere: boolean, requesters: Requester[]): Submission {
    const { timing } = this.#config;
    return {
      task,
      isSubmittedHere,
      requesters,
      stored: new Set(),
      resendsLeft: Math.ceil(timing.submitMs / timing.resendMs) + 1,
    };
  }

  #startPreflight(planned: PlannedRound, requester: Requester, step: Step): void {
    const nonce = randomHex(this.#config.random);
    const { self } = this.#config;
    // The first release drops the record of a handover. Peers on that release are recognized by their lack of support
    // for notes.
    const canStore = (peer: PeerId): boolean =>
      handoverOf(planned.draft) === null || this.#membership.allSupportNotes([peer]);
    const candidates = rankByHash([...this.#membership.neighbours().filter(canStore), self], nonce).slice(
      0,
      maxPreflightPeers,
    );
    const probed = candidates.filter((peer) => peer !== self);
    const answered = new Set(candidates.filter((peer) => peer === self));
    const preflight: Preflight = { ...planned, nonce, requesters: [requester], probed, answered };
    if (probed.length === 0) return this.#createTask(preflight, step);
    this.#preflights.set(nonce, preflight);
    step.sendAll(probed, { type: 'preflight', nonce });
    step.setTimer({ type: 'preflight', nonce }, this.#config.timing.preflightMs);
  }

  #createTask(preflight: Preflight, step: Step): void {
    const { draft, round, earlierWork, nonce, requesters, answered } = preflight;
    this.#preflights.delete(nonce);
    const { self, sign } = this.#config;
    const electorate = moveToFront(self, chooseElectorate([...answered], nonce));
    if (electorate.length === 0) {
      return this.#reply(requesters, { type: 'refused', reason: 'no peer answered: try again' }, step);
    }
    const body = { ...draft, format: 1, round, submitter: self, createdAt: step.wallMs, nonce, electorate } as const;
    const task = signTask({ ...body, ...earlierWork }, sign);
    this.#submissions.set(task.id, this.#createSubmission(task, true, requesters));
    // A lazy write is enough: the "submitted" reply relies on the electors' disks, and this peer has promised nothing
    // yet.
    step.persistLazily({ kind: 'submission', task: task.id, pending: true });
    const record = { type: 'task', record: task.signed } as const;
    step.sendAll(
      electorate.filter((peer) => peer !== self),
      record,
    );
    step.broadcast(record, electorate);
    step.setTimer({ type: 'submission', task: task.id }, this.#config.timing.resendMs);
    this.#news.onLocalSubmit(task, step);
  }

  #sendRecord({ task, stored, isSubmittedHere }: Submission, step: Step): void {
    const missing = task.body.electorate.filter((peer) => !stored.has(peer));
    // Force a durable write: this peer's copy may have been written only lazily so far.
    if (missing.includes(this.#config.self))
      step.persist({ kind: 'submission', task: task.id, pending: isSubmittedHere });
    step.sendAll(missing, { type: 'task', record: task.signed });
    step.setTimer({ type: 'submission', task: task.id }, this.#config.timing.resendMs);
  }

  /** Sends the client the task that the reply refers to, so that the client can display it. */
  #sendKnownTask(client: PeerId, reply: SubmitReply, step: Step): void {
    if (!('task' in reply)) return;
    this.#catalogue.tombstones.send(client, reply.task, step);
    const task = this.#catalogue.get(reply.task)?.task;
    if (task === undefined) return;
    step.send(client, { type: 'task', record: task.signed });
    const summary = this.#catalogue.summaryOf(task.id);
    if (summary !== null) step.send(client, { type: 'summary', summary });
  }

  #reply(requesters: readonly Requester[], reply: SubmitReply, step: Step): void {
    for (const requester of requesters) {
      switch (requester.type) {
        case 'command':
          if ('task' in reply) this.#bidder.onLocalRequest(reply.task, step);
          step.reply(requester.id, reply);
          break;
        case 'client':
          this.#sendKnownTask(requester.peer, reply, step);
          step.send(requester.peer, { type: 'submit-answer', request: requester.request, reply });
      }
    }
  }
}

/**
 * Moves `first` to the front. The first elector requests the lease, and the submitter can do so in the same frame that
 * carries the record.
 */
const moveToFront = (first: PeerId, electorate: readonly PeerId[]): PeerId[] => [
  ...electorate.filter((peer) => peer === first),
  ...electorate.filter((peer) => peer !== first),
];

/** Whether the GitHub event that triggered the draft is newer than the end of the last round. */
const isTriggeredAfter = ({ source }: Draft, endedAt: WallMs | null): boolean =>
  source.type === 'issue' && source.trigger !== undefined && endedAt !== null && source.trigger.at > endedAt;

/** Whether the pruned task finished this round successfully. A cancelled duplicate can outlive that task. */
const isRoundDone = (tombstone: Tombstone | undefined, round: number): boolean =>
  tombstone?.round === round && tombstone.end.name === 'done';
