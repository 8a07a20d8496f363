import { isDeepStrictEqual } from 'node:util';
import { settingFor } from '../../agents/intake/repository.ts';
import { openForge } from '../../forge/open.ts';
import type { Reply } from '../../peer/core/step/io.ts';
import type { Log } from '../../peer/driver.ts';
import { locateHome } from '../../peer/home/home.ts';
import type { PeerService } from '../../peer/service.ts';
import { failureOf } from '../../protocol/state.ts';
import { noAgentBudgetUsd, onlyResolvesConflict } from '../../protocol/task/conflict.ts';
import { conversationOf, withConversation } from '../../protocol/task/conversation.ts';
import { type Draft, draftSchema } from '../../protocol/task/draft.ts';
import { existingBranchOf } from '../../protocol/task/source.ts';
import type { TaskId, TaskKey } from '../../protocol/values/ids.ts';
import { isRecheck, pullKeyPrefix } from '../../protocol/values/task-key.ts';
import { toTrigger } from '../../watch/commands/command.ts';
import { joinWithHistory, withWorkOf } from '../../watch/conversation/follow-up.ts';
import { passagesWithNotes } from '../../watch/conversation/history.ts';
import { bodyOf, type Post, passageOfPost } from '../../watch/conversation/posts.ts';
import type { FollowedRepository, FollowUpDraft, FollowUpMesh } from '../../watch/follow-up/pull-mesh.ts';
import { findUnspentBudget, listAgentTasksOnPull } from '../../watch/follow-up/pull-tasks.ts';
import type { StartRequest } from '../../watch/intake/decide/facts.ts';
import type { WatchedRepository } from '../../watch/intake/mesh.ts';
import { priorityOfLabels } from '../../watch/intake/priority-labels.ts';
import { findTaskToContinue, readNewTask, toRetryOptions } from '../../watch/intake/start-task.ts';
import { findLatestTask } from '../../watch/tasks/known-task.ts';
import { Conversations, requestToRetry } from '../requests/conversations.ts';
import { buildDraft, contentFromIssue, contentFromPrompt, type SubmissionContext } from '../requests/draft.ts';
import { loadNormalizedConfig } from '../startup/config.ts';
import type { TaskLookup } from './renamed-view.ts';

const closedIssueReply: Reply = { type: 'refused', reason: 'the issue is closed: reopen it first' };

/** Makes the tasks that labels, comments and reviews ask for. Its methods throw ForgeError, so the next poll tries again. */
export class NextTasks {
  readonly #service: PeerService;
  readonly #requestOrigin: SubmissionContext;
  readonly #lookup: () => TaskLookup;
  readonly #conversations: Conversations;

  constructor(service: PeerService, origin: SubmissionContext, lookup: () => TaskLookup, log: Log) {
    this.#service = service;
    this.#requestOrigin = origin;
    this.#lookup = lookup;
    this.#conversations = new Conversations(origin.env, service, log);
  }

  /** Starts the work on an issue from nothing. */
  async submitIssue(watch: WatchedRepository, request: StartRequest): Promise<Reply> {
    const origin = this.#requestOrigin;
    const start = await readNewTask(openForge(origin.env).repository(watch), this.#lookup(), watch, request);
    if (start === null) return closedIssueReply;
    const { source, ...rest } = await buildDraft(origin, start.flags, contentFromIssue(origin, start.issue));
    const triggered = draftSchema.parse({ ...rest, source: { ...source, trigger: toTrigger(request) } });
    const draft = await this.#conversations.withClosedPulls(triggered);
    return this.#service.sendCommand({ type: 'submit', draft, again: request.isAfterStop });
  }

  /** Continues an issue's work after a failure, a question or a plan. Returns null if it must start from nothing. */
  async continueIssue(watch: WatchedRepository, request: StartRequest): Promise<Reply | null> {
    const found = findTaskToContinue(this.#lookup(), watch, request);
    // The core knows the task under the name that its repository had then.
    const last = found && this.#service.view().task(found.task.id);
    if (found === null || last === null) return null;
    // A bot that may start work has no write access.
    const admits = ({ body }: Post): boolean => [...request.earlierTexts, request.text].includes(body);
    const known = passagesWithNotes(last);
    const read = await this.#conversations.reread(requestToRetry(last), { known, admits, trigger: toTrigger(request) });
    if (read.issue?.state === 'closed') return closedIssueReply;
    if (request.source === 'label' && read.isRewritten) return null;
    const draft =
      failureOf(last.state) === undefined
        ? read.draft
        : await this.#withPresentOptions(read.draft, watch, request, read.issue?.labels);
    // Somebody may have answered while the forge was read. The request then becomes a note.
    const latest = findLatestTask(this.#lookup(), found.task.body.key)?.task.id ?? last.task.id;
    if (latest !== last.task.id) return { type: 'existing', task: latest, ended: false };
    const options = toRetryOptions(last, draft, this.#service.view().watches(), request);
    const reply = await this.#service.sendCommand({ type: 'retry', task: last.task.id, ...options });
    return reply.type === 'refused' && !reply.full ? null : reply;
  }

  /** After a failure, a person may have changed the budget, the labels, a specialist's file or `allowWorkflows`. */
  async #withPresentOptions(
    draft: Draft,
    { budgetUsd }: WatchedRepository,
    { specialties }: StartRequest,
    labels: readonly string[] = [],
  ): Promise<Draft> {
    const { env } = this.#requestOrigin;
    const config = await loadNormalizedConfig(env, locateHome(env));
    const allowWorkflows = settingFor(draft.repository, config.allowWorkflows ?? {}) ?? draft.allowWorkflows;
    const requires = await this.#findPresentRequirements(draft, specialties, labels);
    const limits = { ...draft.limits, budgetUsd: budgetUsd ?? draft.limits.budgetUsd };
    const priority = priorityOfLabels(labels) ?? draft.priority;
    return withConversation({ ...draft, requires, allowWorkflows, limits, priority }, conversationOf(draft));
  }

  async #findPresentRequirements(
    draft: Draft,
    requested: readonly string[],
    labels: readonly string[],
  ): Promise<Draft['requires']> {
    const earlier = draft.requires;
    const named = requested.length === 0 && earlier.explicit ? earlier.specialties : requested;
    const content = { ...contentFromPrompt(draft), title: draft.title, labels };
    const { requires } = await buildDraft(this.#requestOrigin, named.length > 0 ? { requires: named } : {}, content);
    // The specialist's file may be only on the PC that has submitted the task.
    return isDeepStrictEqual(requires.specialties, earlier.specialties) ? { ...earlier, ...requires } : requires;
  }

  /** Gives a follow-up the conversation and the options of the original task, and what is left of its budget. That may be 0. */
  async completeFollowUp(
    originalId: TaskId | null,
    { passages = [], resumes, ...followUp }: FollowUpDraft,
    repository: FollowedRepository,
  ): Promise<Draft> {
    const lookup = this.#lookup();
    const original = originalId && lookup.task(originalId);
    const base = original ? requestToRetry(original) : await this.#draftForExternalPull(followUp, repository);
    if (isRecheck(followUp)) {
      const { specialist, conversation, ...requires } = base.requires;
      return { ...base, ...followUp, requires, answers: [], limits: { ...base.limits, budgetUsd: null } };
    }
    const prefix = pullKeyPrefix(repository, followUp.source.number);
    const unspentUsd = findUnspentBudget(lookup, original, prefix, base.limits.budgetUsd);
    const budgetUsd = unspentUsd === 0 && onlyResolvesConflict(followUp) ? noAgentBudgetUsd : unspentUsd;
    const limits = { ...base.limits, budgetUsd };
    const onPull = listAgentTasksOnPull(lookup, prefix).toSorted(
      (a, b) => a.task.body.createdAt - b.task.body.createdAt,
    );
    const joined = joinWithHistory({ ...base, ...followUp, limits }, passages, [original ?? [], onPull].flat());
    const { draft } = await this.#conversations.reread(joined.draft, joined);
    return withWorkOf(draft, resumes === undefined ? null : findLatestTask(lookup, resumes), passages);
  }

  async retryFollowUp(
    originalId: TaskId | null,
    key: TaskKey,
    post: Post,
    repository: FollowedRepository,
  ): ReturnType<FollowUpMesh['retryFollowUp']> {
    const lookup = this.#lookup();
    const found = findLatestTask(lookup, key);
    const last = found && this.#service.view().task(found.task.id);
    const pull = last && existingBranchOf(last.task.body)?.pull;
    if (last?.state.phase.name !== 'failed' || !pull) return 'done';
    const original = originalId && lookup.task(originalId);
    const wholeBudgetUsd = original ? original.task.body.limits.budgetUsd : repository.budgetUsd;
    const budgetUsd = findUnspentBudget(lookup, original, pullKeyPrefix(repository, pull.number), wholeBudgetUsd);
    if (budgetUsd === 0) return 'budget-spent';
    const { draft } = await this.#conversations.reread(requestToRetry(last), { known: passagesWithNotes(last) });
    // `/peer go ahead` can answer a question.
    const passage = passageOfPost(post);
    const comment = { ...passage, by: post.by, text: bodyOf(passage) };
    const isAnswer = last.state.phase.question !== undefined && comment.text !== '';
    const reply = await this.#service.sendCommand({
      type: 'retry',
      task: last.task.id,
      draft,
      ...(budgetUsd !== null && { budgetUsd }),
      ...(isAnswer && { words: comment.text, comment }),
    });
    return reply.type === 'refused' && reply.full ? 'later' : 'done';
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
}
