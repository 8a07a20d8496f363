import { randomUUID } from 'node:crypto';
import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { cloneFolderName } from '../git/clone.ts';
import { listTreeFiles } from '../git/commit/staging/index-files.ts';
import { tryRemoveFolder } from '../git/folders.ts';
import type { GitRemote } from '../git/git.ts';
import { Mirrors } from '../git/mirror.ts';
import { withPristineClone } from '../git/workspace/baseline.ts';
import type { Obstacle } from '../protocol/causes.ts';
import type { Repository } from '../protocol/record.ts';
import type { TimeLimits } from '../sandbox/limits/time-limits.ts';
import { composeProjectName, removeComposeProject } from '../sandbox/processes/containers.ts';
import type { Sandbox } from '../sandbox/sandbox.ts';
import { Checkout, type SuiteResult } from './checkout.ts';
import type { ProjectSettings } from './settings.ts';
import type { SetupStep } from './setup/installer.ts';
import type { LendResult } from './setup/lend.ts';
import { createSetupDeadline, type ShellEvent, testTimeoutMs } from './shell/shell.ts';

export interface DryRunRequest {
  readonly repository: Repository;
  readonly remote: GitRemote;
  readonly settings: ProjectSettings;
  readonly sandbox: Sandbox;
  /** An existing folder for the temporary clone, which is removed afterwards. */
  readonly scratch: string;
  readonly limits: TimeLimits;
  readonly signal: AbortSignal;
  readonly onCloned: (branch: string, tookMs: number) => void;
  readonly onEvent: (event: ShellEvent) => void;
}

export interface DryRunResult {
  readonly lent: LendResult;
  readonly steps: readonly SetupStep[];
  /** Null if tests are disabled. */
  readonly results: readonly SuiteResult[] | null;
  /** See `Checkout.suspectedObstacle`. */
  readonly suspect: Obstacle | null;
}

/**
 * Dry run: clones, installs and tests a repository as an attempt would, but without an agent. Uses neither the shared
 * mirrors nor the warm cache, because a running peer owns them.
 * @throws GitError or WorkspaceError.
 */
export async function dryRun(request: DryRunRequest): Promise<DryRunResult> {
  const { repository, remote, scratch, signal } = request;
  const root = await mkdtemp(join(scratch, 'rehearsal-'));
  try {
    const startedAt = performance.now();
    const mirrors = new Mirrors(root);
    const { dir: mirrorDir, base } = await mirrors.refresh(remote, null, signal);
    const files = await listTreeFiles(base.commit, { gitDir: mirrorDir, signal });
    const clone = {
      root,
      name: cloneFolderName(repository),
      mirrorDir,
      mirrors,
      remote,
      commit: base.commit,
      files,
      signal,
    };
    return await withPristineClone(clone, async ({ places }) => {
      request.onCloned(base.branch, performance.now() - startedAt);
      const tagPrefix = `rehearsal.${randomUUID()}.`;
      const checkout = await Checkout.open({ ...request, places, files, folder: '', warm: null, tagPrefix });
      try {
        return await setUpAndTest(checkout, request);
      } finally {
        await checkout.close();
        await removeComposeProject(composeProjectName(tagPrefix));
      }
    });
  } finally {
    await tryRemoveFolder(root);
  }
}

async function setUpAndTest(checkout: Checkout, { limits, signal }: DryRunRequest): Promise<DryRunResult> {
  const { lent, steps } = await checkout.setUp(false, createSetupDeadline(limits, signal));
  const plan = await checkout.planTests(checkout.tree.paths);
  // Skip the tests after a failed setup: they would repeat the install, which would fail again.
  const hasFailed = steps.some(({ type }) => type === 'failed');
  const deadline = { limits: () => ({ ...limits, wallMs: testTimeoutMs }), signal };
  const results = plan && (hasFailed ? [] : await checkout.runTests(plan, deadline));
  return { lent, steps, results, suspect: checkout.suspectedObstacle };
}
