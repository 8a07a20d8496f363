import { chooseElectorate, rankByHash } from '../../../election/electorate.ts';
import { majorityOf } from '../../../election/majority.ts';
import type { MessageOf, SubmitReply } from '../../../protocol/messages.ts';
import { type Draft, handoverOf, signTask, type Task, type TaskBody } from '../../../protocol/record.ts';
import { endTimeOf, isTerminal } from '../../../protocol/state.ts';
import type { Tombstone } from '../../../protocol/tombstone.ts';
import type { CommandId, PeerId, TaskId, TaskKey, WallMs } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import type { Membership } from '../mesh/membership.ts';
import type { News } from '../news.ts';
import type { CoreConfig } from '../step/io.ts';
import { randomHex } from '../step/random.ts';
import type { Step } from '../step/step.ts';
import type { Stored } from '../step/stored.ts';
import { isAbandoned, isOld } from '../tasks/age.ts';
import { type Catalogue, type Entry, endedWithoutResult } from '../tasks/catalogue.ts';
import { isWorkKept, savedWorkOf, unsavedWorkOf } from '../tasks/saved-work.ts';
import type { Pulls } from '../watches/pulls.ts';
import type { Bidder } from '../worker/bidder.ts';
import { nextDraft, type RetryCommand } from './next-round.ts';

/** Who gets the answer: a command given here, or a client on another PC. */
export type Requester =
  | { readonly type: 'command'; readonly id: CommandId }
  | { readonly type: 'client'; readonly peer: PeerId; readonly request: string };

/** The requested task: one round of its key. */
interface Wanted {
  readonly draft: Draft;
  readonly round: number;
  readonly earlier: EarlierWork;
}

/** What a retry or a follow-up continues from. */
type EarlierWork = Pick<TaskBody, 'savedWork' | 'unsavedWork' | 'savedSession'>;

interface Preflight extends Wanted {
  readonly nonce: string;
  readonly requesters: Requester[];
  readonly asked: readonly PeerId[];
  readonly answered: Set<PeerId>;
}

interface Submission {
  readonly task: Task;
  /** Whether the task was submitted here. If not, it already existed, but no majority was known to store it. */
  readonly isOwn: boolean;
  readonly requesters: Requester[];
  readonly stored: Set<PeerId>;
  /** Repeats left before the answer is `pending`. The peer keeps trying after that. */
  resendsLeft: number;
}

interface Parts {
  readonly config: CoreConfig;
  readonly catalogue: Catalogue;
  readonly membership: Membership;
  readonly pulls: Pulls;
  readonly news: Pick<News, 'onOwn'>;
  readonly bidder: Pick<Bidder, 'onAsked'>;
}

/** More than an electorate needs, so that one silent peer does not delay a submission. */
const maxAsked = 8;

/**
 * From a command to "submitted": finds peers that can be electors, signs the record, and waits until a majority of the
 * electors has stored it. Only then is the task acknowledged (I4, I8).
 */
export class Submissions {
  readonly #config: CoreConfig;
  readonly #catalogue: Catalogue;
  readonly #membership: Membership;
  readonly #pulls: Pulls;
  readonly #news: Parts['news'];
  readonly #bidder: Parts['bidder'];
  readonly #preflights = new Map<string, Preflight>();
  readonly #submissions = new Map<TaskId, Submission>();

  constructor({ config, catalogue, membership, pulls, news, bidder }: Parts, stored: Pick<Stored, 'submissions'>) {
    this.#config = config;
    this.#catalogue = catalogue;
    this.#membership = membership;
    this.#pulls = pulls;
    this.#news = news;
    this.#bidder = bidder;
    for (const id of stored.submissions) {
      const task = catalogue.get(id)?.task;
      if (task !== undefined) this.#submissions.set(id, this.#submissionOf(task, true, []));
    }
  }

  /** Continues the submissions that an earlier run of this peer left unfinished. */
  begin(step: Step): void {
    for (const id of this.#submissions.keys()) this.onTimer(id, step);
  }

  /**
   * Starts the next round of an ended task. If the last round failed, the next one continues from its saved work, and
   * hears what people said in the meantime.
   */
  retry(command: RetryCommand, requester: Requester, step: Step): void {
    const { task, answer, words } = command;
    const entry = this.#catalogue.get(task);
    if (entry === undefined) {
      return this.#answer(
        [requester],
        { type: 'refused', reason: 'the task is not known here: `peer tasks` lists the tasks' },
        step,
      );
    }
    const question = answer === undefined && words === undefined ? null : this.#openQuestion(entry);
    if (answer !== undefined && question === null) {
      return this.#answer(
        [requester],
        { type: 'refused', reason: 'the task has no open question: there is nothing to answer' },
        step,
      );
    }
    this.submit(nextDraft(entry, command, question), true, requester, step, true);
  }

  /** The answer while too many tasks of this PC are open. The limit keeps a program in a loop from filling the mesh. */
  #full(): SubmitReply {
    const { openTasks = Limits.openTasks } = this.#config;
    const who = `${openTasks} tasks that were submitted on ${this.#membership.name} are still open, which is the limit`;
    return {
      type: 'refused',
      reason: `${who}: wait until some have ended, or end some with \`peer cancel\``,
      full: true,
    };
  }

  /** A later round, or a duplicate with a result, means that the question was answered or is no longer asked. */
  #openQuestion({ task: { body }, state: { phase } }: Entry): string | null {
    const [latest] = this.#catalogue.withKey(body.key);
    const isLast = latest?.task.body.round === body.round && endedWithoutResult(latest.state);
    const isAsked = isLast && this.#underWay(body.key) === undefined;
    const pruned = this.#catalogue.tombstones.latest(body.key);
    const isOver = (pruned?.round ?? 0) > body.round || isResult(pruned, body.round);
    return isAsked && !isOver && phase.name === 'failed' ? (phase.question ?? null) : null;
  }

  /** The preflight for the next round of this key, if one is running. */
  #underWay(key: TaskKey): Preflight | undefined {
    return [...this.#preflights.values()].find(({ draft }) => draft.key === key);
  }

  /**
   * If the key has an open task, returns that task. Does the same for an ended task, unless a person asks for another
   * round (`again`) or an event on GitHub came after the task's end. Decided here, because many peers handle the same
   * event, and the first one's task may have ended by now. A new round starts from scratch unless `continueWork` is
   * set.
   */
  submit(draft: Draft, again: boolean, requester: Requester, step: Step, continueWork = false): void {
    const latest = this.#catalogue.withKey(draft.key).find((one) => !isAbandoned(one, step, this.#config.timing));
    const pruned = this.#catalogue.tombstones.latest(draft.key);
    const round = Math.max(latest?.task.body.round ?? 0, pruned?.round ?? 0);
    const isKnown = latest?.task.body.round === round && !(isResult(pruned, round) && endedWithoutResult(latest.state));
    if (isKnown) {
      const { task, state } = latest;
      const isNext = isTerminal(state) && (again || isAfter(draft, endTimeOf(task.body, state)));
      if (!isNext) return this.#existing(latest, requester, step);
    } else if (pruned !== undefined && !again && !isAfter(draft, pruned.endedAt)) {
      return this.#answer([requester], { type: 'existing', task: pruned.task, ended: true }, step);
    }
    const underWay = this.#underWay(draft.key);
    if (underWay !== undefined) {
      underWay.requesters.push(requester);
      return;
    }
    const { self } = this.#config;
    if (!this.#catalogue.open.mayAdd(self, this.#preflights.size)) return this.#answer([requester], this.#full(), step);
    const savedSession = this.#pulls.sessionFor(draft, step);
    const work = continueWork ? this.#workIn(draft.key, round, step) : {};
    if (continueWork && handoverOf(draft) !== null && work.savedWork === undefined) {
      const reason = 'the work that it began with is no longer kept: run `peer submit --here` in your clone again';
      return this.#answer([requester], { type: 'refused', reason }, step);
    }
    const earlier = { ...work, ...(savedSession && { savedSession }) };
    this.#preflight({ draft, round: round + 1, earlier }, requester, step);
  }

  /** After a network cut, several tasks can have the same round, and perhaps only one of them has saved work. */
  #workIn(key: TaskKey, round: number, step: Step): EarlierWork {
    const failed = this.#catalogue
      .withKey(key)
      .filter(({ task, state }) => task.body.round === round && state.phase.name === 'failed')
      .filter(({ task }) => isWorkKept(task.id, this.#catalogue, step, this.#config.timing));
    const [savedWork] = failed.flatMap((one) => savedWorkOf(one) ?? []);
    const [unsavedWork] = failed.flatMap((one) => unsavedWorkOf(one) ?? []);
    return { ...(savedWork && { savedWork }), ...(unsavedWork && { unsavedWork }) };
  }

  onPreflightOk(from: PeerId, message: MessageOf<'preflight-ok'>, step: Step): void {
    const preflight = this.#preflights.get(message.nonce);
    if (preflight === undefined || !preflight.asked.includes(from)) return;
    preflight.answered.add(from);
    if (preflight.asked.every((peer) => preflight.answered.has(peer))) this.#make(preflight, step);
  }

  onPreflightTimer(nonce: string, step: Step): void {
    const preflight = this.#preflights.get(nonce);
    if (preflight !== undefined) this.#make(preflight, step);
  }

  onStored(from: PeerId, task: TaskId, step: Step): void {
    const submission = this.#submissions.get(task);
    if (submission === undefined || !submission.task.body.electorate.includes(from)) return;
    submission.stored.add(from);
    if (submission.stored.size < majorityOf(submission.task.body.electorate.length)) return;
    this.#close(submission, step);
    const { isOwn, requesters } = submission;
    this.#answer(requesters, isOwn ? { type: 'submitted', task } : { type: 'existing', task, ended: false }, step);
  }

  /** Sends the record again to the electors that have not stored it, until a majority has. */
  onTimer(task: TaskId, step: Step): void {
    const submission = this.#submissions.get(task);
    if (submission === undefined) return;
    if (this.#canStopResending(submission, step)) return this.#close(submission, step);
    submission.resendsLeft -= 1;
    if (submission.resendsLeft <= 0 && submission.requesters.length > 0) {
      const electors = submission.task.body.electorate.length;
      this.#answer(submission.requesters, { type: 'pending', task, stored: submission.stored.size, electors }, step);
      submission.requesters.length = 0;
      if (!submission.isOwn) return void this.#submissions.delete(task);
    }
    this.#sendRecord(submission, step);
  }

  /**
   * News about a task comes from its leader, so a majority stores the task. If only the record is known, no other peer
   * may have it. This peer then gets it to a majority before it answers.
   */
  #existing({ task, stamp, state }: Entry, requester: Requester, step: Step): void {
    const pending = this.#submissions.get(task.id);
    if (pending !== undefined) return void pending.requesters.push(requester);
    if (stamp !== null)
      return this.#answer([requester], { type: 'existing', task: task.id, ended: isTerminal(state) }, step);
    const submission = this.#submissionOf(task, false, [requester]);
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

  #close({ task, isOwn }: Submission, step: Step): void {
    this.#submissions.delete(task.id);
    if (isOwn) step.persistLazily({ kind: 'submission', task: task.id, pending: false });
  }

  #submissionOf(task: Task, isOwn: boolean, requesters: Requester[]): Submission {
    const { timing } = this.#config;
    return {
      task,
      isOwn,
      requesters,
      stored: new Set(),
      resendsLeft: Math.ceil(timing.submitMs / timing.resendMs) + 1,
    };
  }

  #preflight(wanted: Wanted, requester: Requester, step: Step): void {
    const nonce = randomHex(this.#config.random);
    const { self } = this.#config;
    // The first version, which has no notes either, drops the record of a handover.
    const canStore = (peer: PeerId): boolean => handoverOf(wanted.draft) === null || this.#membership.takeNotes([peer]);
    const candidates = rankByHash([...this.#membership.neighbours().filter(canStore), self], nonce).slice(0, maxAsked);
    const asked = candidates.filter((peer) => peer !== self);
    const answered = new Set(candidates.filter((peer) => peer === self));
    const preflight: Preflight = { ...wanted, nonce, requesters: [requester], asked, answered };
    if (asked.length === 0) return this.#make(preflight, step);
    this.#preflights.set(nonce, preflight);
    step.sendAll(asked, { type: 'preflight', nonce });
    step.setTimer({ type: 'preflight', nonce }, this.#config.timing.preflightMs);
  }

  #make(preflight: Preflight, step: Step): void {
    const { draft, round, earlier, nonce, requesters, answered } = preflight;
    this.#preflights.delete(nonce);
    const { self, sign } = this.#config;
    const electorate = startingWith(self, chooseElectorate([...answered], nonce));
    if (electorate.length === 0) {
      return this.#answer(requesters, { type: 'refused', reason: 'no peer answered: try again' }, step);
    }
    const body = { ...draft, format: 1, round, submitter: self, createdAt: step.wallMs, nonce, electorate } as const;
    const task = signTask({ ...body, ...earlier }, sign);
    this.#submissions.set(task.id, this.#submissionOf(task, true, requesters));
    // This peer has promised nothing yet: "submitted" relies on the electors' disks, not on this one.
    step.persistLazily({ kind: 'submission', task: task.id, pending: true });
    const record = { type: 'task', record: task.signed } as const;
    step.sendAll(
      electorate.filter((peer) => peer !== self),
      record,
    );
    step.broadcast(record, electorate);
    step.setTimer({ type: 'submission', task: task.id }, this.#config.timing.resendMs);
    this.#news.onOwn(task, step);
  }

  #sendRecord({ task, stored, isOwn }: Submission, step: Step): void {
    const missing = task.body.electorate.filter((peer) => !stored.has(peer));
    // Its own copy may only have been written lazily.
    if (missing.includes(this.#config.self)) step.persist({ kind: 'submission', task: task.id, pending: isOwn });
    step.sendAll(missing, { type: 'task', record: task.signed });
    step.setTimer({ type: 'submission', task: task.id }, this.#config.timing.resendMs);
  }

  /** Sends the client the task it was told about, so that it can show it. */
  #sendKnownTask(client: PeerId, reply: SubmitReply, step: Step): void {
    if (!('task' in reply)) return;
    this.#catalogue.tombstones.tell(client, reply.task, step);
    const task = this.#catalogue.get(reply.task)?.task;
    if (task === undefined) return;
    step.send(client, { type: 'task', record: task.signed });
    const summary = this.#catalogue.summaryOf(task.id);
    if (summary !== null) step.send(client, { type: 'summary', summary });
  }

  #answer(requesters: readonly Requester[], reply: SubmitReply, step: Step): void {
    for (const requester of requesters) {
      switch (requester.type) {
        case 'command':
          if ('task' in reply) this.#bidder.onAsked(reply.task, step);
          step.reply(requester.id, reply);
          break;
        case 'client':
          this.#sendKnownTask(requester.peer, reply, step);
          step.send(requester.peer, { type: 'submit-answer', request: requester.request, reply });
      }
    }
  }
}

/** The first elector asks for the lease, which the submitter can do in the same frame as it sends the record. */
const startingWith = (first: PeerId, electorate: readonly PeerId[]): PeerId[] => [
  ...electorate.filter((peer) => peer === first),
  ...electorate.filter((peer) => peer !== first),
];

/** Whether the event that asks for the work came after the last round's end. */
const isAfter = ({ source }: Draft, endedAt: WallMs | null): boolean =>
  source.type === 'issue' && source.trigger !== undefined && endedAt !== null && source.trigger.at > endedAt;

/** Whether the pruned task was done. A cancelled duplicate of it may be kept for longer. */
const isResult = (pruned: Tombstone | undefined, round: number): boolean =>
  pruned?.round === round && pruned.end.name === 'done';
