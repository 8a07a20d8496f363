import { rm, writeFile } from 'node:fs/promises';
import type { ExecutorChoiceFailure } from '../../agents/executors/choose.ts';
import type { Home } from '../../peer/home/home.ts';
import type { Offer } from '../offer.ts';
import type { StartOptions } from '../start-options.ts';

/**
 * Records that this PC has a sandbox, so a later start can detect that it is gone. An update or a reboot can break the
 * sandbox, and agents must not silently run without it.
 */
export async function recordSandboxState(
  home: Home,
  mode: StartOptions['sandbox'],
  { sandboxes }: Offer,
): Promise<void> {
  if (mode === 'off') await rm(home.hadSandbox, { force: true });
  else if (sandboxes.name !== null) await writeFile(home.hadSandbox, '');
}

/** Replaces the agent selection on a PC that has lost its sandbox. */
export const noAgentsWithoutSandbox: ExecutorChoiceFailure = {
  reason: 'its sandbox is gone',
  fixes: ['bring its sandbox back as `peer doctor` says', 'start its peer with `--sandbox off`'],
  isRefusal: false,
};
