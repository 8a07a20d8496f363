import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { writeFiles } from '../agents/specialists/files.ts';
import { useFolder } from '../agents/support.ts';
import { projectRoot } from '../support/vitest/tags.ts';

const folder = useFolder();

function prepare(files: Readonly<Record<string, string>>) {
  writeFiles(folder.path, {
    'node_modules/rolldown/index.js': '',
    'scripts/build.ts': "console.log('built');",
    ...files,
  });
  const env = { ...process.env, NODE_OPTIONS: 'old.cjs' in files ? '--require ./old.cjs' : '' };
  return spawnSync('sh', [join(projectRoot, 'scripts/prepare.sh')], { cwd: folder.path, encoding: 'utf8', env });
}

test('`npm ci` builds the program', () => {
  expect(prepare({})).toMatchObject({ status: 0, stdout: 'built\n' });
});

test('with an older Node, one line names the needed version', () => {
  const { engines }: { engines: { node: string } } = JSON.parse(
    readFileSync(join(projectRoot, 'package.json'), 'utf8'),
  );
  const { status, stderr } = prepare({
    'old.cjs': "Object.defineProperty(process, 'versions', { value: { node: '24.20.0' } });",
  });
  expect([status, stderr.trim().split('\n')]).toEqual([1, [expect.stringContaining(`Node ${engines.node.slice(2)} `)]]);
});

test('without the packages that build it, the message says how to install the program', () => {
  const { status, stderr } = spawnSync('sh', [join(projectRoot, 'scripts/prepare.sh')], {
    cwd: folder.path,
    encoding: 'utf8',
  });
  expect([status, stderr]).toEqual([1, expect.stringContaining('npm ci && npm run install:peer')]);
});
