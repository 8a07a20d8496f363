// @module-tag slow

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { createTestDeadline, Shell } from '../../../src/project/run/shell/shell.ts';
import { findProcessTree } from '../../../src/sandbox/processes/supervised.ts';
import { whileSuspended } from '../../../src/sandbox/processes/suspend.ts';
import { type Sandbox, withConfine } from '../../../src/sandbox/sandbox.ts';
import { useFolder } from '../../agents/support.ts';
import { placesIn, sandboxesFor, whyNoSandbox } from '../../sandbox/support.ts';
import { patientMs } from '../../support/wait.ts';

describe.skipIf((await whyNoSandbox()) !== null)('a server that a setup has left running', () => {
  const folder = useFolder();
  let tagPrefix: string;
  let sandbox: Sandbox;
  let shell: Shell;
  let onMounted: () => Promise<unknown>;

  const run = (line: string, mayLeaveServers = false) =>
    shell.run(
      'install',
      { name: line, line, folder: '', program: null },
      createTestDeadline(patientMs, new AbortController().signal),
      mayLeaveServers,
    );
  const isServerSuspended = (): boolean =>
    findProcessTree(tagPrefix)
      .scan()
      .some((pid) => /^\d+ \(tail\) T/.test(readFileSync(`/proc/${pid}/stat`, 'latin1')));
  const askServer = 'echo hello >> asked; until grep -q hello answered; do sleep 0.05; done';
  let resumeServers: () => void;

  beforeEach(async () => {
    tagPrefix = `${crypto.randomUUID()}.`;
    onMounted = async () => resumeServers();
    const real = (await sandboxesFor(join(folder.path, 'peer'))).open(() => {});
    sandbox = withConfine(real, (command, needs, paths) => {
      resumeServers = command.onMounted ?? (() => {});
      return real.confine({ ...command, onMounted: () => void onMounted() }, needs, paths);
    });
    shell = new Shell({ sandbox, paths: placesIn(join(folder.path, 'peer')), tagPrefix, onEvent: () => {} });
    const start = 'echo up > asked; tail -f asked > answered 2>&1 & until [ -s answered ]; do sleep 0.05; done';
    expect(await run(start, true)).toBeNull();
  });
  afterEach(async () => {
    await shell.cleanUp();
    await sandbox.close();
  });

  it('is suspended until the next sandbox has mounted, and then serves its command', async () => {
    const seen: boolean[] = [];
    onMounted = async () => {
      seen.push(isServerSuspended());
      resumeServers();
    };
    expect(await run(askServer)).toBeNull();
    expect([...seen, isServerSuspended()]).toEqual([true, true]);
  });

  it('stays suspended for a checkpoint that has begun in the meantime', async () => {
    const seen: boolean[] = [];
    onMounted = () =>
      whileSuspended(findProcessTree(tagPrefix), async () => {
        resumeServers();
        seen.push(isServerSuspended());
      });
    expect(await run(askServer)).toBeNull();
    expect(seen).toEqual([true]);
  });

  it('stays suspended for the sandbox if a checkpoint ends first', async () => {
    const seen: boolean[] = [];
    onMounted = async () => {
      await whileSuspended(findProcessTree(tagPrefix), async () => {});
      seen.push(isServerSuspended());
      resumeServers();
    };
    expect(await run(askServer)).toBeNull();
    expect(seen).toEqual([true]);
  });
});
