import type { Agent, CoreConfig, Effect, PeerEvent, Reply } from '../../../src/peer/core/step/io.ts';
import type { Job } from '../../../src/protocol/agent.ts';
import type { Cause } from '../../../src/protocol/causes.ts';
import type { RunId } from '../../../src/protocol/values/ids.ts';
import type { Program } from '../pc/programs.ts';
import type { Observation } from './observation.ts';

export interface PeerSpec {
  readonly name: string;
  /** What the other peers are told instead. Several may have the same. */
  readonly called?: string;
  /** Default: a peer. */
  readonly role?: 'client';
  readonly specialties?: readonly string[];
  readonly capacity?: number;
  /** Such a PC has no extra slot. */
  readonly hasGpu?: boolean;
  /** Default: 4. */
  readonly idleCores?: number;
  readonly sandbox?: string;
  readonly onlyAsked?: boolean;
  /** The speed of its clocks. 1 = true time. */
  readonly rate?: number;
  readonly wallOffsetMs?: number;
  /** Not started together with the world. */
  readonly later?: boolean;
  /** Why its login to GitHub does not work now. */
  readonly noGitHub?: () => Cause | null;
  readonly freeDiskBytes?: () => number;
  readonly forgeClockOffsetMs?: () => number;
  /** Its budgets, in USD. */
  readonly dailyUsd?: number;
  readonly meshDailyUsd?: number | undefined;
  /** How many tasks may be open at once that were submitted on one PC. */
  readonly openTasks?: number;
  readonly longQueueLength?: number | undefined;
  /** The account whose usage limits its agents share. */
  readonly account?: string;
  /** Its agents, in the order in which they are used. Default: one. */
  readonly agents?: readonly [Agent, ...Agent[]];
  readonly workingPeriodAt?: CoreConfig['workingPeriodAt'];
  /** How many ended tasks it keeps in full. */
  readonly endedKept?: number;
  /** The version that it starts with. Default: today's. */
  readonly program?: Program;
}

export type Outgoing = Exclude<Extract<Effect, { type: 'send' }>['message'], { type: 'log-query' | 'log-piece' }>;

/**
 * Everything that was done and that oracles would have seen, for tests of a few minutes. Runs of hours use observers
 * instead.
 */
export interface Records {
  readonly replies: Map<string, Reply>;
  readonly events: { readonly at: number; readonly peer: string; readonly event: PeerEvent }[];
  readonly started: { readonly at: number; readonly peer: string; readonly job: Job; readonly running: number }[];
  readonly stopped: { readonly at: number; readonly peer: string; readonly run: RunId; readonly reason: string }[];
  /** Agents that have ended, including killed ones. */
  readonly ended: { readonly at: number; readonly peer: string; readonly run: RunId }[];
  readonly published: {
    readonly at: number;
    readonly peer: string;
    readonly run: RunId;
    readonly step: string;
    readonly validMs: number;
  }[];
  readonly observed: Observation[];
  readonly sent: { readonly at: number; readonly from: string; readonly to: string; readonly message: Outgoing }[];
}
