import { spawnSync } from 'node:child_process';
import { lstatSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { cleanEnv, cliPath } from '../../test/support/cli.ts';
import { makeBareRepository } from '../../test/support/git/repository.ts';
import { Mesh } from '../../test/support/mesh.ts';
import { installGlobally, packBuild } from '../../test/support/programs/install.ts';
import { type Figure, figure, quantile } from './figures.ts';

const commands = [
  ['--version', 3],
  ['status', 3],
  ['tasks', 6],
  ['submit --prompt', 4],
] as const;

/** Runs whole processes from start to exit, and compares each with a `node -e 0` right before it. */
export async function commandTimes(runs: number): Promise<readonly Figure[]> {
  await using mesh = await Mesh.start([{ name: 'solo', args: ['--no-mdns', '--capacity', '0'] }]);
  const env = cleanEnv(mesh.peers[0]?.env);
  const repository = makeBareRepository(join(mesh.folder, 'r.git'), { a: 'a' });
  const elapsed = (args: readonly string[]): number => {
    const begun = performance.now();
    const { status, stderr } = spawnSync(process.execPath, args, { env });
    if (status !== 0) throw new Error(`node ${args.join(' ')}: exit ${status}\n${stderr}`);
    return performance.now() - begun;
  };
  return commands.map(([command, aim]) => {
    const ratios = Array.from({ length: runs }, (_, run) => {
      const task = command.startsWith('submit') ? [`Task ${run}`, '--repo', repository] : [];
      const bareMs = elapsed(['-e', '0']);
      return elapsed([cliPath, ...command.split(' '), ...task]) / bareMs;
    });
    return figure(`peer ${command}, p50`, quantile(ratios, 0.5), '× node -e 0', aim);
  });
}

/** The disk space of a global install. */
export async function installedSize(): Promise<readonly Figure[]> {
  const folder = mkdtempSync(join(tmpdir(), 'install-'));
  try {
    const { modules } = await installGlobally([await packBuild(folder)], folder, process.env);
    const names = readdirSync(modules, { recursive: true, encoding: 'utf8' });
    const bytes = names.reduce((sum, name) => sum + lstatSync(join(modules, name)).blocks * 512, 0);
    return [figure('global install', bytes / 1e6, 'MB', 15)];
  } finally {
    rmSync(folder, { recursive: true });
  }
}
