import type { AgentRunner, LogChunk, LogQuery, LogUnavailable } from '../protocol/agent.ts';
import type { PeerId } from '../protocol/values/ids.ts';
import type { CheckpointTransfers } from './checkpoints/transfers.ts';
import type { Command, PeerEvent, Reply } from './core/step/io.ts';
import type { View } from './core/view.ts';
import type { RejectedMessage } from './network-filter.ts';
import type { Problem } from './problems.ts';
import type { PerformReview } from './reviews.ts';

/** The agent runner of a real peer, as opposed to a simulated peer. */
export interface LiveAgents extends AgentRunner {
  /** Reads a chunk of the log of an attempt that ran on this PC. */
  readLog(query: LogQuery): Promise<LogChunk | LogUnavailable>;
  /** Reviews the work of another PC. */
  readonly review?: PerformReview;
  /** Stops all runs. Resolves once they are fully cleaned up. */
  close(): Promise<void>;
}

/** A null `attempt` selects the latest attempt. */
export type LogRequest = Omit<LogQuery, 'attempt'> & { readonly attempt: number | null };

/** A running peer as the control API uses it: commands in, views and events out. */
export interface PeerService {
  readonly self: PeerId;
  readonly name: string;
  readonly mesh: string;
  readonly startedAt: Date;
  addresses(): readonly string[];
  /** Returns a read-only view of the peer's current state. */
  view(): View;
  /** Returns the recently rejected peers with the reason, such as a different protocol version. */
  refused(): readonly RejectedMessage[];
  /** Returns the problems that the user must fix before the PCs can work together. */
  problems(): readonly Problem[];
  /**
   * Sends a command to the core and returns its reply.
   * @throws ControlError `stopping` if the peer stops before it replies.
   */
  command(command: Command): Promise<Reply>;
  /**
   * Subscribes to peer events and returns an unsubscribe function. If a listener throws, the error is logged and the
   * listener stays subscribed.
   */
  subscribe(listener: (event: PeerEvent) => void): () => void;
  /** Reads a chunk of an attempt's log, locally or from the worker's PC. */
  log(query: LogRequest): Promise<LogChunk | LogUnavailable>;
  /** Access to checkpoint files. */
  readonly copies: Pick<CheckpointTransfers, 'fetch' | 'share'>;
  /** Opens an invitation for `forMs`: one PC that knows the secret can join through this peer's join handshake. */
  invite(secret: Uint8Array, forMs: number): void;
  traffic(): { readonly sentBytes: number; readonly receivedBytes: number };
  /**
   * Hands over the peer's work, within a time limit, and then closes everything. Later calls return the same promise.
   */
  stop(): Promise<void>;
}
