// @module-tag slow

import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { useSetup } from './support.ts';

const { pc, work, has } = useSetup();

/** Returns a file. While that file exists, `npm ci` installs nothing and still ends with 0, as npm 10.8 does in an outage. */
function startOutage(): string {
  const outage = join(pc.folder, 'outage');
  writeFileSync(outage, '');
  const install = `mkdir -p node_modules; [ -e ${outage} ] || echo 'echo ok 1 - total' > node_modules/runner`;
  has(
    'npm',
    `case $1 in ci) ${install};; *) sh node_modules/runner || { echo 'sh: 1: runner: not found'; exit 127; };; esac`,
  );
  pc.personPushes({
    '.gitignore': 'node_modules\n',
    'package.json': JSON.stringify({ scripts: { test: 'runner' }, devDependencies: { runner: '1' } }),
    'package-lock.json': '{}',
  });
  return outage;
}

async function runTask(): Promise<{ isVerified: boolean; hasReinstalled: boolean }> {
  const { verified, log } = await work('echo "// more" > cart.js');
  return { isVerified: verified === true, hasReinstalled: log.includes('installing the packages again') };
}

test('an install that an outage has left incomplete is replaced by the next task, and for the tasks after it', async () => {
  const outage = startOutage();
  expect(await runTask()).toEqual({ isVerified: false, hasReinstalled: false });
  rmSync(outage);
  expect(await runTask()).toEqual({ isVerified: true, hasReinstalled: true });
  expect(await runTask()).toEqual({ isVerified: true, hasReinstalled: false });
});

test('after a new install that has not helped, the next task does not install again', async () => {
  startOutage();
  await runTask();
  expect(await runTask()).toEqual({ isVerified: false, hasReinstalled: true });
  expect(await runTask()).toEqual({ isVerified: false, hasReinstalled: false });
});
