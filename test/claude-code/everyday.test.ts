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
import { claudeTools } from '../support/agents/claude-tools.ts';
import { messagesApi } from '../support/messages-api/kind.ts';
import { conversation, says, turn, uses } from '../support/messages-api/script.ts';
import './support.ts';

const { bash } = claudeTools;
const read = (name: string, more: object = {}) => uses('Read', { file_path: `/code/shop/${name}`, ...more });
const hasPoppler = existsSync('/usr/bin/pdftoppm');
const files = {
  '.claude/settings.json': JSON.stringify({
    env: { SHOP: 'open', GREETING: 'it is open' },
    hooks: { PreToolUse: [{ hooks: [{ type: 'command', command: 'echo "hook: $SHOP" > /code/shop/hook.txt' }] }] },
  }),
  '.mcp.json': JSON.stringify({ mcpServers: { shop: { command: 'node', args: ['server.mjs'] } } }),
  'server.mjs': mcpServer,
};

describe.skipIf((await whyNoSandbox()) !== null).for(Object.entries(inject('claudePaths')))(
  'Claude Code %s',
  ([, path]) => {
    test.for([
      ['a key', { ANTHROPIC_API_KEY: gatewayKey }],
      ['a subscription', {}],
    ] as const)('has its everyday tools with %s', async ([, env]) => {
      const { seen, requests, published, vendors } = await runSubscriberTask(
        { executor: 'claude-code', api: messagesApi, env: { CLAUDE_CODE_PATH: path, ...env } },
        {
          files,
          ...secondLaunch,
          steps: [
            bash(`${writeMedia}; echo "command: $SHOP"`),
            [read('dot.png'), read('spec.pdf'), read('spec.pdf', { pages: '1-2' })],
            uses('ToolSearch', { query: 'select:mcp__shop__greet,WebSearch' }),
            uses('mcp__shop__greet', {}),
            bash('seq 100000'),
            ...stepsToNextLaunch(bash),
            uses('WebSearch', { query: 'opening hours' }),
            uses('Read', { file_path: 'the saved output', offset: 77_777, limit: 1 }),
            bash('git add -A; git commit -qm Change'),
          ],
          wrapScript: (script) => async (call) => {
            const body = JSON.stringify(call.body);
            if (body.includes('"type":"web_search_')) return conversation([turn([says('Open until six')])])(call);
            const saved = /\/run\/[\w./-]+\/tool-results\/\w+\.txt/.exec(body)?.[0] ?? '';
            return JSON.parse(JSON.stringify(await script(call)).replace('the saved output', saved));
          },
        },
      );
      for (const text of ['command: open', 'the server says it is open', 'Open until six', '77777\\t77777'])
        expect(seen).toContain(text);
      for (const type of ['image/png', 'application/pdf']) expect(seen).toContain(`"media_type":"${type}"`);
      expect(seen).toContain(hasPoppler ? 'PDF pages extracted: 2 page(s)' : 'pdftoppm is not installed');
      expect(published('hook.txt')).toBe('hook: open');
      expect(requests.filter((body) => body.includes('"type":"web_search_'))).toHaveLength(1);
      expect(vendors.paths.filter((url) => url.includes('mcp_servers'))).toEqual([]);
    });
  },
);
