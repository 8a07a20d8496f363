import { createHash } from 'node:crypto';
import { resolve } from 'node:path';
import { defaultBackoffMs } from '../../base/retry.ts';
import { Mirrors } from '../../git/mirror.ts';
import { freeBytesOf } from '../../git/space.ts';
import type { Workspace } from '../../git/workspace/workspace.ts';
import { Workspaces } from '../../git/workspace/workspaces.ts';
import { defaultSetup, defaultVerify } from '../../project/settings.ts';
import { WarmCache } from '../../project/setup/warm-cache.ts';
import { BaseResults } from '../../project/testing/base-results.ts';
import { noSandboxes, type Sandbox } from '../../sandbox/sandbox.ts';
import type { Executor, ExecutorEvent } from '../executors/executor.ts';
import type { Forge } from '../forge/forge.ts';
import { identityFor } from '../publish/identity.ts';
import type { Preflight } from '../publish/preflight.ts';
import type { Publisher } from '../publish/publisher.ts';
import { RepositoryAccess } from './access.ts';
import { AttemptLogs } from './attempt-log.ts';
import type { AgentRunnerOptions } from './runner-options.ts';

/** What an attempt works with. */
export interface AttemptResources {
  readonly executor: Executor;
  readonly publisher: Publisher;
  readonly forge: Forge;
  readonly preflight: Preflight;
  readonly sandbox: Sandbox;
  /** The template for pull requests, for repositories without one of their own. */
  readonly template: Promise<string | null>;
}

/** What the steps of one attempt share, from the setup of its clone to the last test. */
export interface StepParts extends Pick<JobParts, 'freeBytes'> {
  readonly workspace: Workspace;
  readonly sandbox: Sandbox;
  /** Opens another one, which shares nothing with the agent's. */
  readonly openSandbox: () => Sandbox;
  /** All processes of this attempt have a mark that starts with this. */
  readonly markPrefix: string;
  readonly signal: AbortSignal;
  readonly onEvent: (event: ExecutorEvent) => void;
  /** Shows one line of progress to people, and writes it to the log. */
  readonly say: (text: string) => void;
}

/** What all attempts on this PC share. */
export type JobParts = ReturnType<typeof partsOf>;

export function partsOf({ signOff, ...options }: AgentRunnerOptions) {
  const all: Omit<Required<AgentRunnerOptions>, 'signOff'> = {
    next: [],
    reviewer: null,
    askForReview: async () => null,
    mesh: '',
    fateOf: () => 'unknown',
    verify: defaultVerify,
    setup: defaultSetup,
    sandboxes: noSandboxes,
    backoffMs: defaultBackoffMs,
    freeBytes: freeBytesOf,
    model: null,
    planReservePercent: 0,
    identityFor: (repository) => identityFor(repository, signOff),
    ...options,
  };
  const { home, host, forgeFor, freeBytes, fateOf } = all;
  const mirrors = new Mirrors(home, freeBytes);
  return {
    ...all,
    mirrors,
    workspaces: new Workspaces(home, mirrors, fateOf, all.sandboxes.isInPlace !== true),
    access: new RepositoryAccess(host, forgeFor, mirrors),
    logs: new AttemptLogs(home),
    warm: new WarmCache(home, freeBytes),
    baseResults: new BaseResults(),
    /** All processes of this home have a mark that starts with this. */
    markPrefix: `${createHash('sha256').update(resolve(home)).digest('hex').slice(0, 16)}.`,
  };
}
