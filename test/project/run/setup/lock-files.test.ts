// @module-tag slow

import { afterEach, expect, test, vi } from 'vitest';
import { useSetup } from './support.ts';

const { pc, start, work, has } = useSetup();
afterEach(() => void vi.unstubAllEnvs());

/** Like the real one, this cargo repairs the lock file without a word. */
function pushCrate(lock: string): void {
  has(
    'cargo',
    'case $* in *--no-run) mkdir -p target; cat Cargo.toml > Cargo.lock;; *) echo "tests $(cat Cargo.lock)"; echo ok 1;; esac',
  );
  pc.personPushes({ 'Cargo.toml': '# 1.0\n', 'Cargo.lock': lock, '.gitignore': 'target\n' });
}

test('a change that outdates the lock file is verified only with the new one', async () => {
  pushCrate('# 1.0\n');
  expect((await work('echo "# 2.0" > Cargo.toml')).verified).toBe(false);
  expect((await work('echo "# 2.0" | tee Cargo.lock > Cargo.toml')).verified).toBe(true);
});

test('a lock file that was outdated before is not the fault of the change, and the checks see it as it is', async () => {
  pushCrate('# 0.9\n');
  const { verified, said } = await work('echo "# 2.0" > Cargo.toml');
  expect([verified, ...new Set(said('tests'))]).toEqual([true, '# 0.9']);
});

const entry = (host: string) => `{"version": "1.0.0", "resolved": "https://${host}/a.tgz"}`;

test.each([
  ['goes back to the agent', {}, 'registry.npmjs.org'],
  ['stays if the project names it', { '.npmrc': 'registry=https://mirror.test/' }, 'mirror.test'],
  ['stays if it was there before', { 'package-lock.json': '["https://mirror.test/b.tgz"]' }, 'mirror.test'],
])("this PC's registry in a lock file %s", async (_, files, host) => {
  vi.stubEnv('npm_config_registry', 'https://mirror.test/');
  pc.personPushes({ 'package-lock.json': '{}', ...files });
  const write = `if [ -e b.txt ]; then echo '${entry('registry.npmjs.org')}'; else echo '${entry('mirror.test')}'; fi`;
  const attempt = start({ executor: `${write} > package-lock.json; echo b > b.txt` });
  await attempt.published();
  expect(pc.fileOf(attempt.job.task, 'package-lock.json')).toContain(entry(host));
});
