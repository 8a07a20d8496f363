import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { RepositoryInstructions } from '../../../src/agents/executors/anthropic/instructions.ts';
import { buildSystemPrompt } from '../../../src/agents/executors/anthropic/system-prompt.ts';
import { readRepositoryGuidance } from '../../../src/agents/executors/guidance.ts';
import { writeFiles } from '../specialists/files.ts';
import { useFolder } from '../support.ts';

const folder = useFolder();
const clone = (): string => {
  const path = join(folder.path, 'clone');
  mkdirSync(join(path, '.git'), { recursive: true });
  writeFileSync(join(path, '.git', 'HEAD'), 'ref: refs/heads/main\n');
  mkdirSync(join(path, 'packages', 'one'), { recursive: true });
  return path;
};
const promptIn = async (specialist: string, cwd: string): Promise<string> =>
  buildSystemPrompt(specialist, await RepositoryInstructions.open(join(folder.path, 'clone'), cwd));

test('the system prompt starts with the specialist, then has each CLAUDE.md from the repository’s root to the task’s folder', async () => {
  const root = clone();
  writeFileSync(join(folder.path, 'CLAUDE.md'), 'Not of this repository.');
  writeFileSync(join(root, 'CLAUDE.md'), 'Use tabs.');
  writeFileSync(join(root, 'packages', 'one', 'CLAUDE.md'), 'No tabs here.');
  const text = await promptIn('You are a tester.', join(root, 'packages', 'one'));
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
  const text = await promptIn('', join(root, 'packages', 'one'));
  expect(text).not.toContain('s3cret');
  expect(text).toContain('Use tabs.');
});

test('a clone without a .git gets no file of a repository above it, such as the home', async () => {
  const root = join(folder.path, 'clone');
  writeFiles(folder.path, { '.git/HEAD': '', 'AGENTS.md': 'Private.', secret: 's3cret', 'clone/a/AGENTS.md': 'Tabs.' });
  symlinkSync('../secret', join(root, 'AGENTS.md'));
  const guidance = await readRepositoryGuidance(root, join(root, 'a'), ['AGENTS.md']);
  expect(guidance).toEqual([{ path: 'a/AGENTS.md', text: 'Tabs.' }]);
  expect(await promptIn('', join(root, 'a'))).not.toMatch(/s3cret|Private/);
});

test('CLAUDE.md and a folder of rules may be links within the clone', async () => {
  const root = clone();
  writeFiles(root, { 'AGENTS.md': 'Use tabs.', 'docs/rules/a.md': 'Be brief.', '.claude/rules/b.md': 'Be kind.' });
  symlinkSync('AGENTS.md', join(root, 'CLAUDE.md'));
  symlinkSync('../../docs/rules', join(root, '.claude/rules/shared'));
  expect(await readRepositoryGuidance(root, root, ['CLAUDE.md'])).toEqual([{ path: 'CLAUDE.md', text: 'Use tabs.' }]);
  expect(await promptIn('', root)).toMatch(/Use tabs[\s\S]*Be kind[\s\S]*Be brief/);
});

const filesOf = (...names: readonly string[]) => Object.fromEntries(names.map((name) => [name, 'Some text.']));
const namesIn = (sections: readonly string[]) => sections.map((section) => /\((.*)\)/.exec(section)?.[1]);

test.each([
  {
    title: 'every kind of CLAUDE.md, and then no AGENTS.md',
    files: filesOf('CLAUDE.md', '.claude/CLAUDE.md', 'CLAUDE.local.md', 'AGENTS.md', 'a/AGENTS.md', 'a/b/CLAUDE.md'),
    initial: ['CLAUDE.md', '.claude/CLAUDE.md', 'CLAUDE.local.md'],
    later: ['a/b/CLAUDE.md'],
  },
  {
    title: 'AGENTS.md where there is no CLAUDE.md',
    files: filesOf('AGENTS.md', '.claude/AGENTS.md', 'a/AGENTS.md', 'a/b/AGENTS.md', 'a/b/CLAUDE.md'),
    initial: ['AGENTS.md', '.claude/AGENTS.md'],
    later: ['a/AGENTS.md', 'a/b/CLAUDE.md'],
  },
  {
    title: 'imports, but not from code, comments or outside the clone',
    files: {
      'CLAUDE.md': '\uFEFF@docs/one.md#top\r\n`@no.md` me@no.md <!-- @no.md --> @../out.md\r\n```\r\n@no.md\r\n```',
      'docs/one.md': 'See **@my\\ notes.md** and @../CLAUDE.md and @missing.md',
      ...filesOf('docs/my notes.md', 'no.md', '../out.md'),
    },
    initial: ['CLAUDE.md', 'docs/one.md', 'docs/my notes.md'],
    later: [],
  },
  {
    title: 'imports up to four steps deep',
    files: { 'AGENTS.md': '@1', 1: 'See @2.', 2: '@3', 3: '@4', 4: '@5', 5: 'Too deep.' },
    initial: ['AGENTS.md', '1', '2', '3', '4'],
    later: [],
  },
  {
    title: 'rules, when their paths match',
    files: {
      '.claude/rules/deep/all.md': 'Always.',
      '.claude/rules/code.md': '\uFEFF---\r\npaths: "docs, *.{js,ts}"\r\n---\r\nCode.',
      '.claude/rules/folder.md': '---\npaths:\n  - a/b\n---\nFolder.',
      '.claude/rules/other.md': '---\npaths: b/*.ts\n---\nOther.',
    },
    initial: ['.claude/rules/deep/all.md'],
    later: ['.claude/rules/code.md', '.claude/rules/folder.md'],
  },
])('the instructions are $title', async ({ files, initial, later }) => {
  const root = clone();
  writeFiles(root, { ...files, 'a/b/c.ts': '' });
  const instructions = await RepositoryInstructions.open(root, root);
  expect(namesIn(await instructions.takeInitial())).toEqual(initial);
  expect(namesIn(await instructions.takeFor('a/b/c.ts'))).toEqual(later);
});

test('a long instruction file is read whole, and one above the limit is refused', async () => {
  const root = clone();
  writeFileSync(join(root, 'AGENTS.md'), `${'a'.repeat(100_000)} Use tabs.`);
  expect(await promptIn('', root)).toContain('Use tabs.');
  writeFileSync(join(root, 'AGENTS.md'), 'a'.repeat(300_000));
  await expect(promptIn('', root)).rejects.toThrow('limit of 256 KiB for an instruction file such as AGENTS.md');
});
