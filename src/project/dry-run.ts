import { randomUUID } from 'node:crypto';
import { mkdir, mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { Tree } from '../ecosystems/tree.ts';
import { Bases } from '../git/base/bases.ts';
import { cloneFolderName } from '../git/clone.ts';
import { listTreeFiles } from '../git/commit/staging/index-files.ts';
import { freeBytesOf } from '../git/disk-space.ts';
import { tryRemoveFolder } from '../git/folders.ts';
import type { GitRemote } from '../git/git.ts';
import { readCommitFile } from '../git/git-queries.ts';
import { Mirrors } from '../git/mirror.ts';
import { withPristineClone } from '../git/workspace/baseline.ts';
import type { Repository } from '../protocol/record.ts';
import type { TimeLimits } from '../sandbox/limits/time-limits.ts';
import { composeProjectName, removeComposeProject } from '../sandbox/processes/containers.ts';
import type { Sandbox } from '../sandbox/sandbox.ts';
import { deriveEnvironment } from './environment/environment.ts';
import type { EnvironmentReport } from './environment/view-environment.ts';
import type { Verdict } from './judge/verdict.ts';
import { isInSideFolder } from './read/projects.ts';
import { planWorkflows } from './read/workflows/plan-workflows.ts';
import { type SetupResult, withNewCheckout } from './run/checkout.ts';
import { CheckMemory } from './run/memory.ts';
import type { Programs } from './run/programs.ts';
import { type ShellEvent, testTimeoutMs } from './run/shell/shell.ts';
import type { ProjectSettings } from './settings.ts';
import { computeVerdict } from './testing/compute-verdict.ts';
import { planRehearsal, type Rehearsal, rehearseJobs, rehearseTests } from './testing/rehearse.ts';
import { type Revision, StartingCommit } from './testing/starting-commit.ts';

export interface DryRunRequest {
  readonly repository: Repository;
  readonly remote: GitRemote;
  readonly settings: ProjectSettings;
  readonly openSandbox: () => Sandbox;
  readonly isConfined: boolean;
  readonly hasPrivateNetwork: boolean;
  readonly programs: Programs;
  /** An existing folder in which the temporary clone is created. */
  readonly scratchFolder: string;
  readonly limits: TimeLimits;
  readonly signal: AbortSignal;
  readonly onCloned: (branch: string, durationMs: number) => void;
  readonly onEvent: (event: ShellEvent) => void;
  readonly onNotice: (text: string) => void;
}

export interface DryRunResult {
  readonly setup: SetupResult;
  readonly environment: EnvironmentReport;
  /** The verdict that a harmless change would get. Null if checks are disabled. */
  readonly verdict: Verdict | null;
  /** Why a change to some other source file would not be verified. */
  readonly gap: string | null;
}

/**
 * Rehearses a repository's checks as a task does, but without an agent. It has a mirror, a warm checkout and a memory of
 * its own, because a running peer owns the real ones.
 * @throws GitError or WorkspaceError.
 */
export async function dryRun(request: DryRunRequest): Promise<DryRunResult> {
  const { repository, remote, settings, limits, signal } = request;
  const tempFolder = await mkdtemp(join(request.scratchFolder, 'rehearsal-'));
  const bases = new Bases(tempFolder, freeBytesOf, true);
  const tagPrefix = `rehearsal.${randomUUID()}.`;
  try {
    const startedAt = performance.now();
    const mirrors = new Mirrors(tempFolder);
    const { dir: mirrorDir, base } = await mirrors.refresh(remote, null, signal);
    const { commit, branch } = base;
    const files = await listTreeFiles(commit, { gitDir: mirrorDir, signal });
    request.onCloned(branch, performance.now() - startedAt);
    const root = join(tempFolder, 'view');
    const view = { root, commit, files, mirrorDir, mirrors, remote, signal, trustedTip: commit, identity: null };
    const withCheckout: Revision['withCheckout'] = (_, action) =>
      withNewCheckout(
        { ...request, folder: '', tagPrefix, readEnvironment: async () => environment },
        action,
        async (isCold, use) => {
          const lease = bases.lease({ mirrorDir, branch, tip: commit, fingerprint: '' });
          await mkdir(root, { recursive: true });
          return withPristineClone(
            { ...view, lease, isCold, repositoryName: cloneFolderName(repository) },
            use,
          ).finally(async () => {
            await lease.giveBack(root);
            await tryRemoveFolder(root);
            lease.release();
          });
        },
      );
    const tree = Tree.of(root, files);
    const readFile = (path: string) => readCommitFile(commit, path, { gitDir: mirrorDir, signal });
    const source = {
      files: tree.paths,
      readFile,
      repository,
      baseBranch: branch,
      changedPaths: null,
    };
    const workflowJobs = await planWorkflows(source);
    const environment = deriveEnvironment(workflowJobs, request);
    const result = await predict({
      start: new StartingCommit(
        { commit, tree, withCheckout },
        environment,
        new CheckMemory(join(tempFolder, 'checks.json')),
        '',
      ),
      workflowJobs: settings.verify === null ? workflowJobs : [],
      changedPaths: tree.paths.filter((path) => !isInSideFolder(path)),
      isConfined: request.isConfined,
      deadline: { remainingLimits: () => ({ ...limits, wallMs: testTimeoutMs }), signal },
    });
    return settings.verify === false ? { ...result, verdict: null } : result;
  } finally {
    await bases.close();
    await removeComposeProject(composeProjectName(tagPrefix));
    await tryRemoveFolder(tempFolder);
  }
}

/** A harmless change behaves like the starting commit, so the runs are compared with themselves. */
export async function predict(rehearsal: Rehearsal): Promise<DryRunResult & { readonly verdict: Verdict }> {
  const view = await rehearseTests(rehearsal);
  const planned = planRehearsal(rehearsal, view.plan.checks);
  const { jobRuns, skipped } = await rehearseJobs(rehearsal, planned.jobs, view.durationMs);
  const plan = { ...view.plan, skipped: [...planned.skipped, ...skipped, ...view.plan.skipped] };
  const baseRuns = new Map([...view.runs, ...jobRuns.flatMap(({ runs }) => runs)].map((run) => [run.check.id, run]));
  const input = { ...view, plan, jobRuns, baseRuns };
  const verdict = computeVerdict({ ...input, plan: { ...plan, sources: [] } });
  return {
    setup: view.setup,
    environment: view.environment,
    verdict,
    gap: verdict.type === 'passed' ? computeVerdict(input).reason : null,
  };
}
