import { mkdirSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { buildSystemPrompt } from '../../../src/agents/executors/anthropic/system-prompt.ts';
import { findRepositoryRoot } from '../../../src/agents/executors/guidance.ts';
import { useFolder } from '../support.ts';

const folder = useFolder();
const clone = (): string => {
  const path = join(folder.path, 'clone');
  mkdirSync(join(path, '.git'), { recursive: true });
  writeFileSync(join(path, '.git', 'HEAD'), 'ref: refs/heads/main\n');
  mkdirSync(join(path, 'packages', 'one'), { recursive: true });
  return path;
};

test('the system prompt starts with the specialist, then has each CLAUDE.md from the repository’s root to the task’s folder', async () => {
  const root = clone();
  writeFileSync(join(folder.path, 'CLAUDE.md'), 'Not of this repository.');
  writeFileSync(join(root, 'CLAUDE.md'), 'Use tabs.');
  writeFileSync(join(root, 'packages', 'one', 'CLAUDE.md'), 'No tabs here.');
  const text = await buildSystemPrompt('You are a tester.', join(root, 'packages', 'one'));
  expect(text).toMatch(
    /^You are a tester\.[\s\S]*\(CLAUDE\.md\)\n\nUse tabs\.[\s\S]*\(packages\/one\/CLAUDE\.md\)\n\nNo tabs/,
  );
  expect(text).not.toContain('Not of this repository');
});

test('a CLAUDE.md that links out of the clone is not read', async () => {
  const root = clone();
  writeFileSync(join(folder.path, 'secret'), 's3cret');
  symlinkSync('../secret', join(root, 'CLAUDE.md'));
  symlinkSync('../../AGENTS.md', join(root, 'packages', 'one', 'CLAUDE.md'));
  writeFileSync(join(root, 'AGENTS.md'), 'Use tabs.');
  const text = await buildSystemPrompt('', join(root, 'packages', 'one'));
  expect(text).not.toContain('s3cret');
  expect(text).toContain('Use tabs.');
});

test('outside a repository, the CLAUDE.md of a parent folder is not read', async () => {
  const inner = join(folder.path, 'a', 'b');
  mkdirSync(inner, { recursive: true });
  writeFileSync(join(folder.path, 'a', 'CLAUDE.md'), 'Use tabs.');
  // Sandboxes of other tools create such folders, for example in /tmp.
  mkdirSync(join(folder.path, '.git'));
  expect(await buildSystemPrompt('', inner)).not.toContain('Use tabs.');
});

test('the root of a clone is the folder with its git data, and not one with an empty .git', async () => {
  const root = clone();
  mkdirSync(join(root, 'packages', '.git'));
  expect(await findRepositoryRoot(join(root, 'packages', 'one'))).toBe(realpathSync(root));
  expect(await findRepositoryRoot(folder.path)).toBe(realpathSync(folder.path));
});
