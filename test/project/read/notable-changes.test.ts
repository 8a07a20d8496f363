import { expect, test } from 'vitest';
import { findNotableChanges, withoutOtherManifestEdits } from '../../../src/project/read/notable-changes.ts';
import { treeOf } from '../support.ts';

test.each([
  ['dependencies', ['web/package.json', 'uv.lock', 'requirements-dev.txt', 'go.mod', 'Cargo.toml', 'pom.xml']],
  [
    'migrations',
    ['shop/migrations/0002_price.py', 'db/migrate/1_add.rb', 'alembic/versions/a1.py', 'drizzle/0001.sql'],
  ],
  ['instructions', ['AGENTS.md', 'web/CLAUDE.md', '.claude/skills/a/SKILL.md', '.github/copilot-instructions.md']],
  ['instructions', ['opencode.json', '.opencode/plugins/a.ts', '.github/hooks/a.json']],
])('changed %s are recognized by their paths', (kind, paths) => {
  expect(findNotableChanges(['src/cart.js', ...paths])).toEqual({ [kind]: { first: paths[0], count: paths.length } });
});

test('files that only look alike are not notable', () => {
  expect(
    findNotableChanges([
      'docs/agents.md',
      'docs/migrations/v2.md',
      'test/fixtures/a/package.json',
      'CMakeLists.txt',
      'src/lib.rs',
    ]),
  ).toBeNull();
});

test('a change of dependencies is named after its manifest, and not its lock file', () => {
  expect(findNotableChanges(['package-lock.json', 'package.json'])).toEqual({
    dependencies: { first: 'package.json', count: 2 },
  });
});

test.each([
  [
    'package.json',
    '{"dependencies":{"a":"1"}}',
    '{"scripts":{"require":"x"},"bin":"a.js","dependencies":{"a":"1"}}',
    false,
  ],
  ['package.json', '', '{"name":"new","devDependencies":{}}', false],
  ['package.json', '{"dependencies":{"a":"1"}}', '{"dependencies":{"a":"2"}}', true],
  ['package.json', '{}', '{"pnpm":{"overrides":{"a":"2"}}}', true],
  [
    'pyproject.toml',
    '[project]\ndependencies = ["a"]',
    '[project]\ndependencies = ["a"]\n[project.scripts]\nb = "c:d"',
    false,
  ],
  ['pyproject.toml', '[project]\ndependencies = ["a"]', '[project]\ndependencies = ["a", "b"]', true],
  ['Cargo.toml', '', '[target.x.dev-dependencies]\na = "1"', true],
  ['go.mod', 'module a', 'module b', true],
])('%s from %s to %s may change dependencies: %s', async (path, before, after, isKept) => {
  const kept = await withoutOtherManifestEdits(treeOf({ [path]: before }), treeOf({ [path]: after }), [path]);
  expect(kept).toEqual(isKept ? [path] : []);
});
