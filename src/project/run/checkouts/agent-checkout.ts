import type { ProjectCommand } from '../../../ecosystems/ecosystem.ts';
import { isBuildStep, type Step } from '../../pipeline.ts';
import type { StepResult } from '../../results.ts';
import { listBuildCaches } from '../setup/outputs.ts';
import { runPreparingStep } from '../setup/prepared.ts';
import type { Deadline } from '../shell/shell.ts';
import { Checkout, type SetupResult, type StateBeforeChange, toBuildKey } from './checkout.ts';

interface AgentSetupOptions {
  readonly maxUnsavedFiles?: number;
  readonly preparingSteps?: readonly Step[];
}

/** The clone that an agent works in. It keeps what the warm checkout has built. Without an agent, it stays untouched. */
export class AgentCheckout extends Checkout {
  /** Whether the clone has, or will get, files that git does not track. */
  get needsSetup(): boolean {
    const { settings, workingCopy } = this.options;
    const hasCommands =
      this.options.customSetup === null
        ? this.setup.projects.some(({ install, suites }) => install || suites.some((one) => one.prebuild ?? one.build))
        : this.options.customSetup !== false;
    const hasCheckouts = this.checkoutCommands.length > 0;
    return (
      hasCommands || hasCheckouts || workingCopy.built?.isPristine === false || Object.keys(settings.lend).length > 0
    );
  }

  get initialState(): StateBeforeChange {
    return {
      baselineFiles: this.options.baselineFiles,
      installs: this.setup.record.installs,
      languages: this.languages,
    };
  }

  /** Whether it has started with just these files of the trusted branch. */
  isTrustedCopyOf(tree: Checkout['tree']): boolean {
    return this.options.workingCopy.isTrusted && this.tree.changedSince(tree).length === 0;
  }

  /**
   * Installs and builds what the agent's working copy lacks, and saves the result as the base if the working copy is
   * trusted. If no command had to run, the base may stay `maxUnsavedFiles` behind. It leaves out a build that one of
   * `preparingSteps` is going to run.
   * @throws WarmSetupError
   */
  async setUp(
    deadline: Deadline,
    { maxUnsavedFiles = 0, preparingSteps = [] }: AgentSetupOptions = {},
  ): Promise<SetupResult> {
    const laterKeys = preparingSteps.flatMap((step) =>
      step.type === 'script' && step.conditions.length === 0 && isBuildStep(step)
        ? toBuildKey({ folder: step.folder, line: step.script.trim() })
        : [],
    );
    const isLeftToJob = (command: ProjectCommand): boolean => laterKeys.includes(toBuildKey(command));
    const { settings, workingCopy } = this.options;
    await this.clean('agent');
    const lendResult = await this.provideFiles(deadline);
    const builds = await this.withPublicAccess(async () => {
      await this.install(deadline);
      // Other work may have outdated a tracked output. If the setup built it, it would count as an artifact, and stay
      // unpublished.
      return this.setup.finishForAgent(deadline, settings.verify === null && workingCopy.isTrusted, isLeftToJob);
    });
    // The outputs of a preparing step can only be added to a base of the same commit.
    const maxBehind = this.testJobs.some((job) => job.steps.some(isBuildStep)) ? 0 : maxUnsavedFiles;
    await this.saveSetup(builds, maxBehind);
    return this.finishSetup(lendResult, builds);
  }

  /** Runs a preparing step of CI in the agent's clone. The warm checkout keeps what the step builds. */
  async prepare(step: Step, run: () => Promise<StepResult>): Promise<StepResult> {
    const hosts = new Set<string>();
    const runOnline = this.hasSecrets ? run : () => this.withPublicAccess(run, hosts);
    const { result, kept } = await runPreparingStep(this.tree, this.setup.record.prepared, step, runOnline);
    if (kept !== undefined && this.warm.isCurrent) {
      const paths = [...Object.values(kept).flat(), ...listBuildCaches(this.options.projects)];
      await this.warm.add(paths, { prepared: { ...this.warm.record.prepared, ...kept } });
    } else if (hosts.size > 0) await this.warm.add([]);
    return result;
  }

  /**
   * Stops the servers that the setup command started, runs `action`, and restarts the servers. This frees their ports
   * for `action`. In a sandbox, which has its own ports, the servers keep running.
   */
  async withFreePorts<T>(action: () => Promise<T>, deadline: Deadline): Promise<T> {
    if (this.shell.isConfined || !this.shell.hasServers) return action();
    await this.shell.cleanUp();
    const result = await action();
    await this.setup.rerunCustom(deadline);
    return result;
  }
}
