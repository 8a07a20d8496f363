import type { Environment } from '../../src/base/process-context.ts';
import type { ForgeRepository } from '../../src/forge/server.ts';
import type { Clone } from './clone.ts';
import type { LiveOptions } from './options.ts';
import type { LivePeer } from './peer.ts';

/** What every step gets. */
export interface Context extends LiveOptions {
  readonly env: Environment;
  readonly signal: AbortSignal;
  /** Tells this run's branches and labels from those of earlier runs. */
  readonly runId: string;
  /** The product's own client, with which the test acts as the user. */
  readonly forge: ForgeRepository;
  readonly isGitHub: boolean;
  readonly clone: Clone;
  readonly peer: LivePeer;
}

export interface RepositoryContext extends Context {
  readonly defaultBranch: string;
  readonly isEmpty: boolean;
}
