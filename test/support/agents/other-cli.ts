import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rename, rm, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';

/** Each version of an agent's CLI takes 400 MB. It is nobody's dependency here, so it is kept for the next time. */
export const cliCache = join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'issue-mesh-tests');

/** Installs one version of a CLI from its maker's package, unless it is there. Returns the path of its program. */
export async function installedCli(program: string, name: string, version: string): Promise<string> {
  const folder = join(cliCache, `${program}-${version}`);
  const path = join(folder, 'node_modules', '.bin', program);
  if (existsSync(path)) return path;
  await mkdir(cliCache, { recursive: true });
  const fresh = await mkdtemp(join(cliCache, 'installing-'));
  // A script of the package may put the binary for this system in its place; a strict npm asks for leave.
  const manifest = { private: true, dependencies: { [name]: version }, allowScripts: { [name]: true } };
  await writeFile(join(fresh, 'package.json'), JSON.stringify(manifest));
  execFileSync('npm', ['install', '--no-audit', '--no-fund'], { cwd: fresh });
  await rm(folder, { recursive: true, force: true });
  await rename(fresh, folder);
  return path;
}
