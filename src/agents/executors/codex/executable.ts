import { readdir, realpath } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { type AgentExecutable, type ExecutableLocation, findAgentExecutable } from '../cli/executable.ts';
import type { UnusableReason } from '../executor.ts';
import { codex } from './capabilities.ts';

/** Locates the Codex executable and the paths that it needs to run. */
export async function findCodex(settings: ExecutableLocation): Promise<AgentExecutable | UnusableReason> {
  const executable = await findAgentExecutable(codex, settings);
  if ('problem' in executable) return executable;
  const packages = await Promise.all(executable.readable.map(findSiblingPackages));
  return { ...executable, readable: [...executable.readable, ...packages.flat()] };
}

/**
 * Returns the sibling `codex-*` packages. npm installs the native binary as a separate package next to the launcher
 * script's package.
 */
async function findSiblingPackages(folder: string): Promise<readonly string[]> {
  const scope = dirname(folder);
  if (!scope.endsWith('/@openai')) return [];
  const names = await readdir(scope).catch((): string[] => []);
  return Promise.all(names.filter((name) => name.startsWith('codex-')).map((name) => realpath(join(scope, name))));
}
