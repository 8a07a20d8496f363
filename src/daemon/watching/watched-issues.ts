import { resolveSpecialists, type SpecialistCatalogue } from '../../agents/specialists/catalogue.ts';
import type { ProcessContext } from '../../base/process-context.ts';
import { isTransient } from '../../base/retry.ts';
import { ForgeError } from '../../forge/errors.ts';
import { forgeAddress } from '../../forge/http/address.ts';
import type { RepositoryName } from '../../forge/names.ts';
import { taskJson } from '../../peer/control/json.ts';
import { explainUnchangedPriority } from '../../peer/control/tasks/priority.ts';
import type { Reply } from '../../peer/core/step/io.ts';
import type { Log } from '../../peer/driver.ts';
import type { PeerService } from '../../peer/service.ts';
import { draftOf as draftOfTask } from '../../protocol/record.ts';
import { isTerminal } from '../../protocol/state.ts';
import { type Draft, draftSchema } from '../../protocol/task/draft.ts';
import { existingBranchOf } from '../../protocol/task/source.ts';
import type { Note } from '../../protocol/values/attempt/notes.ts';
import {
  type CommitId,
  type PeerId,
  type TaskId,
  type TaskKey,
  type WallMs,
  wallMs,
} from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import type { Priority } from '../../protocol/values/names.ts';
import { formatTaskKey, parseIssueKey } from '../../protocol/values/task-key.ts';
import { type PullRequestStatus, watchKeyOf } from '../../protocol/watch.ts';
import { piecesOfWork, type Work, workWithStep } from '../../view/work.ts';
import { type Command, toTrigger } from '../../watch/commands/command.ts';
import { listNotesFor, listTasksToTell } from '../../watch/conversation/notes.ts';
import type {
  ExpiredPull,
  FollowedRepository,
  FollowUpDraft,
  FollowUpTask,
  TrackedPull,
} from '../../watch/follow-up/pull-mesh.ts';
import {
  listAgentTasksOnPull,
  listExpiredPulls,
  listMeshPulls,
  listTasksOnPull,
  toFollowUpTask,
} from '../../watch/follow-up/pull-tasks.ts';
import type { StartRequest } from '../../watch/intake/decide/facts.ts';
import type { SubmitOutcome, WatchedRepository, WatcherMesh } from '../../watch/intake/mesh.ts';
import { listTakenSlots } from '../../watch/intake/slots.ts';
import type { PreparedTask } from '../../watch/parts/mesh.ts';
import { planCancellation } from '../../watch/tasks/cancellation.ts';
import { listRounds } from '../../watch/tasks/issue-rounds.ts';
import type { KnownTask } from '../../watch/tasks/known-task.ts';
import { findTaskToPrioritize } from '../../watch/tasks/priority.ts';
import type { SubmissionContext } from '../requests/draft.ts';
import { ClaimedWork } from './claimed-work.ts';
import type { KnownPulls } from './known-pulls.ts';
import { NextTasks } from './next-tasks.ts';
import { PartsTasks } from './parts-tasks.ts';
import { alsoUnderFormerNames, type TaskLookup, underCurrentNames } from './renamed-view.ts';

/** Connects `src/watch` to this peer: it reads the peer's tasks, builds drafts, and sends commands. */
export class WatchedIssues implements WatcherMesh {
  readonly parts: PartsTasks;
  readonly nextTasks: NextTasks;
  readonly otherSide: ClaimedWork;
  readonly updatedAt: number;
  readonly #requestOrigin: SubmissionContext;
  readonly #service: PeerService;
  readonly #log: Log;
  readonly #knownPulls: KnownPulls | undefined;
  readonly #specialists: ReadonlyMap<string, unknown>;

  constructor(
    { env }: ProcessContext,
    service: PeerService,
    { specialists }: SpecialistCatalogue,
    log: Log,
    updatedAt = 0,
    knownPulls?: KnownPulls,
  ) {
    this.#knownPulls = knownPulls;
    this.updatedAt = updatedAt;
    this.#log = log;
    // Discard per-issue warnings: a background submission has no terminal to print them to.
    this.#requestOrigin = { env, cwd: '/', warn: () => {} };
    this.#service = service;
    this.#specialists = resolveSpecialists(specialists);
    this.otherSide = new ClaimedWork(service, forgeAddress(env).id);
    this.nextTasks = new NextTasks(service, this.#requestOrigin, () => this.#lookup(), log);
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

  rounds(key: TaskKey): ReturnType<typeof listRounds> {
    return listRounds(this.#lookup(), key);
  }

  findTask(id: TaskId): KnownTask | null {
    return this.#lookup().task(id);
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

  async startTask(
    repository: WatchedRepository,
    request: StartRequest,
    prepared?: PreparedTask,
  ): Promise<SubmitOutcome> {
    try {
      const continued = await this.nextTasks.continueIssue(repository, request);
      if (continued !== null) return toOutcome(continued);
      if (prepared === undefined) return toOutcome(await this.nextTasks.submitIssue(repository, request));
      return toOutcome(await this.parts.submit(repository, prepared, toTrigger(request), request.isAfterStop));
    } catch (error) {
      // A permanent error is a refusal. For example, a stranger may have edited the issue since the command.
      if (error instanceof ForgeError && !isTransient(error)) return { refused: error.message };
      throw error;
    }
  }

  async sendNote(keyOrPrefix: string, command: Command): Promise<void> {
    for (const { task, note } of listNotesFor(this.#lookup(), keyOrPrefix, command))
      await this.#service.sendCommand({ type: 'note', task, note });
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

  async cancelTasks(key: TaskKey, stop: Command): Promise<void> {
    const forgeName = forgeAddress(this.#requestOrigin.env).name;
    for (const command of planCancellation(this.rounds(key), stop, forgeName, wallMs(Date.now())))
      await this.#service.sendCommand(command);
  }

  async withdrawTask(key: TaskKey): Promise<void> {
    for (const { task, endedAt } of this.rounds(key))
      if (endedAt === null)
        await this.#service.sendCommand({ type: 'cancel', task, reason: 'its request was deleted' });
  }

  async prioritize(key: TaskKey, priority: Priority, labelledAt: WallMs): Promise<boolean> {
    const task = findTaskToPrioritize(this.#lookup(), key, priority, labelledAt);
    const reply = task && (await this.#service.sendCommand({ type: 'prioritize', task, priority }));
    if (reply?.type !== 'priority-unchanged') return true;
    if (reply.outdated.length === 0) return false;
    const reason = `${formatTaskKey(key)} keeps its priority: ${explainUnchangedPriority(this.#service, reply)}`;
    this.#log('warn', 'watch', { reason });
    return true;
  }

  async tellAgent(key: TaskKey, note: Note): Promise<void> {
    for (const task of listTasksToTell(this.#lookup(), key, note))
      await this.#service.sendCommand({ type: 'note', task, note });
  }

  listMeshPulls(repository: RepositoryName): readonly TrackedPull[] {
    return listMeshPulls(this.#lookup(), repository, Date.now());
  }

  listTakenSlots(repository: RepositoryName): ReadonlySet<TaskKey> {
    return new Set([
      ...listTakenSlots(this.#lookup(), repository, Date.now()),
      ...this.otherSide.listIssueKeys(repository),
    ]);
  }

  listPullStatuses(repository: RepositoryName): readonly PullRequestStatus[] {
    const key = watchKeyOf(repository);
    return this.#knownPulls?.list().filter((status) => status.repository === key) ?? [];
  }

  listExpiredPulls(repository: RepositoryName): readonly ExpiredPull[] {
    return listExpiredPulls(this.#lookup(), repository, Date.now());
  }

  listFollowUps(prefix: string): readonly FollowUpTask[] {
    return listAgentTasksOnPull(this.#lookup(), prefix).map(toFollowUpTask);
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
    const completed = await this.nextTasks.completeFollowUp(originalTaskId, draft, repository);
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

  retryFollowUp(...request: Parameters<WatcherMesh['retryFollowUp']>): ReturnType<WatcherMesh['retryFollowUp']> {
    return this.nextTasks.retryFollowUp(...request);
  }

  /** Returns the drafts of the unfinished tasks on a pull request. Submitting one again returns its task. */
  listOpenDrafts(prefix: string): Draft[] {
    return listAgentTasksOnPull(this.#lookup(), prefix).flatMap(({ task, state }) =>
      isTerminal(state) ? [] : [draftOfTask(task)],
    );
  }

  async cancelFollowUps(prefix: string, reason: string): Promise<void> {
    for (const { task, state } of listTasksOnPull(this.#lookup(), prefix)) {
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
