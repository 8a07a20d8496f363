import { isTransient } from '../../base/retry.ts';
import { ForgeError } from '../../forge/errors.ts';
import type { IssueEvent } from '../../forge/tracker.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import type { Watch } from '../../protocol/watch.ts';
import type { Writers } from '../writers.ts';
import { findRefusalReason } from './authorization.ts';
import type { TriggerHistory } from './history.ts';
import { parseMessage } from './peer-command.ts';
import {
  clarify,
  findPullFor,
  hasEndedBefore,
  hasInstructions,
  type IssueRound,
  isInstructionDuringWork,
  isUnhandled,
  latestPerIssue,
  markIfForgotten,
  relevantSince,
  type TriggerEvent,
  toAnswer,
  toTrigger,
  wasMissed,
} from './triggers.ts';
import { formatMissed, formatPullHint, formatRefusal, formatUnactionableReply } from './unactionable-reply.ts';

/** The dependencies of `handleEvents` for one watched repository. The async methods throw ForgeError. */
export interface EventContext {
  readonly watch: Watch;
  readonly history: Pick<TriggerHistory, 'add' | 'stoppedSince' | 'isParentStopped'>;
  now(): WallMs;
  isSpecialty(name: string): boolean;
  /** Returns all tasks of the issue. Each task is one round of work. */
  listRounds(issue: number): readonly IssueRound[];
  /** A task that was submitted up to this time may be missing from `listRounds`. 0 if none is. */
  forgottenUntil(): number;
  readonly writers: Pick<Writers, 'has'>;
  /**
   * Returns whether the issue must wait until other issues are closed. If so, posts a comment on the issue that
   * explains the wait.
   */
  reportIfBlocked(issue: number): Promise<boolean>;
  /** Whether the limit of open tasks has been reached. */
  isAtTaskLimit(): boolean;
  /** Defers the issue's events to the next poll. */
  postpone(issue: number): void;
  /** Starts work on the issue. Returns null on success, or the reason for the refusal. */
  start(trigger: TriggerEvent): Promise<string | null>;
  /**
   * Returns the follow-up tasks of a pull request. The agents of these tasks receive the pull request's comments.
   * Defaults to `listRounds`.
   */
  readonly followUps?: (pull: number) => readonly IssueRound[];
  /** Forwards the comment to the running agent. If no agent is running, the comment starts a new task later. */
  sendNote(trigger: TriggerEvent): Promise<void>;
  /** Cancels the issue's open task. */
  stop(trigger: TriggerEvent): Promise<void>;
  /** Whether the issue was closed by merging a pull request that the mesh opened for it. */
  isSolvedByMesh(issue: number, closedAt: WallMs): Promise<boolean>;
  /** Whether the issue has the watch's own label now. */
  hasWatchLabel(issue: number): Promise<boolean>;
  /** Whether the pull request was open at the time `at`. */
  wasOpen(pull: number, at: WallMs): Promise<boolean>;
  /** Whether the mesh still follows its pull request. */
  isFollowed(pull: number): boolean;
  /** Replies to the trigger's comment at most once. */
  reply(trigger: TriggerEvent, text: string): Promise<void>;
  /** Adds a reaction on the forge that shows whether the trigger was accepted. Never throws. */
  react(trigger: TriggerEvent, isAccepted: boolean): Promise<void>;
  /** Notifies the owner of the mesh. `refusal` is null if the trigger was accepted. */
  notify(trigger: TriggerEvent, refusal: string | null): void;
}

/**
 * Starts and stops work as the events request. Idempotent. Returns false on a transient forge error, in which case the
 * caller must retry all events.
 */
export async function handleEvents(events: readonly IssueEvent[], context: EventContext): Promise<boolean> {
  const watch = { ...context.watch, since: relevantSince(context.watch, context.now()) };
  const replyFor = (trigger: TriggerEvent): string | null =>
    trigger.isForgotten ? null : formatUnactionableReply(trigger, context.listRounds(trigger.issue), context.now());
  const needsAction = (trigger: TriggerEvent): boolean =>
    isUnhandled(trigger, context.listRounds(trigger.issue)) || replyFor(trigger) !== null;
  const commands = events.flatMap((event) => toTrigger(event, watch, context.isSpecialty) ?? []);
  const answers = events.flatMap((event) =>
    event.type === 'comment' && event.at >= watch.since
      ? (toAnswer(event, context.listRounds(event.issue), commands) ?? [])
      : [],
  );
  // Of two triggers in the same second, the later one wins: a comment may come with the closing of its issue.
  const triggers = [...answers, ...commands]
    .map((trigger) => clarify(trigger, context.listRounds(trigger.issue)))
    .map((trigger) => markIfForgotten(trigger, context.forgottenUntil()));
  const recipientsOf = context.followUps ?? context.listRounds;
  const isNote = (trigger: TriggerEvent): boolean =>
    isInstructionDuringWork(
      trigger,
      recipientsOf(trigger.issue).filter(({ endedAt }) => endedAt === null),
    );
  // A task may end while this function waits for the forge. Its note then needs a reply.
  const earlyNotes = triggers.filter(isNote);
  // The history must learn of a start after a stop, even if an open task leaves nothing else to do.
  const matters = (trigger: TriggerEvent) =>
    needsAction(trigger) || context.history.stoppedSince(trigger.issue) !== null;
  const actionableIssues = new Set(triggers.filter(matters).map(({ issue }) => issue));
  const authorizedTriggers: TriggerEvent[] = [];
  // Include triggers that were already handled, because a later trigger overrides an earlier one: re-adding a label
  // undoes its removal.
  const relevantTriggers = triggers.filter(({ issue }) => actionableIssues.has(issue));
  const allChecked = await tryEach(relevantTriggers, async (trigger) => {
    const { by, event, issue } = trigger;
    if (event === 'closed') {
      // Closing an issue stops its work and needs no permission check. Do not stop if the mesh's own merged pull
      // request closed the issue, because the issue may have other tasks.
      if (!(await context.isSolvedByMesh(issue, trigger.at))) authorizedTriggers.push(trigger);
      return;
    }
    if (await onlyTidiesUp(context, trigger, authorizedTriggers)) return;
    const refusal = await findRefusalReason(by, watch, context.writers);
    if (refusal === null) authorizedTriggers.push(trigger);
    else if (trigger.type === 'stop' || needsAction(trigger)) await refuse(context, trigger, refusal);
  });
  // Apply nothing if a permission lookup hit a transient error: the trigger whose lookup failed may be the latest,
  // which overrides all earlier triggers.
  if (!allChecked) return false;
  const unambiguousTriggers = authorizedTriggers.filter(({ isVague }) => !isVague);
  // A plain answer ends no stop: a PC that starts later could not tell that it was one.
  for (const trigger of unambiguousTriggers) if (!trigger.isPlainAnswer) context.history.add(trigger);
  const allApplied = await tryEach(latestPerIssue(unambiguousTriggers), (trigger) =>
    applyTrigger(context, withEarlierTexts(trigger, unambiguousTriggers, context.listRounds(trigger.issue))),
  );
  const latest = latestPerIssue(authorizedTriggers);
  const isCalledOff = ({ issue, at }: TriggerEvent): boolean =>
    unambiguousTriggers.some((other) => other.type === 'stop' && other.issue === issue && other.at > at);
  const mayNeedReply = (trigger: TriggerEvent) =>
    trigger.isVague || (trigger.type === 'start' ? !isCalledOff(trigger) : latest.includes(trigger));
  const allAnswered = await tryEach(authorizedTriggers.filter(mayNeedReply), async (trigger) => {
    const reply = replyFor(trigger);
    if (reply !== null) await context.reply(trigger, reply);
  });
  const noteTriggers = triggers.filter((trigger) => earlyNotes.includes(trigger) || isNote(trigger));
  const allNotesSent = await tryEach(noteTriggers, async (trigger) => {
    if ((await findRefusalReason(trigger.by, watch, context.writers)) !== null) return;
    await context.sendNote(trigger);
    const reply = replyFor(trigger);
    await (reply === null ? context.react(trigger, true) : context.reply(trigger, reply));
  });
  const allStrandedAnswered = await tryEach(triggers, async (trigger) => {
    if ((await isStranded(context, trigger)) && (await findRefusalReason(trigger.by, watch, context.writers)) === null)
      await context.reply(trigger, formatMissed(trigger));
  });
  return allApplied && allAnswered && allNotesSent && allStrandedAnswered;
}

/**
 * Whether a request came after the end of its pull request, while or before a round continued that pull request. Such a
 * round makes the request look handled, but is cancelled as soon as the mesh knows of the end.
 */
async function isStranded(context: EventContext, trigger: TriggerEvent): Promise<boolean> {
  const rounds = context.listRounds(trigger.issue);
  const pull = hasInstructions(trigger, trigger.text) ? findPullFor(trigger, rounds) : null;
  if (pull === null || !rounds.some((round) => round.pull === pull && !hasEndedBefore(trigger.at, round))) return false;
  return !(await context.wasOpen(pull, trigger.at));
}

/**
 * Whether the trigger only tidies up the plan label. Its removal stops nothing if the work is past its plan, if a comment
 * among `earlier` is about to approve the plan, or if the watch's own label stays.
 */
async function onlyTidiesUp(context: EventContext, trigger: TriggerEvent, earlier: TriggerEvent[]): Promise<boolean> {
  const { type, isPlanLabel, issue } = trigger;
  if (type !== 'stop' || !isPlanLabel) return false;
  const rounds = context.listRounds(issue);
  const latest = rounds.toSorted((a, b) => a.requestedAt - b.requestedAt).at(-1);
  const isApproval = (other: TriggerEvent): boolean =>
    other.issue === issue && parseMessage(other.text).approves && isUnhandled(other, rounds);
  const isPastPlan = latest !== undefined && !latest.isPlanning && !latest.isBlocked;
  return isPastPlan || earlier.some(isApproval) || context.hasWatchLabel(issue);
}

function withEarlierTexts(trigger: TriggerEvent, all: readonly TriggerEvent[], rounds: readonly IssueRound[]) {
  const isRequest = (other: TriggerEvent): boolean =>
    other.issue === trigger.issue &&
    other.type === 'start' &&
    other.event === 'comment' &&
    (isUnhandled(other, rounds) || wasMissed(other, rounds));
  const earlier = all.filter((other) => other !== trigger && isRequest(other)).sort((a, b) => a.at - b.at);
  return { ...trigger, earlierTexts: earlier.map(({ text }) => text) };
}

async function applyTrigger(context: EventContext, trigger: TriggerEvent): Promise<void> {
  // Another event may have started a task in the meantime.
  if (!isUnhandled(trigger, context.listRounds(trigger.issue))) return;
  const mustPostpone = (): boolean => trigger.type === 'start' && context.isAtTaskLimit();
  if (mustPostpone()) return context.postpone(trigger.issue);
  const refusal = await startOrStop(context, trigger);
  // Another task may have taken the last free slot in the meantime.
  if (refusal !== null && mustPostpone()) return context.postpone(trigger.issue);
  if (refusal !== null) {
    if (trigger.event === 'comment') await context.reply(trigger, formatRefusal(trigger, refusal));
    return refuse(context, trigger, refusal);
  }
  context.notify(trigger, null);
  if (trigger.event !== 'closed') await context.react(trigger, true);
}

/** Starts or stops the work. Returns null on success, or the reason for the refusal. */
async function startOrStop(context: EventContext, trigger: TriggerEvent): Promise<string | null> {
  if (trigger.type === 'stop') {
    await context.stop(trigger);
    return null;
  }
  const { event, issue, at } = trigger;
  const isResume = context.history.stoppedSince(issue, at) !== null;
  const pull = event === 'comment' || isResume ? findPullFor(trigger, context.listRounds(issue)) : null;
  if (pull !== null && context.history.isParentStopped(issue, at))
    return 'its parent issue is stopped: comment `/peer` there';
  // The work goes on in the open pull request, whose follower reads the comment from the issue.
  if (pull !== null && (await context.wasOpen(pull, at))) {
    if (!context.isFollowed(pull)) return `#${pull} is open, but too old to be followed: ask for changes there`;
    // The reply is the same after a stop, because a PC that has just started may not know of that yet.
    const isBare = event === 'comment' && !hasInstructions(trigger, trigger.text);
    if (isBare) await context.reply(trigger, formatPullHint(trigger, pull));
    return null;
  }
  // Only a label waits for blocking issues. A `/peer` comment starts the work anyway.
  return event === 'label' && (await context.reportIfBlocked(issue)) ? null : context.start(trigger);
}

async function refuse(context: EventContext, trigger: TriggerEvent, refusal: string): Promise<void> {
  context.notify(trigger, refusal);
  await context.react(trigger, false);
}

/**
 * Calls `handle` for each item in order, and continues after a transient forge error. Returns false if such an error
 * occurred.
 */
async function tryEach<T>(items: readonly T[], handle: (item: T) => Promise<void>): Promise<boolean> {
  let allSucceeded = true;
  for (const item of items) {
    try {
      await handle(item);
    } catch (error) {
      if (!(error instanceof ForgeError) || !isTransient(error)) throw error;
      allSucceeded = false;
    }
  }
  return allSucceeded;
}
