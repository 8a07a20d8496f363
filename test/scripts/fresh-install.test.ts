/** The README's two commands must work with the Node 18 and the npm of Debian 12 and Ubuntu 24.04. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import semver from 'semver';
import { expect, test } from 'vitest';
import { writeFiles } from '../agents/specialists/files.ts';
import { useFolder } from '../agents/support.ts';
import { projectRoot } from '../support/vitest/tags.ts';

interface LockedPackage {
  readonly version: string;
  readonly optional?: true;
  readonly os?: readonly string[];
  readonly engines?: { readonly node?: string };
}

const read = <T>(file: string): T => JSON.parse(readFileSync(join(projectRoot, file), 'utf8')) as T;
const { packages } = read<{ packages: Record<string, LockedPackage> }>('package-lock.json');
const manifest = read<Record<'scripts' | 'devDependencies' | 'engines', Record<string, string>>>('package.json');
const folder = useFolder();

test('npm leaves no optional package out under Node 18', () => {
  const leftOut = Object.entries(packages)
    .filter(([, { os }]) => os?.join() !== 'win32')
    .filter(([, { optional, engines }]) => optional && !semver.satisfies('18.19.0', engines?.node ?? '*'))
    .map(([path]) => path);
  expect(leftOut, 'delete `engines` from these entries of package-lock.json').toEqual([]);
});

test('the version of the package `node` is exact, because only some versions have a build for Apple silicon', () => {
  expect(manifest.devDependencies.node).toBe(packages['node_modules/node']?.version);
});

test("the scripts of the demo and the tests start no npm, because Debian's npm crashes under the locked Node", () => {
  const names = ['demo', 'test', 'prepare'].flatMap((name) => [`pre${name}`, name, `post${name}`]);
  expect(names.filter((name) => /\bnp[mx]\b/.test(manifest.scripts[name] ?? ''))).toEqual([]);
});

test("if the bundler's native part is missing, one line names the needed version of Node", () => {
  writeFiles(folder.path, { 'node_modules/rolldown/index.js': 'throw new Error("Cannot find native binding");' });
  const options = { cwd: folder.path, encoding: 'utf8' } as const;
  const { status, stderr } = spawnSync('sh', [join(projectRoot, 'scripts/prepare.sh')], options);
  expect([status, stderr.trim().split('\n')]).toEqual([
    1,
    [expect.stringContaining(`Node ${manifest.engines.node?.slice(2)} `)],
  ]);
});
