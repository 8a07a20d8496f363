import type { InstallNeeds } from '../setup/setup.ts';
import type { Deadline } from '../shell/shell.ts';
import { Checkout } from './checkout.ts';

/** A clone of the base branch that installs and downloads for other checkouts. No check runs in it. */
export class DownloadCheckout extends Checkout {
  get canSave(): boolean {
    return this.options.workingCopy.save !== null;
  }

  get hasSaveConflict(): boolean {
    return this.warm.hasSaveConflict;
  }

  /** @throws WarmSetupError */
  async installPackages(deadline: Deadline, needs: InstallNeeds = {}): Promise<void> {
    await this.installForChecks(deadline, needs);
  }

  /** Installs the packages, and keeps what the repository's own install scripts download. */
  async downloadForInstalls(deadline: Deadline, needs: InstallNeeds): Promise<void> {
    this.options.programs.failedInstalls.clear();
    await this.installPackages(deadline, needs);
    await this.keepDownloads(async () => {
      await this.setup.finishForChecks(deadline);
      for (const id of needs.projectIds ?? []) await this.ensureInstalled(id, deadline);
    });
  }

  /** Runs `action` with the setup's network. Later checks get what it downloads into the caches of known tools. */
  async keepDownloads(action: () => Promise<unknown>): Promise<void> {
    if (this.hasSaveConflict) return;
    const hosts = new Set<string>();
    await this.withPublicAccess(action, hosts);
    if (hosts.size > 0) await this.warm.add([], { downloadedAtMs: Date.now() });
  }
}
