import { randomUUID } from 'node:crypto';
import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { nameOf } from '../git/clone.ts';
import { filesInTree } from '../git/commit/staging/index-files.ts';
import { removeLeftover } from '../git/folders.ts';
import type { GitRemote } from '../git/git.ts';
import { Mirrors } from '../git/mirror.ts';
import { withPlainClone } from '../git/workspace/baseline.ts';
import type { Obstacle } from '../protocol/causes.ts';
import type { Repository } from '../protocol/record.ts';
import type { TimeLimits } from '../sandbox/limits/limited.ts';
import { projectOf, removeProject } from '../sandbox/processes/containers.ts';
import type { Sandbox } from '../sandbox/sandbox.ts';
import { Checkout, type SuiteResult } from './checkout.ts';
import type { ProjectSettings } from './settings.ts';
import type { SetupStep } from './setup/installer.ts';
import type { Lent } from './setup/lend.ts';
import { type ShellEvent, setupDeadline, testMs } from './shell/shell.ts';

export interface RehearsalRequest {
  readonly repository: Repository;
  readonly remote: GitRemote;
  readonly settings: ProjectSettings;
  readonly sandbox: Sandbox;
  /** An existing folder for the clone. Nothing stays there. */
  readonly scratch: string;
  readonly limits: TimeLimits;
  readonly signal: AbortSignal;
  readonly onCloned: (branch: string, tookMs: number) => void;
  readonly onEvent: (event: ShellEvent) => void;
}

export interface Rehearsal {
  readonly lent: Lent;
  readonly steps: readonly SetupStep[];
  /** Null if tests are switched off. */
  readonly results: readonly SuiteResult[] | null;
  /** See `Checkout.suspect`. */
  readonly suspect: Obstacle | null;
}

/**
 * Clones, installs and tests a repository as an attempt would, without an agent. It uses neither the mirrors nor the warm
 * cache, because a running peer owns them. @throws GitError and WorkspaceError.
 */
export async function rehearse(request: RehearsalRequest): Promise<Rehearsal> {
  const { repository, remote, scratch, signal } = request;
  const root = await mkdtemp(join(scratch, 'rehearsal-'));
  try {
    const startedAt = performance.now();
    const mirrors = new Mirrors(root);
    const { dir: mirrorDir, base } = await mirrors.refresh(remote, null, signal);
    const files = await filesInTree(base.commit, { gitDir: mirrorDir, signal });
    const clone = { root, name: nameOf(repository), mirrorDir, mirrors, remote, commit: base.commit, files, signal };
    return await withPlainClone(clone, async ({ places }) => {
      request.onCloned(base.branch, performance.now() - startedAt);
      const markPrefix = `rehearsal.${randomUUID()}.`;
      const checkout = await Checkout.open({ ...request, places, files, folder: '', warm: null, markPrefix });
      try {
        return await setUpAndTest(checkout, request);
      } finally {
        await checkout.close();
        await removeProject(projectOf(markPrefix));
      }
    });
  } finally {
    await removeLeftover(root);
  }
}

async function setUpAndTest(checkout: Checkout, { limits, signal }: RehearsalRequest): Promise<Rehearsal> {
  const { lent, steps } = await checkout.setUp(false, setupDeadline(limits, signal));
  const plan = await checkout.plan(checkout.tree.paths);
  // A second install would fail like the first.
  const hasFailed = steps.some(({ type }) => type === 'failed');
  const deadline = { limits: () => ({ ...limits, wallMs: testMs }), signal };
  const results = plan && (hasFailed ? [] : await checkout.test(plan, deadline));
  return { lent, steps, results, suspect: checkout.suspect };
}
