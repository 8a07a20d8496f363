import { watchFiles } from '../rewrites.ts';
import { listBuildCaches } from '../setup/outputs.ts';
import type { InstallNeeds } from '../setup/setup.ts';
import type { Deadline } from '../shell/shell.ts';
import { Checkout, type SetupResult } from './checkout.ts';

export interface JobSetup extends SetupResult {
  /** The files of the change that the setup has rewritten. What is checked must be what is published. */
  readonly rewrittenPaths: readonly string[];
}

/** The clone of one job. It starts with what a fresh clone has after its install, and the job's steps build the rest. */
export class JobCheckout extends Checkout {
  /** @throws WarmSetupError */
  async setUp(deadline: Deadline, needs: InstallNeeds): Promise<JobSetup> {
    const findRewrittenPaths = await watchFiles(this.tree.clone, this.options.changedPaths);
    const lendResult = await this.installForChecks(deadline, needs);
    // A new package may need a host that the old ones do without.
    this.shell.toleratedHosts.clear();
    // The base commit gets no public access here, because a change has none. Both must fail at the same download.
    if (needs.purpose !== 'outputs') await this.setup.finishForChecks(deadline);
    return { ...this.finishSetup(lendResult, []), rewrittenPaths: await findRewrittenPaths() };
  }

  /** Adds to the warm checkout what a job has downloaded and compiled. A later check keeps the third-party part. */
  async keepCaches(): Promise<void> {
    await this.shell.cleanUp();
    await this.warm.add(listBuildCaches(this.options.projects));
  }
}
