import { randomUUID } from 'node:crypto';
import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { cloneFolderName } from '../git/clone.ts';
import { listTreeFiles } from '../git/commit/staging/index-files.ts';
import { tryRemoveFolder } from '../git/folders.ts';
import type { GitRemote } from '../git/git.ts';
import { Mirrors } from '../git/mirror.ts';
import { withPristineClone } from '../git/workspace/baseline.ts';
import type { Repository } from '../protocol/record.ts';
import type { TimeLimits } from '../sandbox/limits/time-limits.ts';
import { composeProjectName, removeComposeProject } from '../sandbox/processes/containers.ts';
import type { Sandbox } from '../sandbox/sandbox.ts';
import { Checkout } from './checkout.ts';
import { isInSideFolder } from './projects.ts';
import type { ProjectSettings } from './settings.ts';
import { type ShellEvent, testTimeoutMs } from './shell/shell.ts';
import { computeVerdict } from './testing/compute-verdict.ts';
import { type CheckedView, checkView } from './testing/run-checks.ts';
import type { Verdict } from './testing/verdict.ts';

export interface DryRunRequest {
  readonly repository: Repository;
  readonly remote: GitRemote;
  readonly settings: ProjectSettings;
  readonly sandbox: Sandbox;
  /** An existing folder in which the temporary clone is created. */
  readonly scratchFolder: string;
  readonly limits: TimeLimits;
  readonly signal: AbortSignal;
  readonly onCloned: (branch: string, durationMs: number) => void;
  readonly onEvent: (event: ShellEvent) => void;
  readonly onNotice: (text: string) => void;
}

export interface DryRunResult extends CheckedView {
  /** The verdict that a harmless change would get. Null if checks are disabled. */
  readonly verdict: Verdict | null;
  /** Why a change to some other source file would not be verified. */
  readonly gap: string | null;
}

/**
 * Clones, installs and tests a repository as a real task would, but without an agent. Bypasses the shared git mirrors
 * and the bases, because a running peer owns them.
 * @throws GitError or WorkspaceError.
 */
export async function dryRun(request: DryRunRequest): Promise<DryRunResult> {
  const { repository, remote, scratchFolder, signal } = request;
  const tempFolder = await mkdtemp(join(scratchFolder, 'rehearsal-'));
  try {
    const startedAt = performance.now();
    const mirrors = new Mirrors(tempFolder);
    const { dir: mirrorDir, base } = await mirrors.refresh(remote, null, signal);
    const files = await listTreeFiles(base.commit, { gitDir: mirrorDir, signal });
    const cloneOptions = {
      root: tempFolder,
      repositoryName: cloneFolderName(repository),
      lease: null,
      isCold: true,
      trustedTip: base.commit,
      identity: null,
      mirrorDir,
      mirrors,
      remote,
      commit: base.commit,
      files,
      signal,
    };
    return await withPristineClone(cloneOptions, async ({ sandboxPaths, view }) => {
      request.onCloned(base.branch, performance.now() - startedAt);
      const tagPrefix = `rehearsal.${randomUUID()}.`;
      const checkout = await Checkout.open({
        ...request,
        paths: sandboxPaths,
        view,
        folder: '',
        tagPrefix,
      });
      try {
        return await setUpAndCheck(checkout, request, base.branch);
      } finally {
        await checkout.close();
        await removeComposeProject(composeProjectName(tagPrefix));
      }
    });
  } finally {
    await tryRemoveFolder(tempFolder);
  }
}

/** A harmless change behaves like the base, so the runs are compared with themselves. */
async function setUpAndCheck(checkout: Checkout, request: DryRunRequest, baseBranch: string): Promise<DryRunResult> {
  const { limits, signal, settings } = request;
  const { tree } = checkout;
  const readFile = (path: string) => tree.read(path);
  const checked = await checkView(checkout, {
    changedPaths: tree.paths.filter((path) => !isInSideFolder(path)),
    jobs: await checkout.planJobs({ files: tree.paths, readFile, baseBranch, changedPaths: null }),
    deadline: { remainingLimits: () => ({ ...limits, wallMs: testTimeoutMs }), signal },
    selectChecks: (checks) => checks,
    isKnownFailure: () => false,
  });
  const baseRuns = new Map(checked.runs.map((run) => [run.check.id, run]));
  const verdict = computeVerdict({ ...checked, plan: { ...checked.plan, sources: [] }, baseRuns });
  const gap = verdict.type === 'passed' ? computeVerdict({ ...checked, baseRuns }).reason : null;
  return { ...checked, gap, verdict: settings.verify === false ? null : verdict };
}
