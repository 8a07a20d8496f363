import { spawn } from 'node:child_process';
import { closeSync, existsSync, openSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { runSelfTest, selfTestStepTimeoutMs } from '../../../src/daemon/checks/self-test.ts';
import {
  noSandbox,
  noSandboxFactory,
  type Sandbox,
  type SandboxFactory,
  withConfine,
} from '../../../src/sandbox/sandbox.ts';
import { useFolder } from '../../agents/support.ts';
import { sandboxesFor, whyNoSandbox } from '../../sandbox/support.ts';
import { standIn } from '../../support/system/stand-in.ts';
import { inVirtualTime } from '../../support/virtual-time.ts';
import { waitFor } from '../../support/wait.ts';

const folder = useFolder();
afterEach(() => vi.unstubAllEnvs());

function replaceProgram(name: string, script: string): void {
  standIn(folder.path, name, script);
  vi.stubEnv('PATH', `${folder.path}${delimiter}${process.env.PATH}`);
}

/** A sandbox whose launcher is this shell script. */
const sandboxWith = (launcher: string): SandboxFactory => ({
  name: 'the stand-in',
  open: () =>
    withConfine(noSandbox, async (command) => ({
      ...command,
      args: ['-c', launcher, 'sh', command.file, ...command.args],
      outputTransport: 'sockets',
    })),
});

describe('the self-test passes', () => {
  it('without a sandbox', async () => {
    expect(await runSelfTest(noSandboxFactory)).toEqual({ state: 'good', detail: "a task's commands work" });
  });

  it("in this PC's sandbox", async ({ skip }) => {
    const reason = await whyNoSandbox();
    skip(reason !== null, reason ?? '');
    expect(await runSelfTest(await sandboxesFor(folder.path))).toMatchObject({ state: 'good' });
  });

  it('although a sandbox prints warnings', async () => {
    expect(await runSelfTest(sandboxWith('echo "warning: error" >&2; exec "$@"'))).toMatchObject({ state: 'good' });
  });
});

describe('the self-test fails, and names the step and a way out', () => {
  it('if a write blocks, even while something prints on stderr', async () => {
    const blocked = join(folder.path, 'blocked');
    replaceProgram('dd', `: > ${blocked}; sleep 300`);
    const noisy = sandboxWith('while :; do echo noise >&2; sleep 0.05; done & exec "$@"');
    const finding = await inVirtualTime(async (pass) => {
      const running = runSelfTest(noisy);
      await waitFor('the write', () => existsSync(blocked));
      return waitFor('the time limit', () => {
        pass(selfTestStepTimeoutMs / 4);
        return Promise.race([running, null]);
      });
    });
    expect(finding).toEqual({
      state: 'bad',
      detail: expect.stringMatching(
        /in the stand-in while printing a line of 100 KB: it did not end within 20 s.*--sandbox off/,
      ),
    });
  });

  it.each([
    [
      'git',
      'echo "cannot open xcrun_db" >&2; kill -ABRT $$',
      /while starting git: it ended with exit code 134.*xcrun_db/,
    ],
    ['mktemp', 'exit 0', /while running `mktemp -d`: it ended with exit code 1/],
    ['zsh', ': > zsh.txt', /while running a here-document in zsh/],
    ['dd', 'echo "####"', /while printing a line of 100 KB: 4 bytes arrived/],
  ])('if %s is broken', async (program, script, expected) => {
    replaceProgram(program, script);
    const { state, detail } = await runSelfTest(noSandboxFactory);
    expect([state, detail]).toEqual(['bad', expect.stringMatching(expected)]);
    expect(detail).toContain('in a container');
  });

  it('if a process survives the stop', async () => {
    const log = join(folder.path, 'log');
    // Like a container engine, this sandbox runs the command out of the supervisor's reach, and only relays its output.
    const confine: Sandbox['confine'] = async (command) => {
      const { file, args, cwd, env } = command;
      const output = openSync(log, 'w');
      const { pid } = spawn(file, args, { cwd, env, stdio: ['ignore', output, output], detached: true });
      closeSync(output);
      onTestFinished(() => void process.kill(-Number(pid), 'SIGKILL'));
      return { ...command, args: ['-c', `tail -n +1 -f ${log}`] };
    };
    const { detail } = await runSelfTest(
      { name: 'the stand-in', open: () => withConfine(noSandbox, confine) },
      300_000,
    );
    expect(detail).toContain('while stopping a command: one of its processes is still running');
  });

  it('if the stop does not keep the next line from running', async () => {
    // The output arrives only after the command has run to its end.
    replaceProgram('sleep', 'exit 0');
    const { detail } = await runSelfTest(sandboxWith('output=$("$@"); echo "$output"'));
    expect(detail).toContain('while stopping a command: it ran on to its end');
  });

  it('if the sandbox aborts', async () => {
    expect((await runSelfTest(sandboxWith('kill -ABRT $$'))).detail).toMatch(
      /while starting a command: it ended with SIGABRT.*--sandbox off/,
    );
  });
});
