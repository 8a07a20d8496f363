/**
 * The phases of a run, which is one attempt on this PC. `nextPhase` has all transitions. `Worker` turns its inputs into
 * events, and carries out what each new phase says.
 *
 *   claiming → working → saving → asking → publishing → reporting → closed
 *                          ↑──────────────────┘            ↑
 *              (a stop) → stopping → ending ───────────────┘
 *                      (a failure) ────↑
 *
 * A lost leader is no event, and changes no phase. The run repeats its message to all electors until a new leader
 * answers. Only `asking` and `reporting` wait for that answer. If the new leader has given up on the attempt, the
 * event is `obsolete`.
 */

import type { PublishStep, StopReason } from '../../../protocol/agent.ts';
import type { Cause } from '../../../protocol/causes.ts';
import type { MessageOf } from '../../../protocol/messages.ts';
import type { Outcome } from '../../../protocol/state.ts';
import type { AttachedTexts } from '../../../protocol/stored/texts.ts';
import type { MonoMs } from '../../../protocol/values/ids.ts';

/** What the run needs a grant (permission) for: to push, or to open the pull request. */
export interface PublishRequest extends Pick<MessageOf<'publish-request'>, 'commit' | 'expectedTip'> {
  readonly step: PublishStep;
}

export interface RunEnd extends AttachedTexts {
  readonly outcome: Outcome;
  readonly costUsd: number | null;
}

export type RunPhase =
  /** No agent runs yet. A run that needs no claim leaves this phase at once. */
  | { readonly name: 'claiming'; readonly assignment: MessageOf<'assign'> }
  | { readonly name: 'working' }
  /** The work is finished, and its checkpoint is being copied to the electors. */
  | { readonly name: 'saving'; readonly request: PublishRequest; readonly since: MonoMs }
  /** The run repeats its request until a leader grants it. */
  | { readonly name: 'asking'; readonly request: PublishRequest }
  /** The run performs one granted operation. The next operation needs another grant. */
  | { readonly name: 'publishing'; readonly operation: PublishStep; readonly validMs: number }
  /**
   * The agent has been told to stop. It saves its work first, unless the reason is `superseded` or `moved`.
   * `outcome` is null if no leader needs a report.
   */
  | { readonly name: 'stopping'; readonly stopReason: StopReason; readonly outcome: Outcome | null }
  /** The agent has ended, and its last checkpoint is being copied to the electors. */
  | { readonly name: 'ending'; readonly end: RunEnd; readonly since: MonoMs; readonly stopReason: StopReason | null }
  /** The slot is free. The run repeats its outcome until a leader has committed it. */
  | { readonly name: 'reporting'; readonly end: RunEnd; readonly stopReason: StopReason | null }
  /** The worker forgets the run. */
  | { readonly name: 'closed'; readonly costUsd: number | null };

export type RunEvent =
  | { readonly type: 'started' }
  | { readonly type: 'ready'; readonly request: PublishRequest }
  /** The copying of the checkpoint has ended or timed out. */
  | { readonly type: 'saved' }
  | { readonly type: 'granted'; readonly validMs: number }
  /** `agent-gave-up` is a failure, a question, a refusal or a usage limit. */
  | { readonly type: 'agent-done' | 'agent-gave-up'; readonly end: RunEnd }
  | { readonly type: 'agent-stopped'; readonly costUsd: number | null }
  | { readonly type: 'outcome-committed' }
  /** The peer is shutting down, for example after `peer stop`. */
  | { readonly type: 'shutdown' }
  /** `unavailable`: the PC was paused or ran out of funds while the run waited for its claim. */
  | { readonly type: 'claim-lost' | 'unavailable'; readonly why: Cause }
  /** Another PC holds the claim, and the run's question or failure has waited for that news since a sleep (C5). */
  | { readonly type: 'end-overtaken'; readonly why: Cause }
  /** Another PC will test the finished work. */
  | { readonly type: 'moved'; readonly outcome: Outcome }
  /** A user takes over the work, or the PC has reached a usage or budget limit. */
  | { readonly type: 'interrupted'; readonly reason: StopReason; readonly outcome: Outcome }
  /** The task was cancelled or has ended, or another attempt has replaced this one. */
  | { readonly type: 'obsolete'; readonly reason: StopReason };

/** Returns `phase` itself if the event changes nothing in that phase. */
export function nextPhase(phase: RunPhase, event: RunEvent, now: MonoMs): RunPhase {
  const stopReason = stopReasonOf(phase);
  switch (event.type) {
    case 'started':
      return phase.name === 'claiming' ? { name: 'working' } : phase;
    case 'ready':
      return hasAgent(phase) && stopReason === null ? { name: 'saving', request: event.request, since: now } : phase;
    case 'saved':
      if (phase.name === 'saving') return { name: 'asking', request: phase.request };
      return phase.name === 'ending' ? { name: 'reporting', end: phase.end, stopReason } : phase;
    case 'granted':
      if (phase.name !== 'asking') return phase;
      return { name: 'publishing', operation: phase.request.step, validMs: event.validMs };
    case 'agent-done':
      return hasAgent(phase) ? { name: 'reporting', end: event.end, stopReason } : phase;
    case 'agent-gave-up':
      return hasAgent(phase) ? { name: 'ending', end: event.end, since: now, stopReason } : phase;
    case 'agent-stopped':
      if (phase.name === 'stopping' && phase.outcome !== null)
        return { name: 'ending', end: { outcome: phase.outcome, costUsd: event.costUsd }, since: now, stopReason };
      return hasAgent(phase) ? { name: 'closed', costUsd: event.costUsd } : phase;
    case 'outcome-committed':
      return phase.name === 'reporting' ? { name: 'closed', costUsd: phase.end.costUsd } : phase;
    case 'shutdown':
      return handOver(phase, 'draining', { type: 'drained', reason: 'its peer is stopping' });
    case 'claim-lost':
    case 'unavailable':
      return handOver(phase, 'displaced', { type: 'refused', why: event.why });
    case 'end-overtaken':
      if (!('end' in phase)) return phase;
      return { ...phase, end: { outcome: { type: 'refused', why: event.why }, costUsd: phase.end.costUsd } };
    case 'moved':
      return handOver(phase, 'moved', event.outcome);
    case 'interrupted':
      // Finished work costs nothing more, so it is still published.
      return phase.name === 'claiming' || phase.name === 'working'
        ? handOver(phase, event.reason, event.outcome)
        : phase;
    case 'obsolete':
      return discard(phase, event.reason);
  }
}

/** Ends the attempt with `outcome`, so that another attempt can continue its work. An earlier stop or end stands. */
function handOver(phase: RunPhase, stopReason: StopReason, outcome: Outcome): RunPhase {
  switch (phase.name) {
    case 'claiming':
      return { name: 'reporting', end: { outcome, costUsd: null }, stopReason };
    case 'working':
    case 'saving':
    case 'asking':
    case 'publishing':
      return { name: 'stopping', stopReason, outcome };
    case 'stopping':
    case 'ending':
    case 'reporting':
    case 'closed':
      return phase;
  }
}

/** Ends the run without a report, because its attempt is already over. */
function discard(phase: RunPhase, stopReason: StopReason): RunPhase {
  switch (phase.name) {
    case 'claiming':
      return { name: 'closed', costUsd: null };
    case 'working':
    case 'saving':
    case 'asking':
    case 'publishing':
      return { name: 'stopping', stopReason, outcome: null };
    case 'stopping':
      return { ...phase, outcome: null };
    case 'ending':
    case 'reporting':
      return { name: 'closed', costUsd: phase.end.costUsd };
    case 'closed':
      return phase;
  }
}

const phasesWithAgent: readonly RunPhase['name'][] = ['working', 'saving', 'asking', 'publishing', 'stopping'];

export const hasAgent = ({ name }: RunPhase): boolean => phasesWithAgent.includes(name);

export const stopReasonOf = (phase: RunPhase): StopReason | null => ('stopReason' in phase ? phase.stopReason : null);
