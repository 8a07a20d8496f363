import type { Tree } from '../../ecosystems/tree.ts';
import type { GitIdentity } from '../../git/commit/commit.ts';
import { DiskSpaceMonitor } from '../../git/disk-space.ts';
import type { OtherRepository } from '../../git/other-repositories.ts';
import type { ViewTarget } from '../../git/workspace/baseline.ts';
import type { BasePolicy } from '../../git/workspace/open-request.ts';
import type { WorkspaceContext } from '../../git/workspace/workspace-context.ts';
import { hasProjectFiles } from '../../project/read/projects.ts';
import { readPipeline } from '../../project/read/read-pipeline.ts';
import { type Checkout, type CheckoutOptions, withNewCheckout } from '../../project/run/checkout.ts';
import type { Programs } from '../../project/run/programs.ts';
import { fingerprintSetup } from '../../project/run/setup/fingerprint.ts';
import { createSetupDeadline, type Deadline } from '../../project/run/shell/shell.ts';
import type { ProjectSettings } from '../../project/settings.ts';
import type { Task } from '../../protocol/record.ts';
import { HostFaultError } from '../../sandbox/host-fault-error.ts';
import type { RunnerDeps, StepDeps } from '../attempt/deps.ts';
import { projectSettingsFor } from './project-settings.ts';
import { createShellLogger } from './setup-text.ts';

export interface ViewContext
  extends Omit<StepDeps, 'workspace' | 'sandbox'>,
    Pick<RunnerDeps, 'home' | 'setup' | 'verify' | 'sandboxes' | 'watchedBranchOf'> {
  readonly task: Task;
  /** The other repositories that the attempt may read. */
  readonly others: readonly OtherRepository[];
  readonly programs: Programs;
  /** See `Job.isUnfit`. */
  readonly isUnfit?: boolean;
  /** A checkpoint suspends the processes with `processTagPrefix`. That would falsify the rehearsal's times. */
  readonly rehearsalTagPrefix: string;
}

/** From this number of files on, a repository gets a base even if it has nothing to install or build. */
const manyFiles = 1_000;

/** Decides how the task uses its repository's base. */
export async function createBasePolicy(
  context: ViewContext,
  {
    identity,
    isCold,
    runsAgent,
  }: { readonly identity: GitIdentity; readonly isCold: boolean; readonly runsAgent: boolean },
): Promise<BasePolicy> {
  const { repository, base } = context.task.body;
  const settings = projectSettingsFor(repository, context);
  const readPipelineOf = (branch: string) => (tree: Tree) =>
    readPipeline({ ...toPipelineRequest(context, branch), start: tree, tree, changedPaths: null, folder: '' });
  const build: BasePolicy['build'] = (withView, at, branch, purpose) =>
    withSetupDeadline(context, (deadline) =>
      withCheckout(
        context,
        withView,
        { ...at, folder: '', logPrefix: 'the warm checkout, ', changedPaths: [], readPipeline: readPipelineOf(branch) },
        async (checkout) => {
          await (purpose === 'agent' ? checkout.setUpForAgent(deadline) : checkout.installPackages(deadline));
        },
      ),
    );
  return {
    fingerprint: await fingerprintSetup(settings, context.sandboxes.name, identity),
    isNeededFor: (files) => typeof settings.setup === 'string' || files.length >= manyFiles || hasProjectFiles(files),
    watchedBranch: base !== null && context.watchedBranchOf(repository) === base ? base : null,
    isCold,
    canBuildBesideAgent: typeof settings.setup !== 'string',
    build: runsAgent ? build : null,
  };
}

/** The task's own test command wins over that of the PC. */
export function settingsOf(context: ViewContext): ProjectSettings {
  const { repository, verify } = context.task.body;
  const settings = projectSettingsFor(repository, context);
  return { ...settings, verify: verify ?? settings.verify };
}

export const toPipelineRequest = (context: ViewContext, baseBranch: string) => ({
  repository: context.task.body.repository,
  otherSlugs: context.others.map(({ slug }) => slug),
  baseBranch,
  settings: settingsOf(context),
  isConfined: context.sandboxes.name !== null,
  hasPrivateNetwork: context.sandboxes.isInPlace !== true,
});

/** Runs `action` in a new view at a commit. `action` must set the checkout up. */
export function withCheckout<T>(
  context: ViewContext,
  withView: WorkspaceContext['withView'],
  { signal = context.signal, ...at }: ViewTarget & CheckoutPlace & { readonly signal?: AbortSignal },
  action: (checkout: Checkout) => Promise<T>,
): Promise<T> {
  const options = { ...toCheckoutOptions(context, at), openSandbox: context.openSandbox };
  return withNewCheckout(options, action, (isCold, use) => withView({ ...at, isCold, signal }, use));
}

interface CheckoutPlace extends Pick<CheckoutOptions, 'before' | 'hasLowPriority' | 'changedPaths' | 'readPipeline'> {
  /** The subfolder that the task is about. */
  readonly folder: string;
  readonly logPrefix: string;
  /** Begins each line of output in the log. */
  readonly label?: string | undefined;
}

export function toCheckoutOptions(
  context: ViewContext,
  { folder, logPrefix, label, before, hasLowPriority, changedPaths, readPipeline }: CheckoutPlace,
): Omit<CheckoutOptions, 'sandbox' | 'paths' | 'view'> {
  return {
    before,
    hasLowPriority,
    changedPaths,
    readPipeline,
    programs: context.programs,
    signal: context.signal,
    folder,
    settings: settingsOf(context),
    tagPrefix: context.processTagPrefix,
    onEvent: createShellLogger(context, logPrefix, label),
    onNotice: (text) => context.reportProgress(`${logPrefix}${text}`),
  };
}

/** Runs a setup within its time limit, and stops it before it fills the disk. */
export async function withSetupDeadline<T>(
  { task, home, freeBytes, signal }: ViewContext,
  action: (deadline: Deadline) => Promise<T>,
): Promise<T> {
  const diskMonitor = new DiskSpaceMonitor(home, freeBytes);
  try {
    return await action(createSetupDeadline(task.body.limits, AbortSignal.any([signal, diskMonitor.signal])));
  } catch (error) {
    if (diskMonitor.abortReason === null || signal.aborted) throw error;
    throw new HostFaultError({ code: 'disk-full', said: diskMonitor.abortReason }, diskMonitor.abortReason);
  } finally {
    diskMonitor.close();
  }
}
