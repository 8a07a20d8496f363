import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { cliPath } from '../cli.ts';

const run = promisify(execFile);
const root = dirname(dirname(cliPath));

/**
 * Packs the build as another version. `cli` is what its `peer` program does besides telling the version; by default,
 * all that the real one does.
 */
export async function packAs(folder: string, version: string, cli?: string): Promise<string> {
  const made = mkdtempSync(join(folder, 'pack-'));
  await run('npm', ['pack', '--ignore-scripts', '--pack-destination', made], { cwd: root });
  const [packed = ''] = readdirSync(made);
  await run('tar', ['-xzf', packed], { cwd: made });
  const manifest = join(made, 'package', 'package.json');
  writeFileSync(manifest, JSON.stringify({ ...JSON.parse(readFileSync(manifest, 'utf8')), version }));
  if (cli !== undefined) {
    const told = `if (process.argv[2] === '--version') { console.log('${version}'); process.exit(); }\n`;
    writeFileSync(join(made, 'package', 'dist', 'cli.js'), `${told}${cli}\n`);
  }
  mkdirSync(join(folder, 'packages'), { recursive: true });
  const file = join(folder, 'packages', `issue-mesh-${version}.tgz`);
  await run('tar', ['-czf', file, 'package'], { cwd: made });
  return file;
}
