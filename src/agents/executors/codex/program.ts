import { readdir, realpath } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { type AgentProgram, findProgram, type ProgramPlace } from '../cli/program.ts';
import type { Unusable } from '../executor.ts';
import { codex } from './abilities.ts';

/** The CLI as installed on this PC. */
export async function findCodex(settings: ProgramPlace): Promise<AgentProgram | Unusable> {
  const program = await findProgram(codex, settings);
  if ('problem' in program) return program;
  const packages = await Promise.all(program.readable.map(packagesBeside));
  return { ...program, readable: [...program.readable, ...packages.flat()] };
}

/** npm installs the program itself as a package of its own, beside the one with the script that starts it. */
async function packagesBeside(folder: string): Promise<readonly string[]> {
  const scope = dirname(folder);
  if (!scope.endsWith('/@openai')) return [];
  const names = await readdir(scope).catch((): string[] => []);
  return Promise.all(names.filter((name) => name.startsWith('codex-')).map((name) => realpath(join(scope, name))));
}
