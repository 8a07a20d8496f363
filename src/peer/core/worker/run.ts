import type { AgentReport, PublishStep, StopReason } from '../../../protocol/agent.ts';
import type { SavedWork } from '../../../protocol/checkpoint.ts';
import type { MessageOf } from '../../../protocol/messages.ts';
import type { Task } from '../../../protocol/record.ts';
import { activePhase, isTerminal, type Outcome, type TaskState } from '../../../protocol/state.ts';
import type { Progress } from '../../../protocol/summary.ts';
import type { TestReport } from '../../../protocol/task/findings.ts';
import type { OldFailures } from '../../../protocol/task/old-failures.ts';
import type { AttemptDetails } from '../../../protocol/values/attempt/attempt-details.ts';
import type { Note } from '../../../protocol/values/attempt/notes.ts';
import { type MonoMs, type Now, type PeerId, type RunId, runIdOf } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import type { Step } from '../step/step.ts';
import { CheckpointReplicator } from './checkpoint-replicator.ts';

/**
 * A run's request for a grant (permission) to publish. The request is resent with every heartbeat until the leader
 * answers.
 */
export interface PublishRequest {
  readonly operation: PublishStep;
  readonly fields: Pick<MessageOf<'publish-request'>, 'commit' | 'expectedTip'>;
  /**
   * The send time of each copy of the request, by request number. A grant's validity counts from the send time of the
   * copy that the leader answered. Older entries are kept because an answer may take longer than a heartbeat interval.
   */
  readonly sentAtByNumber: Map<number, Now>;
}

/** How a run ended. Resent until the leader confirms that it is committed. */
export interface RunEnd {
  readonly outcome: Outcome;
  readonly costUsd: number | null;
  /** The agent's plan, or its summary of finished work. */
  readonly text?: string | undefined;
  readonly oldFailures?: OldFailures | undefined;
}

/**
 * A publish request (`ask`) or an outcome (`end`). The worker holds it back until the run's checkpoint is replicated or
 * a timeout expires.
 */
export type DeferredMessage =
  | { readonly type: 'ask'; readonly operation: PublishStep; readonly fields: PublishRequest['fields'] }
  | { readonly type: 'end'; readonly end: RunEnd };

export interface Run {
  readonly id: RunId;
  readonly task: Task;
  readonly attempt: number;
  readonly replicator: CheckpointReplicator;
  agent: string | undefined;
  details: AttemptDetails;
  leader: PeerId;
  /** When a leader last confirmed that this attempt is current. */
  ackedAt: MonoMs;
  progress: Progress | null;
  /** What the checks have shown on this PC. Null until they have run for the last time. */
  testReport: TestReport | null;
  /** The assignment, while the run waits for its claim and has no agent yet. */
  pendingAssignment: MessageOf<'assign'> | null;
  /** Set once the run has needed a claim. Another side may then have a task or a history for the same request. */
  needsClaim: boolean;
  /** The saved work that the run began with. */
  resumedWork: SavedWork | null;
  /** The notes that the agent was given. */
  notes: readonly Note[];
  /** The keys of the user notes that the agent has received, or will receive before it ends. */
  acknowledgedNoteKeys: readonly string[];
  publishRequest: PublishRequest | null;
  deferredMessage: (DeferredMessage & { readonly since: MonoMs }) | null;
  /** True once the git commit exists and only publishing remains. The run then incurs no further cost. */
  isReadyToPublish: boolean;
  /** Set once the agent has been told to stop. From then on, only its final report matters. */
  stopReason: StopReason | null;
  /** The outcome to report if the run was stopped so that another peer can continue it. */
  handoverOutcome: Outcome | null;
  end: RunEnd | null;
}

export const createRun = (task: Task, assignment: MessageOf<'assign'>, leader: PeerId, step: Step): Run => ({
  id: runIdOf(task.id, assignment.attempt),
  task,
  attempt: assignment.attempt,
  replicator: new CheckpointReplicator(),
  agent: undefined,
  details: {},
  leader,
  ackedAt: step.monoMs,
  progress: null,
  testReport: null,
  pendingAssignment: assignment,
  needsClaim: false,
  resumedWork: null,
  notes: assignment.notes ?? [],
  acknowledgedNoteKeys: (assignment.notes ?? []).map(({ key }) => key),
  publishRequest: null,
  deferredMessage: null,
  isReadyToPublish: false,
  stopReason: null,
  handoverOutcome: null,
  end: null,
});

/** Whether the run's agent has ended, even if the leader does not know yet. */
export const hasEnded = ({ end, deferredMessage }: Run): boolean => end !== null || deferredMessage?.type === 'end';

export const lastCostOf = ({ progress }: Run): number | null => progress?.costUsd ?? null;

export const finalCostOf = ({ end, deferredMessage }: Run): number | null =>
  (deferredMessage?.type === 'end' ? deferredMessage.end : end)?.costUsd ?? null;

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
      };
    case 'failed': {
      const { type, reason, final, costUsd, keptIn, question, plan } = report;
      const outcome = {
        type,
        reason: truncateReason(reason),
        final,
        ...(keptIn !== undefined && { keptIn: truncateReason(keptIn) }),
        ...(question !== undefined && { question: question.slice(0, Limits.question) }),
        ...(plan !== undefined && { planLength: plan.length }),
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
