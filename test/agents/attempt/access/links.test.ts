// @module-tag promise (the peer follows no link out of an agent's folders)

import { mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { writePresentText } from '../../../../src/agents/description/present-text.ts';
import { linkConversations } from '../../../../src/agents/executors/claude-code/conversation-link.ts';
import { readPreferences } from '../../../../src/agents/executors/claude-code/preferences.ts';
import { findClaudeSessionId } from '../../../../src/agents/executors/claude-code/session.ts';
import { findCodexSession } from '../../../../src/agents/executors/codex/session.ts';
import { ecosystems } from '../../../../src/ecosystems/table.ts';
import { readTips } from '../../../../src/git/clone-refs.ts';
import { populateHome } from '../../../../src/sandbox/files/private-home.ts';
import { supervise } from '../../../../src/sandbox/processes/supervised.ts';
import { writeFiles } from '../../specialists/files.ts';
import { useFolder } from '../../support.ts';

const id = '01234567-89ab-cdef-0123-456789abcdef';
const commit = 'a'.repeat(40);

describe('the peer does not follow a link that an agent has left', () => {
  const folder = useFolder();
  let [own, user] = ['', ''];
  beforeEach(() => {
    [own, user] = [join(folder.path, 'agent'), join(folder.path, 'user')];
    for (const path of [own, user]) mkdirSync(path);
  });
  const linkOut = (path: string): void => symlinkSync(user, join(own, path));
  /** A walk that follows these never ends. */
  const linkInCircles = (path: string): void => {
    for (const name of ['a', 'b']) symlinkSync('.', join(own, path, name));
  };

  it('in the refs of its clone', async () => {
    writeFiles(own, { '.git/refs/heads/mine': commit });
    writeFiles(user, { private: commit });
    linkOut('.git/refs/tags');
    linkInCircles('.git/refs');
    expect(await readTips(own)).toMatchObject([{ description: 'the branch `mine`' }]);
  });

  it('in place of the settings of Claude Code', async () => {
    writeFiles(user, { 'settings.json': '{"attribution": {"commit": "private"}}' });
    linkOut('.claude');
    expect(await readPreferences(own, own)).toEqual({});
  });

  it('in its session', async () => {
    writeFiles(own, { id });
    writeFiles(user, { [`${id}.jsonl`]: '', [`2026/01/01/rollout-2026-01-01T00-00-00-${id}.jsonl`]: '' });
    linkOut('projects');
    linkOut('sessions');
    expect(await findClaudeSessionId(own)).toBeNull();
    expect(findCodexSession(own)).toBeNull();
  });

  it('among its conversations', async () => {
    writeFiles(user, { 'private.jsonl': '' });
    linkOut('clone');
    const configDir = join(folder.path, 'config');
    await linkConversations(configDir, own, own);
    const linked = join(configDir, 'projects', own.replaceAll(/[^a-zA-Z0-9]/g, '-'));
    expect(() => readFileSync(join(linked, 'private.jsonl'))).toThrow('ENOENT');
  });

  it('in its output folder', async () => {
    linkInCircles('');
    await writePresentText(own, { title: 'A title', body: 'A text' }, false);
    expect(readFileSync(join(own, 'pull-request.md'), 'utf8')).toContain('A title');
  });

  it('in the caches of its home', () => {
    writeFiles(user, { 'repository/a/maven-metadata-local.xml': '' });
    linkOut('.m2');
    expect(ecosystems.flatMap(({ findOwnHomeFiles }) => findOwnHomeFiles?.(own) ?? [])).toEqual([]);
  });

  it('in place of the settings of its home', async () => {
    writeFiles(user, { 'pnpm/rc': 'private' });
    linkOut('.config');
    await populateHome(own, user, { files: {}, variables: {}, urls: [], hosts: [] });
    expect(readFileSync(join(user, 'pnpm/rc'), 'utf8')).toBe('private');
  });

  it('in place of its prompt', async () => {
    writeFiles(user, { diary: 'private\n' });
    const stdin = join(own, 'prompt.txt');
    symlinkSync(join(user, 'diary'), stdin);
    const lines: string[] = [];
    const command = { file: '/bin/cat', args: [], cwd: own, env: {}, processTag: crypto.randomUUID(), stdin };
    const { done } = await supervise(command, (line) => lines.push(line));
    expect(await done).toMatchObject({ type: 'not-started' });
    expect(lines).toEqual([]);
  });
});
