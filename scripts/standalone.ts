/**
 * Writes one file with the program and the Node that runs this, for PCs with the same system that have an older Node or
 * none. Run it with Node's official build, because a distribution's needs its own libraries. The file goes to the folder
 * that the first argument names, or to this one.
 */
import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

const root = join(import.meta.dirname, '..');
const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
const file = resolve(process.argv[2] ?? '.', `issue-mesh-${version}-${process.platform}-${process.arch}.tar.gz`);

/** Starts no other process, so `peer` starts as fast as with a Node of the system. */
const starter = `#!/bin/sh
lib=\${0%/*}/../lib/issue-mesh
exec "$lib/node" "$lib/package/dist/cli.js" "$@"
`;

const folder = mkdtempSync(join(tmpdir(), 'standalone-'));
try {
  const [bin, lib] = [join(folder, 'bin'), join(folder, 'lib', 'issue-mesh')];
  for (const one of [bin, lib]) mkdirSync(one, { recursive: true });
  const pack = ['pack', '--silent', '--ignore-scripts', '--pack-destination', folder];
  const packed = execFileSync('npm', pack, { cwd: root, encoding: 'utf8' }).trim();
  execFileSync('tar', ['-xzf', join(folder, packed), '-C', lib]);
  copyFileSync(process.execPath, join(lib, 'node'));
  writeFileSync(join(bin, 'peer'), starter, { mode: 0o755 });
  execFileSync('tar', ['-czf', file, '-C', folder, 'bin', 'lib']);
} finally {
  rmSync(folder, { recursive: true });
}
console.log(file);
