import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { clearWayInside } from '../../base/files/inside.ts';
import { launch } from '../../base/processes/launcher.ts';
import { type RegistrySettings, toMacosPath } from './registry-settings.ts';

/**
 * Writes the config files that tools expect into a new sandbox home. Call this before the first command runs in the
 * sandbox.
 */
export async function populateHome(
  sandboxHome: string,
  userHome: string,
  registries: RegistrySettings,
  isMac = false,
): Promise<void> {
  // Set pnpm's store path. Otherwise pnpm would create a store next to the project, because the project and the home
  // folder appear to be on different file systems. pnpm 11 reads `config.yaml`, and older versions read `rc`.
  const pnpmStore = join(userHome, '.local', 'share', 'pnpm', 'store');
  const files = {
    ...registries.files,
    '.config/pnpm/rc': `${registries.files['.config/pnpm/rc'] ?? ''}store-dir=${pnpmStore}\n`,
    '.config/pnpm/config.yaml': `storeDir: ${JSON.stringify(pnpmStore)}\n`,
    // With its default of 5 GB, the cache would outgrow the warm checkout that keeps it.
    '.config/ccache/ccache.conf': 'max_size = 1G\n',
    '.gitconfig': await buildGitConfig(),
  };
  mkdirSync(sandboxHome, { recursive: true, mode: 0o700 });
  for (const [path, text] of Object.entries(files)) {
    // Some tools, such as uv, use `.config` on macOS too.
    for (const file of new Set([path, isMac ? toMacosPath(path) : path]))
      writeFileSync(clearWayInside(sandboxHome, file), text);
  }
}

/**
 * Builds a .gitconfig with the user's name, email and default branch. Tests that create commits need a git identity.
 */
async function buildGitConfig(): Promise<string> {
  const keyPattern = '^(user\\.(name|email)|init\\.defaultbranch)$';
  const { PATH, HOME, XDG_CONFIG_HOME, GIT_CONFIG_GLOBAL } = process.env;
  const { stdout } = await launch('git', ['config', '--global', '--includes', '--get-regexp', keyPattern], {
    cwd: '/',
    env: { PATH, HOME, XDG_CONFIG_HOME, GIT_CONFIG_GLOBAL },
  });
  return [...stdout.matchAll(/^(\w+)\.(\w+) (.*)$/gm)]
    .map(([, section, name, value]) => `[${section}]\n\t${name} = ${JSON.stringify(value)}\n`)
    .join('');
}
