/** A Mac has no sandbox until its owner installs one. The workflow's job for macOS runs this file. */
import { expect, test } from 'vitest';
import { isMac } from '../../src/base/systems/macos.ts';
import { Scene } from '../e2e/support.ts';
import { whyNoSandbox } from '../sandbox/support.ts';
import { claudeTools } from '../support/agents/claude-tools.ts';
import { codexTools } from '../support/agents/codex-tools.ts';
import { messagesApi } from '../support/messages-api/kind.ts';
import { conversation, says, turn } from '../support/messages-api/script.ts';
import { responsesApi } from '../support/responses-api/server.ts';
import { claudeEnv, codexEnv } from './peer-env.ts';

/** It needs a here-document, TMPDIR, the clone and its `.git`. */
const work = `cat > "$TMPDIR/greeting" <<END
hello
END
cp "$TMPDIR/greeting" greeting.txt && git commit -qam 'Fix the greeting'`;

test.each([
  { executor: 'codex', kind: responsesApi, tools: codexTools, envOf: codexEnv },
  { executor: 'claude-code', kind: messagesApi, tools: claudeTools, envOf: claudeEnv },
])(
  '$executor takes an issue to a verified pull request without a sandbox',
  async ({ executor, kind, tools, envOf }) => {
    await using api = await kind.start(conversation([turn([tools.bash(work)]), turn([says('It says hello now.')])]));
    await using scene = await Scene.start(
      [{ name: 'alpha', env: envOf(api.url) }],
      ['--executor', executor, '--sandbox', 'off'],
    );
    const peer = scene.peer('alpha');
    scene.push('main', '.peer/checks.yml', 'jobs:\n  test:\n    steps:\n      - run: sh test.sh\n');
    scene.push('main', 'test.sh', 'grep -qx hello greeting.txt\n');
    const id = await scene.submit('alpha');
    const { result } = await scene.done('alpha', id);
    expect(scene.fileAt(result?.commit ?? '', 'greeting.txt')).toBe('hello\n');
    expect([result?.verified, scene.pullsFor(7)]).toEqual([true, 1]);
    // On Linux, Codex's own sandbox needs the same of the kernel as the peer's.
    if (isMac || (await whyNoSandbox()) === null)
      expect((await peer.cli(['logs', id])).stdout).not.toContain('without its own sandbox');
  },
);
