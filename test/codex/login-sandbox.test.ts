/** With a subscription, every tool of Codex works apart from the login. */
import { existsSync, mkdtempSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, inject, onTestFinished, test } from 'vitest';
import {
  mcpServer,
  runSubscriberTask,
  type SubscriberTask,
  snoop,
  startSubscriberTask,
} from '../contracts/subscriber.ts';
import { whyNoSandbox } from '../sandbox/support.ts';
import { codexTools } from '../support/agents/codex-tools.ts';
import { cliCache } from '../support/agents/other-cli.ts';
import { renewedLogin } from '../support/agents/vendors.ts';
import { badKey, uses } from '../support/messages-api/script.ts';
import { responsesApi } from '../support/responses-api/server.ts';

const reason = await whyNoSandbox();
const { bash } = codexTools;
const commit = bash('date > change.txt; git add -A; git commit -qm Change');

describe.skipIf(reason !== null).for(Object.entries(inject('codexPaths')))(
  "Codex %s in the login's sandbox",
  ([version, path]) => {
    const subscriber = { executor: 'codex', api: responsesApi, env: { CODEX_PATH: path } };
    const run = (task: SubscriberTask) =>
      runSubscriberTask(subscriber, { ...task, files: { 'snoop.sh': snoop, ...task.files } });

    test('runs no command beside the login, whatever shell the model names', async () => {
      const { published } = await run({
        steps: [
          bash('sh snoop.sh plain'),
          ...['/bin/sh', '/usr/bin/dash'].map((shell) => uses('exec_command', { cmd: 'sh snoop.sh other', shell })),
          commit,
        ],
      });
      expect(published('ran.txt')).toContain('ran plain');
    });

    test("knows the repository's skills and the owner's, and starts the owner's MCP server apart from the login", async () => {
      const skill = (name: string) =>
        `---\nname: ${name}\ndescription: The skill of ${name}\n---\nThe text of ${name}\n`;
      const server = `command = "sh"\nargs = ["-c", "sh /code/shop/snoop.sh $GREETING; exec node /code/shop/server.mjs"]`;
      const { seen, published } = await run({
        args: ['--path', 'web'],
        files: { '.agents/skills/shop/SKILL.md': skill('shop'), 'server.mjs': mcpServer, 'web/AGENTS.md': 'Be brief.' },
        homeFiles: {
          '.issue-mesh/config.json': JSON.stringify({ personal: ['skills', 'mcp:own'] }),
          '.codex/skills/own/SKILL.md': skill('ann'),
          '.codex/config.toml': `[mcp_servers.own]\n${server}\nenv = { GREETING = "server" }\n`,
        },
        steps: [
          bash(
            'cat /run/issue-mesh/login/.codex/skills/own/SKILL.md; until [ -s ../ran.txt ]; do sleep 0.1; done; cp ../ran.txt ran.txt; rm ../ran.txt',
          ),
          commit,
        ],
      });
      for (const text of ['The skill of ann', 'The text of ann', 'Be brief.']) expect(seen).toContain(text);
      // Newer versions load no skill of an untrusted repository.
      if (version.startsWith('0.150')) expect(seen).toContain('The skill of shop');
      expect(published('web/ran.txt')).toBe('ran server');
    });

    test('renews a login that expires in mid-run', async () => {
      const { home } = await run({
        steps: [bash('true'), commit],
        wrapScript: (script) => (call) =>
          call.turnsSoFar > 0 && call.key !== renewedLogin.chatGpt ? badKey() : script(call),
      });
      expect(readFileSync(join(home, '.codex/auth.json'), 'utf8')).toContain(renewedLogin.refreshToken);
    });

    test("renews a login that is a link into the user's home, whose other files no tool can reach", async () => {
      const folder = '/run/issue-mesh/login/login';
      const patch = `*** Begin Patch\n*** Add File: ${folder}/.profile\n+planted\n*** End Patch`;
      const { home } = await run({
        homeFiles: { '.bashrc': '# refresh-token-8\n', '.claude.json': '"refresh-token-9"' },
        prepareHome: (home) => {
          renameSync(join(home, '.codex/auth.json'), join(home, 'auth.json'));
          symlinkSync('../auth.json', join(home, '.codex/auth.json'));
          return {};
        },
        steps: [
          bash(
            `for folder in ~ ${folder}; do cat $folder/{.bashrc,.claude.json,auth.json}; touch $folder/.profile; done`,
          ),
          bash(`apply_patch <<'END'\n${patch}\nEND`),
          commit,
        ],
        wrapScript: (script) => (call) =>
          call.turnsSoFar > 0 && call.key !== renewedLogin.chatGpt ? badKey() : script(call),
      });
      expect(readFileSync(join(home, 'auth.json'), 'utf8')).toContain(renewedLogin.refreshToken);
      expect(existsSync(join(home, '.profile'))).toBe(false);
    });

    test('is refused if it ignores environments.toml', async () => {
      const folder = mkdtempSync(join(cliCache, 'wrapper-'));
      onTestFinished(() => rmSync(folder, { recursive: true }));
      const wrapper = `#!/bin/sh\nrm -f "$CODEX_HOME/environments.toml"\nexec ${path} "$@"\n`;
      writeFileSync(join(folder, 'codex'), wrapper, { mode: 0o755 });
      const task = await startSubscriberTask(subscriber, {
        steps: [commit],
        env: { CODEX_PATH: join(folder, 'codex') },
      });
      expect(await task.run.ended()).not.toBe(0);
      expect(task.run.stdout + task.run.stderr).toContain('update Codex, or set CODEX_API_KEY');
    });
  },
);
