import type { AgentRunner, LogChunk, LogQuery, LogUnavailable } from '../protocol/agent.ts';
import type { PeerId } from '../protocol/values/ids.ts';
import type { ReviewRequestHandler } from '../view/review-ports.ts';
import type { CheckpointTransfers } from './checkpoints/transfers.ts';
import type { Command, PeerEvent, Reply } from './core/step/io.ts';
import type { View } from './core/view.ts';
import type { RefusedPeer } from './network-filter.ts';
import type { Problem } from './problems.ts';

/** The agent runner of a real peer. Adds the methods that the simulator does not need. */
export interface LiveAgents extends AgentRunner {
  /** Reads a chunk of the log of an attempt that ran on this PC. */
  readLog(query: LogQuery): Promise<LogChunk | LogUnavailable>;
  /** Reviews the work of another PC. */
  readonly review?: ReviewRequestHandler;
  /** Stops all running attempts. Resolves once they are fully cleaned up. */
  close(): Promise<void>;
}

/** A null `attempt` selects the latest attempt. */
export type LogRequest = Omit<LogQuery, 'attempt'> & { readonly attempt: number | null };

/** The interface of a running peer that the control API uses. */
export interface PeerService {
  readonly self: PeerId;
  readonly name: string;
  readonly mesh: string;
  readonly startedAt: Date;
  addresses(): readonly string[];
  /** Returns a read-only view of the peer's current state. */
  view(): View;
  /**
   * Returns the peers that this peer has recently refused, each with the reason, such as a different protocol version.
   */
  refusedPeers(): readonly RefusedPeer[];
  /** Returns the problems that the user must fix before the PCs can work together. */
  problems(): readonly Problem[];
  /**
   * Sends a command to the core and returns its reply.
   * @throws ControlError `stopping` if the peer stops before it replies.
   */
  sendCommand(command: Command): Promise<Reply>;
  /**
   * Subscribes to peer events and returns an unsubscribe function. If a listener throws, the error is logged and the
   * listener stays subscribed.
   */
  subscribe(listener: (event: PeerEvent) => void): () => void;
  /** Reads a chunk of an attempt's log, locally or from the worker's PC. */
  readLog(query: LogRequest): Promise<LogChunk | LogUnavailable>;
  /** Transfers checkpoint files (the saved work of attempts) between PCs. */
  readonly checkpoints: Pick<CheckpointTransfers, 'fetch' | 'storeAndReplicate'>;
  /** Opens an invitation: within `durationMs`, one PC that knows `secret` can join the mesh through this peer. */
  invite(secret: Uint8Array, durationMs: number): void;
  traffic(): { readonly sentBytes: number; readonly receivedBytes: number };
  /**
   * Hands this peer's work over to other peers, within a time limit, and then shuts down. Later calls return the same
   * promise.
   */
  stop(isRestart?: boolean): Promise<void>;
}
