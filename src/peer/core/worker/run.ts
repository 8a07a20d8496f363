import type { AgentReport } from '../../../protocol/agent.ts';
import type { SavedWork } from '../../../protocol/checkpoint.ts';
import type { MessageOf } from '../../../protocol/messages.ts';
import type { Task } from '../../../protocol/record.ts';
import { activePhase, isTerminal, type TaskState } from '../../../protocol/state.ts';
import { markPlan } from '../../../protocol/stored/ends.ts';
import type { Progress } from '../../../protocol/summary.ts';
import type { TestReport } from '../../../protocol/task/findings.ts';
import type { AttemptDetails } from '../../../protocol/values/attempt/attempt-details.ts';
import type { Note } from '../../../protocol/values/attempt/notes.ts';
import {
  type MonoMs,
  type Now,
  type PeerId,
  type RunId,
  runIdOf,
  type WallMs,
  wallMs,
} from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import type { Claimant, RunCost } from '../step/claim-events.ts';
import type { Step } from '../step/step.ts';
import { CheckpointReplicator } from './checkpoint-replicator.ts';
import { type RunEnd, type RunPhase, stopReasonOf } from './run-phase.ts';

/** A run's contact with its leader. Only `Reporter` changes it. */
interface LeaderLink {
  leader: PeerId;
  /** When a leader last confirmed that this attempt is current. */
  ackedAt: MonoMs;
  /**
   * The send time of each copy of the publish request, by its number. A grant's validity counts from the send time of the
   * copy that the leader answered. Older entries are kept because an answer may take longer than a heartbeat interval.
   */
  readonly sentAtByNumber: Map<number, Now>;
}

/** The local state of one attempt: its phase, and what its agent was given and has reported. */
export interface Run {
  readonly id: RunId;
  readonly task: Task;
  readonly attempt: number;
  /** A run stays in the extra slot even if another slot becomes free. See `extra-slot.ts`. */
  readonly isInExtraSlot: boolean;
  readonly replicator: CheckpointReplicator;
  readonly link: LeaderLink;
  phase: RunPhase;
  agent: string | undefined;
  details: AttemptDetails;
  progress: Progress | null;
  /** What the checks have shown on this PC. Null until they have run for the last time. */
  testReport: TestReport | null;
  /** Set once the run has needed a claim. Another side may then have a task or a history for the same request. */
  needsClaim: boolean;
  /** Set from a sleep until the run's claim has been read. The run reports no failure or question in that time. */
  isClaimUnread: boolean;
  /** The saved work that the run began with. */
  resumedWork: SavedWork | null;
  /** The notes that the agent was given. */
  notes: readonly Note[];
  /** The keys of the user notes that the agent has received, or will receive before it ends. */
  acknowledgedNoteKeys: readonly string[];
}

export const createRun = (
  task: Task,
  assignment: MessageOf<'assign'>,
  leader: PeerId,
  isInExtraSlot: boolean,
  step: Step,
): Run => ({
  id: runIdOf(task.id, assignment.attempt),
  task,
  attempt: assignment.attempt,
  isInExtraSlot,
  replicator: new CheckpointReplicator(),
  link: { leader, ackedAt: step.monoMs, sentAtByNumber: new Map() },
  phase: { name: 'claiming', assignment },
  agent: undefined,
  details: {},
  progress: null,
  testReport: null,
  needsClaim: false,
  isClaimUnread: false,
  resumedWork: null,
  notes: assignment.notes ?? [],
  acknowledgedNoteKeys: (assignment.notes ?? []).map(({ key }) => key),
});

export const toClaimant = ({ id, task, attempt, needsClaim, phase }: Run): Claimant => ({
  id,
  task,
  attempt,
  needsClaim,
  isWaiting: phase.name === 'claiming',
  isStopped: stopReasonOf(phase) !== null,
  hasReported: phase.name === 'reporting',
});

export const lastCostOf = ({ progress }: Run): number | null => progress?.costUsd ?? null;

/** Peers keep the progress with the latest time, so a clock that is set back must not hide a newer cost. */
export const nextProgressAt = ({ progress }: Run, now: Now): WallMs =>
  wallMs(Math.max(now.wallMs, (progress?.at ?? 0) + 1));

export const finalCostOf = ({ task, attempt, agent, phase }: Run): RunCost => ({
  task,
  attempt,
  agent,
  costUsd: 'end' in phase ? phase.end.costUsd : null,
});

export type EndReport = Extract<AgentReport, { type: 'done' | 'failed' | 'refused' | 'quota' }>;

/** Converts an agent's final report to a `RunEnd`. `fallbackCostUsd` applies if the report has no cost. */
export function toRunEnd(report: EndReport, fallbackCostUsd: number | null): RunEnd {
  switch (report.type) {
    case 'done':
      return {
        outcome: { type: 'done', result: report.result },
        costUsd: report.costUsd ?? fallbackCostUsd,
        text: report.summary,
        oldFailures: report.oldFailures,
        resultDetails: report.resultDetails,
      };
    case 'failed': {
      const { type, reason, final, costUsd, keptIn, question, plan } = report;
      const outcome = {
        type,
        reason: truncateReason(reason),
        final,
        ...(keptIn !== undefined && { keptIn: truncateReason(keptIn) }),
        ...(question !== undefined && { question: question.slice(0, Limits.question) }),
        ...(plan !== undefined && markPlan(plan)),
      };
      return { outcome, costUsd: costUsd ?? fallbackCostUsd, text: plan ?? report.summary };
    }
    case 'refused':
      return { outcome: { type: 'refused', why: report.why }, costUsd: fallbackCostUsd };
    case 'quota': {
      const { until, why, costUsd } = report;
      return { outcome: { type: 'quota', until, why }, costUsd: costUsd ?? fallbackCostUsd };
    }
  }
}

const truncateReason = (reason: string): string => reason.slice(0, Limits.reason);

/**
 * Compares a run with the task's state. `isObsolete` means that the run's attempt is no longer current. `isRecorded`
 * means that the attempt's end is committed, so the run can be deleted.
 */
export function checkRunStatus(
  { attempt }: Run,
  state: TaskState,
  self: PeerId,
): { readonly isObsolete: boolean; readonly isRecorded: boolean } {
  // If the task has forked during a network partition, another peer can have an attempt with the same number.
  const belongsToOtherPeer = state.attempts.some(({ number, worker }) => number === attempt && worker !== self);
  const isObsolete = isTerminal(state) || state.attemptsStarted > attempt || belongsToOtherPeer;
  return { isObsolete, isRecorded: isObsolete || (state.attemptsStarted === attempt && activePhase(state) === null) };
}
