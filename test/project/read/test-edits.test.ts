import { describe, expect, test } from 'vitest';
import { findCheckEdits } from '../../../src/project/read/test-edits.ts';
import { type Texts, treeOf } from '../support.ts';

const findEdits = (before: Texts, after: Texts) =>
  findCheckEdits(treeOf(before), treeOf(after), treeOf(after).changedSince(treeOf(before)));

/** `TESTS`, `LINTS` and `OTHER` stand for what a change may edit. */
describe.each([
  [
    'package.json',
    '{"scripts":{"test":"npm run unit","unit":"jest TESTS","lint":"LINTS"},"dependencies":{"a":"OTHER"}}\n',
  ],
  [
    'pyproject.toml',
    '[tool.pytest.ini_options]\r\naddopts = "TESTS"\r\n\r\n[project]\r\nname = "OTHER"\r\n[tool.ruff.lint]\r\nignore = [\r\n  "LINTS",\r\n]\r\n',
  ],
  ['Makefile', 'test: all\n\trun TESTS\n\nall:\n\tcc OTHER\nlint:\n\tLINTS\n'],
  ['src/lib.rs', '#[cfg(test)]\nmod tests {\n    fn a() {\n        TESTS\n    }\n}\nfn b() {\n    OTHER\n}\n'],
  ['CMakeLists.txt', 'add_library(a OTHER)\nadd_test(NAME a\n  COMMAND TESTS)\n'],
  ['pom.xml', '<plugin>OTHER</plugin><plugin>\n<artifactId>maven-surefire-plugin</artifactId>TESTS</plugin>'],
  ['build.gradle', "dependencies {\n  OTHER\n}\ntasks.named('test') {\n  exclude 'TESTS'\n}\n"],
])('in %s', (path, text) => {
  const edit = (pattern: RegExp) => findEdits({ [path]: text }, { [path]: text.replaceAll(pattern, 'new') });

  test('only the part of the tests is undone', async () => {
    const restoredText = text.replace('OTHER', 'new');
    expect(await edit(/TESTS|OTHER/g)).toMatchObject({
      tests: [{ editsOldTests: true, restoredText }],
      lintSettings: [],
    });
  });

  test('other edits leave the old tests alone', async () => {
    expect(await edit(/LINTS|OTHER/g)).toMatchObject({ tests: [], lintSettings: text.includes('LINTS') ? [path] : [] });
  });
});

test('a new setting and an edited snapshot alter the tests', async () => {
  const { tests } = await findEdits({ 'src/a.snap': '1' }, { 'src/a.snap': '2', 'conftest.py': '' });
  expect(tests.map(({ editsOldTests }) => editsOldTests)).toEqual([true, true]);
});

test.each([
  ['src/spec/parser.ts', false],
  ['packages/api/src/openapi/spec/paths.py', false],
  ['docs/api-spec.md', false],
  ['docs/test_plan.rst', false],
  ['spec/protocol.md', false],
  ['openapi.spec.yaml', false],
  ['src/spec/parser.spec.ts', true],
  ['src/spec/parserSpec.js', true],
  ['src/test/java/spec/Helper.java', true],
  ['spec/support/helper.rb', true],
  ['spec/fixtures/page.md', true],
  ['test/cases/api-spec.json', true],
])('whether %s is a test file: %s', async (path, isTest) => {
  expect((await findEdits({}, { [path]: '' })).addedTestFiles).toEqual(isTest ? [path] : []);
});

test('the lint settings of a wholly new folder are no edit, unlike new ones above old code', async () => {
  const before = { 'src/a.ts': 'a' };
  const added = { 'web/tsconfig.json': '{}', 'web/b.ts': 'b', 'src/tsconfig.json': '{}', 'biome.json': '{}' };
  const { lintSettings } = await findEdits(before, { ...before, ...added });
  expect(lintSettings.toSorted()).toEqual(['biome.json', 'src/tsconfig.json']);
});

test.each([
  ['package.json', '{"scripts":{"lint":"eslint src test","test":"EDIT"}}', false],
  ['package.json', '{"scripts":{"check":"npm run build","build":"EDIT","healthcheck":"EDIT"}}', false],
  ['package.json', '{"scripts":{"check":"npm run types","types":"EDIT"}}', true],
  ['package.json', '{"prettier":"EDIT"}', true],
  ['pyproject.toml', '[tool.ruff]\nfix = true\n\n# EDIT\n[project]\n', false],
  ['tsconfig.json', '{\n  // EDIT\n  "strict": true\n}', false],
  ['tsconfig.json', '{ "exclude": ["EDIT"] }', true],
])('in %s, an edit of %j changes a lint setting: %s', async (path, text, isSetting) => {
  const { lintSettings } = await findEdits({ [path]: text }, { [path]: text.replaceAll('EDIT', 'new') });
  expect(lintSettings).toEqual(isSetting ? [path] : []);
});
