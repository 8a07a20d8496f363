import { isTransient } from '../../base/retry.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import type { Watch } from '../../protocol/watch.ts';
import { ForgeError } from '../api/errors.ts';
import type { Permission } from '../api/writers.ts';
import { refusalOf } from '../who-may-start.ts';
import { answerTo } from './answer.ts';
import type { IssueEvent } from './events.ts';
import type { TriggerHistory } from './history.ts';
import {
  asAnswer,
  type IssueRound,
  isDuringWork,
  isUnhandled,
  latestOfEach,
  pullStoppedAt,
  relevantSince,
  type TriggerEvent,
  triggerIn,
} from './triggers.ts';

/** What `handleEvents` needs to know and do for one watched repository. The asynchronous methods throw ForgeError. */
export interface EventContext {
  readonly watch: Watch;
  readonly history: Pick<TriggerHistory, 'add' | 'stoppedAt'>;
  now(): WallMs;
  isSpecialty(name: string): boolean;
  /** All tasks of the issue. */
  rounds(issue: number): readonly IssueRound[];
  permission(login: string): Promise<Permission>;
  /** Whether other issues must be closed first. If so, says it on the issue. */
  isBlocked(issue: number): Promise<boolean>;
  /** Whether so many tasks are open that no other can start. */
  isFull(): boolean;
  /** Handles the issue's events again at the next look. */
  postpone(issue: number): void;
  /** Starts work on the issue. Returns why it cannot start, or null. */
  start(trigger: TriggerEvent): Promise<string | null>;
  /** The tasks on a pull request, whose agents hear what people write there. Absent: those of the issue hear it. */
  readonly followUps?: (pull: number) => readonly IssueRound[];
  /** Passes the comment on to the agent that works now. If none does, the words start other work later. */
  say(trigger: TriggerEvent): Promise<void>;
  /** Cancels the issue's open task. */
  stop(trigger: TriggerEvent): Promise<void>;
  /** Whether the issue was closed by merging a pull request that the mesh opened for it. */
  isSolved(issue: number): Promise<boolean>;
  /** Whether the pull request was open at this time. */
  wasOpen(pull: number, at: WallMs): Promise<boolean>;
  /** Replies to the trigger's comment, but only once. */
  answer(trigger: TriggerEvent, text: string): Promise<void>;
  /** Shows the person on GitHub whether the trigger was accepted. Never throws. */
  react(trigger: TriggerEvent, isAccepted: boolean): Promise<void>;
  /** Tells the owner of the mesh. */
  tell(trigger: TriggerEvent, refusal: string | null): void;
}

/**
 * Starts and stops work as the events ask for. Handling an event again does no harm. Returns false if GitHub did not
 * answer. All events must then be handled again.
 */
export async function handleEvents(events: readonly IssueEvent[], context: EventContext): Promise<boolean> {
  const watch = { ...context.watch, since: relevantSince(context.watch, context.now()) };
  const answerFor = (trigger: TriggerEvent): string | null =>
    answerTo(trigger, context.rounds(trigger.issue), context.now());
  const isOpen = (trigger: TriggerEvent): boolean =>
    isUnhandled(trigger, context.rounds(trigger.issue)) || answerFor(trigger) !== null;
  const triggers = events
    .flatMap((event) => triggerIn(event, watch, context.isSpecialty) ?? [])
    .map((trigger) => asAnswer(trigger, context.rounds(trigger.issue)));
  const issues = new Set(triggers.filter(isOpen).map(({ issue }) => issue));
  const allowed: TriggerEvent[] = [];
  // Include triggers that were handled before. For example, putting a label back cancels its removal.
  const relevant = triggers.filter(({ issue }) => issues.has(issue));
  const isChecked = await all(relevant, async (trigger) => {
    const { by, event, issue } = trigger;
    if (event === 'closed') {
      // The right to close an issue includes ending its work. A solved issue may still have other work.
      if (!(await context.isSolved(issue))) allowed.push(trigger);
      return;
    }
    const refusal = refusalOf(by, by === null || by.isBot ? null : await context.permission(by.login), watch);
    if (refusal === null) allowed.push(trigger);
    else if (trigger.type === 'stop' || isOpen(trigger)) await refuse(context, trigger, refusal);
  });
  // The latest allowed trigger decides, and it may be among those that could not be checked.
  if (!isChecked) return false;
  const clear = allowed.filter(({ isVague }) => !isVague);
  for (const trigger of clear) context.history.add(trigger);
  const isDone = await all(latestOfEach(clear), (trigger) => carryOut(context, trigger));
  const isAnswered = await all(latestOfEach(allowed), async (trigger) => {
    const answer = answerFor(trigger);
    if (answer !== null) await context.answer(trigger, answer);
  });
  const hearing = context.followUps ?? context.rounds;
  const late = triggers.filter((trigger) => isDuringWork(trigger, hearing(trigger.issue)));
  const isSeen = await all(late, async (trigger) => {
    const { by } = trigger;
    const permission = by === null || by.isBot ? null : await context.permission(by.login);
    if (refusalOf(by, permission, watch) !== null) return;
    await context.say(trigger);
    await context.react(trigger, true);
  });
  return isDone && isAnswered && isSeen;
}

async function carryOut(context: EventContext, trigger: TriggerEvent): Promise<void> {
  // Another event may have started a task in the meantime.
  if (!isUnhandled(trigger, context.rounds(trigger.issue))) return;
  const mustWait = (): boolean => trigger.type === 'start' && context.isFull();
  if (mustWait()) return context.postpone(trigger.issue);
  const refusal = await act(context, trigger);
  // Another task may have been the last one that could start.
  if (refusal !== null && mustWait()) return context.postpone(trigger.issue);
  if (refusal !== null) return refuse(context, trigger, refusal);
  context.tell(trigger, null);
  if (trigger.event !== 'closed') await context.react(trigger, true);
}

/** Starts or stops the work. Returns why that is not possible, or null. */
async function act(context: EventContext, trigger: TriggerEvent): Promise<string | null> {
  if (trigger.type === 'stop') {
    await context.stop(trigger);
    return null;
  }
  if (await endsStop(context, trigger)) return null;
  // `/peer` on a blocked issue overrides the block.
  return trigger.event === 'label' && (await context.isBlocked(trigger.issue)) ? null : context.start(trigger);
}

/**
 * Whether the trigger only asks to continue the work on an open pull request. It must not start a new task, which would
 * open another pull request.
 */
async function endsStop(
  { history, rounds, wasOpen }: EventContext,
  { issue, at, isPlain }: TriggerEvent,
): Promise<boolean> {
  const stoppedAt = history.stoppedAt(issue, at);
  if (!isPlain || stoppedAt === null) return false;
  const pull = pullStoppedAt(stoppedAt, rounds(issue));
  return pull !== null && wasOpen(pull, at);
}

async function refuse(context: EventContext, trigger: TriggerEvent, refusal: string): Promise<void> {
  context.tell(trigger, refusal);
  await context.react(trigger, false);
}

/** Handles every item, even if GitHub does not answer for one of them. Returns false in that case. */
async function all<T>(items: readonly T[], handle: (item: T) => Promise<void>): Promise<boolean> {
  let isDone = true;
  for (const item of items) {
    try {
      await handle(item);
    } catch (error) {
      if (!(error instanceof ForgeError) || !isTransient(error)) throw error;
      isDone = false;
    }
  }
  return isDone;
}
