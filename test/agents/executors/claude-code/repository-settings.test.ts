// biome-ignore-all lint/suspicious/noTemplateCurlyInString: Claude Code's settings name variables in this way
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  formatMcpConfig,
  readRepositorySettings,
  removeVariables,
} from '../../../../src/agents/executors/claude-code/login-sandbox/repository-settings.ts';
import { writeFiles } from '../../specialists/files.ts';
import { useFolder } from '../../support.ts';

const folder = useFolder();

function read(settings: object, mcpServers: object = {}) {
  writeFiles(folder.path, {
    '.claude/settings.json': JSON.stringify(settings),
    '.mcp.json': JSON.stringify({ mcpServers }),
  });
  return readRepositorySettings(folder.path, ['']);
}

test('a malformed hook is named, and the others stay', () => {
  const good = { type: 'command', command: 'lint' };
  const { hooks, malformed } = read({
    hooks: { Stop: [{ hooks: [{ ...good, args: 'a' }, good] }, good], Setup: good },
  });
  expect(hooks).toEqual({ Stop: [{ hooks: [good] }], Setup: [] });
  expect(malformed).toEqual(
    ['hooks.Stop[0].hooks[0]', 'hooks.Stop[1]', 'hooks.Setup'].map((name) => `${name} in .claude/settings.json`),
  );
});

test("an HTTP hook and an MCP server get the agent's variables, and not the CLI's own", () => {
  const hook = { type: 'http', headers: { a: '$TOKEN ${KEY}' }, allowedEnvVars: ['TOKEN'] };
  const server = { command: '${CLAUDE_PROJECT_DIR}/run', env: { A: '${TOKEN:-none}' } };
  const { hooks, mcpServers, malformed } = read(
    { hooks: { Stop: [{ hooks: [hook] }] } },
    { server, connector: { type: 'claudeai-proxy' } },
  );
  const relayed = 'ISSUE_MESH_RELAYED_';
  expect(hooks.Stop).toEqual([
    {
      hooks: [
        { type: 'http', headers: { a: `$${relayed}TOKEN \${${relayed}KEY}` }, allowedEnvVars: [`${relayed}TOKEN`] },
      ],
    },
  ]);
  expect(JSON.parse(formatMcpConfig(mcpServers)).mcpServers).toEqual({
    server: { ...server, env: { [`${relayed}A`]: `\${${relayed}TOKEN:-none}` } },
  });
  expect(malformed).toEqual(['the MCP server connector']);
});

test.for([
  ['{ "model": "opus" }', { model: 'opus' }],
  ['\uFEFF{ "model": "opus", "env": { "HTTPS_PROXY": "a" } }', { model: 'opus', $comment: expect.any(String) }],
  ['{ "env": { "HTTPS_PROXY": "a" }, }', null],
] as const)("the CLI's copy of %s has no variables", ([text, expected]) => {
  const file = join(folder.path, 'settings.json');
  writeFiles(folder.path, { 'settings.json': text });
  removeVariables(folder.path);
  expect(existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : null).toEqual(expected);
});
