import { type MarkedComment, MeshComments } from '../../../forge/comments.ts';
import { nullIfFailed, nullIfRefused } from '../../../forge/errors.ts';
import type { RepositoryName } from '../../../forge/names.ts';
import type { TaskId, WallMs } from '../../../protocol/values/ids.ts';
import { setBounded } from '../../../protocol/values/set-bounded.ts';
import { issueKey } from '../../../protocol/values/task-key.ts';
import { endOfWaitNotice, toEarlyStartNotice, toQueueNotice, toWaitNotice } from '../../blocked/wait-notice.ts';
import { toAnswer, toStopRecord } from '../../commands/answers.ts';
import { type Command, keyOf } from '../../commands/command.ts';
import { formatStop } from '../../commands/stop-text.ts';
import type { ForbiddenCommand } from '../../commands/timeline.ts';
import { lookupOf, roundsOf } from '../../mesh/mesh-tasks.ts';
import { formatReplyRefusal } from '../../replies/refusals.ts';
import { replyFromCommand } from '../../replies/reply.ts';
import { planCancellation } from '../../tasks/cancellation.ts';
import { unpublishedWorkOf } from '../../tasks/known-task.ts';
import type { Action, Answer, StartRequest } from '../decide/facts.ts';
import type { Sources } from '../read/sources.ts';
import { formatAnswer, formatRefusalReason } from './answer-text.ts';
import type { SubmitOutcome } from './start-task.ts';
import { startTask } from './start-task.ts';

const maxRefusals = 20;
const maxRememberedActions = 10_000;

/** A command that has started or stopped nothing, for `peer watch`. */
export interface RejectedTrigger {
  readonly issue: number;
  readonly event: 'label' | 'comment';
  /** Null for a deleted account. */
  readonly by: string | null;
  readonly at: WallMs;
  readonly reason: string;
}

/** Reports a handled command. `refusal` is null if the command was accepted. */
export type TriggerListener = (repository: RepositoryName, command: Command, refusal: string | null) => void;

/** Carries out what the deciders return. It decides nothing. All async methods throw ForgeError. */
export class Performer {
  readonly #sources: Sources;
  readonly #onTrigger: TriggerListener;
  readonly #comments: MeshComments;
  /** The forge does not show these actions to the deciders, or may have refused them. Repeating one only costs requests. */
  readonly #performed = new Map<string, true>();
  /** Newest first. */
  refusals: readonly RejectedTrigger[] = [];

  constructor(sources: Sources, onTrigger: TriggerListener) {
    this.#sources = sources;
    this.#onTrigger = onTrigger;
    this.#comments = new MeshComments(sources.forge);
  }

  isNew(action: Action): boolean {
    return !this.#performed.has(idOf(action) ?? '');
  }

  /** Returns false if the issue must be decided again, although nothing may have changed on the forge. */
  async perform(number: number, isPull: boolean, action: Action): Promise<boolean> {
    const { replies, families } = this.#sources;
    switch (action.type) {
      case 'start':
        return this.#start(action.command);
      case 'stop':
        await this.stop(number, action.command);
        await this.#react(action.command, null);
        break;
      case 'note': {
        const reply = { ...replyFromCommand(isPull ? 'pull' : 'issue', action.command), isDuringTask: true };
        if (action.task !== undefined && reply.text !== '') await replies.send(action.task, reply);
        await this.#react(action.command, null);
        break;
      }
      case 'change-model':
        await this.#changeModel(action, isPull);
        break;
      case 'steer':
        await families.steer(action.command);
        await this.#react(action.command, null);
        break;
      case 'record-stop': {
        const place = action.command.issue === number ? 'this issue' : `#${number}`;
        const text = action.hasEffect
          ? formatStop(action.command, `its work on ${place}`, this.#findStoppedWork(number, action.command))
          : `**issue-mesh** was not working on this ${isPull ? 'pull request' : 'issue'}, so there was nothing to stop.`;
        await this.#write(action.command.issue, toStopRecord(action.command, text));
        break;
      }
      case 'wait':
        await this.#write(number, toWaitNotice(action));
        await this.#react(action.command, null);
        break;
      case 'queue':
        await this.#write(number, toQueueNotice(action.maxOpen));
        await this.#react(action.command, null);
        break;
      case 'stop-waiting':
        await this.#write(number, endOfWaitNotice);
        break;
      case 'answer':
        await this.#answer(action.command, action.answer);
        break;
      case 'accept':
        await this.#react(action.command, null);
        break;
      case 'ignore':
        if (!(await this.#refuse(action.command))) return false;
        break;
    }
    this.#remember(idOf(action));
    return true;
  }

  /** Cancels the issue's tasks from before the stop, and dismisses their failures and questions. */
  async stop(issue: number, stop: Command): Promise<void> {
    const { forge, mesh, watch, now } = this.#sources;
    const rounds = roundsOf(mesh, issueKey(watch(), issue));
    for (const command of planCancellation(rounds, stop, forge.server.name, now())) await mesh.send(command);
  }

  #findStoppedWork(issue: number, stop: Command): TaskId | undefined {
    const { mesh, watch } = this.#sources;
    const round = roundsOf(mesh, issueKey(watch(), issue)).findLast(({ requestedAt }) => requestedAt <= stop.at);
    const known = round && lookupOf(mesh).task(round.task);
    return known ? unpublishedWorkOf(known) : undefined;
  }

  /** Submits the task, and answers a refusal. */
  async start(request: StartRequest): Promise<SubmitOutcome> {
    const prepared = await this.#sources.families.prepare(request);
    const outcome =
      prepared !== null && 'refused' in prepared ? prepared : await startTask(this.#sources, request, prepared);
    if ('task' in outcome) await this.#react(request, null);
    else if (!isFull(outcome)) await this.#answer(request, { type: 'problem', problem: outcome.refused });
    return outcome;
  }

  async #start(request: StartRequest): Promise<boolean> {
    const outcome = await this.start(request);
    const isCommented = [...request.earlier, request].some(({ source }) => source === 'comment');
    if ('task' in outcome && isCommented) await nullIfFailed(this.#nameOpenDependencies(request.issue));
    // Another task may have taken the last free slot in the meantime.
    return !isFull(outcome);
  }

  /** It follows the start, so that neither a slow nor a failed request holds the work back. */
  async #nameOpenDependencies(issue: number): Promise<void> {
    const { blockers, families } = this.#sources;
    // The sub-issues of a parent are its own parts.
    if (families.roleOf(issue)?.type === 'parent') return;
    const dependencies = await blockers.readDependencies(issue);
    if (dependencies.length > 0) await this.#write(issue, toEarlyStartNotice(dependencies));
  }

  /** The comment's words have gone ahead as a note, which the next round inherits. */
  async #changeModel(
    { command, task, model }: Extract<Action, { type: 'change-model' }>,
    isPull: boolean,
  ): Promise<void> {
    const reply = {
      ...replyFromCommand(isPull ? 'pull' : 'issue', command),
      text: '',
      isDuringTask: true,
      options: { model },
    };
    const outcome = await this.#sources.replies.send(task, reply);
    if (outcome.type === 'refusal')
      return this.#answer(command, { type: 'model-unchanged', problem: formatReplyRefusal(outcome.refusal) });
    if (outcome.type === 'sent' && outcome.result.type === 'refused')
      return this.#answer(command, { type: 'problem', problem: outcome.result.reason });
    await this.#react(command, null);
  }

  async #answer(command: Command, answer: Answer): Promise<void> {
    const { label } = this.#sources.watch();
    await this.#write(command.issue, toAnswer(command, formatAnswer(answer, command, label)));
    const refusal = formatRefusalReason(answer, label);
    if (refusal !== null) await this.#react(command, refusal);
  }

  /** The forge may refuse the comment: the issue may be locked, or the token may be read-only. */
  async #write(issue: number, comment: MarkedComment): Promise<void> {
    await nullIfRefused(this.#comments.ensure(issue, comment, this.#sources.histories.get(issue).comments));
  }

  /** Tells the command's author and the owner of the mesh, once. */
  async #react(command: Command, refusal: string | null): Promise<void> {
    if (this.#tellOwner(command, refusal))
      await nullIfFailed(this.#addReaction(command, refusal === null ? 'eyes' : 'confused'));
  }

  /** The reaction is the only record of a stranger's refusal. Returns false if the next poll must try again. */
  async #refuse(command: ForbiddenCommand): Promise<boolean> {
    this.#tellOwner(command, command.refusal);
    if (command.isSilent) return true;
    const reaction = nullIfRefused(this.#addReaction(command, 'confused')).then(() => true);
    return (await nullIfFailed(reaction)) ?? false;
  }

  async #addReaction({ issue, source, comment }: Command, content: 'eyes' | 'confused'): Promise<void> {
    if (source === 'label' || source === 'comment') await this.#sources.forge.tracker.react(issue, comment, content);
  }

  /** Returns false if the owner has been told before. */
  #tellOwner(command: Command, refusal: string | null): boolean {
    const { issue, source, by, at } = command;
    const id = `react ${nameOf(command)} ${refusal}`;
    if (this.#performed.has(id)) return false;
    this.#remember(id);
    this.#onTrigger(this.#sources.watch(), command, refusal);
    if (refusal !== null && (source === 'label' || source === 'comment')) {
      const rejected = { issue, event: source, by: by?.login ?? null, at, reason: refusal };
      this.refusals = [rejected, ...this.refusals].sort((a, b) => b.at - a.at).slice(0, maxRefusals);
    }
    return true;
  }

  #remember(id: string | null): void {
    if (id !== null) setBounded(this.#performed, id, true, maxRememberedActions);
  }
}

const isFull = (outcome: SubmitOutcome): boolean => 'isFull' in outcome && outcome.isFull === true;

const nameOf = (command: Command): string => `${command.issue} ${command.type} ${keyOf(command)}`;

/** Null for an action whose effect the next decision sees. */
function idOf(action: Action): string | null {
  const isSeen = ['start', 'stop', 'note', 'wait', 'queue'].includes(action.type);
  return isSeen || action.type === 'stop-waiting' ? null : `${action.type} ${nameOf(action.command)}`;
}
