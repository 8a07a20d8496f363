import type { AgentReport, PublishStep, StopReason } from '../../../protocol/agent.ts';
import type { MessageOf } from '../../../protocol/messages.ts';
import type { Task } from '../../../protocol/record.ts';
import { activePhase, isTerminal, type Outcome, type TaskState } from '../../../protocol/state.ts';
import type { Progress } from '../../../protocol/summary.ts';
import type { AttemptDetails } from '../../../protocol/values/attempt-details.ts';
import { type MonoMs, type Now, type PeerId, type RunId, runIdOf } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import type { Note } from '../../../protocol/values/notes.ts';
import type { Step } from '../step/step.ts';
import { CheckpointReplicator } from './saving.ts';

/** A run's request for a grant to publish. It is repeated with every heartbeat until the leader answers. */
export interface PublishRequest {
  readonly step: PublishStep;
  readonly fields: Pick<MessageOf<'publish-request'>, 'commit' | 'expectedTip'>;
  /**
   * When each numbered request was sent. A grant is valid from then on, not from when it arrived. Older requests are
   * kept because an answer may take longer than the time between two heartbeats.
   */
  readonly sentAt: Map<number, Now>;
}

/** How a run ended. It is sent to the leader until the leader confirms that this is committed. */
export interface RunEnd {
  readonly outcome: Outcome;
  readonly costUsd: number | null;
}

/** A message that waits until the work it relies on is saved, or until a timeout. */
export type Due =
  | { readonly type: 'ask'; readonly step: PublishStep; readonly fields: PublishRequest['fields'] }
  | { readonly type: 'end'; readonly end: RunEnd };

export interface Run {
  readonly id: RunId;
  readonly task: Task;
  readonly attempt: number;
  readonly saving: CheckpointReplicator;
  /** What runs it, if the PC has a choice. */
  agent: string | undefined;
  details: AttemptDetails;
  leader: PeerId;
  /** When a leader last confirmed that this attempt is the current one. */
  ackedAt: MonoMs;
  progress: Progress | null;
  /** The keys of the notes that the agent was told, and of those that it has or will get before it ends. */
  readonly told: Set<string>;
  heard: readonly string[];
  request: PublishRequest | null;
  due: (Due & { readonly since: MonoMs }) | null;
  /** The work is committed and waits to be published, so the run costs nothing more. */
  isReady: boolean;
  /** Set when the agent is being stopped. Only its end matters after that. */
  stopping: StopReason | null;
  /** The outcome to report if the run was stopped so that another peer can continue it. */
  handedOver: Outcome | null;
  end: RunEnd | null;
}

export const startedRun = (task: Task, attempt: number, notes: readonly Note[], leader: PeerId, step: Step): Run => ({
  id: runIdOf(task.id, attempt),
  task,
  attempt,
  saving: new CheckpointReplicator(),
  agent: undefined,
  details: {},
  leader,
  ackedAt: step.monoMs,
  progress: null,
  told: new Set(notes.map(({ key }) => key)),
  heard: notes.map(({ key }) => key),
  request: null,
  due: null,
  isReady: false,
  stopping: null,
  handedOver: null,
  end: null,
});

/** Its agent has ended, whether or not the leader knows. */
export const hasEnded = ({ end, due }: Run): boolean => end !== null || due?.type === 'end';

/** The cost by the last report. */
export const costOf = ({ progress }: Run): number | null => progress?.costUsd ?? null;

export type EndReport = Extract<AgentReport, { type: 'done' | 'failed' | 'refused' | 'quota' }>;

/** `toldUsd` is the cost by the last report, for an end that does not state one. */
export function runEndOf(report: EndReport, toldUsd: number | null): RunEnd {
  switch (report.type) {
    case 'done':
      return { outcome: { type: 'done', result: report.result }, costUsd: report.costUsd ?? toldUsd };
    case 'failed': {
      const { type, reason, final, costUsd, keptIn, question } = report;
      const outcome = {
        type,
        reason: bounded(reason),
        final,
        ...(keptIn !== undefined && { keptIn: bounded(keptIn) }),
        ...(question !== undefined && { question: question.slice(0, Limits.question) }),
      };
      return { outcome, costUsd: costUsd ?? toldUsd };
    }
    case 'refused':
      return { outcome: { type: 'refused', why: report.why }, costUsd: toldUsd };
    case 'quota': {
      const { until, why, costUsd } = report;
      return { outcome: { type: 'quota', until, why }, costUsd: costUsd ?? toldUsd };
    }
  }
}

const bounded = (reason: string): string => reason.slice(0, Limits.reason);

/**
 * What the task's state says about a run: whether its attempt is over, and whether its end is recorded, so that it can
 * be forgotten.
 */
export function standingOf(
  { attempt }: Run,
  state: TaskState,
  self: PeerId,
): { readonly isOver: boolean; readonly isRecorded: boolean } {
  // After a fork, another peer can have an attempt with the same number.
  const isAnothers = state.attempts.some(({ number, worker }) => number === attempt && worker !== self);
  const isOver = isTerminal(state) || state.attemptsStarted > attempt || isAnothers;
  return { isOver, isRecorded: isOver || (state.attemptsStarted === attempt && activePhase(state) === null) };
}
