import { join } from 'node:path';
import { Packages } from '../../project/run/tools/packages.ts';
import type { ProjectSettings, SetupSettings, VerifySettings } from '../../project/settings.ts';
import type { RepositoryNames } from '../../protocol/repository-names.ts';
import { settingFor } from '../intake/repository.ts';

/** The tools and servers that this PC has installed, in its state folder. */
export const openPackages = (home: string, { installTools }: SetupSettings): Packages =>
  new Packages({ folder: join(home, 'tools'), isEnabled: installTools });

export const projectSettingsFor = (
  names: RepositoryNames,
  { setup, verify }: { readonly setup: SetupSettings; readonly verify: VerifySettings },
): ProjectSettings => ({
  setup: settingFor(names, setup.commands),
  verify: settingFor(names, verify.commands),
  lend: settingFor(names, setup.lend) ?? {},
  setupNetwork: setup.network,
});
