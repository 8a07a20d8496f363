import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { detectVerify } from '../../../src/project/verify/detect.ts';
import { runVerify } from '../../../src/project/verify/run.ts';
import { useFolder } from '../../agents/support.ts';
import { patientMs } from '../../support/wait.ts';

const folder = useFolder();

/** Like vitest and jest, it fails without test files unless told not to. A test passes if it contains "pass". */
const runner = `#!/bin/sh
  found=$(find . -path ./node_modules -prune -o -name '*.test.js' -print -o -name '*.check.js' -print)
  [ -n "$found" ] || { echo 'No tests found, exiting with code 1'; [ "$1" = --passWithNoTests ]; exit; }
  cat $found | grep -q pass`;
const manifest = JSON.stringify({ scripts: { test: 'vitest' } });
/** Lists the test files as Go does, and its tests pass. */
const go = `#!/bin/sh
  [ "$1" = list ] || exit 0
  echo "[$(ls *_test.go 2>/dev/null)][]"`;
const cargo = `#!/bin/sh
  case "$*" in *--list*) [ ! -e tests/a.rs ] || echo 'a: test';; esac`;
/** Has pytest only as an extra of the project, which uv installs if told to. */
const uv = `#!/bin/sh
  case "$*" in *--all-extras*) touch installed;; esac
  [ -e installed ] || { echo 'error: Failed to spawn: pytest'; exit 2; }`;

async function verdict(files: Readonly<Record<string, string>>): Promise<string> {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder.path, path)), { recursive: true });
    writeFileSync(join(folder.path, path), text);
    chmodSync(join(folder.path, path), 0o755);
  }
  const found = await detectVerify(folder.path, folder.path);
  if (found === null) throw new Error('no test command');
  const { type } = await runVerify({
    command: { type: 'command', ...found },
    folder: folder.path,
    mark: 'no-tests',
    limits: { wallMs: patientMs, idleMs: patientMs },
    confine: async (command) => command,
    signal: AbortSignal.timeout(patientMs),
    onLine: () => {},
  });
  return type;
}

test.each<[string, string, Readonly<Record<string, string>>]>([
  ['not-run', 'vitest without test files', { 'src/latest.js': '' }],
  ['passed', 'vitest with a test that passes', { 'a.test.js': 'pass' }],
  ['failed', 'vitest with a test that fails', { 'a.test.js': 'fail' }],
  ['passed', 'vitest whose tests have other names', { 'a.check.js': 'pass' }],
  ['failed', 'vitest whose tests have other names and fail', { 'a.check.js': 'fail' }],
])('the result is `%s` for %s', async (expected, _, files) => {
  expect(await verdict({ 'package.json': manifest, '.venv/bin/vitest': runner, ...files })).toBe(expected);
});

test.each<[string, string, Readonly<Record<string, string>>]>([
  ['not-run', 'Go without test files', { 'go.mod': '', '.venv/bin/go': go }],
  ['passed', 'Go with a test', { 'go.mod': '', '.venv/bin/go': go, 'a_test.go': '' }],
  ['passed', 'uv with pytest among the extras', { 'uv.lock': '', 'pytest.ini': '', '.venv/bin/uv': uv }],
  [
    'failed',
    'uv that cannot read the project',
    { 'uv.lock': '', 'pytest.ini': '', '.venv/bin/uv': '#!/bin/sh\nexit 2' },
  ],
  ['not-run', 'Rust without tests', { 'Cargo.toml': '', '.venv/bin/cargo': cargo }],
  ['passed', 'Rust with a test', { 'Cargo.toml': '', '.venv/bin/cargo': cargo, 'tests/a.rs': '' }],
])('the result is `%s` for %s', async (expected, _, files) => {
  expect(await verdict(files)).toBe(expected);
});
