import { expect, test } from 'vitest';
import { findNotableChanges } from '../../../src/project/read/notable-changes.ts';

test.each([
  ['dependencies', ['web/package.json', 'uv.lock', 'requirements-dev.txt', 'go.mod', 'Cargo.toml', 'pom.xml']],
  [
    'migrations',
    ['shop/migrations/0002_price.py', 'db/migrate/1_add.rb', 'alembic/versions/a1.py', 'drizzle/0001.sql'],
  ],
  ['instructions', ['AGENTS.md', 'web/CLAUDE.md', '.claude/skills/a/SKILL.md', '.github/copilot-instructions.md']],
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
