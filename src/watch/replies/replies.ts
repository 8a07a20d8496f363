import { randomBytes, randomUUID } from 'node:crypto';
import type { ForgeServer } from '../../forge/server.ts';
import type { SubmitReply } from '../../protocol/messages.ts';
import { toOrder } from '../../protocol/parts/orders.ts';
import { draftOf } from '../../protocol/record.ts';
import { failureOf, priorityOf } from '../../protocol/state.ts';
import { withConversation } from '../../protocol/task/conversation.ts';
import { type Draft, withEarlierWork } from '../../protocol/task/draft.ts';
import { passagesOf } from '../../protocol/task/passages.ts';
import type { ContinuedBranch } from '../../protocol/task/source.ts';
import { type TaskId, wallMs } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { promptKey } from '../../protocol/values/task-key.ts';
import { historyOf, passagesWithNotes } from '../conversation/history.ts';
import { withQuote } from '../conversation/notes.ts';
import { ConversationReader, type NoticedReading, requestToRetry } from '../conversation/reader.ts';
import type { RereadRequest } from '../conversation/reread.ts';
import { findLatestTask, type KnownTask } from '../tasks/known-task.ts';
import type { Mesh, MeshCommand } from '../tasks/mesh.ts';
import { submitTask } from '../tasks/mesh-tasks.ts';
import { decideReply, type NextRound, type ReplyDecision } from './decide.ts';
import { draftMoreWork, draftNextRound } from './next-round.ts';
import { withPresentOptions } from './present-options.ts';
import type { PlainRefusal } from './refusals.ts';
import type { PersonReply } from './reply.ts';
import { describeWork, type WorkState } from './work-state.ts';

export type ReplyOutcome =
  | {
      readonly type: 'sent';
      readonly result: SubmitReply | { readonly type: 'noted' | 'note-pending'; readonly task: TaskId };
      /** What the person should know. */
      readonly notices: readonly string[];
    }
  /** Only the caller has what these two need: the issue's labels, or the pull request's comments. */
  | Extract<ReplyDecision, { type: 'new-start' | 'follow-up' }>
  | Extract<ReplyDecision, { type: 'refusal' }>;

const refuse = (type: PlainRefusal): ReplyOutcome => ({ type: 'refusal', refusal: { type } });

/** Carries out what `decideReply` returns. For a comment, its methods throw ForgeError, so the next poll tries again. */
export class Replies {
  readonly reader: ConversationReader;
  readonly #mesh: Mesh;

  constructor(mesh: Mesh, openForge: () => ForgeServer) {
    this.#mesh = mesh;
    this.reader = new ConversationReader(mesh, openForge);
  }

  /** `task` is the task that the reply names or follows, if there is one. */
  decide(task: TaskId | null, reply: PersonReply, issue?: WorkState['issue']): ReplyDecision {
    const view = this.#mesh.view();
    const named = task && view.task(task);
    return decideReply(named && { ...describeWork(view, named), issue }, reply);
  }

  send(task: TaskId | null, reply: PersonReply): Promise<ReplyOutcome> {
    return this.carryOut(this.decide(task, reply), reply);
  }

  async carryOut(decision: ReplyDecision, reply: PersonReply): Promise<ReplyOutcome> {
    switch (decision.type) {
      case 'note':
        return this.#sendNote(decision.task.task.id, reply);
      case 'next-round':
        return this.#startNextRound(decision, reply);
      case 'branch':
        return this.#continueBranch(decision.work, decision.continues, reply);
      case 'resume-parts': {
        const draft = toOrder(draftOf(decision.task.task), 'resume', decision.plan, reply.text || undefined);
        return this.#submit({ type: 'submit', draft, again: true });
      }
      default:
        return decision;
    }
  }

  async #sendNote(task: TaskId, { text, comment }: PersonReply): Promise<ReplyOutcome> {
    // The worker reads the rest of a long comment from the forge.
    if (comment === undefined && text.length > Limits.answer) return refuse('long-note');
    const note = comment
      ? withQuote({ key: comment.id, by: comment.by, at: comment.at, text }, comment.id, comment.issue, text)
      : { key: randomBytes(8).toString('hex'), by: null, at: wallMs(Date.now()), text };
    const { type } = await this.#mesh.send({ type: 'note', task, note });
    if (type === 'noted' || type === 'note-pending') return { type: 'sent', result: { type, task }, notices: [] };
    return refuse(type === 'publishing' || type === 'full' || type === 'outdated' ? type : 'just-ended');
  }

  async #startNextRound(round: NextRound, reply: PersonReply): Promise<ReplyOutcome> {
    const { task, state } = round.task;
    const findLatest = () => findLatestTask(this.#mesh.view(), task.body.key)?.task.id ?? task.id;
    const latest = findLatest();
    const { draft, issue, isRewritten, notices } = await this.#read(requestToRetry(round.task), reply, {
      known: passagesWithNotes(round.task),
      trigger: reply.trigger,
      // A bot that may start work has no write access.
      admits: ({ id, place }) => place === 'issue' && reply.commentIds?.includes(id) === true,
    });
    let current = draft;
    if (reply.channel === 'issue') {
      const decision = this.decide(task.id, reply, { isClosed: issue?.state === 'closed', isRewritten });
      if (decision.type !== 'next-round') return this.carryOut(decision, reply);
      if (failureOf(state) !== undefined)
        current = await withPresentOptions(this.#mesh, draft, issue?.labels ?? [], reply.specialties);
      // Somebody may have answered while the forge was read. The next poll then makes a note of the comment.
      if (findLatest() !== latest)
        return { type: 'sent', result: { type: 'existing', task: findLatest(), ended: false }, notices: [] };
    }
    const isAnswer = round.question !== null;
    return this.#submit(
      { type: 'retry', task: task.id, draft: draftNextRound(round, current, reply), isAnswer },
      notices,
    );
  }

  async #continueBranch(work: WorkState, continues: ContinuedBranch, reply: PersonReply): Promise<ReplyOutcome> {
    const { tasks, newest } = work;
    const origin = tasks.findLast(({ task }) => task.body.source.type !== 'pull');
    // The published work has dealt with the earlier answers.
    const { answers: _, ...earlier } = origin ? draftOf(origin.task) : toPromptDraft(newest, continues);
    const priority = priorityOf(earlier, (origin ?? newest).state);
    const onBranch = withConversation(withEarlierWork({ ...earlier, priority }, { continues }), {
      resumes: undefined,
      lastFailure: undefined,
    });
    // A follow-up has had less room for the passages that cannot be read again.
    const kept = passagesOf(onBranch).filter(({ kind }) => kind === 'kept');
    const known = [...new Map([...historyOf(newest), ...kept].map((passage) => [passage.id, passage])).values()];
    const { draft, notices } =
      onBranch.source.type === 'issue'
        ? await this.#read(withConversation(onBranch, { replies: [] }), reply, { known })
        : { draft: onBranch, notices: [] };
    const outcome = await this.#submit(
      { type: 'submit', draft: draftMoreWork(draft, newest, reply), again: true },
      notices,
    );
    if (outcome.type !== 'sent' || outcome.result.type !== 'existing') return outcome;
    return { type: 'refusal', refusal: { type: 'same-request', task: outcome.result.task } };
  }

  async #read(draft: Draft, { channel }: PersonReply, request: RereadRequest): Promise<NoticedReading> {
    if (channel === 'terminal') return this.reader.readOrKeep(draft, request);
    return { ...(await this.reader.read(draft, request)), notices: [] };
  }

  async #submit(
    command: Extract<MeshCommand, { draft: Draft }>,
    notices: readonly string[] = [],
  ): Promise<ReplyOutcome> {
    const result = await submitTask(this.#mesh, command);
    return { type: 'sent', result, notices: result.type === 'submitted' ? notices : [] };
  }
}

/** Builds a request for a pull request that a person opened, and on which the mesh has only followed up. */
const toPromptDraft = ({ task }: KnownTask, { branch }: ContinuedBranch): Draft => ({
  ...draftOf(task),
  key: promptKey(randomUUID()),
  prompt: `Continue the work on the branch ${branch}.`,
  source: { type: 'prompt' },
});
