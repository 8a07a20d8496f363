import type { WaitingIssues } from '../../protocol/watching/waiting-issues.ts';
import type { PeerJson } from '../peer-json.ts';
import type { TaskJson } from '../task-json.ts';

/** What the notices read of the API's status, whose schema lies in a higher layer. */
export interface MeshStatus {
  readonly peer: string;
  readonly peers: readonly PeerJson[];
  readonly names: Readonly<Record<string, string>>;
  readonly versions: Readonly<Record<string, string>>;
  readonly lost: readonly { readonly peer: string; readonly name: string; readonly lostAt: string }[];
  readonly claims?: readonly { readonly key: string; readonly name: string; readonly isRunning: boolean }[];
  readonly refused: readonly { readonly peer: string; readonly reason: string }[];
  readonly problems: readonly { readonly type: string; readonly text: string }[];
  readonly queues?: readonly { readonly repository: string; readonly waiting: number; readonly maxOpen: number }[];
  readonly waitingIssues?: readonly (WaitingIssues & { readonly repository: string })[];
  readonly tasks: readonly TaskJson[];
}
