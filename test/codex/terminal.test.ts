import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readCodexSettings } from '../../src/agents/executors/codex/settings.ts';
import { standingRules } from '../../src/agents/prompt/standing-rules.ts';
import { readPersonalConfig } from '../../src/agents/specialists/personal.ts';
import { run } from '../../src/base/processes/run.ts';
import { writeFiles } from '../agents/specialists/files.ts';
import { useFolder } from '../agents/support.ts';
import { useBench } from '../contracts/executor.ts';
import { codexTools } from '../support/agents/codex-tools.ts';
import { conversation, says, turn, uses } from '../support/messages-api/script.ts';
import { ResponsesApi, responsesApi } from '../support/responses-api/server.ts';
import { environment, keyOf, realCodex, versions } from './support.ts';

const bench = useBench();
const home = useFolder();
const described = (name: string): string =>
  `---\nname: ${name}\ndescription: About ${name}.\n---\nThe text of ${name}.`;
/** It leaves a file in the clone when it starts. */
const server = (name: string): string => {
  const start = `touch ${bench.cwd}/${name}.txt; exec ${process.execPath} ${join(import.meta.dirname, '../support/agents/mcp-server.mjs')}`;
  return `[mcp_servers.${name}]\ncommand = "sh"\nargs = ["-c", "${start}"]\n`;
};

test.each(versions)(
  'Codex %s gets the guidance, skills and servers of the repository and of the person',
  async (version) => {
    await run('git', ['init', '-q'], { cwd: bench.cwd });
    writeFiles(bench.cwd, {
      'CLAUDE.md': 'Use tabs.',
      '.agents/skills/release/SKILL.md': described('release'),
      '.codex/config.toml': server('docs'),
    });
    writeFiles(home.path, {
      '.codex/skills/mine/SKILL.md': described('mine'),
      '.codex/config.toml': server('notes') + server('mail'),
    });
    const personal = await readPersonalConfig(['skills', 'mcp:notes'], { HOME: home.path }, 'codex');
    await using api = await responsesApi.start(conversation([turn([says('all done')])]));
    const codex = realCodex(version, { key: keyOf('a key'), baseUrl: api.url });
    expect(await bench.run(codex, { personal, confine: async (command) => command })).toMatchObject({
      type: 'finished',
    });
    for (const text of ['Use tabs.', 'release/SKILL.md', 'mine/SKILL.md'])
      expect(JSON.stringify(api.calls[0]?.body)).toContain(text);
    expect(['docs.txt', 'notes.txt', 'mail.txt'].map(bench.read)).toEqual(['', '', null]);
  },
);

const [newest = ''] = versions;

test('Codex searches the web through the peer, and goes on if the search fails', async () => {
  const search = uses('web__run', { search_query: [{ q: 'rounding' }] });
  await using api = await new ResponsesApi(conversation([turn([search]), turn([says('all done')])])).start();
  const provider = `name = "own"\nbase_url = "${api.url}"\nexperimental_bearer_token = "a key"\nsupports_standalone_web_search = true`;
  writeFiles(home.path, { '.codex/config.toml': `model_provider = "own"\n[model_providers.own]\n${provider}\n` });
  const { userCli } = readCodexSettings({ ...environment, HOME: home.path });
  expect(await bench.run(realCodex(newest, { userCli }))).toMatchObject({ type: 'finished' });
  expect(api.requests).toContainEqual(expect.objectContaining({ path: '/alpha/search', key: 'a key' }));
});

test('Codex has the standing rules after a compaction', async () => {
  const turns = [turn([codexTools.bash('echo forgotten')], { usage: { input: 1_000_000 } })];
  await using api = await responsesApi.start(() => turns.shift() ?? turn([says('all done')]));
  await bench.run(realCodex(newest, { key: keyOf('a key'), baseUrl: api.url }), {
    standingRules,
    limits: { billedUsd: 100 },
  });
  const request = JSON.stringify(api.calls.at(-1)?.body);
  expect(api.calls.length).toBeGreaterThan(2);
  expect(request).not.toContain('echo forgotten');
  expect(request).toContain('`QUESTION:`');
});
