// @module-tag slow

import { expect, test } from 'vitest';
import { useSetup } from './support.ts';

const { pc, start, has } = useSetup();

const listed = 'npm warn install-scripts   rates@1.0.0 (install: node build.js)';
const ofNpm12 = `npm warn install-scripts 1 package had install scripts blocked because they are not covered by allowScripts:\n${listed}`;
const ofNpm11 = `npm warn install-scripts 1 package has install scripts not yet covered by allowScripts:\n${listed}`;

/** Returns the attempt's log, in which the result stands. The checks reuse the packages that the agent's setup has installed. */
async function publishWith(warning: string, testExitCode: number): Promise<string> {
  const manifest = { name: 'x', version: '1.0.0', scripts: { test: 'node --test' }, dependencies: { rates: '1' } };
  pc.personPushes({
    'package.json': JSON.stringify(manifest),
    'package-lock.json': '{}\n',
    'a.test.js': '',
    '.gitignore': 'node_modules\n',
  });
  has(
    'npm',
    `[ "$1" = ci ] || { echo 'Error: no binding'; exit ${testExitCode}; }; mkdir node_modules; echo '${warning}' >&2`,
  );
  const { published, log } = start({ executor: 'echo b > b.js', options: { verify: { commands: {}, maxFixes: 0 } } });
  expect(await published()).toMatchObject({ verified: testExitCode === 0 });
  return log();
}

test("tests that fail on the base commit quote npm's warning about skipped install scripts", async () => {
  expect(await publishWith(ofNpm12, 1)).toContain(
    'Error: no binding (npm warn install scripts blocked because they are not covered by allowScripts: rates)',
  );
});

test.each([
  ['the tests pass', ofNpm12, 0],
  ['npm 11 has run the scripts', ofNpm11, 1],
])('the warning is not quoted if %s', async (_, warning, exitCode) => {
  expect(await publishWith(warning, exitCode)).not.toMatch(/allowScripts: rates/);
});
