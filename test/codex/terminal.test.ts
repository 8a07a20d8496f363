import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readPersonalConfig } from '../../src/agents/specialists/personal.ts';
import { run } from '../../src/base/processes/run.ts';
import { writeFiles } from '../agents/specialists/files.ts';
import { useFolder } from '../agents/support.ts';
import { useBench } from '../contracts/executor.ts';
import { conversation, says, turn } from '../support/messages-api/script.ts';
import { responsesApi } from '../support/responses-api/server.ts';
import { keyOf, realCodex, versions } from './support.ts';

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
