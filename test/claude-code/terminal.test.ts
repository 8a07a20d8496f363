import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, inject, test } from 'vitest';
import { standingRules } from '../../src/agents/prompt/standing-rules.ts';
import { readPersonalConfig } from '../../src/agents/specialists/personal.ts';
import { run } from '../../src/base/processes/run.ts';
import { writeFiles } from '../agents/specialists/files.ts';
import { useFolder } from '../agents/support.ts';
import { useBench } from '../contracts/executor.ts';
import { claudeTools } from '../support/agents/claude-tools.ts';
import { conversation, says, turn, uses } from '../support/messages-api/script.ts';
import { MessagesApi } from '../support/messages-api/server.ts';
import { claudePath, realExecutor } from './support.ts';

const bench = useBench();
const home = useFolder();
const key = { ANTHROPIC_API_KEY: 'a key' };
const done = turn([says('all done')]);
const server = (name: string) => ({
  command: process.execPath,
  args: [join(import.meta.dirname, '../support/agents/mcp-server.mjs'), name],
});
const described = (name: string): string =>
  `---\nname: ${name}\ndescription: About ${name}.\n---\nThe text of ${name}.`;
const talk = (api: MessagesApi) => api.calls.filter(({ tools }) => tools.length > 0);
const textOf = (call: unknown): string => JSON.stringify(call);

async function makeRepository(): Promise<void> {
  await run('git', ['init', '-q'], { cwd: bench.cwd });
  writeFiles(bench.cwd, {
    'CLAUDE.md': 'Use tabs.',
    '.claude/rules/naming.md': 'Use long names.',
    '.claude/skills/release/SKILL.md': described('release'),
    '.claude/agents/auditor.md': described('auditor'),
    '.mcp.json': JSON.stringify({ mcpServers: { docs: server('docs') } }),
  });
}

test('the first request differs from that of `claude -p` only as docs/guides/agents.md says', async () => {
  await makeRepository();
  await using api = await new MessagesApi(conversation([done])).start();
  const env = { PATH: process.env.PATH, HOME: home.path, ANTHROPIC_BASE_URL: api.url, ...key };
  // With all tools in the request, and none to be searched for.
  await run(claudePath, ['-p', 'Hello.'], {
    cwd: bench.cwd,
    env: { ...env, ENABLE_TOOL_SEARCH: 'false', CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1' },
  });
  await bench.run(realExecutor(api.url, key));
  const [terminal, mesh] = talk(api);
  for (const text of ['Use tabs.', 'Use long names.', 'About release.', 'About auditor.', 'mcp__docs__look'])
    for (const call of [terminal, mesh]) expect(textOf(call)).toContain(text);
  const documented = readFileSync(join(import.meta.dirname, '../../docs/guides/agents.md'), 'utf8');
  const lacking = terminal?.tools.filter((tool) => !mesh?.tools.includes(tool));
  expect(lacking?.filter((tool) => !documented.includes(`\`${tool}\``))).toEqual([]);
});

describe.each(Object.entries(inject('claudePaths')))('Claude Code %s', (_, path) => {
  test('uses the repository’s skills and MCP servers', async () => {
    await makeRepository();
    const work = turn([uses('Skill', { skill: 'release' }), uses('mcp__docs__look', {})]);
    await using api = await new MessagesApi(conversation([work, done])).start();
    await bench.run(realExecutor(api.url, key, path));
    for (const text of ['The text of release.', 'seen by docs']) expect(textOf(talk(api).at(-1))).toContain(text);
  });

  test.each([
    ['in a sandbox, also by its shell', { confine: async <T>(command: T) => command }, 'by shell\n'],
    ['without a sandbox', {}, null],
  ])('writes every file of its clone %s', async (_, changes, byShell) => {
    await makeRepository();
    const files = ['.npmrc', '.husky/pre-commit', '.vscode/settings.json', '.claude/skills/new/SKILL.md'];
    const work = [
      ...files.map((name) => claudeTools.write(bench.cwd, name, 'x')),
      claudeTools.bash('mkdir -p .husky && echo by shell > .husky/a'),
    ];
    await using api = await new MessagesApi(conversation([turn(work), done])).start();
    await bench.run(realExecutor(api.url, key, path), changes);
    expect([...files, '.husky/a'].map(bench.read)).toEqual([...files.map(() => 'x'), byShell]);
  });

  test.each([
    ['a key', key],
    ['a plan', { CLAUDE_CODE_OAUTH_TOKEN: 'sk-ant-oat01-one' }],
  ])('gets the skills and servers that a person names, with %s', async (_, login) => {
    const mcpServers = { notes: { ...server('notes'), env: { LOOK_TOKEN: 'a token' } }, mail: server('mail') };
    writeFiles(home.path, {
      '.claude/skills/mine/SKILL.md': described('mine'),
      '.claude.json': JSON.stringify({ mcpServers }),
    });
    const personal = await readPersonalConfig(['skills', 'mcp:notes'], { HOME: home.path }, 'claude-code');
    const work = turn([uses('Skill', { skill: 'mine' }), uses('mcp__notes__look', {})]);
    await using api = await new MessagesApi(conversation([work, done])).start();
    await bench.run(realExecutor(api.url, login, path), { personal });
    const last = textOf(talk(api).at(-1));
    for (const text of ['The text of mine.', 'seen by notes with a token']) expect(last).toContain(text);
    expect(last).not.toContain('mcp__mail');
  });

  const advice = { hookSpecificOutput: { hookEventName: 'Stop', additionalContext: 'Changelog?' } };
  const asks = { type: 'finished', summary: 'QUESTION: Cents?' };
  const halts = { type: 'failed', reason: expect.stringContaining('a hook stopped'), isFinal: true };
  test.each([
    ['Stop', advice, asks],
    ['Stop', { decision: 'block', reason: 'Changelog?' }, asks],
    ['PostToolUse', { continue: false }, halts],
    ['UserPromptSubmit', { continue: false }, halts],
  ])('does not count as done after a %s hook that prints %j', async (event, output, outcome) => {
    const command = `[ -e ran ] || { touch ran; echo '${JSON.stringify(output)}'; }`;
    const hooks = { [event]: [{ hooks: [{ type: 'command', command }] }] };
    writeFiles(bench.cwd, { '.claude/settings.json': JSON.stringify({ hooks }) });
    const turns = [turn([claudeTools.bash('touch a')]), turn([says('QUESTION: Cents?')]), done];
    await using api = await new MessagesApi(conversation(turns)).start();
    expect(await bench.run(realExecutor(api.url, key, path))).toEqual(outcome);
    expect(bench.read('ran')).toBe('');
  });

  test('uses the user’s lifetime of the prompt cache', async () => {
    writeFiles(home.path, { '.claude/settings.json': '{"promptCacheTtl": "1h"}' });
    await using api = await new MessagesApi(conversation([done])).start();
    await bench.run(realExecutor(api.url, { ...key, HOME: home.path }, path));
    expect(textOf(talk(api)[0])).toContain('"ttl":"1h"');
  });

  test('has the standing rules after a compaction', async () => {
    await using api = await new MessagesApi(() => done).start();
    for (const followUp of [null, '/compact', 'Go on.'])
      await bench.run(realExecutor(api.url, key, path), { followUp, standingRules });
    expect(textOf(talk(api).at(-1))).not.toContain('Please add b.txt.');
    expect(textOf(talk(api).at(-1))).toContain('`QUESTION:`');
  });

  test('says how much of a plan is used', async () => {
    const resetsAtS = Math.floor(Date.now() / 1_000) + 86_400;
    const limits = {
      status: 'allowed_warning',
      reset: resetsAtS,
      '7d-utilization': 0.85,
      '7d-reset': resetsAtS,
      '7d-surpassed-threshold': 0.75,
    };
    const headers = Object.fromEntries(
      Object.entries(limits).map(([name, value]) => [`anthropic-ratelimit-unified-${name}`, String(value)]),
    );
    await using api = await new MessagesApi(conversation([turn([says('all done')], { headers })])).start();
    await bench.run(realExecutor(api.url, { CLAUDE_CODE_OAUTH_TOKEN: 'sk-ant-oat01-one' }, path));
    expect(bench.events).toContainEqual({
      type: 'plan',
      minutes: 10_080,
      usedPercent: 85,
      resetsAt: resetsAtS * 1_000,
    });
  });

  test.each(['CLAUDE_CODE_USE_BEDROCK', 'CLAUDE_CODE_USE_VERTEX'])(
    'is refused with %s, and says the way out',
    async (name) => {
      expect(await realExecutor('http://127.0.0.1:9', { [name]: '1' }, path).checkUsability()).toMatchObject({
        isUsable: false,
        fixes: expect.arrayContaining([`unset ${name}`]),
      });
    },
  );
});
