// @module-tag slow

import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { loginFolderVariable } from '../../../src/agents/executors/claude-code/login-sandbox/access.ts';
import { absentProxy } from '../../../src/agents/executors/cli/probe-launch.ts';
import type { Check } from '../../../src/daemon/checks/finding.ts';
import { serveControl } from '../../../src/peer/control/server.ts';
import { socketPath } from '../../../src/peer/home/socket.ts';
import { writeFiles } from '../../agents/specialists/files.ts';
import { useFolder } from '../../agents/support.ts';
import { FakeService } from '../../peer/control/fake-service.ts';
import { whyNoSandbox } from '../../sandbox/support.ts';
import { runCli } from '../../support/cli.ts';
import { makeBareRepository } from '../../support/git/repository.ts';
import { standIn } from '../../support/system/stand-in.ts';

const reason = await whyNoSandbox();

describe.skipIf(reason !== null)(reason ?? 'the first run on a PC', () => {
  const folder = useFolder();
  const at = (path: string): string => join(folder.path, path);
  const peer = (...args: readonly string[]) =>
    runCli(args, { HOME: at('user'), PEER_HOME: at('peer'), PATH: `${at('bin')}:/usr/bin:/bin` });

  async function findChecks(name: string): Promise<readonly Check[]> {
    const { checks } = JSON.parse((await peer('doctor', '--json')).stdout) as { checks: Check[] };
    return checks.filter((check) => check.name === name);
  }

  /** Its status depends on a file of the user's, which it reads at `path`. */
  function installClaude(needed: string, path = `$HOME/${needed}`): void {
    standIn(at('bin'), 'claude', `echo 2.1.356; [ "$1" != auth ] || cat "${path}"`);
    writeFiles(at('user'), { [needed]: '{}', '.claude/.credentials.json': '{}' });
  }

  it('the doctor starts the agent with its login in the sandbox, and names the model', async () => {
    installClaude('.claude/.credentials.json', `\${${loginFolderVariable}:-$HOME/.claude}/.credentials.json`);
    writeFiles(at('user'), { '.claude/settings.json': '{"env": {"ANTHROPIC_DEFAULT_OPUS_MODEL": "team-opus"}}' });
    expect(await findChecks('agent start')).toMatchObject([
      { state: 'good', detail: expect.stringContaining('team-opus') },
    ]);
  });

  it('the doctor says why an agent that works in the terminal fails in the sandbox', async () => {
    installClaude('wrapper-settings');
    expect(await findChecks('agent start')).toMatchObject([
      { state: 'bad', detail: expect.stringMatching(/wrapper-settings: No such file.*allowPaths/) },
    ]);
    // The running peer may have another environment.
    mkdirSync(at('peer'));
    const control = await serveControl(new FakeService(), socketPath({ folder: at('peer') }), () => {});
    expect(await findChecks('agent start')).toMatchObject([{ state: 'warning' }]);
    await control.close();
  });

  it('the doctor gives the agent no way to renew its login', async () => {
    standIn(at('bin'), 'claude', `echo 2.1.356; [ "$1" != auth ] || echo "$HTTPS_PROXY" >>${at('proxies')}`);
    writeFiles(at(''), { 'peer/config.json': '{"sandbox": "off"}', 'user/.claude/.credentials.json': '{}' });
    await peer('doctor');
    expect(readFileSync(at('proxies'), 'utf8')).toBe(`${absentProxy.url}\n`.repeat(2));
  });

  const bwrap = () => execFileSync('sh', ['-c', 'command -v bwrap'], { encoding: 'utf8' }).trim();

  it.for([
    { sandbox: 'missing', script: () => 'exit 1', loss: /agents can read all your files: ./ },
    {
      // As AppArmor does: no capabilities for bubblewrap's children, and no sandbox inside another one.
      sandbox: 'weaker',
      script: () => `exec bash -c '[ -e ${at('r.git')} ] && exec ${bwrap()} "\${@/#--cap-add/--cap-drop}"' - "$@"`,
      loss: /commands get proxy variables .*: ./,
    },
  ])('the doctor, `peer start` and `peer run` say what is lost with a $sandbox sandbox', async ({ script, loss }) => {
    standIn(at('bin'), 'bwrap', script());
    writeFiles(at(''), { 'peer/config.json': '{"sandbox": "auto"}' });
    const repository = makeBareRepository(at('r.git'), { greeting: 'helo' });
    expect(await findChecks('sandbox')).toMatchObject([{ state: 'warning', detail: expect.stringMatching(loss) }]);
    expect((await peer('start', '--check')).stderr).toMatch(loss);
    const run = await peer('run', '--prompt', 'Greet', '--repo', repository, '--command', 'echo hello > greeting');
    expect(run).toMatchObject({ code: 0, stderr: expect.stringMatching(loss) });
  });
});
