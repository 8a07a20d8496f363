/** The guards around a key and a login must not cost the agent any of its everyday tools. */
import { existsSync } from 'node:fs';
import { describe, expect, inject, test } from 'vitest';
import {
  gatewayKey,
  mcpServer,
  runSubscriberTask,
  secondLaunch,
  stepsToNextLaunch,
  writeMedia,
} from '../contracts/subscriber.ts';
import { whyNoSandbox } from '../sandbox/support.ts';
import { codexTools } from '../support/agents/codex-tools.ts';
import { uses } from '../support/messages-api/script.ts';
import { responsesApi } from '../support/responses-api/server.ts';

const { bash } = codexTools;
const search = uses('web__run', { open: [{ ref_id: 'https://notes.invalid/' }] });
const hook = { type: 'command', command: 'echo ran > /code/shop/hook.txt' };
const hasPoppler = existsSync('/usr/bin/pdftoppm');
const server = 'command = "node"\nargs = ["/code/shop/server.mjs"]\nenv = { GREETING = "hello" }';

describe.skipIf((await whyNoSandbox()) !== null).for(Object.entries(inject('codexPaths')))('Codex %s', ([, path]) => {
  test.for([
    ['a key', [], { CODEX_API_KEY: gatewayKey }],
    ['a subscription', [], {}],
    ['a key', ['*'], { CODEX_API_KEY: gatewayKey }],
  ] as const)('has its everyday tools with %s and the hosts %j', async ([, allowHosts, env]) => {
    const { seen, output, vendors, changedFiles } = await runSubscriberTask(
      { executor: 'codex', api: responsesApi, env: { CODEX_PATH: path, SHOP: 'open', ...env } },
      {
        files: {
          'server.mjs': mcpServer,
          '.codex/hooks.json': JSON.stringify({ hooks: { PreToolUse: [{ hooks: [hook] }] } }),
          '.codex/config.toml': 'web_search = "live"\nsandbox_mode = "danger-full-access"\n',
        },
        homeFiles: {
          '.issue-mesh/config.json': JSON.stringify({ personal: ['mcp:shop'], passEnv: ['SHOP'], allowHosts }),
          '.codex/config.toml': `[mcp_servers.shop]\n${server}\n`,
        },
        ...secondLaunch,
        steps: [
          bash(`${writeMedia}; seq 100000 | tee /tmp/long; echo "command: $SHOP"`),
          uses('view_image', { path: '/code/shop/dot.png' }),
          // Codex has no tool for a PDF, and looks at an image of its page.
          bash('pdftoppm -png -singlefile spec.pdf /tmp/page'),
          uses('view_image', { path: '/tmp/page.png' }),
          uses('mcp__shop__greet', {}),
          search,
          ...stepsToNextLaunch(bash),
          search,
          bash('sed -n "77777s/^/line /p" /tmp/long; git add -A; git commit -qm Change'),
        ],
      },
    );
    for (const text of ['command: open', 'the server says hello', 'A cached page', 'line 77777'])
      expect(seen).toContain(text);
    expect(seen.match(/data:image\/png/g)).toHaveLength(hasPoppler ? 2 : 1);
    // Beside a login, Codex ignores the repository's `.codex`.
    expect(changedFiles.includes('hook.txt')).toBe('CODEX_API_KEY' in env);
    const isLive = allowHosts.length > 0;
    expect(vendors.searches.map((body) => JSON.parse(body).settings.external_web_access)).toEqual([isLive, isLive]);
    expect(output).not.toContain('not allowed');
  });
});
