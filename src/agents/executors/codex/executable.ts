import { existsSync } from 'node:fs';
import { readdir, realpath } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { type AgentExecutable, type ExecutableLocation, findAgentExecutable } from '../cli/executable.ts';
import type { UnusableReason } from '../executor.ts';
import { codex } from './capabilities.ts';

/** Locates the Codex executable and the paths that it needs to run. */
export async function findCodex(settings: ExecutableLocation): Promise<AgentExecutable | UnusableReason> {
  const executable = await findAgentExecutable(codex, settings);
  if ('problem' in executable) return executable;
  const packages = await Promise.all(executable.readablePaths.map(findSiblingPackages));
  return {
    ...executable,
    readablePaths: [...executable.readablePaths, ...packages.flat(), ...findBundle(executable.file)],
  };
}

/** Codex's own installer unpacks a package whose `bin/codex` finds its tools, such as `rg`, by this manifest. */
function findBundle(file: string): readonly string[] {
  const folder = dirname(dirname(file));
  const parts = ['codex-package.json', 'codex-path', 'codex-resources'].map((name) => join(folder, name));
  return parts.filter((path) => existsSync(path));
}

/**
 * Returns the sibling `codex-*` packages. npm installs the native binary as a separate package next to the launcher
 * script's package.
 */
async function findSiblingPackages(folder: string): Promise<readonly string[]> {
  const npmScopeDir = dirname(folder);
  if (!npmScopeDir.endsWith('/@openai')) return [];
  const names = await readdir(npmScopeDir).catch((): string[] => []);
  return Promise.all(
    names.filter((name) => name.startsWith('codex-')).map((name) => realpath(join(npmScopeDir, name))),
  );
}
