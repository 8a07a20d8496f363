import { rm, writeFile } from 'node:fs/promises';
import type { NoneChosen } from '../../agents/executors/choose.ts';
import type { Home } from '../../peer/home/home.ts';
import type { Offer } from '../offer.ts';
import type { StartOptions } from '../start-options.ts';

/** An update or a restart can take a sandbox away. Agents must not then work without one while nobody looks. */
export async function rememberSandbox(home: Home, mode: StartOptions['sandbox'], { sandboxes }: Offer): Promise<void> {
  if (mode === 'off') await rm(home.hadSandbox, { force: true });
  else if (sandboxes.name !== null) await writeFile(home.hadSandbox, '');
}

/** In place of the agents of a PC whose sandbox is gone. */
export const noAgents: NoneChosen = {
  reason: 'its sandbox is gone',
  fixes: ['bring its sandbox back as `peer doctor` says', 'start its peer with `--sandbox off`'],
  isRefusal: false,
};
