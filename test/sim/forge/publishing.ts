import { judgePullTip, judgeTip } from '../../../src/agents/publish/judge-tip.ts';
import type { AgentReport, Job, PublishStep } from '../../../src/protocol/agent.ts';
import { eventIdOf } from '../../../src/protocol/record.ts';
import type { TaskResult } from '../../../src/protocol/state.ts';
import { candidateBranchesOf } from '../../../src/protocol/task/branch-names.ts';
import type { CommitId } from '../../../src/protocol/values/ids.ts';
import { placeOf } from '../oracles/oracle.ts';
import type { AgentHost } from '../pc/agents.ts';
import type { Pull, VirtualForge } from './forge.ts';
import { type Waiting, waitFor } from './waiting.ts';
import { lost, type RequestKind, type Wire } from './wire.ts';

export type Ending = Extract<AgentReport, { type: 'done' | 'failed' | 'refused' | 'quota' | 'stopped' }>;
type Published = Extract<Ending, { type: 'done' | 'failed' | 'refused' }>;

export interface PublishingParts {
  readonly job: Job;
  readonly host: AgentHost;
  readonly forge: VirtualForge;
  readonly wire: Wire;
  readonly grants: VirtualGrants;
}

/** The same limit as in the product's `Publisher`. */
const maxMoves = 5;
const backoffMs: readonly number[] = [500, 2_000, 5_000, 15_000];
const maxLookMs = 20_000;

/** Lets a job wait for the grant that it has asked for: `Grants` without promises. */
export class VirtualGrants {
  readonly #host: AgentHost;
  #waiting: { readonly step: PublishStep; readonly resume: (validMs: number) => void } | null = null;

  constructor(host: AgentHost) {
    this.#host = host;
  }

  give(step: PublishStep, validMs: number): void {
    if (this.#waiting?.step !== step) return;
    const { resume } = this.#waiting;
    this.#waiting = null;
    resume(validMs);
  }

  /** Asks for a grant until there is one that is still valid a moment later. */
  *granted(step: PublishStep, commit: CommitId, expectedTip: CommitId | null, job: Job): Waiting<void> {
    for (let isValid = false; !isValid;) {
      const validMs = yield* waitFor<number>((resume) => {
        this.#waiting = { step, resume };
        this.#host.report(job.run, { type: 'ready', step, commit, expectedTip });
      }, true);
      const given = this.#host.clocks();
      yield* sleeping(this.#host, turnMs);
      const { monoMs, wallMs } = this.#host.clocks();
      isValid = monoMs - given.monoMs < validMs && Math.abs(wallMs - given.wallMs) < validMs;
    }
  }
}

/** The time from a grant until git or the request has started. */
const turnMs = 5;

export function* sleeping(host: AgentHost, ms: number): Waiting<void> {
  yield* waitFor<void>((resume) => host.after(ms, () => resume()), true);
}

const failed = (reason: string, final = false): Published => ({ type: 'failed', reason, final, costUsd: null });

/** Brings a commit to the virtual forge, with the same decisions as the product's publisher and GitHub forge. */
export class Publishing {
  readonly #parts: PublishingParts;
  readonly #branches: readonly [string, ...string[]];
  readonly #event: string;
  readonly #isFollowUp: boolean;
  #branch: string;
  /** The tip of the pull request's branch on which a follow-up builds. Null for other tasks. */
  start: CommitId | null = null;
  /** How long the requests to the forge have taken. */
  forgeMs = 0;

  constructor(parts: PublishingParts) {
    this.#parts = parts;
    const { task } = parts.job;
    this.#event = eventIdOf(task.body, 'the only mesh');
    this.#isFollowUp = task.body.source.type === 'pull';
    this.#branches = candidateBranchesOf(task, this.#event);
    this.#branch = this.#branches[0];
  }

  get #place(): string {
    return placeOf(this.#parts.job.task, this.#branch);
  }

  *finishEarlier(): Waiting<Published | null> {
    const { publication, task, notes = [] } = this.#parts.job;
    for (const branch of this.#branches) {
      const tip = yield* this.#tip(branch);
      if (tip === lost) return this.#unreachable();
      if (tip === null) continue;
      const isOwn = tip.commit === publication?.commit || (tip.task === task.id && notes.length === 0);
      if (!(this.#isFollowUp ? tip.event === this.#event : isOwn)) continue;
      this.#branch = branch;
      return yield* this.#open(tip.commit);
    }
    return null;
  }

  /**
   * Finds the commit on which a follow-up builds. Returns the end of the attempt if there is none, or if a commit below
   * those of others answers the event already.
   */
  *findStart(): Waiting<Published | null> {
    if (!this.#isFollowUp) return null;
    const tip = yield* this.#tip();
    if (tip === lost) return this.#unreachable();
    if (tip === null) return failed('the branch was deleted', true);
    const answer = this.#parts.forge.answerIn(tip.commit, this.#event);
    if (answer !== null) return yield* this.#open(answer);
    this.start = tip.commit;
    return null;
  }

  commit(): CommitId {
    return this.#parts.forge.commit(this.#parts.job.run, this.start, this.#event);
  }

  *publish(commit: CommitId): Waiting<Published> {
    const { job, forge, host, grants } = this.#parts;
    if (this.start !== null) return yield* this.#addToPull(commit, this.start);
    for (let moves = 0, losses = 0; moves < maxMoves;) {
      const tip = yield* this.#tip();
      if (tip === lost) return this.#unreachable();
      const verdict = judgeTip(
        tip,
        { task: job.task.id, attempt: job.attempt, event: this.#event, commit },
        this.#branch,
      );
      if (verdict.type === 'taken') {
        const next = this.#branches[this.#branches.indexOf(this.#branch) + 1];
        if (verdict.by === 'duplicate' || next === undefined) return failed(verdict.reason, true);
        this.#branch = next;
        continue;
      }
      if (verdict.type === 'there') return yield* this.#open(verdict.commit);
      const { expectedTip } = verdict;
      yield* grants.granted('push', commit, expectedTip, job);
      const pushed = yield* this.#request('push', () =>
        forge.push({ place: this.#place, commit, expectedTip, by: job.run }),
      );
      if (pushed === true) return yield* this.#open(commit);
      if (pushed === 'refused') return failed('the server refuses the push', true);
      if (pushed === false) {
        moves += 1;
        continue;
      }
      const pauseMs = backoffMs[losses];
      if (pauseMs === undefined) return this.#unreachable();
      losses += 1;
      yield* sleeping(host, pauseMs);
    }
    return failed('the branch moved with every push');
  }

  /** Never overwrites a commit: if somebody else has pushed, the next attempt continues from there. */
  *#addToPull(commit: CommitId, start: CommitId): Waiting<Published> {
    const { job, forge, host, grants } = this.#parts;
    for (const pauseMs of [...backoffMs, null]) {
      const tip = yield* this.#tip();
      if (tip === lost) break;
      const found = judgePullTip(tip, { event: this.#event, commit, start });
      if (found.type === 'gone') return failed('the branch was deleted', true);
      if (found.type === 'there') return yield* this.#reply(found.commit);
      if (found.type === 'moved') return failed('somebody has pushed meanwhile');
      yield* grants.granted('push', commit, start, job);
      const pushed = yield* this.#request('push', () =>
        forge.push({ place: this.#place, commit, expectedTip: start, by: job.run }),
      );
      if (pushed === true) return yield* this.#reply(commit);
      if (pushed === false) return failed('somebody has pushed meanwhile');
      if (pushed === 'refused') return failed('the server refuses the push', true);
      if (pauseMs !== null) yield* sleeping(host, pauseMs);
    }
    return this.#unreachable();
  }

  /** Answers the reviewers, if there are any. */
  *#reply(commit: CommitId): Waiting<Published> {
    const { job, forge, host, grants } = this.#parts;
    const { source } = job.task.body;
    if (source.type !== 'pull') throw new Error('a reply without a pull request');
    const { number, url, branch, threads } = source;
    const event = this.#event;
    const result = { branch, commit, pullRequest: { number, url, state: 'open' } } as const;
    if (threads.length === 0) return { type: 'done', result, costUsd: null };
    for (const pauseMs of [...backoffMs, null]) {
      yield* grants.granted('open', commit, commit, job);
      const sent = yield* this.#request('write', () => forge.reply(number, threads, event));
      if (sent !== lost) return { type: 'done', result, costUsd: null };
      if (pauseMs !== null) yield* sleeping(host, pauseMs);
    }
    return this.#unreachable();
  }

  *#open(commit: CommitId): Waiting<Published> {
    const { job, host, grants } = this.#parts;
    if (this.#isFollowUp) return yield* this.#reply(commit);
    const branch = this.#branch;
    if (job.task.body.repository.type !== 'github')
      return { type: 'done', result: { branch, commit, pullRequest: null }, costUsd: null };
    for (const pauseMs of [...backoffMs, null]) {
      yield* grants.granted('open', commit, commit, job);
      const result = yield* this.#openPullRequest(commit);
      if (result === null) return failed('GitHub refused the pull request');
      if (result !== lost) return { type: 'done', result, costUsd: null };
      if (pauseMs !== null) yield* sleeping(host, pauseMs);
    }
    return this.#unreachable();
  }

  /** Null if GitHub refuses it, unless somebody else has just opened one. */
  *#openPullRequest(commit: CommitId): Waiting<TaskResult | typeof lost | null> {
    const { job, forge, host } = this.#parts;
    const began = host.clocks();
    const found = yield* this.#look();
    if (found === lost) return lost;
    if (found !== null) return yield* this.#adopt(found, commit);
    const now = host.clocks();
    if (Math.max(now.monoMs - began.monoMs, Math.abs(now.wallMs - began.wallMs)) > maxLookMs) return lost;
    const created = yield* this.#request('write', () => forge.openPull(this.#place, job.run));
    if (created === lost) return lost;
    if (created !== null) return this.#resultOf(created, commit);
    const rival = yield* this.#look();
    return rival === null || rival === lost ? rival : yield* this.#adopt(rival, commit);
  }

  *#look(): Waiting<Pull | typeof lost | null> {
    const { forge, job } = this.#parts;
    const places = this.#branches.map((branch) => placeOf(job.task, branch));
    return yield* this.#request('read', () =>
      mostAlive(forge.pullsFrom(...places).filter((pull) => forge.hasWorkOf(pull, job.task.id, this.#event))),
    );
  }

  /** A pull request that has ended is not reopened. If this attempt has pushed a branch for nothing, it is removed. */
  *#adopt(pull: Pull, commit: CommitId): Waiting<TaskResult> {
    const { forge, job } = this.#parts;
    if (pull.state === 'open' && pull.place === this.#place) return this.#resultOf(pull, commit);
    if (pull.head !== commit) yield* this.#request('push', () => forge.remove(this.#place, commit, job.run));
    return this.#resultOf(pull, pull.head);
  }

  *#tip(branch = this.#branch): Waiting<ReturnType<VirtualForge['tip']> | typeof lost> {
    const { forge, host, job } = this.#parts;
    for (const pauseMs of [...backoffMs, null]) {
      const tip = yield* this.#request('read', () => forge.tip(placeOf(job.task, branch)));
      if (tip !== lost) return tip;
      if (pauseMs !== null) yield* sleeping(host, pauseMs);
    }
    return lost;
  }

  *#request<T>(kind: RequestKind, carryOut: () => T): Waiting<T | typeof lost> {
    const { wire, host } = this.#parts;
    const sentAtMs = host.clocks().monoMs;
    const answer = yield* waitFor<T | typeof lost>((resume) => wire.request(host, kind, carryOut, resume), false);
    this.forgeMs += host.clocks().monoMs - sentAtMs;
    return answer;
  }

  /** A PC that cannot connect at all refuses the attempt. Lost answers fail it. */
  #unreachable(): Published {
    const { wire, host } = this.#parts;
    return wire.offlinePcs.has(host.peer)
      ? { type: 'refused', why: { code: 'unreachable' } }
      : failed('the forge cannot be reached');
  }

  #resultOf({ number, state, place }: Pull, commit: CommitId): TaskResult {
    const url = `https://forge.test/${place}/pull/${number}`;
    return { branch: place.slice(place.indexOf(':') + 1), commit, pullRequest: { number, url, state } };
  }
}

/** The newest open one, otherwise the newest merged one, otherwise the newest closed one. */
const mostAlive = (newestFirst: readonly Pull[]): Pull | null =>
  (['open', 'merged', 'closed'] as const)
    .map((state) => newestFirst.find((pull) => pull.state === state))
    .find((pull) => pull !== undefined) ?? null;
