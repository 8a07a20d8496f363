/** Compares the commands on an issue with its tasks. This file is pure. */
import type { TaskId, WallMs } from '../../protocol/values/ids.ts';
import type { Command } from '../commands/command.ts';
import { hasUnknownOption, parseMessage } from '../commands/syntax/grammar.ts';
import { type AgentTask, roleOf } from './agent-task.ts';

/** One task of an issue. An issue gets a new task, called a round, each time work on it starts again. */
export interface IssueRound extends AgentTask {
  readonly task?: TaskId;
  /** When the task was requested. After `--backlog` or a wait for other issues, it is submitted much later. */
  readonly requestedAt: WallMs;
  /** Set with `readUntil`, for a retry that could not read the forge: the answers and notes of earlier rounds. */
  readonly answers?: readonly string[];
  /** Set if it carries an answer: who was asked, and who has answered. They may correct that without `/peer`. */
  readonly answerers?: readonly string[];
  /** Who has opened the issue. */
  readonly author?: string;
  readonly endedAt: WallMs | null;
  /** Number of the pull request that the task opened, or adds to. */
  readonly pull: number | null;
  /**
   * The branch into which the pull request was merged. `named-base` means a base branch that the task specified. Absent
   * if no merge is known, or if it has done only a part of the issue.
   */
  readonly merged?: 'default-branch' | 'named-base';
  readonly mergedAt?: WallMs | undefined;
  /** True if the task only presents a plan. */
  readonly isPlanning?: boolean;
  /** True if it was cancelled, other than as a duplicate. */
  readonly wasCancelled?: boolean;
  /** True if its agent found nothing to do. */
  readonly hadNothingToDo?: boolean;
  /** True if the task failed or asked a question, and no user has responded yet. */
  readonly needsPerson?: boolean;
  /** Set if the task was pruned while its question or plan was still open. */
  readonly expired?: 'question' | 'plan';
  /** True if the task has ended with a plan and was pruned, whether or not the plan was still open. */
  readonly hasPrunedPlan?: boolean;
  /** When a user dismissed the failure or question. */
  readonly dismissedAt?: WallMs;
}

export const hasEndedBefore = (at: WallMs, { endedAt }: IssueRound): boolean => endedAt !== null && endedAt < at;

export const latestOf = (rounds: readonly IssueRound[]): IssueRound | undefined =>
  rounds.toSorted((a, b) => a.requestedAt - b.requestedAt).at(-1);

/** Returns the round that was the issue's latest at this time. */
export const roundBefore = (at: WallMs, rounds: readonly IssueRound[]): IssueRound | undefined =>
  latestOf(rounds.filter(({ requestedAt }) => requestedAt < at));

/** Returns the round whose question the next comment of `askedLogin` answers. A plan needs a command. */
export const findOpenQuestion = (rounds: readonly IssueRound[]): IssueRound | undefined =>
  rounds.find(({ needsPerson, askedLogin, isPlanning }) => needsPerson && askedLogin && !isPlanning);

/** `/peer approve`, and a `/peer` line in backticks, start work only as the answer to a plan or a question. */
export function clarify(command: Command, rounds: readonly IssueRound[]): Command {
  if (command.type !== 'approve' && command.type !== 'unclear-start') return command;
  if (hasUnknownOption(command.text)) return command;
  const last = roundBefore(command.at, rounds);
  return last?.hasAsked && hasEndedBefore(command.at, last) ? { ...command, type: 'start' } : command;
}

/** How long after a merge a forge has closed the issues that the pull request names. */
const closingDelayMs = 60_000;

/** Whether the mesh already knows that the merge of its own pull request has closed the issue. */
export const isClosedByKnownMerge = ({ at }: Command, rounds: readonly IssueRound[]): boolean =>
  rounds.some(({ merged, mergedAt = at }) => merged === 'default-branch' && Math.abs(at - mergedAt) < closingDelayMs);

type Said = Pick<Command, 'at' | 'text'>;

/** Whether the round's prompt lacks the comment. Of an answer that an older PC has passed on, only the text is known. */
export const isMissingFromPrompt = ({ at, text }: Said, { requestedAt, readUntil, answers }: IssueRound): boolean =>
  requestedAt < at || ((readUntil ?? at) < at && !answers?.some((answer) => answer.includes(parseMessage(text).text)));

/** Whether the command has instructions that came too late for the round's prompt, but before its end. */
export const isInstructionDuring = (command: Command, round: IssueRound): boolean =>
  command.hasInstructions && !hasEndedBefore(command.at, round) && isMissingFromPrompt(command, round);

export const hasHeard = (round: IssueRound, { comment }: Command): boolean => roleOf(round, comment) !== undefined;

/** Returns the open round whose agent lacks the command's instructions. */
export const findOpenRoundLacking = (command: Command, rounds: readonly IssueRound[]): IssueRound | undefined =>
  rounds.find((round) => round.endedAt === null && isInstructionDuring(command, round) && !hasHeard(round, command));

/** Whether the last round has ended without the comment, and without a pull request on which it could follow. */
export function wasMissed(command: Command, rounds: readonly IssueRound[]): boolean {
  const last = latestOf(rounds);
  if (last?.pull !== null || !(last.needsPerson || last.hadNothingToDo || last.wasCancelled)) return false;
  return !hasHeard(last, command) && isInstructionDuring(command, last);
}

/**
 * Returns the pull request to which a comment on the issue goes, provided that it is open. Returns null if there is
 * none, or if the comment is for a task: it started one, answers its question, or is a note for its agent.
 */
export function findPullFor({ at, text }: Said, rounds: readonly IssueRound[]): number | null {
  const earlier = rounds
    .filter((round) => round.requestedAt === at || isMissingFromPrompt({ at, text }, round))
    .sort((a, b) => a.requestedAt - b.requestedAt);
  const last = earlier.at(-1);
  if (last === undefined || last.requestedAt === at) return null;
  if (!hasEndedBefore(at, last)) return last.pull;
  // A bare `/peer` answers nothing. It would start afresh, beside the pull request that the question is about.
  const isForQuestion = last.hasAsked && (last.pull === null || last.isPlanning || parseMessage(text).text !== '');
  return isForQuestion ? null : (earlier.findLast(({ pull }) => pull !== null)?.pull ?? null);
}
