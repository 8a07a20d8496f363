import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { run } from '../../../src/base/run.ts';
import { detectVerify } from '../../../src/project/verify/detect.ts';
import { useFolder } from '../../agents/support.ts';
import { patientMs } from '../../support/wait.ts';

const folder = useFolder();

const write = (files: Readonly<Record<string, string>>): void => {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder.path, path)), { recursive: true });
    writeFileSync(join(folder.path, path), text);
  }
};
const manifest = (test: string, more: object = {}): string => JSON.stringify({ scripts: { test }, ...more });
const detect = (path = '.') => detectVerify(folder.path, join(folder.path, path));
const needs = { dependencies: { left: '1' } };

describe('a repository’s test command', () => {
  test.each<[string, Readonly<Record<string, string>>, string, string]>([
    ['npm', { 'package.json': manifest('vitest') }, 'npm test', 'npm test'],
    [
      'npm with a lock file',
      { 'package.json': manifest('vitest', needs), 'package-lock.json': '' },
      'npm test',
      '{ [ -d ./node_modules ] || ( cd . && npm ci ); } && npm test',
    ],
    [
      'npm without a lock file',
      { 'package.json': manifest('vitest', needs) },
      'npm test',
      '{ [ -d ./node_modules ] || ( cd . && npm install --no-package-lock ); } && npm test',
    ],
    [
      'pnpm',
      { 'package.json': manifest('vitest'), 'pnpm-lock.yaml': '' },
      'pnpm test',
      '{ [ -d ./node_modules ] || ( cd . && pnpm install --frozen-lockfile ); } && pnpm test',
    ],
    [
      'yarn',
      { 'package.json': manifest('jest'), 'yarn.lock': '' },
      'yarn test',
      '{ [ -d ./node_modules ] || ( cd . && yarn install ); } && yarn test',
    ],
    [
      'bun',
      { 'package.json': manifest('bun test'), 'bun.lock': '' },
      'bun run test',
      '{ [ -d ./node_modules ] || ( cd . && bun install --frozen-lockfile ); } && bun run test',
    ],
    ['pytest with its own file', { 'pytest.ini': '' }, 'pytest', expect.stringMatching(/; pytest$/)],
    [
      'pytest in pyproject',
      { 'pyproject.toml': '[tool.pytest.ini_options]\n' },
      'pytest',
      expect.stringMatching(/; pytest$/),
    ],
    ['pytest in setup.cfg', { 'setup.cfg': '[tool:pytest]\n' }, 'pytest', expect.stringMatching(/; pytest$/)],
    ['Python tests', { 'requirements.txt': '', 'tests/test_a.py': '' }, 'pytest', expect.stringMatching(/; pytest$/)],
    [
      'uv',
      { 'uv.lock': '', 'pytest.ini': '' },
      'uv run pytest',
      expect.stringMatching(/^uv run pytest --version .*; uv run --with pytest pytest$/),
    ],
    ['Cargo', { 'Cargo.toml': '' }, 'cargo test', 'cargo test'],
    ['Go', { 'go.mod': '' }, 'go test ./...', 'go test ./...'],
    ['make', { Makefile: 'all:\n\ntest: all\n\ttrue\n' }, 'make test', 'make test'],
    ['the first of several', { 'package.json': manifest('x'), Makefile: 'test:\n' }, 'npm test', 'npm test'],
  ])('is found for %s', async (_, files, name, line) => {
    write(files);
    expect(await detect()).toMatchObject({ name, line, folder: folder.path });
  });

  test.each<[string, Readonly<Record<string, string>>]>([
    ['nothing', {}],
    ['npm’s placeholder', { 'package.json': manifest('echo "Error: no test specified" && exit 1') }],
    ['a damaged manifest', { 'package.json': '[' }],
    ['a manifest without tests', { 'package.json': '{}' }],
    ['tests outside of a Python project', { 'tests/test_a.py': '' }],
    ['a project without Python tests', { 'pyproject.toml': '', 'tests/a.txt': '' }],
    ['a makefile without the target', { Makefile: 'test := x\nall:\n\ttest -e x\n' }],
  ])('is not found with %s', async (_, files) => {
    write(files);
    expect(await detect()).toBeNull();
  });

  test('of a Python project runs in a virtual environment if pytest is missing', async () => {
    write({
      'pytest.ini': '',
      'requirements.txt': '',
      'bin/uv': `#!/bin/sh
        echo "uv $*" >> calls
        test "$1" = venv || exit 0
        /bin/mkdir -p .venv/bin; echo 'echo tested' > .venv/bin/pytest; /bin/chmod +x .venv/bin/pytest`,
    });
    chmodSync(join(folder.path, 'bin/uv'), 0o755);
    const { line = '' } = (await detect()) ?? {};
    const test = (PATH: string) =>
      run('/bin/sh', ['-c', line], { cwd: folder.path, env: { PATH }, timeoutMs: patientMs });
    expect((await test(`${folder.path}/.venv/bin:${folder.path}/bin`)).stdout).toBe('tested');
    expect(readFileSync(join(folder.path, 'calls'), 'utf8')).toBe(
      'uv venv -q .venv\nuv pip install -q pytest -r requirements.txt\n',
    );
    // Neither uv nor Python: the shell's code for a missing program, so nothing counts as tested.
    expect((await test('/nowhere')).exitCode).toBe(127);
  });

  test('is that of the task’s folder, else that of the whole repository', async () => {
    write({ 'packages/web/index.js': '', 'go.mod': '', Makefile: 'test:\n' });
    expect(await detect('packages/web')).toMatchObject({ name: 'go test ./...', folder: folder.path });
    write({ 'packages/web/package.json': manifest('vitest', needs), 'package-lock.json': '' });
    expect(await detect('packages/web')).toMatchObject({
      line: '{ [ -d ../../node_modules ] || ( cd ../.. && npm ci ); } && npm test',
      folder: join(folder.path, 'packages/web'),
    });
  });

  test('is not read through a link or from a pipe', async () => {
    write({ 'real.json': manifest('vitest') });
    symlinkSync('real.json', join(folder.path, 'package.json'));
    execFileSync('mkfifo', [join(folder.path, 'Makefile')]);
    expect(await detect()).toBeNull();
  });
});
