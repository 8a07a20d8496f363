/** The guards around a key and a login must not cost the agent any of its everyday tools. */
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
const server = 'command = "node"\nargs = ["/code/shop/server.mjs"]\nenv = { GREETING = "hello" }';

describe.skipIf((await whyNoSandbox()) !== null).for(Object.entries(inject('codexPaths')))('Codex %s', ([, path]) => {
  test.for([
    ['a key', [], { CODEX_API_KEY: gatewayKey }],
    ['a subscription', [], {}],
    ['a key', ['*'], { CODEX_API_KEY: gatewayKey }],
  ] as const)('has its everyday tools with %s and the hosts %j', async ([, allowHosts, env]) => {
    const { seen, output, vendors } = await runSubscriberTask(
      { executor: 'codex', api: responsesApi, env: { CODEX_PATH: path, SHOP: 'open', ...env } },
      {
        files: {
          'server.mjs': mcpServer,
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
          uses('mcp__shop__greet', {}),
          search,
          ...stepsToNextLaunch(bash),
          search,
          bash('sed -n "77777s/^/line /p" /tmp/long; git add -A; git commit -qm Change'),
        ],
      },
    );
    for (const text of ['command: open', 'data:image/png', 'the server says hello', 'A cached page', 'line 77777'])
      expect(seen).toContain(text);
    const isLive = allowHosts.length > 0;
    expect(vendors.searches.map((body) => JSON.parse(body).settings.external_web_access)).toEqual([isLive, isLive]);
    expect(output).not.toContain('not allowed');
  });
});
