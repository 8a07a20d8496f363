import { formatOriginTask } from '../../agents/attempt/prompt.ts';
import { resolveSpecialists, type SpecialistCatalogue } from '../../agents/specialists/catalogue.ts';
import type { ProcessContext } from '../../base/process-context.ts';
import { isTransient } from '../../base/retry.ts';
import { ForgeError } from '../../github/api/errors.ts';
import type { RepositoryName } from '../../github/api/github.ts';
import type { FollowedRepository, FollowUpDraft, FollowUpTask, TrackedPull } from '../../github/follow-up/pull-mesh.ts';
import { visibleText } from '../../github/issue-text.ts';
import { fetchIssue } from '../../github/issues.ts';
import type { WatchedRepository, WatcherMesh } from '../../github/watch/mesh.ts';
import type { IssueRound, TriggerEvent } from '../../github/watch/triggers.ts';
import type { TaskView } from '../../peer/core/step/io.ts';
import type { Log } from '../../peer/driver.ts';
import type { PeerService } from '../../peer/service.ts';
import {
  type Draft,
  draftOf as draftOfTask,
  draftSchema,
  type TaskSource,
  type Trigger as TriggerRecord,
} from '../../protocol/record.ts';
import { endTimeOf, isTerminal, type TaskState } from '../../protocol/state.ts';
import { type TaskId, type TaskKey, wallMs } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { addUsd, remainingUsd } from '../../protocol/values/money.ts';
import { commentKey, parseCommentKey } from '../../protocol/values/notes.ts';
import { extractPullKeyPrefix, issueKey, parseIssueKey } from '../../protocol/values/task-key.ts';
import { type PullRequestStatus, watchKeyOf } from '../../protocol/watch.ts';
import { pullTrackingMs } from '../../view/groups.ts';
import { buildDraft, contentFromIssue, contentFromPrompt, type RequestOrigin } from '../requests/draft.ts';
import type { IdlePullCache } from './idle-pull-cache.ts';

/**
 * The submitted task, or the reason for the refusal. `isFull` means that the submission can succeed once other tasks
 * have ended.
 */
export type SubmitOutcome = { readonly task: TaskId } | { readonly refused: string; readonly isFull?: boolean };

/** Turns issues of watched repositories into tasks. */
export class WatchedIssues implements WatcherMesh {
  readonly #origin: RequestOrigin;
  readonly #service: PeerService;
  readonly #log: Log;
  readonly #idlePulls: IdlePullCache | null;
  readonly #specialists: ReadonlyMap<string, unknown>;

  constructor(
    { env }: ProcessContext,
    service: PeerService,
    { specialists }: SpecialistCatalogue,
    log: Log,
    idlePulls: IdlePullCache | null = null,
  ) {
    this.#log = log;
    this.#idlePulls = idlePulls;
    // Drop warnings about individual issues: no user is present to read them.
    this.#origin = { env, cwd: '/', note: () => {} };
    this.#service = service;
    this.#specialists = resolveSpecialists(specialists);
  }

  watches(): ReturnType<WatcherMesh['watches']> {
    return this.#service.view().watches();
  }

  async advertisePollable(keys: Parameters<WatcherMesh['advertisePollable']>[0]): Promise<void> {
    await this.#service.command({ type: 'polls', keys });
  }

  rounds(key: TaskKey): readonly (IssueRound & { readonly task: TaskId })[] {
    const view = this.#service.view();
    const rounds = view.rounds(key);
    return rounds.map(({ task, round, end, endedAt }) => {
      // A retry inherits the first round's trigger, whose time is too early. Use the retry's creation time instead: the
      // user may have requested it after the issue's work was stopped.
      const earlierRounds = rounds.filter((other) => other.round < round);
      const lastEnd = wallMs(Math.max(0, ...earlierRounds.map((other) => other.endedAt ?? 0)));
      const taskView = view.task(task);
      const { source, createdAt = lastEnd } = taskView?.task.body ?? {};
      const trigger = source?.type === 'issue' ? source.trigger : undefined;
      const pull = end?.name === 'done' ? (end.result.pullRequest?.number ?? null) : null;
      const hasAsked = end?.name === 'failed' && end.question !== undefined;
      const isRetry = trigger === undefined || trigger.at <= lastEnd;
      const askedAt = wallMs(Math.max(lastEnd, isRetry ? createdAt : trigger.at));
      const merged = taskView?.task.body.base === null ? ('default-branch' as const) : ('named-base' as const);
      // Clamp the end time: with a slow clock, the round could seem to end before its trigger event, which would start
      // the same work again.
      const endFields = {
        endedAt: endedAt && wallMs(Math.max(askedAt, endedAt)),
        pull,
        hasAsked,
        ...(taskView?.pull?.state === 'merged' && { merged }),
      };
      // A failure needs no user attention if the task was pruned or retried.
      if (end?.name !== 'failed' || taskView === null || rounds.some((other) => other.round > round))
        return { task, askedAt, ...endFields };
      const dismissedAt = taskView.resolution?.at ?? null;
      return { task, askedAt, ...endFields, ...(dismissedAt === null ? { needsPerson: true } : { dismissedAt }) };
    });
  }

  isFull(): boolean {
    return this.#service.view().peersAtTaskLimit().includes(this.#service.self);
  }

  /** Whether a specialist or a PC of the mesh has this specialty. */
  isSpecialty(name: string): boolean {
    const peers = this.#service.view().peers();
    return this.#specialists.has(name) || peers.some(({ advert }) => advert.specialties.includes(name));
  }

  async start(repository: WatchedRepository, trigger: TriggerEvent): Promise<string | null> {
    try {
      const result = (await this.#submitAnswer(repository, trigger)) ?? (await this.submit(repository, trigger));
      return 'refused' in result ? result.refused : null;
    } catch (error) {
      // Treat a permanent error as a refusal, for example if an untrusted user has edited the issue since the trigger.
      if (error instanceof ForgeError && !isTransient(error)) return error.message;
      throw error;
    }
  }

  /**
   * Fetches the issue and submits it as a task.
   * @throws ForgeError
   */
  async submit(
    { owner, name, budgetUsd, base }: WatchedRepository,
    triggerEvent: TriggerEvent,
  ): Promise<SubmitOutcome> {
    const { issue: number, specialties: names } = triggerEvent;
    const trigger = toTriggerRecord(triggerEvent);
    const repository = { owner, name };
    const issue = await fetchIssue(this.#origin.env, repository, number, { trigger });
    if (issue.state === 'closed') return { refused: 'the issue is closed: reopen it first' };
    const flags = {
      priority: 'normal',
      ...(names.length > 0 && { requires: names }),
      ...(budgetUsd !== null && { budgetUsd }),
      ...(base !== undefined && { base }),
    } as const;
    const { source, ...draft } = await buildDraft(this.#origin, flags, contentFromIssue(this.#origin, issue));
    const triggeredSource = source.type === 'issue' ? { ...source, trigger } : source;
    const reply = await this.#service.command({
      type: 'submit',
      draft: draftSchema.parse({ ...draft, source: triggeredSource }),
      again: false,
    });
    if (reply.type === 'refused') return { refused: reply.reason, isFull: reply.full === true };
    if (!('task' in reply)) throw new Error(`bug: a submission was answered with ${reply.type}`);
    return { task: reply.task };
  }

  /** If the issue's agent has asked a question, submits the comment as the answer. Otherwise returns null. */
  async #submitAnswer(repository: RepositoryName, { issue, text }: TriggerEvent): Promise<SubmitOutcome | null> {
    const view = this.#service.view();
    const latest = view
      .rounds(issueKey(repository, issue))
      .toSorted((a, b) => a.round - b.round)
      .at(-1);
    const answer = stripPeerCommand(text);
    if (latest?.end?.name !== 'failed' || latest.end.question === undefined || answer === '') return null;
    const reply = await this.#service.command({ type: 'retry', task: latest.task, answer });
    // If the question was already answered, return null, so this comment starts another round.
    return 'task' in reply ? { task: reply.task } : null;
  }

  /**
   * Forwards a comment as a note to the matching running tasks. `keyOrPrefix` is an issue's task key, or the key prefix
   * of a pull request's follow-ups.
   */
  async sendNote(keyOrPrefix: string, { by, at, comment, text }: TriggerEvent): Promise<void> {
    const message = stripPeerCommand(text);
    if (comment === null || message === '') return;
    for (const { task, state } of this.#tasksWithPrefix(keyOrPrefix)) {
      const { key, source } = task.body;
      const isUnrelated = keyOrPrefix.endsWith(':')
        ? source.type !== 'pull' || answeredCommentIds(source).includes(comment)
        : key !== keyOrPrefix;
      const round = this.rounds(key).find((candidate) => candidate.task === task.id);
      if (isUnrelated || isTerminal(state) || round === undefined || round.askedAt >= at) continue;
      const note = { key: commentKey(comment), by: by?.login ?? 'ghost', at, text: message };
      await this.#service.command({ type: 'note', task: task.id, note });
    }
  }

  openIssues(repository: RepositoryName): readonly number[] {
    const key = watchKeyOf(repository);
    const issues = this.#service
      .view()
      .tasks()
      .flatMap(({ task, state }) => {
        const issue = isTerminal(state) ? null : parseIssueKey(task.body.key);
        return issue?.repository === key ? issue.number : [];
      });
    return [...new Set(issues)];
  }

  async stop(key: TaskKey, { event, by, at }: TriggerEvent): Promise<void> {
    const closedReason = `the issue was closed${by === null ? ', moved or deleted' : ` by ${by.login}`}`;
    const reason = event === 'closed' ? closedReason : `stopped by ${by?.login} on GitHub`;
    // This PC's clock may be behind GitHub's.
    const now = wallMs(Math.max(at, Date.now()));
    const resolution = { state: 'dismissed', at: now, by: by?.login ?? null } as const;
    for (const { task, askedAt, endedAt, needsPerson } of this.rounds(key)) {
      if (askedAt > at) continue;
      if (endedAt === null) await this.#service.command({ type: 'cancel', task, reason });
      else if (needsPerson === true) await this.#service.command({ type: 'resolve', task, resolution });
    }
  }

  ownPulls(repository: RepositoryName): readonly TrackedPull[] {
    const key = watchKeyOf(repository);
    const pulls = new Map<number, TrackedPull>();
    for (const { task, state, pull } of this.#service.view().tasks()) {
      const { body } = task;
      if (state.phase.name !== 'done' || body.repository.type !== 'github' || body.source.type === 'pull') continue;
      const { pullRequest } = state.phase.result;
      if (pullRequest === null || watchKeyOf(body.repository) !== key || isPastFollowPeriod(state)) continue;
      const round = this.rounds(body.key).find((candidate) => candidate.task === task.id);
      const issue =
        body.source.type === 'issue' && round !== undefined
          ? { number: body.source.number, askedAt: round.askedAt }
          : null;
      const lastReported = pull ?? this.#idlePulls?.get({ repository: key, number: pullRequest.number }) ?? null;
      pulls.set(pullRequest.number, {
        number: pullRequest.number,
        task: task.id,
        issue,
        heard: noteCommentIds(state),
        told: lastReported,
      });
    }
    return [...pulls.values()];
  }

  followUps(prefix: string): readonly FollowUpTask[] {
    return this.#tasksWithPrefix(prefix).map(({ task: { body }, state }) => ({
      key: body.key,
      hasEnded: isTerminal(state),
      threads: body.source.type === 'pull' ? body.source.threads : [],
      cancelledAt: state.phase.name === 'cancelled' ? endTimeOf(body, state) : null,
      commit: state.phase.name === 'done' ? state.phase.result.commit : null,
      answered:
        state.phase.name === 'done' && body.source.type === 'pull'
          ? [...answeredCommentIds(body.source), ...noteCommentIds(state)]
          : [],
    }));
  }

  async submitFollowUp(
    firstTaskId: TaskId | null,
    draft: FollowUpDraft,
    repository: FollowedRepository,
  ): Promise<boolean> {
    const firstTask = firstTaskId === null ? null : this.#service.view().task(firstTaskId);
    if (firstTaskId !== null && firstTask === null) return true;
    const baseDraft =
      firstTask === null ? await this.#draftForForeignPull(draft, repository) : draftOfTask(firstTask.task);
    const { budgetUsd } = baseDraft.limits;
    // The first task and all follow-ups share one budget.
    const tasks = [
      ...(firstTask === null ? [] : [firstTask]),
      ...this.#tasksWithPrefix(extractPullKeyPrefix(draft.key)),
    ];
    const spentUsd = tasks.reduce((sum, { state }) => addUsd(sum, state.spentUsd), 0);
    const unspentUsd = budgetUsd === null ? null : remainingUsd(budgetUsd, spentUsd);
    if (unspentUsd === 0) {
      this.warnOfPull(repository, draft.source.number, 'its budget is spent');
      return true;
    }
    const limits = { ...baseDraft.limits, budgetUsd: unspentUsd };
    const source = firstTask === null ? draft.source : { ...draft.source, origin: formatOriginTask(baseDraft) };
    const reply = await this.#service.command({
      type: 'submit',
      draft: draftSchema.parse({ ...baseDraft, ...draft, source, limits }),
      again: false,
    });
    return reply.type !== 'refused';
  }

  /** Builds the base draft for a follow-up on a pull request that the mesh did not create. */
  #draftForForeignPull({ prompt }: FollowUpDraft, { owner, name, budgetUsd }: FollowedRepository): Promise<Draft> {
    const flags = { priority: 'normal', ...(budgetUsd !== null && { budgetUsd }) } as const;
    return buildDraft(this.#origin, flags, contentFromPrompt({ prompt, repository: { type: 'github', owner, name } }));
  }

  async cancelFollowUps(prefix: string, reason: string): Promise<void> {
    for (const { task, state } of this.#tasksWithPrefix(prefix)) {
      if (!isTerminal(state)) await this.#service.command({ type: 'cancel', task: task.id, reason });
    }
  }

  warnOfPull({ owner, name }: RepositoryName, number: number, problem: string): void {
    this.#log('warn', 'watch', { reason: `${owner}/${name}#${number} gets no follow-up: ${problem}` });
  }

  warnOfMerging({ owner, name }: RepositoryName, problem: string): void {
    this.#log('warn', 'watch', { reason: `${owner}/${name} gets no auto-merge: ${problem}` });
  }

  #tasksWithPrefix(prefix: string): readonly TaskView[] {
    const tasks = this.#service.view().tasks();
    return tasks.filter(({ task }) => task.body.key.startsWith(prefix));
  }

  async broadcastPulls(pulls: readonly PullRequestStatus[]): Promise<void> {
    for (let offset = 0; offset < pulls.length; offset += Limits.pullsPerMessage)
      await this.#service.command({ type: 'pulls', pulls: pulls.slice(offset, offset + Limits.pullsPerMessage) });
  }

  /** Saves the idle pull request cache. Every PC does this, because any PC may become the poller after a restart. */
  async saveIdlePulls(): Promise<void> {
    const pulls = this.#service
      .view()
      .tasks()
      .flatMap(({ task, state, pull }) => {
        const { repository } = task.body;
        const number = state.phase.name === 'done' ? state.phase.result.pullRequest?.number : undefined;
        if (repository.type !== 'github' || number === undefined || isPastFollowPeriod(state)) return [];
        return pull ?? this.#idlePulls?.get({ repository: watchKeyOf(repository), number }) ?? [];
      });
    await this.#idlePulls?.save(pulls);
  }
}

const answeredCommentIds = ({
  reviews = [],
  comments = [],
}: Extract<TaskSource, { type: 'pull' }>): readonly number[] => [...reviews, ...comments];

const noteCommentIds = ({ notes = [] }: TaskState): readonly number[] =>
  notes.flatMap(({ key }) => parseCommentKey(key) ?? []);

/** Returns a comment's visible text without the `/peer` command. */
const stripPeerCommand = (comment: string): string =>
  visibleText(comment)
    .replace(/^ {0,3}\/peer\b:?/im, '')
    .trim()
    .slice(0, Limits.answer)
    .toWellFormed();

const isPastFollowPeriod = ({ attempts }: TaskState): boolean =>
  Date.now() - (attempts.at(-1)?.endedAt ?? 0) > pullTrackingMs;

const toTriggerRecord = ({ by, at, comment }: TriggerEvent): TriggerRecord => ({
  event: comment === null ? 'label' : 'comment',
  by: by?.login ?? 'ghost',
  at,
  ...(comment !== null && { comment }),
});
