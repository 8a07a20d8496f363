import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { chooseExecutor } from '../../../src/agents/executors/choose.ts';
import { emptyPersonalConfig, readPersonalConfig } from '../../../src/agents/specialists/personal.ts';
import { secrets } from '../../../src/base/secrets/secrets.ts';
import type { Confine } from '../../../src/sandbox/sandbox.ts';
import { useBench } from '../../contracts/executor.ts';
import { writeFiles } from '../specialists/files.ts';
import { useFolder } from '../support.ts';

const bench = useBench();
const home = useFolder();
const token = 'f3Kq81zLm0PwXv7TbN52';
const read = (agent: string, ...wanted: string[]) =>
  readPersonalConfig(wanted, { HOME: home.path, WIKI: `w${token}` }, agent);

beforeEach(() => {
  const tracker = { type: 'http', url: 'https://tracker.example/mcp', headers: { Authorization: `Bearer ${token}` } };
  writeFiles(home.path, {
    '.claude/CLAUDE.md': 'For Claude.',
    '.codex/AGENTS.md': 'For Codex.',
    '.claude/skills/a/SKILL.md': 'a',
    '.agents/skills/a/SKILL.md': 'another a',
    '.codex/skills/b/SKILL.md': 'b',
    '.codex/skills/.system/c/SKILL.md': 'built into Codex',
    '.claude.json': JSON.stringify({ mcpServers: { tracker, mail: { command: 'mail' } } }),
    '.codex/config.toml': '[mcp_servers.wiki]\ncommand = "wiki"\nenv_vars = ["WIKI"]',
  });
});

test('by default an agent gets nothing', async () => {
  expect(await read('claude-code')).toEqual(emptyPersonalConfig);
});

test('an agent gets the instructions for its own program, and all skills', async () => {
  expect((await read('claude-code', 'instructions')).instructions).toBe('For Claude.');
  expect(await read('codex', 'instructions', 'skills')).toMatchObject({
    instructions: 'For Codex.',
    skillDirs: [join(home.path, '.codex/skills/b'), join(home.path, '.claude/skills/a')],
  });
});

test('only the servers that are named are there, their secrets are kept, and a missing one is named', async () => {
  const { mcpServers, hosts, missingItems } = await read('claude-code', 'mcp:tracker', 'mcp:wiki', 'mcp:other');
  expect(Object.keys(mcpServers)).toEqual(['tracker', 'wiki']);
  expect(mcpServers.wiki).toEqual({ command: 'wiki', args: [], env: { WIKI: `w${token}` } });
  expect([hosts, missingItems]).toEqual([['tracker.example'], ['mcp:other']]);
  expect(secrets.redactRegistered(`it is ${token}`)).not.toContain(token);
});

test('a password among the arguments of a server is a secret too', async () => {
  const db = { command: 'server', args: ['postgresql://app:Xk29fjq0Lm3z@db.example/x'] };
  writeFiles(home.path, { '.claude.json': JSON.stringify({ mcpServers: { db } }) });
  await read('claude-code', 'mcp:db');
  expect(secrets.redactRegistered('it is Xk29fjq0Lm3z')).not.toContain('Xk29');
});

test('a chosen agent gets the instructions after its specialist’s, and may reach its servers', async () => {
  const [personal, command] = [['instructions', 'mcp:tracker'], 'cp "$PEER_TASK_FILE" task.json'];
  const chosen = await chooseExecutor({ executor: 'command', command, personal, env: { HOME: home.path } });
  if ('reason' in chosen) throw new Error(chosen.reason);
  const hosts: string[] = [];
  const confine: Confine = async (started, needs) => {
    hosts.push(...needs.hosts);
    return started;
  };
  await bench.run(chosen.executor, { confine, specialist: { prompt: 'Be brief.' } });
  expect(JSON.parse(bench.read('task.json') ?? '').specialist.prompt).toMatch(/^Be brief\..*For Claude\.$/s);
  expect(hosts).toEqual(['tracker.example']);
});
