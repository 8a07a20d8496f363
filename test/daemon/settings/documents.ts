import type { SettingsDocument, SharedSettings } from '../../../src/protocol/mesh/shared-settings.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { peerIdOf } from '../../sim/world.ts';

export const sharing = (settings: Partial<SharedSettings> = {}): SharedSettings => ({
  verify: {},
  lend: {},
  planReservePercent: null,
  agents: ['claude-code'],
  specialists: [],
  listed: {},
  ...settings,
});

/** The shared settings of another PC, signed just now. */
export const documentOf = (name: string, settings: Partial<SharedSettings> = {}): SettingsDocument => ({
  peer: peerIdOf(name),
  name,
  mesh: 'mesh',
  sequence: 1,
  signedAt: wallMs(Date.now()),
  settings: sharing(settings),
});
