// @module-tag promise (agents get no keys)

import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { Level } from 'level';
import { expect, onTestFinished } from 'vitest';
import { supervise } from '../../../src/sandbox/processes/supervised.ts';
import { useFolder } from '../../agents/support.ts';
import { testOnLinux } from '../../support/system/linux.ts';

const folder = useFolder();

// This test has its own file, so that no supervisor from before the store is reused.
testOnLinux('a command inherits no open file of the peer’s store', async () => {
  const store = new Level(join(folder.path, 'store'));
  await store.open();
  onTestFinished(() => store.close());
  const lines: string[] = [];
  const { done } = await supervise(
    {
      file: '/bin/sh',
      // Bash would replace itself with a last `ls`, which then lists the folder that it has opened.
      args: ['-c', 'ls /proc/$$/fd; true'],
      cwd: folder.path,
      env: { PATH: process.env.PATH ?? '' },
      processTag: `supervised.${randomUUID()}`,
      stdin: '/dev/null',
      outputTransport: 'pipes',
    },
    (line) => lines.push(line),
  );
  expect(await done).toMatchObject({ type: 'exited', code: 0 });
  expect(lines).toEqual(['0', '1', '2']);
});
