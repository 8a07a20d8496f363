import { expect, test } from 'vitest';
import { createCommand } from '../../../../src/ecosystems/ecosystem.ts';
import { createTestDeadline, Shell } from '../../../../src/project/run/shell/shell.ts';
import { noSandbox } from '../../../../src/sandbox/sandbox.ts';
import { useFolder } from '../../../agents/support.ts';

const folder = useFolder();

async function run(line: string, awaitedFailures?: readonly string[]) {
  const paths = { clone: folder.path, repositoryName: 'a', writableDirs: [], readableDirs: [], stateDir: folder.path };
  const shell = new Shell({ sandbox: noSandbox, paths, tagPrefix: `${crypto.randomUUID()}.`, onEvent: () => {} });
  const deadline = { ...createTestDeadline(600_000, new AbortController().signal), awaitedFailures };
  return shell.run('test', createCommand({ folder: '' }, line), deadline).finally(() => shell.cleanUp());
}

test('the retry of a slow step is stopped once all its tests have failed again, and no sooner', async () => {
  const first = await run('echo not ok 1 - ride; echo not ok 2 - fare');
  const keys = [...(first?.summary.failureLines.keys() ?? [])];
  const retry = await run('echo not ok 1 - ride; sleep 1.2; echo not ok 2 - fare; sleep 6000', keys);
  expect(retry).toMatchObject({ exitCode: null, tail: expect.stringContaining('fare') });
});
