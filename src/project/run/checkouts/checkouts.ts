/**
 * Opens the checkouts of one attempt. From "run this job" to the job's first command:
 *
 * 1. `runJob` asks `openForJob` for a checkout.
 * 2. The job waits for a warm-up that runs beside the agent. Without bubblewrap, installed files contain their real path,
 *    so a job cannot copy the agent's warm checkout. Its own then gets the trusted branch's packages first.
 * 3. `WorkingCopies` opens a working copy of the warm checkout at the target's commit, or else a fresh clone.
 * 4. The working copy gets a sandbox of its own, and the tools that the repository asks for. With these, it is a
 *    checkout.
 * 5. `JobCheckout` sets the working copy up:
 *    - It removes all that was built from the repository's own code.
 *    - It lends the user's files, gets the programs of the services, and links the other repositories.
 *    - It runs the user's setup command, or installs the missing packages. It installs browsers, and saves all that.
 *    - It runs the repository's own install scripts, and reports the changed files that the setup has rewritten.
 * 6. `runJob` installs the job's other projects, starts its services, and runs its first step.
 *
 * If a setup cannot build on the warm checkout, even during a step, `retryCold` repeats the whole job in a fresh clone.
 */

import { moveResources } from '../../../base/files/dispose-stack.ts';
import { Tree } from '../../../ecosystems/tree.ts';
import type { OpenWorkspaceRequest } from '../../../git/workspace/open-request.ts';
import type { WorkingCopies } from '../../../git/workspace/working-copies.ts';
import type { Sandbox } from '../../../sandbox/sandbox.ts';
import { planWarmUp, type WarmUpMoment } from '../../plan/setup.ts';
import { listLanguages } from '../../read/projects.ts';
import { type PipelineRequest, readPipeline } from '../../read/read-pipeline.ts';
import { WarmSetupError } from '../setup/installer.ts';
import type { InstallNeeds } from '../setup/setup.ts';
import type { Deadline } from '../shell/shell.ts';
import { withWaitNotice } from '../wait-notice.ts';
import { AgentCheckout } from './agent-checkout.ts';
import { type CheckoutOptions, type InspectedWorkingCopy, inspectWorkingCopy } from './checkout.ts';
import { DownloadCheckout } from './download-checkout.ts';
import { JobCheckout, type JobSetup } from './job-checkout.ts';
import { type SetupLimits, withSetupDeadline } from './setup-deadline.ts';
import type { LogPlace, Target } from './target.ts';

interface WarmUpOptions extends SetupLimits, Omit<PipelineRequest, 'start' | 'tree' | 'changedPaths' | 'folder'> {
  readonly workingCopies: WorkingCopies;
}

export interface CheckoutsOptions extends Pick<CheckoutOptions, 'settings' | 'programs' | 'signal'> {
  readonly workingCopies: Pick<WorkingCopies, 'open'>;
  /** Null if the attempt never advances the warm checkout. */
  readonly warmUp: WarmUpOptions | null;
  /** Says where the commands of a checkout run, and who hears of them. */
  readonly hostFor: (
    place: LogPlace,
  ) => Pick<CheckoutOptions, 'tagPrefix' | 'onEvent' | 'onNotice'> & { readonly openSandbox: () => Sandbox };
}

export interface CheckoutRequest extends Pick<LogPlace, 'label'> {
  /** Whether to leave out what the warm checkout has installed and built. */
  readonly isCold: boolean;
  readonly deadline: Deadline;
}

type AgentWorkingCopy = Pick<
  CheckoutOptions,
  'sandbox' | 'paths' | 'workingCopy' | 'tree' | 'pipeline' | 'folder' | 'baselineFiles'
>;
type EarlierWork = Pick<OpenWorkspaceRequest, 'savedWork' | 'retainedTaskId'>;
/** Without a pipeline, the working copy gets that of its own files. */
type LooseTarget = Omit<Target, 'tree' | 'pipeline'> & Partial<Target>;

/** Runs `action`, and once more with `isCold` if one of its setups needs a fresh clone. */
export const retryCold = <T>(action: (isCold: boolean) => Promise<T>): Promise<T> =>
  action(false).catch((error: unknown) => (error instanceof WarmSetupError ? action(true) : Promise.reject(error)));

export class Checkouts {
  readonly settings: CheckoutsOptions['settings'];
  /** The setups of the jobs so far. */
  readonly jobSetups: JobSetup[] = [];
  readonly #options: CheckoutsOptions;
  /** The commands that install the projects on the base commit, by commit and project id. */
  readonly #baseCommands = new Map<string, string | undefined>();
  #agent: AgentCheckout | null = null;
  #besideAgent = Promise.resolve();

  constructor(options: CheckoutsOptions) {
    this.#options = options;
    this.settings = options.settings;
  }

  /** Returns a checkout that is set up, and in which nothing else has run. */
  async openForJob(target: Target, needs: InstallNeeds, request: CheckoutRequest) {
    await withWaitNotice('waiting for the warm checkout', this.#options.hostFor(target).onNotice, this.#besideAgent);
    if (target.source) await this.#warmUp('before-check');
    await using resources = new AsyncDisposableStack();
    const checkout = resources.use(new JobCheckout(await this.#openWorkingCopy(target, request)));
    const setup = await checkout.setUp(request.deadline, needs);
    this.jobSetups.push(setup);
    return { checkout, setup, ...moveResources(resources) };
  }

  async openForDownload(base: Target, request: CheckoutRequest): Promise<DownloadCheckout> {
    await this.#besideAgent;
    return new DownloadCheckout(await this.#openWorkingCopy(base, request));
  }

  /** From now on, each checkout that has an earlier attempt's packages installs them again, from scratch. */
  discardEarlierInstalls(): void {
    this.#options.programs.discardsEarlierInstalls = true;
  }

  /** Returns the checkout of the attempt's own clone. */
  async openForAgent(workingCopy: AgentWorkingCopy): Promise<AgentCheckout> {
    const options = { ...this.#options, ...this.#options.hostFor({ logPrefix: '' }), ...workingCopy, changedPaths: [] };
    this.#agent = new AgentCheckout(await inspectWorkingCopy(options));
    return this.#agent;
  }

  async #openWorkingCopy(
    target: LooseTarget,
    { isCold, deadline, label }: CheckoutRequest,
  ): Promise<InspectedWorkingCopy> {
    const { workingCopies, hostFor } = this.#options;
    const { source, base, folder, changedPaths, hasLowPriority } = target;
    const host = hostFor({ ...target, label });
    await using resources = new AsyncDisposableStack();
    const opening = workingCopies.open(target, isCold, deadline.signal);
    const { workingCopy, paths } = resources.use(
      await withWaitNotice('making a fresh checkout', host.onNotice, opening),
    );
    const sandbox = resources.adopt(host.openSandbox(), (one) => one.close());
    const tree = Tree.of(paths.clone, workingCopy.files);
    const before = source && this.#agent?.initialState;
    const inspected = await inspectWorkingCopy({
      ...this.#options,
      ...host,
      sandbox,
      paths,
      workingCopy,
      tree,
      folder,
      changedPaths,
      pipeline: target.pipeline ?? (await this.#readOwnPipeline(tree)),
      hasLowPriority,
      beforeChange: before && {
        ...before,
        ...(base && {
          findBaselineCommand: this.#findBaseCommand.bind(this, base),
          languages: [...before.languages, ...listLanguages(base.tree)],
        }),
      },
    });
    return { ...inspected, resources: resources.move() };
  }

  #readOwnPipeline(tree: Tree) {
    const { warmUp } = this.#options;
    if (warmUp === null) throw new Error('bug: a target without a pipeline');
    return readPipeline({ ...warmUp, start: tree, tree, changedPaths: null, folder: '' });
  }

  /**
   * A change gets an install that leaves something out only if the base commit needs it too. The agent's clone knows the base's command,
   * unless it lacks the project or has started with earlier work.
   */
  async #findBaseCommand(base: Target, projectId: string, deadline: Deadline): Promise<string | undefined> {
    const key = `${base.commit} ${projectId}`;
    const known = this.#agent?.isTrustedCopyOf(base.tree) ? this.#agent.setup.findInstallCommand(projectId) : undefined;
    if (known !== undefined || this.#baseCommands.has(key)) return known ?? this.#baseCommands.get(key);
    const command = await retryCold(async (isCold) => {
      await using checkout = await this.openForDownload(base, { isCold, deadline });
      // The user's own setup may reset the database of the job that asks.
      if (typeof this.settings.setup !== 'string')
        await checkout.installPackages(deadline, { projectIds: [projectId] });
      await checkout.ensureInstalled(projectId, deadline);
      return checkout.setup.findInstallCommand(projectId);
    });
    this.#baseCommands.set(key, command);
    return command;
  }

  /** Brings the warm checkout to where the work has left the trusted branch, so that the agent's clone can copy it. */
  warmUpForClone(work: EarlierWork): Promise<void> {
    return this.#warmUp('before-clone', work);
  }

  /** Starts to copy or build what the first job needs. After a failure, that job tries again. */
  warmUpBesideAgent(): void {
    this.#options.warmUp?.workingCopies.copyAhead();
    this.#besideAgent = this.#warmUp('beside-agent').catch(() => {});
  }

  /** Returns how long one more job would wait for its working copy. A failure means that the base is being replaced. */
  async estimateCopyMs(): Promise<number> {
    return (await this.#options.warmUp?.workingCopies.estimateCopyMs().catch(() => 0)) ?? 0;
  }

  /** Resolves when nothing runs in the background. */
  settle(): Promise<void> {
    return this.#besideAgent;
  }

  async #warmUp(moment: WarmUpMoment, work?: EarlierWork): Promise<void> {
    const { warmUp, signal } = this.#options;
    if (warmUp === null) return;
    const { workingCopies } = warmUp;
    const { mirror, trusted } = workingCopies.source;
    const purpose = planWarmUp(moment, {
      isNewWorkOnTip: mirror.base.commit === trusted?.tip && !work?.savedWork && !work?.retainedTaskId,
      isInPlace: warmUp.isInPlace,
      hasUserSetup: typeof this.settings.setup === 'string',
    });
    if (purpose === null) return;
    const commit =
      purpose === 'agent'
        ? workingCopies.findForkPoint(work?.savedWork ?? null, signal)
        : workingCopies.readFirstCommit();
    const at = await workingCopies.findUnbuilt(await commit, signal);
    if (at === null) return;
    const target = { ...at, folder: '', changedPaths: [], logPrefix: 'the warm checkout, ' };
    await withSetupDeadline(warmUp, (deadline) => this.buildWarmCheckout(target, purpose, deadline));
  }

  /** An agent needs a warm checkout that is built. The checks need only its packages. */
  buildWarmCheckout(target: LooseTarget, purpose: 'agent' | 'checks', deadline: Deadline): Promise<void> {
    return retryCold(async (isCold) => {
      const workingCopy = await this.#openWorkingCopy(target, { isCold, deadline });
      await using checkout = purpose === 'agent' ? new AgentCheckout(workingCopy) : new DownloadCheckout(workingCopy);
      await (checkout instanceof AgentCheckout ? checkout.setUp(deadline) : checkout.installPackages(deadline));
    });
  }
}
