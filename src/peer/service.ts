import type { AgentRunner, LogPiece, LogQuery, NoLog } from '../protocol/agent.ts';
import type { PeerId } from '../protocol/values/ids.ts';
import type { Copies } from './checkpoints/copies.ts';
import type { Command, PeerEvent, Reply } from './core/step/io.ts';
import type { View } from './core/view.ts';
import type { RejectedMessage } from './network-filter.ts';
import type { Problem } from './problems.ts';
import type { GiveReview } from './reviews.ts';

/** The agents of a live peer. */
export interface LiveAgents extends AgentRunner {
  /** Reads a piece of the log of an attempt on this PC. */
  readLog(query: LogQuery): Promise<LogPiece | NoLog>;
  /** Reviews the work of another PC. */
  readonly review?: GiveReview;
  /** Stops every run. Resolves when nothing is left of them. */
  close(): Promise<void>;
}

/** `attempt` is null for the latest one. */
export type LogRequest = Omit<LogQuery, 'attempt'> & { readonly attempt: number | null };

/** A running peer as the control API uses it: commands in, views and events out. */
export interface PeerService {
  readonly self: PeerId;
  readonly name: string;
  readonly mesh: string;
  readonly startedAt: Date;
  addresses(): readonly string[];
  /** What this peer knows now. */
  view(): View;
  /** Peers that were recently refused, and why, such as another protocol version. */
  refused(): readonly RejectedMessage[];
  /** What a person must fix before the PCs can work together. Empty if nothing is wrong. */
  problems(): readonly Problem[];
  /** @throws ControlError `stopping` if the peer stops before it replies. */
  command(command: Command): Promise<Reply>;
  /** Returns a function that unsubscribes. A listener that throws is logged, and gets the next event. */
  subscribe(listener: (event: PeerEvent) => void): () => void;
  /** A piece of an attempt's log, from this PC or from the worker's PC. */
  log(query: LogRequest): Promise<LogPiece | NoLog>;
  /** The files of saved work. */
  readonly copies: Pick<Copies, 'fetch' | 'share'>;
  /** Lets one PC that has this secret come to the door of this peer, and join. */
  invite(secret: Uint8Array, forMs: number): void;
  traffic(): { readonly sentBytes: number; readonly receivedBytes: number };
  /** Hands over its work, up to the time limit, then closes everything. Later calls return the same promise. */
  stop(): Promise<void>;
}
