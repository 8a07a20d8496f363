import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const run = promisify(execFile);
const root = fileURLToPath(new URL('../../..', import.meta.url));

/** A machine with nothing but this Node, npm and the programs of the system. */
export function emptyMachine(folder: string): NodeJS.ProcessEnv {
  const home = join(folder, 'home');
  mkdirSync(home, { recursive: true });
  // Only where npm finds its packages, and the certificates for that.
  const { npm_config_cache, npm_config_globalconfig, NODE_EXTRA_CA_CERTS } = process.env;
  return {
    HOME: home,
    PATH: [dirname(process.execPath), '/usr/bin', '/bin'].join(delimiter),
    npm_config_prefer_offline: 'true',
    npm_config_audit: 'false',
    npm_config_fund: 'false',
    ...(npm_config_cache && { npm_config_cache }),
    ...(npm_config_globalconfig && { npm_config_globalconfig }),
    ...(NODE_EXTRA_CA_CERTS && { NODE_EXTRA_CA_CERTS }),
  };
}

/** Packs the build below `folder`, and returns the path of the package. */
export async function packBuild(folder: string): Promise<string> {
  const packed = mkdtempSync(join(folder, 'packed-'));
  await run('npm', ['pack', '--ignore-scripts', '--pack-destination', packed], { cwd: root });
  return join(packed, readdirSync(packed)[0] ?? '');
}

export interface Installed {
  /** The command, as it is on a person's PATH. */
  readonly bin: string;
  /** The folder with all installed packages. */
  readonly modules: string;
}

/** Installs packages globally into an empty prefix below `folder`. `what` may contain options. */
export async function installGlobally(
  what: readonly string[],
  folder: string,
  env: NodeJS.ProcessEnv,
): Promise<Installed> {
  const prefix = join(folder, 'prefix');
  await run('npm', ['install', '--global', '--prefix', prefix, ...what], { cwd: folder, env });
  return { bin: join(prefix, 'bin', 'peer'), modules: join(prefix, 'lib', 'node_modules') };
}

/** Installs a package as a dependency of a new project below `folder`. */
export async function installInProject(spec: string, folder: string, env: NodeJS.ProcessEnv): Promise<Installed> {
  const cwd = mkdtempSync(join(folder, 'project-'));
  writeFileSync(join(cwd, 'package.json'), '{"name": "project", "version": "1.0.0"}');
  await run('npm', ['install', spec], { cwd, env });
  const modules = join(cwd, 'node_modules');
  return { bin: join(modules, '.bin', 'peer'), modules };
}
