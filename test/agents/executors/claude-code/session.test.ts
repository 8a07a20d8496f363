import { existsSync, lstatSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  findClaudeSessionId,
  prepareSession,
  repairToolResultPaths,
} from '../../../../src/agents/executors/claude-code/session.ts';
import { handoverModelOf } from '../../../../src/protocol/task/wanted-model.ts';
import { useFolder } from '../../support.ts';

const folder = useFolder();
const id = '11111111-2222-4333-8444-555555555555';
const keep = (name: string): void => {
  const project = join(folder.path, 'projects', '-home-somebody-clone');
  mkdirSync(project, { recursive: true });
  writeFileSync(join(project, name), '{}\n');
};

test('the session that was started last is continued, whatever folder it ran in', async () => {
  await prepareSession(folder.path, '99999999-2222-4333-8444-555555555555');
  await prepareSession(folder.path, id);
  keep(`${id}.jsonl`);
  keep('99999999-2222-4333-8444-555555555555.jsonl');
  expect(await findClaudeSessionId(folder.path)).toBe(id);
});

test('a session without a stored conversation is not continued', async () => {
  expect(await findClaudeSessionId(folder.path)).toBeNull();
  expect(await findClaudeSessionId(join(folder.path, 'nowhere'))).toBeNull();
  await prepareSession(folder.path, id);
  expect(await findClaudeSessionId(folder.path)).toBeNull();
});

test.each(['--settings', '../../x', `${id} --x`, ''])('an invalid session id is ignored: %j', async (text) => {
  writeFileSync(join(folder.path, 'id'), text);
  keep(`${text.replaceAll('/', '')}.jsonl`);
  expect(await findClaudeSessionId(folder.path)).toBeNull();
});

test('a link that an agent left in place of the id is not read, even if it leads to an endless file', async () => {
  symlinkSync('/dev/zero', join(folder.path, 'id'));
  expect(await findClaudeSessionId(folder.path)).toBeNull();
});

test.each(['a file', 'a link'])('%s in place of the folder of conversations is replaced', async (what) => {
  const projects = join(folder.path, 'projects');
  if (what === 'a file') writeFileSync(projects, '');
  else symlinkSync('/tmp', projects);
  await prepareSession(folder.path, id);
  expect(lstatSync(projects).isDirectory()).toBe(true);
});

test('a link that an agent left in place of the id is not written through', async () => {
  const elsewhere = join(folder.path, 'elsewhere');
  symlinkSync(elsewhere, join(folder.path, 'id'));
  await prepareSession(folder.path, id);
  expect(existsSync(elsewhere)).toBe(false);
  expect(readFileSync(join(folder.path, 'id'), 'utf8')).toBe(`${id}\n`);
});

test('a handed-over conversation keeps its model with its agent, unless the task names one', () => {
  const handoverModel = { agent: 'claude-code', name: 'claude-opus-5-6' };
  expect(handoverModelOf({ handoverModel }, 'claude-code')).toBe('claude-opus-5-6');
  expect(handoverModelOf({ handoverModel }, 'codex')).toBeNull();
  expect(handoverModelOf({ handoverModel, model: 'haiku' }, 'claude-code')).toBeNull();
});

test.each([
  ['the session in the sandbox', '/fixed/projects/-code-app', true],
  ["the CLI's config folder", '/home/ann/.claude/projects/-code-app', true],
  ["the user's own project", '/home/ann/.claude/projects/-home-ann-app', false],
  ['an earlier attempt', '/work/a-1/agent/claude-x1/projects/-code-app', false],
])('a long tool result in %s is moved only if its path no longer works', async (_, project, works) => {
  const saved = join(folder.path, 'projects', '-code-app', id);
  const messageFor = (path: string) => JSON.stringify(`Saved to: ${path}/${id}/tool-results/a.txt`);
  mkdirSync(join(saved, 'tool-results'), { recursive: true });
  writeFileSync(`${saved}.jsonl`, messageFor(project));
  const toSandboxPath = (path: string) => path.replace(folder.path, '/fixed');
  await repairToolResultPaths({ sessionDir: folder.path, toSandboxPath }, id, '/home/ann/.claude/projects');
  expect(readFileSync(`${saved}.jsonl`, 'utf8')).toBe(messageFor(works ? project : '/fixed/projects/-code-app'));
});
