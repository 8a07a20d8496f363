import type { Context } from 'hono';
import type { z } from 'zod';
import { asField } from '../../../base/text/option-text.ts';
import { repliesOf } from '../../../protocol/conversation/replies.ts';
import { type Draft, localDraftSchema } from '../../../protocol/task/draft.ts';
import { existingBranchOf, handoverOf } from '../../../protocol/task/source.ts';
import { type TaskId, wallMs } from '../../../protocol/values/ids.ts';
import { shortTaskId } from '../../../protocol/values/short-ids.ts';
import { followOrder, isDismissed } from '../../../view/lineage.ts';
import type { TaskJson } from '../../../view/task-json.ts';
import { toIsoTime } from '../../../view/text/cause-text.ts';
import { isIdOf } from '../../../view/work.ts';
import type { Reply, TaskView } from '../../core/step/io.ts';
import type { PeerService } from '../../service.ts';
import { ControlError, validateRequest } from '../errors.ts';
import { foundTaskJson, tasksJson } from '../json.ts';
import {
  describeCandidates,
  describeMissingTask,
  type FoundTask,
  findStoredKey,
  findTask,
  findTaskToCancel,
  findTaskToRetry,
} from '../lookup.ts';
import type { Handlers } from '../routes.ts';
import type { retryRequestSchema, TaskRequest } from '../schemas/peer.ts';
import { describeIgnoredOptions, listDifferingOptions } from './ignored-options.ts';
import { stopParts } from './parts.ts';
import { changePriority, hasPriority } from './priority.ts';
import {
  adviseOnAbsentWork,
  awaitCancelInClaim,
  awaitRequestInClaim,
  describeClaimedIssue,
  readClaims,
  requireWithinReach,
} from './remote-work.ts';
import type { NoteSentReply } from './submission.ts';
import { bindLocalPathToThisPc, type CreateDraft, submitReplyJson, waitForTask } from './submission.ts';

const logChunkBytes = 256 * 1024;

interface NoticedReply {
  readonly reply: Reply | NoteSentReply;
  /** What the user should know. */
  readonly notices: readonly string[];
}

/** What needs the conversation on the forge. */
export interface ReplyService {
  /** Lets the work go on, in whatever state it is (B4 in docs/internals/glossary.md). @throws ControlError */
  send(task: TaskId, request: z.output<typeof retryRequestSchema>): Promise<NoticedReply>;
  /** Adds the closed pull requests of an issue that starts from nothing. */
  completeRestart(draft: Draft): Promise<{ readonly draft: Draft; readonly notices: readonly string[] }>;
}

export function taskHandlers(
  service: PeerService,
  createDraft: CreateDraft,
  replies: ReplyService,
  completeDraft = async (draft: Draft): Promise<Draft> => draft,
): Handlers {
  const respond = async (c: Context, { reply, notices }: NoticedReply, requestedTask?: FoundTask) => {
    if (reply.type === 'submitted') c.status(201);
    const isAccepted = 'task' in reply && reply.type !== 'existing';
    const notes = [...notices, ...(isAccepted ? await awaitRequestInClaim(service, reply.task) : [])];
    return { ...(await submitReplyJson(service, reply, requestedTask)), ...(notes.length > 0 && { notes }) };
  };
  return {
    tasks: () => tasksJson(service.view()),
    task: ({ id }) => foundTaskJson(service.view(), requireTask(service, id)),
    request: ({ id }) => {
      const found = requireTask(service, id);
      if (found.type !== 'found') return { prompt: null, replies: [] };
      const { body } = found.view.task;
      const replies = repliesOf(body).flatMap(({ question, text, by }) =>
        text ? { question, text, ...(by && { by }) } : [],
      );
      return { prompt: body.source.type === 'prompt' ? body.prompt : null, replies };
    },
    log: async ({ id, query: { attempt = null, offset } }) => {
      const { task } = identify(requireTask(service, id));
      const chunk = await service.readLog({ task, attempt, offset, limitBytes: logChunkBytes });
      const times = 'times' in chunk ? chunk.times?.map(({ line, at }) => ({ line, at: toIsoTime(at) })) : undefined;
      return { ...chunk, times };
    },
    submit: async ({ body }, c) => {
      const built = 'draft' in body ? { draft: body.draft, notes: [] } : await createDraft(body);
      // This is the only place where user input is validated against the task limits.
      const draft = await completeDraft(
        bindLocalPathToThisPc(validateRequest(built.draft, localDraftSchema), service.self),
      );
      if (handoverOf(draft) !== null) throw new ControlError('bad-request', 'use `peer submit --here` for a handover');
      await readClaims(service, draft.repository);
      const restart = body.again ? await replies.completeRestart(draft) : undefined;
      const submitted = restart?.draft ?? { ...draft, key: findStoredKey(service.view(), draft.key) };
      const reply = await service.sendCommand({ type: 'submit', draft: submitted, again: body.again });
      const open = reply.type === 'existing' && !reply.ended ? await waitForTask(service, reply.task) : null;
      if (open?.type !== 'found') return respond(c, { reply, notices: [...built.notes, ...(restart?.notices ?? [])] });
      const differences = listDifferingOptions(draft, open.view.task.body);
      // A draft does not say which options the user has given, so the CLI does this itself.
      const notices = 'draft' in body ? [] : await applyToOpenTask(service, open.view.task.id, body, differences);
      const response = await respond(c, { reply, notices: [...built.notes, ...notices] });
      return { ...response, ...(differences.length > 0 && { differences }) };
    },
    prioritize: async ({ id, body }) => {
      const { task } = identify(requireTask(service, id));
      await changePriority(service, task, body.priority);
      return foundTaskJson(service.view(), requireTask(service, task));
    },
    retry: async ({ id, body }, c) => {
      await readClaimsOf(service, id);
      const isRetry = body.answer === undefined && !body.approve;
      const found = requireTask(service, id, isRetry ? findTaskToRetry : findTask);
      if (found.type === 'found') {
        if (isRetry) refuseUnnamedDismissal(found.view, id);
        const { reply, notices } = await replies.send(found.view.task.id, body);
        const advice = reply.type === 'submitted' ? adviseOnAbsentWork(service, reply.task, body) : [];
        return respond(c, { reply, notices: [...notices, ...advice] }, found);
      }
      const reason = 'it ended too long ago, and its prompt is no longer stored';
      throw new ControlError('conflict', `${reason}: submit it with --again`);
    },
    cancel: async ({ id }) => {
      await readClaimsOf(service, id);
      const found = requireTask(service, id, findTaskToCancel);
      const { task, title } = identify(found);
      requireWithinReach(service, task, '/peer stop');
      const order = found.type === 'found' && (await stopParts(service, followOrder(service.view(), found.view)));
      if (order) return { type: order.type === 'submitted' ? 'cancelled' : 'cancel-pending', task, title };
      const reply = await service.sendCommand({ type: 'cancel', task, reason: 'a person stopped it' });
      if (reply.type === 'cancelled') await awaitCancelInClaim(service, task);
      return { ...reply, task, title };
    },
    adopt: async ({ id }) => {
      const { task, title } = identify(requireTask(service, id));
      return { ...(await service.sendCommand({ type: 'adopt', task })), task, title };
    },
    ignoreHours: ({ id }) =>
      service.sendCommand({ type: 'ignore-hours', task: identify(requireTask(service, id)).task }),
    dismiss: async ({ id }) => {
      const task = foundTaskJson(service.view(), requireTask(service, id, findTaskToRetry));
      const refusal = findDismissRefusal(task);
      if (refusal !== null) throw new ControlError('conflict', refusal);
      const resolution = { state: 'dismissed', at: wallMs(Date.now()), by: service.name } as const;
      await service.sendCommand({ type: 'resolve', task: task.id, resolution });
      return { type: 'dismissed', task: task.id, title: task.title };
    },
  };
}

/** Gives an open task the priority of a repeated submission. Returns a note on the fields that have no effect. */
async function applyToOpenTask(
  service: PeerService,
  task: TaskId,
  request: TaskRequest,
  differences: readonly string[],
): Promise<readonly string[]> {
  const { priority } = request;
  if (priority !== undefined && !hasPriority(service, task, priority)) await changePriority(service, task, priority);
  const ignored = differences.filter((field) => field in request);
  return ignored.length === 0 ? [] : [describeIgnoredOptions(ignored)(asField)];
}

/** A number stands for the published work, of which a dismissed follow-up is no part. @throws ControlError */
function refuseUnnamedDismissal(view: TaskView, reference: string): void {
  const { id, body } = view.task;
  if (!isDismissed(view) || existingBranchOf(body) === null || isIdOf(id, reference)) return;
  const advice = `to continue that work, run \`peer retry ${shortTaskId(id)}\`. For another change, run \`peer answer ${shortTaskId(id)} TEXT\``;
  throw new ControlError('conflict', `the follow-up was dismissed: ${advice}`);
}

/** Returns why the task cannot be dismissed, or null if it can. */
function findDismissRefusal({ status, pruned, retriedAs, result, repository }: TaskJson): string | null {
  if (pruned) return 'it ended too long ago to need anybody';
  const successorId = retriedAs && shortTaskId(retriedAs);
  switch (status) {
    case 'failed':
    case 'needs-answer':
    case 'dismissed':
      return null;
    case 'waiting':
    case 'working':
    case 'newer':
      return 'it has not ended: `peer cancel` ends it';
    case 'cancelled':
      return 'it was cancelled, and needs nobody';
    case 'merged':
      return 'its work was merged, and needs nobody';
    case 'closed':
      return 'its work was turned down, and needs nobody';
    case 'continued':
      return successorId === undefined
        ? 'a person has taken it over'
        : `it goes on as ${successorId}: \`peer dismiss ${successorId}\``;
    case 'in-review':
      if (result?.pullRequest) return `it has an open pull request: merge or close that at ${result.pullRequest.url}`;
      return repository.startsWith('/') ? `its result is the branch ${result?.branch}: merge or delete that` : null;
  }
}

/** Finds the task that a request names. @throws ControlError */
function requireTask(service: PeerService, reference: string, find = findTask): FoundTask {
  const found = find(service.view(), reference);
  if (found.type === 'none')
    throw new ControlError(
      'not-found',
      describeClaimedIssue(service, reference) ?? describeMissingTask(service.view(), reference),
    );
  if (found.type !== 'several') return found;
  const list = describeCandidates(service.view(), found.candidates, reference);
  const error = new ControlError('ambiguous', `${reference} matches several tasks: ${list}: give one of these ids`);
  throw Object.assign(error, { candidates: found.candidates });
}

const identify = (found: FoundTask): { readonly task: TaskId; readonly title: string } =>
  found.type === 'found'
    ? { task: found.view.task.id, title: found.view.task.body.title }
    : { task: found.tombstone.task, title: found.tombstone.title };

async function readClaimsOf(service: PeerService, id: string): Promise<void> {
  const found = service.view().isApart() ? requireTask(service, id) : null;
  if (found?.type === 'found') await readClaims(service, found.view.task.body.repository);
}
