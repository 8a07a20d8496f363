/** npm projects that need no registry. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { type Texts, writeTree } from '../../support.ts';

export const npmFiles = {
  '.gitignore': 'node_modules\ndist\nclient.json\n',
  '.npmrc': 'offline=true\naudit=false\nupdate-notifier=false\n',
};

export const testOf = (expression: string, value: number): string =>
  `require('node:test')('works', () => require('node:assert').equal(${expression}, ${value}));\n`;

/** Writes `NAME.tgz` into `folder`. */
export function packPackage(folder: string, manifest: { name: string; [field: string]: unknown }, files: Texts): void {
  const scratch = mkdtempSync(`${folder}-package-`);
  writeTree(join(scratch, 'package'), { ...files, 'package.json': JSON.stringify({ version: '1.0.0', ...manifest }) });
  execFileSync('tar', ['czf', join(folder, `${manifest.name}.tgz`), '-C', scratch, 'package']);
}
