import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { run } from '../../base/run.ts';
import type { RegistrySettings } from './registry-settings.ts';

/** Writes the config files that tools expect into a new sandbox home. Call this before any command has run in it. */
export async function populateHome(sandboxHome: string, userHome: string, registries: RegistrySettings): Promise<void> {
  // Pin pnpm's store. Otherwise pnpm sees the project on another disk and puts the store next to it. Versions before 11
  // read `rc`.
  const store = join(userHome, '.local', 'share', 'pnpm', 'store');
  const files = {
    ...registries.files,
    '.config/pnpm/rc': `${registries.files['.config/pnpm/rc'] ?? ''}store-dir=${store}\n`,
    '.config/pnpm/config.yaml': `storeDir: ${JSON.stringify(store)}\n`,
    '.gitconfig': await buildGitConfig(),
  };
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(join(sandboxHome, path)), { recursive: true, mode: 0o700 });
    await writeFile(join(sandboxHome, path), text);
  }
}

/** Copies the user's git name, email and default branch, because tests that create commits need an identity. */
async function buildGitConfig(): Promise<string> {
  const keyPattern = '^(user\\.(name|email)|init\\.defaultbranch)$';
  const { stdout } = await run('git', ['config', '--global', '--includes', '--get-regexp', keyPattern], { cwd: '/' });
  return [...stdout.matchAll(/^(\w+)\.(\w+) (.*)$/gm)]
    .map(([, section, name, value]) => `[${section}]\n\t${name} = ${JSON.stringify(value)}\n`)
    .join('');
}
