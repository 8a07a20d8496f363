// @module-tag slow

import { existsSync, readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { createCommand } from '../../../../src/ecosystems/ecosystem.ts';
import { Shell } from '../../../../src/project/run/shell/shell.ts';
import { useFolder } from '../../../agents/support.ts';
import { placesIn, sandboxesFor, whyNoSandbox } from '../../../sandbox/support.ts';
import { patientMs } from '../../../support/wait.ts';

const folder = useFolder();
const autogroup = '/proc/self/autogroup';

test('a low priority applies to the session of the command, and not to that of the peer', async ({ skip, signal }) => {
  skip(!existsSync(autogroup) || (await whyNoSandbox()) !== null, 'it needs a sandbox, and a kernel with autogroups');
  const before = readFileSync(autogroup, 'utf8');
  const sandbox = (await sandboxesFor(folder.path)).open(() => {});
  onTestFinished(() => sandbox.close());
  const output: string[] = [];
  const shell = new Shell({
    sandbox,
    paths: placesIn(folder.path),
    tagPrefix: `${crypto.randomUUID()}.`,
    hasLowPriority: true,
    onEvent: (event) => event.type === 'output' && output.push(event.line),
  });
  const deadline = { remainingLimits: () => ({ wallMs: patientMs, idleMs: patientMs }), signal };
  await shell.run('test', createCommand({ folder: '' }, `cat ${autogroup}`), deadline);
  expect(output).toEqual([expect.stringMatching(/ nice 15$/)]);
  expect(readFileSync(autogroup, 'utf8')).toBe(before);
});
