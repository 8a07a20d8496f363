import { rm, writeFile } from 'node:fs/promises';
import type { ExecutorChoiceFailure } from '../../agents/executors/choose.ts';
import type { Home } from '../../peer/home/home.ts';
import type { Offer } from '../startup/offer.ts';
import type { StartOptions } from '../startup/start-options.ts';

/**
 * Records that this PC has a sandbox, so a later start can detect its loss. An update or a reboot can break the
 * sandbox, and agents must not silently run without it. `--sandbox off` clears the record.
 */
export async function recordSandboxState(
  home: Home,
  mode: StartOptions['sandbox'],
  { sandboxes }: Offer,
): Promise<void> {
  if (mode === 'off') await rm(home.sandboxMarker, { force: true });
  else if (sandboxes.name !== null) await writeFile(home.sandboxMarker, '');
}

/** The reason given for running no agents on a PC that needs a sandbox and has none. */
export const lostSandboxFailure: ExecutorChoiceFailure = {
  reason: 'it has no sandbox',
  fixes: ['give it a sandbox as `peer doctor` says', 'run `peer config set sandbox off` there'],
  isFatal: false,
};
