import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { cliPath } from '../cli.ts';

const run = promisify(execFile);
const root = dirname(dirname(cliPath));

/**
 * Packs the build as another version. `cli` is what its `peer` program does besides telling the version; by default,
 * all that the real one does.
 */
export const packAs = (folder: string, version: string, cli?: string): Promise<string> =>
  repack(folder, (unpacked) => {
    const manifest = join(unpacked, 'package.json');
    writeFileSync(manifest, JSON.stringify({ ...JSON.parse(readFileSync(manifest, 'utf8')), version }));
    if (cli === undefined) return;
    const told = `if (process.argv[2] === '--version') { console.log('${version}'); process.exit(); }\n`;
    writeFileSync(join(unpacked, 'dist', 'cli.js'), `${told}${cli}\n`);
  });

/** Packs the program that was built in `built`, which has no packages of its own, with those that this one bundles. */
export const packFolder = (folder: string, built: string): Promise<string> =>
  repack(folder, (unpacked) => {
    rmSync(join(unpacked, 'dist'), { recursive: true });
    for (const name of ['dist', 'package.json']) cpSync(join(built, name), join(unpacked, name), { recursive: true });
  });

async function packBuild(folder: string): Promise<Buffer> {
  await run('npm', ['pack', '--ignore-scripts', '--pack-destination', folder], { cwd: root });
  return readFileSync(join(folder, readdirSync(folder)[0] ?? ''));
}

/** `npm pack` reads the whole tree of dependencies, which takes seconds, so the tests of a file share its result. */
let packedBuild: Promise<Buffer> | undefined;

async function repack(folder: string, change: (unpacked: string) => void): Promise<string> {
  const made = mkdtempSync(join(folder, 'pack-'));
  packedBuild ??= packBuild(made);
  writeFileSync(join(made, 'build.tgz'), await packedBuild);
  await run('tar', ['-xzf', 'build.tgz'], { cwd: made });
  change(join(made, 'package'));
  const { version } = JSON.parse(readFileSync(join(made, 'package', 'package.json'), 'utf8'));
  mkdirSync(join(folder, 'packages'), { recursive: true });
  const file = join(folder, 'packages', `issue-mesh-${version}.tgz`);
  await run('tar', ['-czf', file, 'package'], { cwd: made });
  return file;
}
