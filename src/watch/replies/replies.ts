import { randomBytes, randomUUID } from 'node:crypto';
import { pollUntil } from '../../base/retry.ts';
import { forgeTimeOf } from '../../forge/clock.ts';
import type { ForgeServer } from '../../forge/server.ts';
import { passagesOf } from '../../protocol/conversation/passages.ts';
import type { SubmitReply } from '../../protocol/messages.ts';
import { toOrder } from '../../protocol/parts/orders.ts';
import { draftOf } from '../../protocol/record.ts';
import { isTerminal, priorityOf } from '../../protocol/state.ts';
import { endOf, interruptionOf, reasonFor } from '../../protocol/stored/ends.ts';
import { withConversation } from '../../protocol/stored/requires.ts';
import { findPlan } from '../../protocol/stored/texts.ts';
import { type Draft, withEarlierWork } from '../../protocol/task/draft.ts';
import type { ContinuedBranch } from '../../protocol/task/source.ts';
import { workIdOf } from '../../protocol/task/work-id.ts';
import type { TaskId } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { promptKey } from '../../protocol/values/task-key.ts';
import { findRetryRun, toOpenObjections } from '../../view/concerns/answers.ts';
import { removesTests } from '../../view/concerns/head.ts';
import { isDismissed } from '../../view/lineage.ts';
import { needsFix, piecesOfWork, workWithStep } from '../../view/work.ts';
import { historyOf, passagesWithNotes } from '../conversation/history.ts';
import { withQuote } from '../conversation/notes.ts';
import type { Post } from '../conversation/posts.ts';
import { ConversationReader, type NoticedReading, requestToRetry } from '../conversation/read/reader.ts';
import type { RereadRequest } from '../conversation/read/reread.ts';
import type { Mesh, MeshCommand } from '../mesh/mesh.ts';
import { submitTask } from '../mesh/mesh-tasks.ts';
import { findLatestTask, type KnownTask } from '../tasks/known-task.ts';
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

const summaryTimeoutMs = 5_000;

const refuse = (type: PlainRefusal): ReplyOutcome => ({ type: 'refusal', refusal: { type } });

/** Carries out what `decideReply` returns. For a comment, its methods throw ForgeError, so the next poll tries again. */
export class Replies {
  readonly reader: ConversationReader;
  readonly #mesh: Mesh;
  readonly #openForge: () => ForgeServer;

  constructor(mesh: Mesh, openForge: () => ForgeServer) {
    this.#mesh = mesh;
    this.#openForge = openForge;
    this.reader = new ConversationReader(mesh, openForge);
  }

  /** `task` is the task that the reply names or follows, if there is one. */
  decide(task: TaskId | null, reply: PersonReply): ReplyDecision {
    const view = this.#mesh.view();
    const named = task && view.task(task);
    if (!named) return decideReply(null, reply);
    const objection = reply.channel === 'terminal' ? this.#findObjection(named) : undefined;
    return decideReply({ ...describeWork(view, named), objection }, reply);
  }

  #findObjection(named: KnownTask): WorkState['objection'] {
    const id = workIdOf(named.task.body, named.state);
    if (id === null) return undefined;
    const tasks = this.#mesh
      .view()
      .tasks()
      .filter(({ task, state }) => workIdOf(task.body, state) === id);
    const work = workWithStep(piecesOfWork(tasks.map((task) => this.#mesh.toJson(task))), named.task.id);
    const objections = toOpenObjections(work ?? null);
    if (!work?.head || objections === undefined) return undefined;
    // No test could bring back a test that was removed because it had failed.
    if (removesTests(work.head) && needsFix(work)) return { objections };
    const author = findRetryRun(work, this.#mesh.listTesters(named.task.body.repository));
    return { objections, retest: { ...(author && { author }) } };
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
      : { key: randomBytes(8).toString('hex'), by: null, at: forgeTimeOf(this.#openForge()), text };
    const { type } = await this.#mesh.send({ type: 'note', task, note });
    if (type === 'noted' || type === 'note-pending') return { type: 'sent', result: { type, task }, notices: [] };
    return refuse(type === 'publishing' || type === 'full' ? type : 'just-ended');
  }

  async #startNextRound(round: NextRound, reply: PersonReply): Promise<ReplyOutcome> {
    const { task } = round.task;
    const findLatest = () => findLatestTask(this.#mesh.view(), task.body.key)?.task.id ?? task.id;
    const latest = findLatest();
    const plan = findPlan(round.task);
    const { draft, issue, isRewritten, editedPlan, notices } = await this.#read(requestToRetry(round.task), reply, {
      known: passagesWithNotes(round.task),
      trigger: reply.trigger,
      admits: admitsRequestsOf(reply),
      hasWords: round.text !== '',
      ...(plan !== null && { plan: { task: task.id, text: plan } }),
    });
    // What the forge shows may change the decision.
    const work = {
      ...describeWork(this.#mesh.view(), round.task),
      issue: { isClosed: issue?.state === 'closed', isRewritten, editedPlan },
    };
    const decision = reply.channel === 'issue' || editedPlan ? decideReply(work, reply) : round;
    if (decision.type !== 'next-round') return this.carryOut(decision, reply);
    const origin = findOrigin(work);
    const facts = {
      origin: task.body.source.type === 'pull' ? origin : undefined,
      labels: issue?.labels,
      requested: reply.specialties,
    };
    const current = takesPresentOptions(decision) ? await withPresentOptions(this.#mesh, draft, facts) : draft;
    // Somebody may have answered while the forge was read. The next poll then makes a note of the comment.
    if (reply.channel === 'issue' && findLatest() !== latest)
      return { type: 'sent', result: { type: 'existing', task: findLatest(), ended: false }, notices: [] };
    const ended = isTerminal(decision.task.state) ? decision.task : await this.#endWait(task.id);
    if (typeof ended === 'string') return refuse(ended);
    const next = draftNextRound({ ...decision, task: ended }, current, reply);
    // A retry continues the saved work of the key's last round, which may be a dismissed follow-up of this task.
    const lastRound = findLatestTask(this.#mesh.view(), task.body.key);
    if (lastRound !== null && lastRound.task.id !== task.id && isDismissed(lastRound))
      return this.#submit({ type: 'submit', draft: next, again: true }, notices);
    return this.#submit({ type: 'retry', task: task.id, draft: next, isAnswer: decision.question !== null }, notices);
  }

  /** Ends a waiting task, and keeps its work. The forge has been read before, so the next round follows at once. */
  async #endWait(task: TaskId): Promise<KnownTask | PlainRefusal> {
    const read = () => this.#mesh.view().task(task);
    const hasEnded = (known = read()): boolean => known === null || isTerminal(known.state);
    if (read()?.state.phase.name !== 'open') return hasEnded() ? 'just-ended' : 'model-in-use';
    await this.#mesh.send({ type: 'cancel', task, reason: reasonFor('model-changed'), keepsWork: true });
    // The leader's answer can overtake its summary.
    if (!(await pollUntil(async () => hasEnded(), summaryTimeoutMs))) return 'stop-pending';
    const ended = read();
    return ended !== null && endOf(ended.state)?.type === 'model-changed' ? ended : 'just-ended';
  }

  async #continueBranch(work: WorkState, continues: ContinuedBranch, reply: PersonReply): Promise<ReplyOutcome> {
    const { tasks, newest } = work;
    const origin = tasks.findLast(({ task }) => task.body.source.type !== 'pull');
    // The published work has dealt with the earlier answers.
    const { answers: _, ...earlier } = origin ? draftOf(origin.task) : toPromptDraft(newest, continues);
    const priority = priorityOf(earlier, (origin ?? newest).state);
    const { model } = newest.task.body;
    const onBranch = withConversation(
      withEarlierWork({ ...earlier, priority, ...(model && { model }) }, { continues }),
      {
        resumes: undefined,
        lastFailure: undefined,
      },
    );
    // A follow-up has had less room for the passages that cannot be read again.
    const kept = passagesOf(onBranch).filter(({ kind }) => kind === 'kept');
    const known = [...new Map([...historyOf(newest), ...kept].map((passage) => [passage.id, passage])).values()];
    const request = onBranch.source.type === 'issue' ? withConversation(onBranch, { replies: [] }) : onBranch;
    const { draft: read, issue, notices } = await this.#read(request, reply, { known });
    const facts = { origin: findOrigin(work), labels: issue?.labels };
    const draft = continues.pull === null ? read : await withPresentOptions(this.#mesh, read, facts);
    const outcome = await this.#submit(
      { type: 'submit', draft: draftMoreWork(draft, newest, reply), again: true },
      notices,
    );
    if (outcome.type !== 'sent' || outcome.result.type !== 'existing') return outcome;
    return { type: 'refusal', refusal: { type: 'same-request', task: outcome.result.task } };
  }

  async #read(draft: Draft, { channel, comment }: PersonReply, rest: RereadRequest): Promise<NoticedReading> {
    // If the checks pass now, such a task starts no agent.
    const onlyTests = draft.source.type !== 'pull' && draft.source.continues?.testsFirst;
    // A person at a terminal may have read all that is there now, whatever this PC's clock says.
    const request = onlyTests ? rest : { ...rest, requestedAt: comment?.at ?? Number.POSITIVE_INFINITY };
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

/** A bot that may start work has no write access. */
export const admitsRequestsOf =
  ({ commentIds = [] }: PersonReply) =>
  ({ id, place }: Post): boolean =>
    place === 'issue' && commentIds.includes(id);

const findOrigin = ({ tasks }: WorkState): Draft | undefined =>
  tasks.find(({ task }) => task.body.source.type !== 'pull')?.task.body;

/** A person may have fixed the cause of a failure in the options. A bare retry of a repair keeps them, because an approval covers it. */
function takesPresentOptions({ task: { task, state }, text }: NextRound): boolean {
  const { source } = task.body;
  if (source.type === 'pull') return source.why === 'reviews' || text !== '';
  return Boolean(source.continues?.pull) || (source.type === 'issue' && interruptionOf(state) !== undefined);
}

/** Builds a request for a pull request that a person opened, and on which the mesh has only followed up. */
const toPromptDraft = ({ task }: KnownTask, { branch }: ContinuedBranch): Draft => ({
  ...draftOf(task),
  key: promptKey(randomUUID()),
  prompt: `Continue the work on the branch ${branch}.`,
  source: { type: 'prompt' },
});
