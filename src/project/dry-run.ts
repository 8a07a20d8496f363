import { randomUUID } from 'node:crypto';
import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { cleanUp } from '../base/files/remove.ts';
import type { DeviceName } from '../base/systems/devices.ts';
import { isInSideFolder } from '../ecosystems/folders.ts';
import { Tree } from '../ecosystems/tree.ts';
import { nameBase } from '../git/base/trusted-branch.ts';
import { fetchOtherRepositories, type OtherRemote, type OtherRepository } from '../git/clone/other-repositories.ts';
import type { GitIdentity } from '../git/commit/commit.ts';
import { listTreeFiles } from '../git/file-entries.ts';
import type { GitRemote } from '../git/git.ts';
import { readCommitFile } from '../git/git-queries.ts';
import { Mirrors } from '../git/remote/mirror.ts';
import { WorkingCopies } from '../git/workspace/working-copies.ts';
import { Workspaces } from '../git/workspace/workspaces.ts';
import type { Repository } from '../protocol/task/repository.ts';
import { awakeTime } from '../sandbox/limits/awake-clock.ts';
import type { TimeLimits } from '../sandbox/limits/time-limits.ts';
import { composeProjectName, removeComposeProject } from '../sandbox/processes/containers.ts';
import type { Sandbox } from '../sandbox/sandbox.ts';
import { describeTool } from './judge/environment.ts';
import { chooseStrategy, isOrdinaryCheck } from './judge/suite.ts';
import type { EnvironmentRow, Verdict } from './judge/verdict.ts';
import type { Pipeline } from './pipeline.ts';
import { addOtherRepositories } from './read/needed-repositories.ts';
import { printChecksFile } from './read/print-checks-file.ts';
import { readPipeline } from './read/read-pipeline.ts';
import { lacksInstall, listSteps } from './results.ts';
import type { SetupResult } from './run/checkouts/checkout.ts';
import { Checkouts, retryCold } from './run/checkouts/checkouts.ts';
import { CheckMemory } from './run/memory.ts';
import type { Programs } from './run/programs.ts';
import { type JobListener, predict } from './run/rehearse.ts';
import { fingerprintSetup } from './run/setup/fingerprint.ts';
import { createSetupDeadline, createTestDeadline, type ShellEvent } from './run/shell/shell.ts';
import { openStartingCommit, StartingCommit } from './run/starting-commit.ts';
import { type ProjectSettings, testCommandsOf } from './settings.ts';
import { findWhyUnable } from './why-unable.ts';

export interface DryRunRequest {
  readonly repository: Repository;
  readonly remote: GitRemote;
  readonly otherRemotes?: readonly OtherRemote[];
  readonly settings: ProjectSettings;
  readonly openSandbox: () => Sandbox;
  /** Null without a sandbox. */
  readonly sandboxName: string | null;
  readonly allowDevices?: readonly DeviceName[];
  /** The state folder. It gets the warm checkout and the passed jobs, so that the first task repeats neither. */
  readonly stateDir: string;
  readonly identity: GitIdentity;
  readonly isInPlace: boolean;
  readonly programs: Programs;
  /** An existing folder in which the temporary clone is created. */
  readonly scratchFolder: string;
  readonly limits: TimeLimits;
  readonly signal: AbortSignal;
  readonly onCloned: (branch: string, durationMs: number) => void;
  /** Called before anything runs. */
  readonly onRead: (pipeline: Pipeline) => void;
  readonly onJob: JobListener;
  /** Called after the checks, before the setup that an agent gets. */
  readonly onWarmingUp: () => void;
  readonly onEvent: (event: ShellEvent) => void;
  readonly onNotice: (text: string) => void;
}

export interface DryRunResult {
  readonly others: readonly OtherRepository[];
  readonly setup: SetupResult;
  readonly pipeline: Pipeline;
  readonly environment: readonly EnvironmentRow[];
  /** The pipeline as a `.peer/checks.yml`. Null if it has no tests. */
  readonly checksFile: string | null;
  /** The verdict that a harmless change would get. Null if checks are disabled. */
  readonly verdict: Verdict | null;
  /** Why a change to some other source file would not be verified. */
  readonly gap: string | null;
  /** The hosts that the install has used, and that the install of a change cannot reach. */
  readonly installHosts: readonly string[];
}

/**
 * Rehearses a repository's checks as a task does, but without an agent. It has a mirror, a warm checkout and a memory of
 * its own, because a running peer owns the real ones, and nothing that is remembered may spare it a job.
 * @throws GitError or WorkspaceError.
 */
export async function dryRun(request: DryRunRequest): Promise<DryRunResult> {
  const { repository, remote, settings, limits, signal, identity, sandboxName, stateDir } = request;
  const tempFolder = await mkdtemp(join(request.scratchFolder, 'rehearsal-'));
  const mirrors = new Mirrors(tempFolder);
  const workspaces = new Workspaces(tempFolder, mirrors, () => 'settled', request.isInPlace);
  const { bases } = workspaces;
  const tagPrefix = `rehearsal.${randomUUID()}.`;
  try {
    const startedAt = awakeTime.now();
    const mirror = await mirrors.refresh(remote, null, signal);
    const { dir: mirrorDir, base } = mirror;
    const { commit, branch } = base;
    const files = await listTreeFiles(commit, { gitDir: mirrorDir, signal });
    request.onCloned(branch, awakeTime.now() - startedAt);
    const others = await fetchOtherRepositories(request.otherRemotes ?? [], mirrors, signal);
    const readFile = ({ path }: { path: string }) => readCommitFile(commit, path, { gitDir: mirrorDir, signal });
    const tree = Tree.of(join(tempFolder, 'view'), files, readFile);
    const changedPaths = tree.paths.filter((path) => !isInSideFolder(path));
    const pipeline = await readPipeline({
      ...request,
      isConfined: sandboxName !== null,
      otherSlugs: others.map(({ slug }) => slug),
      baseBranch: branch,
      start: tree,
      tree,
      changedPaths,
      folder: '',
    });
    request.onRead(pipeline);
    const fetched = { mirror, remote, others, tipFiles: files };
    const trusted = nameBase(fetched, branch, await fingerprintSetup(settings, sandboxName, identity));
    const workingCopies = new WorkingCopies(workspaces, { ...fetched, repository, identity, trusted });
    const { programs, openSandbox, onEvent, onNotice } = request;
    const hostFor = () => ({ openSandbox, tagPrefix, onEvent, onNotice });
    const checkouts = new Checkouts({ workingCopies, settings, programs, signal, warmUp: null, hostFor });
    const deadline = createTestDeadline(limits.idleMs, signal);
    const target = { commit, files, tree, pipeline, changedPaths: [], folder: '', logPrefix: '' };
    const isConfined = sandboxName !== null;
    const { tools } = await programs.provideTools(pipeline.tools, { signal, onProgress: onNotice, isConfined });
    const pc = {
      home: stateDir,
      sandboxName,
      allowDevices: request.allowDevices,
      tools,
      others,
      testCommands: testCommandsOf(settings),
    };
    const remembered = await openStartingCommit(target, repository, pc);
    const start = new StartingCommit(target, new CheckMemory(null), '');
    const { verdict, gap, input } = await predict(target, start, { checkouts, deadline, onJob: request.onJob }).finally(
      () => remembered.adoptPasses(start, pipeline.jobs),
    );
    // A setup that has failed for lack of a download has run again.
    const hasInstalled = !listSteps(input.start).some(lacksInstall);
    const first = checkouts.jobSetups.find(
      ({ steps }) => !hasInstalled || steps.every(({ type }) => type !== 'failed'),
    );
    const setUpAlone = async (isCold: boolean) => {
      await using opened = await checkouts.openForJob(target, {}, { isCold, deadline });
      return opened.setup;
    };
    const setup = first ?? (await retryCold(setUpAlone));
    // In the job `test`, a linter would count as the tests.
    const strategy = pipeline.suites.flatMap((suite) =>
      chooseStrategy(suite, input).filter(
        (run) => !(suite.primaryStrategy.includes(run) && isOrdinaryCheck(suite, input)),
      ),
    );
    // Without bubblewrap, installed files contain the path of this temporary clone.
    const ownMirrorDir = new Mirrors(stateDir).dirOf(remote.url);
    if (trusted && (await bases.canHandOver(trusted, stateDir, ownMirrorDir))) {
      if (verdict.type === 'passed' && typeof settings.setup !== 'string') {
        request.onWarmingUp();
        await checkouts.buildWarmCheckout(target, 'agent', createSetupDeadline(limits, signal));
      }
      await bases.handOver(trusted, stateDir, ownMirrorDir);
    }
    const failingIds = listSteps(input.start).flatMap((step) =>
      step.type === 'failed' && !lacksInstall(step) ? step.id : [],
    );
    const unableJobIds = Object.entries(input.start).flatMap(([id, job]) => (findWhyUnable(job, tree.paths) ? id : []));
    const fullVerdict = await addOtherRepositories(verdict, { repository, url: remote.url, others, tree, pipeline });
    return {
      others,
      setup,
      pipeline,
      environment: verdict.environment ?? tools.map(describeTool),
      checksFile: printChecksFile({ pipeline, strategy, failingIds, unableJobIds }),
      verdict: settings.verify === false ? null : fullVerdict,
      gap,
      installHosts: [...request.programs.installHosts],
    };
  } finally {
    await bases.close();
    await removeComposeProject(composeProjectName(tagPrefix));
    await cleanUp(tempFolder);
  }
}
