import { formatOriginalTask } from '../../agents/prompt/prompt.ts';
import { resolveSpecialists, type SpecialistCatalogue } from '../../agents/specialists/catalogue.ts';
import type { ProcessContext } from '../../base/process-context.ts';
import { isTransient } from '../../base/retry.ts';
import { forgeAddress } from '../../forge/address.ts';
import { ForgeError } from '../../forge/errors.ts';
import type { RepositoryName } from '../../forge/names.ts';
import { openForge } from '../../forge/open.ts';
import { taskJson } from '../../peer/control/json.ts';
import type { Reply, TaskView } from '../../peer/core/step/io.ts';
import { isDuplicate } from '../../peer/core/tasks/rounds.ts';
import type { Log } from '../../peer/driver.ts';
import type { PeerService } from '../../peer/service.ts';
import { makesParts } from '../../protocol/parts/orders.ts';
import { findPlan } from '../../protocol/plan.ts';
import {
  type Draft,
  draftOf as draftOfTask,
  draftSchema,
  existingBranchOf,
  type TaskSource,
} from '../../protocol/record.ts';
import { endTimeOf, isTerminal, notesWithText, type TaskState } from '../../protocol/state.ts';
import {
  type CommitId,
  type PeerId,
  type TaskId,
  type TaskKey,
  type WallMs,
  wallMs,
} from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { addUsd, remainingUsd } from '../../protocol/values/money.ts';
import { commentKey, type Note, parseCommentKey } from '../../protocol/values/notes.ts';
import {
  extractPullKeyPrefix,
  isRecheck,
  issueKey,
  parseIssueKey,
  pullKeyPrefix,
} from '../../protocol/values/task-key.ts';
import { type PullRequestStatus, watchKeyOf } from '../../protocol/watch.ts';
import { pullTrackingMs } from '../../view/groups.ts';
import { piecesOfWork, type Work, workWithStep } from '../../view/work.ts';
import type {
  ExpiredPull,
  FollowedRepository,
  FollowUpDraft,
  FollowUpTask,
  TrackedPull,
} from '../../watch/follow-up/pull-mesh.ts';
import { readAnswer } from '../../watch/intake/later-words.ts';
import type { SubmitOutcome, WatchedRepository, WatcherMesh } from '../../watch/intake/mesh.ts';
import { parseMessage, toNoteText } from '../../watch/intake/peer-command.ts';
import { fetchIssue } from '../../watch/intake/read-issue.ts';
import {
  type IssueRound,
  isMissingFromPrompt,
  type TriggerEvent,
  toTriggerRecord,
} from '../../watch/intake/triggers.ts';
import type { PreparedTask } from '../../watch/parts/mesh.ts';
import { buildDraft, contentFromIssue, contentFromPrompt, type SubmissionContext } from '../requests/draft.ts';
import { PartsTasks } from './parts-tasks.ts';
import { alsoUnderFormerNames, findLatestTask, type TaskLookup, underCurrentNames } from './renamed-view.ts';
import { isAboutPlan, needsPlan } from './skipped-plans.ts';

/** Turns issues of watched repositories into tasks. */
export class WatchedIssues implements WatcherMesh {
  readonly parts: PartsTasks;
  readonly #requestOrigin: SubmissionContext;
  readonly #service: PeerService;
  readonly #log: Log;
  readonly #specialists: ReadonlyMap<string, unknown>;

  constructor({ env }: ProcessContext, service: PeerService, { specialists }: SpecialistCatalogue, log: Log) {
    this.#log = log;
    // Discard per-issue warnings: a background submission has no terminal to print them to.
    this.#requestOrigin = { env, cwd: '/', warn: () => {} };
    this.#service = service;
    this.#specialists = resolveSpecialists(specialists);
    this.parts = new PartsTasks(service, this.#requestOrigin, () => this.#lookup(), log);
  }

  watches(): ReturnType<WatcherMesh['watches']> {
    const view = this.#service.view();
    const isOlder = (poller: PeerId): boolean =>
      view.peers().some(({ advert }) => advert.peer === poller && !advert.parts);
    return view.watches().map((entry) => {
      const isNeeded = entry.poller && isOlder(entry.poller.peer) && this.parts.listParents(entry.watch).length > 0;
      return isNeeded ? { ...entry, keepsParts: true } : entry;
    });
  }

  async advertisePollable(keys: Parameters<WatcherMesh['advertisePollable']>[0]): Promise<void> {
    await this.#service.sendCommand({ type: 'polls', keys });
  }

  /** Returns the rounds of a task key. Each round is one task. */
  rounds(key: TaskKey): readonly (IssueRound & { readonly task: TaskId })[] {
    const view = this.#lookup();
    // Two pollers may start the same round. The one that has lost must not count as the issue's last.
    const rounds = view
      .rounds(key)
      .filter(
        ({ round, end }, _, all) =>
          !isDuplicate(end) || all.every((other) => other.round !== round || isDuplicate(other.end)),
      );
    /** What the previous round had, unless it has published. A retry continues with that prompt. */
    let inherited: { prompt: string | undefined; readUntil: WallMs; answers: readonly string[] } | null = null;
    return rounds
      .toSorted((a, b) => a.round - b.round)
      .map(({ task, round, end, endedAt }) => {
        // Work out when the round was requested. For a retry, use its creation time, not the time of the trigger that it
        // inherits from the first round. Otherwise a stop request from before the retry would also cancel the retry.
        const earlierRounds = rounds.filter((other) => other.round < round);
        const previousRoundEndedAt = wallMs(Math.max(0, ...earlierRounds.map((other) => other.endedAt ?? 0)));
        const taskView = view.task(task);
        const { source, prompt, answers = [], createdAt = previousRoundEndedAt } = taskView?.task.body ?? {};
        const trigger = source?.type === 'issue' ? source.trigger : undefined;
        const pull =
          end?.name === 'done' ? end.result.pullRequest : taskView && existingBranchOf(taskView.task.body)?.pull;
        const hasAskedQuestion = end?.name === 'failed' && end.question !== undefined;
        const isRetry = trigger === undefined || trigger.at <= previousRoundEndedAt;
        const requestedAt = wallMs(Math.max(previousRoundEndedAt, isRetry ? createdAt : trigger.at));
        const readUntil = isRetry && inherited?.prompt === prompt ? inherited?.readUntil : undefined;
        const texts = [...((readUntil && inherited?.answers) || []), ...answers.map(({ answer }) => answer)];
        const hadNothingToDo = end?.name === 'done' && end.result.nothingToDo === true;
        const hasPublished = end?.name === 'done' && !hadNothingToDo;
        if (!isDuplicate(end))
          inherited = hasPublished ? null : { prompt, readUntil: readUntil ?? requestedAt, answers: texts };
        const mergeTarget = taskView?.task.body.base === null ? ('default-branch' as const) : ('named-base' as const);
        const isPartial = end?.name === 'done' && end.result.pullRequest?.isPartial === true;
        // Never let the end time precede the request time, as it could if this PC's clock is behind. Otherwise the
        // trigger event would look unhandled and start the same work again.
        const endFields = {
          endedAt: endedAt && wallMs(Math.max(requestedAt, endedAt)),
          pull: pull?.number ?? null,
          hasAsked: hasAskedQuestion,
          ...(endedAt === null && { startedAt: taskView?.state.attempts.at(-1)?.startedAt }),
          ...(readUntil !== undefined && { readUntil, answers: texts }),
          ...(hadNothingToDo && { hadNothingToDo }),
          ...(end?.name === 'cancelled' && !isDuplicate(end) && !taskView?.task.body.order && { wasCancelled: true }),
          ...(taskView?.state.notes && {
            notedCommentIds: noteCommentIds(taskView.state),
            notes: commentNotesOf(taskView.state),
          }),
          ...(!isRetry &&
            trigger.comment !== undefined && { request: { comment: trigger.comment, readAt: createdAt } }),
          ...(hasAskedQuestion && trigger && { askedLogin: trigger.by }),
          ...(taskView !== null && isAboutPlan(taskView) && { isPlanning: true }),
          ...(taskView?.pull?.state === 'merged' &&
            !isPartial && { merged: mergeTarget, mergedAt: taskView.pull.endedAt }),
        };
        // A failure needs no user attention if the task was pruned or retried.
        if (end?.name !== 'failed' || taskView === null || rounds.some((other) => other.round > round))
          return { task, requestedAt, ...endFields };
        const dismissedAt = taskView.resolution?.at ?? null;
        return {
          task,
          requestedAt,
          ...endFields,
          ...(dismissedAt === null ? { needsPerson: true } : { dismissedAt }),
        };
      });
  }

  forgottenUntil(): number {
    return this.#service.view().forgottenUntil();
  }

  /** Whether this peer has reached the task limit. */
  isFull(): boolean {
    return this.#service.view().peersAtTaskLimit().includes(this.#service.self);
  }

  /** Whether `name` is a specialist configured on this PC, or a specialty that any PC of the mesh advertises. */
  isSpecialty(name: string): boolean {
    const peers = this.#service.view().peers();
    return this.#specialists.has(name) || peers.some(({ advert }) => advert.specialties.includes(name));
  }

  /**
   * Handles a trigger event: answers the agent's open question, or else submits the issue. Returns the reason for a
   * refusal, or null.
   */
  async startTask(
    repository: WatchedRepository,
    trigger: TriggerEvent,
    prepared?: PreparedTask,
  ): Promise<string | null> {
    try {
      const submit = async (): Promise<SubmitOutcome> =>
        prepared === undefined
          ? this.submit(repository, trigger)
          : toOutcome(await this.parts.submit(repository, prepared, toTriggerRecord(trigger)));
      const result = (await this.#submitAnswer(repository, trigger)) ?? (await submit());
      return 'refused' in result ? result.refused : null;
    } catch (error) {
      // Report a permanent error as a refusal. For example, an untrusted user may have edited the issue since the
      // trigger event.
      if (error instanceof ForgeError && !isTransient(error)) return error.message;
      throw error;
    }
  }

  /**
   * Fetches the issue and submits it as a task.
   * @throws ForgeError
   */
  async submit(
    { owner, name, label, budgetUsd, base }: WatchedRepository,
    triggerEvent: TriggerEvent,
  ): Promise<SubmitOutcome> {
    const { issue: number, specialties } = triggerEvent;
    const trigger = toTriggerRecord(triggerEvent);
    const issue = await fetchIssue(openForge(this.#requestOrigin.env).repository({ owner, name }), number, { trigger });
    if (issue.state === 'closed') return { refused: 'the issue is closed: reopen it first' };
    const lastTask = findLatestTask(this.#lookup(), issueKey({ owner, name }, number));
    const flags = {
      priority: 'normal',
      plan: triggerEvent.isPlanLabel || needsPlan(issue.labels, label, trigger.event === 'comment', lastTask),
      ...(specialties.length > 0 && { requires: specialties }),
      ...(budgetUsd !== null && { budgetUsd }),
      ...(base !== undefined && { base }),
    } as const;
    const { source, ...draft } = await buildDraft(
      this.#requestOrigin,
      flags,
      contentFromIssue(this.#requestOrigin, issue),
    );
    const triggeredSource = source.type === 'issue' ? { ...source, trigger } : source;
    const reply = await this.#service.sendCommand({
      type: 'submit',
      draft: draftSchema.parse({ ...draft, source: triggeredSource }),
      again: false,
    });
    return toOutcome(reply);
  }

  /** Submits all new comments as the answer to the agent's question. Returns null if there is no open question. */
  async #submitAnswer(repository: RepositoryName, event: TriggerEvent): Promise<SubmitOutcome | null> {
    const latest = findLatestTask(this.#lookup(), issueKey(repository, event.issue));
    if (latest?.state.phase.name !== 'failed' || latest.state.phase.question === undefined) return null;
    const messages = [...(event.earlierTexts ?? []), event.text].map(parseMessage);
    const approve = isAboutPlan(latest) && messages.some(({ approves }) => approves);
    const inParts = approve && makesParts(latest.task.body, findPlan(latest), this.watches());
    const commands = messages.flatMap(({ text }) => text || []).join('\n\n');
    if (commands === '' && !approve) return null;
    const forge = openForge(this.#requestOrigin.env).repository(repository);
    const round = this.rounds(issueKey(repository, event.issue)).at(-1);
    const whole = round === undefined ? commands : await readAnswer(forge, event, round);
    const answer = whole.length > Limits.answer && approve ? commands : whole;
    // A new round reads the whole issue, with comments of any length.
    if (answer.length > Limits.answer) return null;
    const reply = await this.#service.sendCommand({
      type: 'retry',
      task: latest.task.id,
      trigger: toTriggerRecord(event),
      ...(approve && { approve }),
      ...(inParts && { inParts }),
      ...(answer !== '' && { answer }),
    });
    // If the question was already answered, return null. The caller then submits the comment as a new round.
    return 'task' in reply ? { task: reply.task } : null;
  }

  /**
   * Forwards a forge comment to running tasks as a note (a user's message to the agent). For an issue, `keyOrPrefix`
   * is the task key. For a pull request, it is the key prefix of the follow-up tasks.
   */
  async sendNote(keyOrPrefix: string, { by, at, comment, text }: TriggerEvent): Promise<void> {
    const message = toNoteText(text);
    if (comment === null || message === '') return;
    for (const { task, state } of this.#tasksWithPrefix(keyOrPrefix)) {
      const { key, source } = task.body;
      const isUnrelated = keyOrPrefix.endsWith(':')
        ? source.type !== 'pull' || commentIdsToAnswer(source).includes(comment)
        : key !== keyOrPrefix;
      const round = this.rounds(key).find((candidate) => candidate.task === task.id);
      if (isUnrelated || isTerminal(state) || round === undefined || !isMissingFromPrompt({ at, text }, round))
        continue;
      const note = { key: commentKey(comment), by: by?.login ?? 'ghost', at, text: message };
      await this.#service.sendCommand({ type: 'note', task: task.id, note });
    }
  }

  /** Returns the numbers of the issues that have an unfinished task, whatever their state on the forge. */
  listIssuesWithOpenTask(repository: RepositoryName): readonly number[] {
    const key = watchKeyOf(repository);
    const issues = this.#lookup()
      .tasks()
      .flatMap(({ task, state }) => {
        const issue = isTerminal(state) ? null : parseIssueKey(task.body.key);
        return issue?.repository === key ? issue.number : [];
      });
    return [...new Set(issues)];
  }

  async cancelTasks(key: TaskKey, { event, by, at }: TriggerEvent): Promise<void> {
    const closedReason = `the issue was closed${by === null ? ', moved or deleted' : ` by ${by.login}`}`;
    const reason =
      event === 'closed' ? closedReason : `stopped by ${by?.login} on ${forgeAddress(this.#requestOrigin.env).name}`;
    // This PC's clock may be behind the forge's, so never date the dismissal before the event.
    const now = wallMs(Math.max(at, Date.now()));
    const resolution = { state: 'dismissed', at: now, by: by?.login ?? null } as const;
    for (const { task, requestedAt, endedAt, needsPerson } of this.rounds(key)) {
      if (requestedAt > at) continue;
      if (endedAt === null) await this.#service.sendCommand({ type: 'cancel', task, reason });
      else if (needsPerson === true) await this.#service.sendCommand({ type: 'resolve', task, resolution });
    }
  }

  async withdrawTask(key: TaskKey): Promise<void> {
    for (const { task, endedAt } of this.rounds(key))
      if (endedAt === null)
        await this.#service.sendCommand({ type: 'cancel', task, reason: 'its request was deleted' });
  }

  async tellAgent(key: TaskKey, note: Note): Promise<void> {
    for (const { task, state } of this.#tasksWithPrefix(key)) {
      const isNew = task.body.key === key && !isTerminal(state) && !state.notes?.some((one) => one.key === note.key);
      // Requests must still find room.
      if (isNew && (state.notes?.length ?? 0) < Limits.notes - 2)
        await this.#service.sendCommand({ type: 'note', task: task.id, note });
    }
  }

  listMeshPulls(repository: RepositoryName): readonly TrackedPull[] {
    const pulls = new Map<number, TrackedPull>();
    for (const { number, expiredAt, task, state, pull } of this.#listOpeningTasks(repository)) {
      if (Date.now() > expiredAt) continue;
      const { body } = task;
      const round = this.rounds(body.key).find((candidate) => candidate.task === task.id);
      const issue =
        body.source.type === 'issue' && round !== undefined
          ? { number: body.source.number, askedAt: round.requestedAt, ...(body.part && { parent: body.part.parent }) }
          : null;
      pulls.set(number, {
        number,
        task: task.id,
        issue,
        acknowledgedCommentIds: noteCommentIds(state),
        ...(body.writesChecks === true && { needsPerson: true }),
        lastStatus: pull,
      });
    }
    return [...pulls.values()];
  }

  listExpiredPulls(repository: RepositoryName): readonly ExpiredPull[] {
    const all = this.#listOpeningTasks(repository);
    const followed = new Set(all.flatMap(({ number, expiredAt }) => (Date.now() > expiredAt ? [] : number)));
    return all.filter(({ number, pull }) => !followed.has(number) && (pull?.state ?? 'open') === 'open');
  }

  /** Lists the tasks that have opened a pull request, each with the time until which the mesh follows it. */
  #listOpeningTasks(repository: RepositoryName): readonly (TaskView & ExpiredPull)[] {
    const key = watchKeyOf(repository);
    return this.#lookup()
      .tasks()
      .flatMap((view) => {
        const [{ body }, { phase, attempts }] = [view.task, view.state];
        if (phase.name !== 'done' || body.repository.type !== 'github' || existingBranchOf(body) !== null) return [];
        const { pullRequest } = phase.result;
        if (pullRequest === null || watchKeyOf(body.repository) !== key) return [];
        return { ...view, number: pullRequest.number, expiredAt: (attempts.at(-1)?.endedAt ?? 0) + pullTrackingMs };
      });
  }

  listFollowUps(prefix: string): readonly FollowUpTask[] {
    return this.#agentTasksOnPull(prefix).map(({ task: { body }, state }) => ({
      key: body.key,
      hasEnded: isTerminal(state),
      isDone: state.phase.name === 'done',
      createdAt: body.createdAt,
      startedAt: state.attempts.at(-1)?.startedAt,
      hasAsked: state.phase.name === 'failed' && state.phase.question !== undefined,
      endedAt: endTimeOf(body, state),
      ...(body.source.type === 'pull' && {
        threadIds: body.source.threads,
        commentIds: body.source.comments ?? [],
        readUntil: body.source.readUntil ?? body.createdAt,
      }),
      notes: commentNotesOf(state),
      messages: [
        ...(body.source.type === 'pull' ? [] : (body.answers ?? []).map(({ answer }) => answer)),
        ...notesWithText(state).flatMap(({ by, text }) => (by === null ? text : [])),
      ],
      cancelledAt: state.phase.name === 'cancelled' ? endTimeOf(body, state) : null,
      commit: state.phase.name === 'done' ? state.phase.result.commit : null,
      answeredCommentIds:
        state.phase.name === 'done'
          ? [...(body.source.type === 'pull' ? commentIdsToAnswer(body.source) : []), ...noteCommentIds(state)]
          : [],
    }));
  }

  findWork(repository: RepositoryName, number: number, head: CommitId): Work | null {
    const key = watchKeyOf(repository);
    const steps = this.#lookup()
      .tasks()
      .filter(({ task: { body }, state: { phase } }) => {
        const pull = existingBranchOf(body)?.pull ?? (phase.name === 'done' ? phase.result.pullRequest : null);
        return pull?.number === number && body.repository.type === 'github' && watchKeyOf(body.repository) === key;
      });
    const facts = { repository: key, number, state: 'open', checks: null, review: null, isStopped: false } as const;
    // The poller has just read this head, so no task has pushed later.
    const pull = { ...facts, head, at: wallMs(Number.MAX_SAFE_INTEGER) };
    const [work] = piecesOfWork(steps.map((step) => taskJson({ ...step, pull })));
    if (work === undefined) return null;
    // Earlier rounds, such as a question or a plan, have their share of the cost.
    const keys = new Set(steps.map(({ task }) => task.body.key));
    const rounds = this.#lookup()
      .tasks()
      .filter(({ task }) => keys.has(task.body.key));
    return {
      ...work,
      costUsd: workWithStep(piecesOfWork(rounds.map((round) => taskJson(round))), work.id)?.costUsd ?? work.costUsd,
    };
  }

  async submitFollowUp(
    originalTaskId: TaskId | null,
    draft: FollowUpDraft,
    repository: FollowedRepository,
  ): ReturnType<WatcherMesh['submitFollowUp']> {
    if (originalTaskId !== null && this.#lookup().task(originalTaskId) === null) return 'done';
    const completed = await this.completeFollowUp(originalTaskId, draft, repository);
    if (completed.limits.budgetUsd === 0) {
      this.warnFollowUpProblem(repository, draft.source.number, 'its budget is spent');
      return 'budget-spent';
    }
    const reply = await this.#service.sendCommand({
      type: 'submit',
      draft: draftSchema.parse(completed),
      again: false,
    });
    return reply.type === 'refused' ? 'later' : 'done';
  }

  /** Gives a follow-up the options of the original task, and what is left of its budget. That may be 0. */
  async completeFollowUp(
    originalTaskId: TaskId | null,
    draft: FollowUpDraft,
    repository: FollowedRepository,
  ): Promise<Draft> {
    const originalTask = originalTaskId === null ? null : this.#lookup().task(originalTaskId);
    const baseDraft =
      originalTask === null ? await this.#draftForExternalPull(draft, repository) : draftOfTask(originalTask.task);
    if (isRecheck(draft)) {
      const { specialist: _, ...requires } = baseDraft.requires;
      return { ...baseDraft, ...draft, requires, answers: [], limits: { ...baseDraft.limits, budgetUsd: null } };
    }
    const { budgetUsd } = baseDraft.limits;
    // The task that opened the pull request and all its follow-up tasks share one budget.
    const tasks = [
      ...(originalTask === null ? [] : [originalTask]),
      ...this.#tasksWithPrefix(extractPullKeyPrefix(draft.key)),
    ];
    const spentUsd = tasks.reduce((sum, { state }) => addUsd(sum, state.spentUsd), 0);
    const unspentUsd = budgetUsd === null ? null : remainingUsd(budgetUsd, spentUsd);
    const limits = { ...baseDraft.limits, budgetUsd: unspentUsd };
    if (originalTask === null) return { ...baseDraft, ...draft, limits };
    // The earlier answers are history now, which an agent with its conversation does not need again.
    const origin = formatOriginalTask(baseDraft, draft.source.origin);
    return { ...baseDraft, ...draft, source: { ...draft.source, origin }, limits, answers: undefined };
  }

  /** Returns the drafts of the unfinished tasks on a pull request. Submitting one again returns its task. */
  listOpenDrafts(prefix: string): Draft[] {
    return this.#agentTasksOnPull(prefix).flatMap(({ task, state }) => (isTerminal(state) ? [] : [draftOfTask(task)]));
  }

  /** Builds the default task draft for a follow-up on a pull request that the mesh did not open. */
  #draftForExternalPull({ prompt }: FollowUpDraft, { owner, name, budgetUsd }: FollowedRepository): Promise<Draft> {
    const flags = { priority: 'normal', ...(budgetUsd !== null && { budgetUsd }) } as const;
    return buildDraft(
      this.#requestOrigin,
      flags,
      contentFromPrompt({ prompt, repository: { type: 'github', owner, name } }),
    );
  }

  async cancelFollowUps(prefix: string, reason: string): Promise<void> {
    for (const { task, state } of this.#tasksOnPull(prefix)) {
      if (!isTerminal(state)) await this.#service.sendCommand({ type: 'cancel', task: task.id, reason });
    }
  }

  warnFollowUpProblem({ owner, name }: RepositoryName, number: number, problem: string): void {
    this.#log('warn', 'watch', { reason: `${owner}/${name}#${number} gets no follow-up: ${problem}` });
  }

  warnAutoMergeProblem({ owner, name }: RepositoryName, problem: string): void {
    this.#log('warn', 'watch', { reason: `${owner}/${name} cannot merge: ${problem}` });
  }

  #lookup(): TaskLookup {
    return underCurrentNames(this.#service.view(), forgeAddress(this.#requestOrigin.env).id);
  }

  #tasksWithPrefix(prefix: string): readonly TaskView[] {
    const tasks = this.#lookup().tasks();
    return tasks.filter(({ task }) => task.body.key.startsWith(prefix) && !isRecheck(task.body));
  }

  #agentTasksOnPull(prefix: string): readonly TaskView[] {
    return this.#tasksOnPull(prefix).filter(({ task }) => !isRecheck(task.body));
  }

  /** Returns the follow-ups with this key prefix, and the tasks in which people asked for more on their pull request. */
  #tasksOnPull(prefix: string): readonly TaskView[] {
    return this.#lookup()
      .tasks()
      .filter(({ task: { body } }) => {
        const pull = existingBranchOf(body)?.pull;
        const isContinued =
          pull && body.repository.type === 'github' && pullKeyPrefix(body.repository, pull.number) === prefix;
        return isContinued || body.key.startsWith(prefix);
      });
  }

  async broadcastPulls(statuses: readonly PullRequestStatus[]): Promise<void> {
    const pulls = alsoUnderFormerNames(this.#service.view(), statuses);
    for (let offset = 0; offset < pulls.length; offset += Limits.pullsPerMessage)
      await this.#service.sendCommand({ type: 'pulls', pulls: pulls.slice(offset, offset + Limits.pullsPerMessage) });
  }
}

function toOutcome(reply: Reply): SubmitOutcome {
  if (reply.type === 'refused') return { refused: reply.reason, isFull: reply.full === true };
  if (!('task' in reply)) throw new Error(`bug: a submission was answered with ${reply.type}`);
  return { task: reply.task };
}

const commentIdsToAnswer = ({
  reviews = [],
  comments = [],
}: Extract<TaskSource, { type: 'pull' }>): readonly number[] => [...reviews, ...comments];

const noteCommentIds = ({ notes = [] }: TaskState): readonly number[] =>
  notes.flatMap(({ key }) => parseCommentKey(key) ?? []);

const commentNotesOf = (state: TaskState): readonly { readonly id: number; readonly text: string }[] =>
  notesWithText(state).flatMap(({ key, text }) => {
    const id = parseCommentKey(key);
    return id === null ? [] : { id, text };
  });
