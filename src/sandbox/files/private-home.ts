import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { run } from '../../base/run.ts';
import type { RegistrySettings } from './registry-settings.ts';

/** Writes the settings that tools expect into a new home, before any command has run in it. */
export async function fillHome(ownHome: string, personHome: string, registries: RegistrySettings): Promise<void> {
  // pnpm would put its store beside the project, because that seems to be on another disk. Before version 11 it reads `rc`.
  const store = join(personHome, '.local', 'share', 'pnpm', 'store');
  const files = {
    ...registries.files,
    '.config/pnpm/rc': `${registries.files['.config/pnpm/rc'] ?? ''}store-dir=${store}\n`,
    '.config/pnpm/config.yaml': `storeDir: ${JSON.stringify(store)}\n`,
    '.gitconfig': await gitConfig(),
  };
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(join(ownHome, path)), { recursive: true, mode: 0o700 });
    await writeFile(join(ownHome, path), text);
  }
}

/** Tests that commit in a repository of their own need a name. */
async function gitConfig(): Promise<string> {
  const wanted = '^(user\\.(name|email)|init\\.defaultbranch)$';
  const { stdout } = await run('git', ['config', '--global', '--includes', '--get-regexp', wanted], { cwd: '/' });
  return [...stdout.matchAll(/^(\w+)\.(\w+) (.*)$/gm)]
    .map(([, section, name, value]) => `[${section}]\n\t${name} = ${JSON.stringify(value)}\n`)
    .join('');
}
