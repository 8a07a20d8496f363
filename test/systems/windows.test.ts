import { expect, it } from 'vitest';
import { runCli } from '../support/cli.ts';

it('native Windows gets one line that points to WSL', async () => {
  const asWindows = 'data:text/javascript,Object.defineProperty(process, "platform", { value: "win32" })';
  const result = await runCli(['--version'], {}, { nodeArgs: ['--import', asWindows] });
  expect(result).toMatchObject({ code: 2, stdout: '', stderr: expect.stringMatching(/^peer: .*WSL 2.*\n$/) });
});
