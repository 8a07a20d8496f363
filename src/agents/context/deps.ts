import { hash } from 'node:crypto';
import { resolve } from 'node:path';
import { defaultBackoffMs } from '../../base/retry.ts';
import { type FreeSpaceReader, freeBytesOf } from '../../git/disk-space.ts';
import { Mirrors } from '../../git/remote/mirror.ts';
import type { Workspace } from '../../git/workspace/workspace.ts';
import { Workspaces } from '../../git/workspace/workspaces.ts';
import type { Checkouts } from '../../project/run/checkouts/checkouts.ts';
import { openPackages } from '../../project/run/tools/packages.ts';
import { defaultSetup, defaultVerify } from '../../project/settings.ts';
import { namesOf } from '../../protocol/watching/repository-names.ts';
import { noSandboxFactory, type Sandbox } from '../../sandbox/sandbox.ts';
import type { ExecutorEvent } from '../executors/executor.ts';
import { RepositoryAccess } from './access.ts';
import { AttemptLogs } from './attempt-log.ts';
import { freeingCaches } from './caches.ts';
import { readGitIdentity } from './identity.ts';
import type { AgentRunnerOptions } from './runner-options.ts';

/** Dependencies shared by the steps of one attempt, from setting up the clone to the last test. */
export interface StepDeps extends Pick<RunnerDeps, 'freeBytes'> {
  readonly workspace: Workspace;
  readonly checkouts: Checkouts;
  readonly sandbox: Sandbox;
  /** Opens a separate sandbox that shares nothing with the agent's. */
  readonly openSandbox: () => Sandbox;
  /** Prefix of the tags that mark this attempt's child processes, so that they can be found and killed. */
  readonly processTagPrefix: string;
  readonly signal: AbortSignal;
  readonly onEvent: (event: ExecutorEvent) => void;
  /** Shows one line of progress to users, and writes it to the log. */
  readonly reportProgress: (text: string) => void;
}

/** Dependencies shared by all attempts on this PC. */
export type RunnerDeps = ReturnType<typeof createRunnerDeps>;

export function createRunnerDeps(options: AgentRunnerOptions) {
  const resolvedOptions: Required<AgentRunnerOptions> = {
    extraExecutors: [],
    reviewer: null,
    askForReview: async () => null,
    meshSecret: '',
    retentionStatusOf: () => 'unknown',
    watchedBranchOf: () => null,
    watchOf: () => null,
    namesOf: (repository, identity) => namesOf(repository, [], identity),
    mayHaveParts: () => false,
    readWholeNote: async (_repository, note) => note,
    verify: defaultVerify,
    setup: defaultSetup,
    sandboxes: noSandboxFactory,
    backoffMs: defaultBackoffMs,
    freeBytes: freeBytesOf,
    model: null,
    effort: null,
    planReservePercent: null,
    pcName: null,
    pcId: null,
    otherPcs: [],
    liveSettings: { current: {}, update: async () => {} },
    identityFor: readGitIdentity,
    ...options,
  };
  const { home, host, forgeFor, freeBytes, retentionStatusOf } = resolvedOptions;
  const freeBytesForWork: FreeSpaceReader = freeingCaches(freeBytes, () => ({ home, mirrors, workspaces }));
  const mirrors = new Mirrors(home, freeBytesForWork);
  const { isInPlace } = resolvedOptions.sandboxes;
  const workspaces = new Workspaces(home, mirrors, retentionStatusOf, isInPlace, freeBytes);
  return {
    ...resolvedOptions,
    freeBytes: freeBytesForWork,
    mirrors,
    workspaces,
    access: new RepositoryAccess(host, forgeFor, mirrors),
    packages: openPackages(home, resolvedOptions.setup),
    logs: new AttemptLogs(home),
    /** Prefix of the tags that mark the child processes of all attempts. Unique to this peer's state folder. */
    processTagPrefix: `${hash('sha256', resolve(home)).slice(0, 16)}.`,
  };
}
