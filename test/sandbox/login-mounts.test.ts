// @module-tag slow
// @module-tag promise (agents get no keys)

import { existsSync, mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { innerShellPath } from '../../src/sandbox/inner-shell.ts';
import { supervise } from '../../src/sandbox/processes/supervised.ts';
import { writeFiles } from '../agents/specialists/files.ts';
import { useFolder } from '../agents/support.ts';
import { placesIn, sandboxesFor, whyNoSandbox } from './support.ts';

const reason = await whyNoSandbox();

describe.skipIf(reason !== null)(reason ?? 'the folder of a login', () => {
  const folder = useFolder();
  const at = (path: string): string => join(folder.path, 'user', path);

  /** Runs `cli` as the agent's CLI, and then each of `commands` in the agent's shell. Returns what they print. */
  async function say(cli: string, commands: readonly string[], readablePaths: readonly string[] = []) {
    const places = placesIn(join(folder.path, 'peer'));
    const projects = join(places.clone, 'projects');
    mkdirSync(projects, { recursive: true });
    const sandbox = (await sandboxesFor(join(folder.path, 'peer'))).open(() => {});
    const login = {
      names: { program: 'An agent', key: 'AGENT_KEY' },
      folder: at('.agent'),
      credentialsFileName: 'login.json',
      variables: [],
      mountOverrides: { projects },
    };
    const script = [`cd ${at('')}`, cli, ...commands.map((command) => `${innerShellPath} '${command}'`)].join('\n');
    const command = {
      file: '/bin/sh',
      args: ['-c', `exec 2>/dev/null\n${script}`],
      cwd: places.clone,
      env: { PATH: '/usr/bin:/bin' },
      processTag: `login.${crypto.randomUUID()}`,
      stdin: '/dev/null',
    };
    const lines: string[] = [];
    const confined = await sandbox.confine(command, { readablePaths, writablePaths: [], hosts: [], login }, places);
    await (await supervise(confined, (line) => lines.push(line))).done;
    await sandbox.close();
    return { lines, projects };
  }

  const readAll = 'find . -type f,l -exec cat {} +';

  it('may have links, which lead to nothing private', async () => {
    writeFiles(at(''), {
      '.agent/login.json': 'a login\n',
      ...Object.fromEntries(['rules.md', 'skills/a', 'projects/a'].map((name) => [`dotfiles/${name}`, 'private\n'])),
    });
    symlinkSync(at('dotfiles/rules.md'), at('.agent/RULES.md'));
    for (const name of ['skills', 'projects', 'gone']) symlinkSync(`../dotfiles/${name}`, at(`.agent/${name}`));
    symlinkSync('loop', at('.agent/loop'));
    symlinkSync('/', at('.agent/root'));
    const write = 'touch .agent/projects/new .agent/skills/new && echo written';
    const { lines, projects } = await say(`${readAll}; ${write}`, [readAll]);
    expect(lines).toEqual(['a login', 'written']);
    expect([projects, at('dotfiles/skills')].map((path) => existsSync(join(path, 'new')))).toEqual([true, false]);
  });

  it('may be a link, and does not show at its real path', async () => {
    writeFiles(at('dotfiles/agent'), { 'login.json': 'a login\n', history: 'private\n' });
    symlinkSync('dotfiles/agent', at('.agent'));
    expect((await say(readAll, [readAll])).lines).toEqual(['a login']);
  });

  it('may have a link as its login, which the shell cannot move into view', async () => {
    writeFiles(at(''), { 'keys/work/login.json': 'a login\n', 'keys/work/other': 'private\n', '.agent/a': '' });
    symlinkSync('../keys/work/login.json', at('.agent/login.json'));
    const { lines } = await say('cat .agent/login.json', ['mv keys/work keys/moved; mv keys moved', readAll]);
    expect(lines).toEqual(['a login']);
  });

  it('may hold the CLI and its tools, which the shell can use', async () => {
    writeFiles(at('.agent'), { 'login.json': 'a login\n', 'local/a': 'a tool\n', 'packages/1/b': 'a tool\n' });
    writeFiles(at('.agent'), { 'packages/other': 'private\n' });
    const { lines } = await say(':', [readAll], [at('.agent/local'), at('.agent/packages/1')]);
    expect(lines).toEqual(['a tool', 'a tool']);
  });
});
