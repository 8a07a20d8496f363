/** Takes one small project of each language through detection, counting and the guards. It starts no program. */
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { listCommands } from '../../../src/ecosystems/script.ts';
import { ecosystems } from '../../../src/ecosystems/table.ts';
import { ecosystemOf, findRole } from '../../../src/project/read/commands/commands.ts';
import { findCheckEdits } from '../../../src/project/read/test-edits.ts';
import { TestCounter } from '../../../src/project/run/output/test-count.ts';
import { readCase } from '../cases.ts';
import { pipelineOf, type Texts, treeOf } from '../support.ts';

interface Example {
  /** `EXPECTED` stands for what a test or its settings expect, and `CODE` for the rest of a source file. */
  readonly files: Texts;
  readonly command: string;
  /** What the command prints if two tests pass. Null if the peer cannot count them. */
  readonly output: string | null;
}

const examples: Readonly<Record<string, Example>> = {
  JavaScript: {
    files: { 'package.json': '{"scripts":{"test":"jest EXPECTED"}}', 'a.js': 'CODE', 'a.test.js': 'EXPECTED' },
    command: 'npm test',
    output: 'Tests: 2 passed, 2 total',
  },
  Python: {
    files: { 'pytest.ini': 'EXPECTED', 'a.py': 'CODE', 'test_a.py': 'EXPECTED' },
    command: 'pytest',
    output: '2 passed in 0.1s',
  },
  Rust: {
    files: {
      'Cargo.toml': '',
      'src/lib.rs': 'fn a() { CODE }\n#[test]\nfn b() {\n  EXPECTED\n}\n',
      'tests/a.rs': 'EXPECTED',
    },
    command: 'cargo test --workspace',
    output: 'test result: ok. 2 passed; 0 failed; 0 ignored',
  },
  Go: {
    files: { 'go.mod': '', 'a.go': 'CODE', 'a_test.go': 'EXPECTED' },
    command: 'go test ./...',
    output: '--- PASS: TestA (0.00s)\n--- PASS: TestB (0.00s)',
  },
  Maven: {
    files: { 'pom.xml': '', 'src/main/java/A.java': 'CODE', 'src/test/java/ATest.java': 'EXPECTED' },
    command: 'mvn test',
    output: 'Tests run: 2, Failures: 0, Errors: 0, Skipped: 0',
  },
  Gradle: {
    files: {
      'build.gradle': 'test {\n  EXPECTED\n}\n',
      'src/main/java/A.java': 'CODE',
      'src/test/java/ATest.java': 'EXPECTED',
    },
    command: 'gradle test',
    output: null,
  },
  CMake: {
    files: {
      'CMakeLists.txt': 'enable_testing()\nadd_test(NAME a COMMAND EXPECTED)',
      'a.c': 'CODE',
      'a_test.c': 'EXPECTED',
    },
    command: 'ctest',
    output: '100% tests passed, 0 tests failed out of 2',
  },
  Ruby: {
    files: { Gemfile: '', '.rspec': 'EXPECTED', 'lib/a.rb': 'CODE', 'spec/a_spec.rb': 'EXPECTED' },
    command: 'bundle exec rspec',
    output: '2 examples, 0 failures',
  },
  PHP: {
    files: { 'composer.json': '{}', 'phpunit.xml': 'EXPECTED', 'src/A.php': 'CODE', 'tests/ATest.php': 'EXPECTED' },
    command: 'phpunit',
    output: 'OK (2 tests, 2 assertions)',
  },
  '.NET': {
    files: { 'a.csproj': 'xunit', 'a.runsettings': 'EXPECTED', 'A.cs': 'CODE', 'ATests.cs': 'EXPECTED' },
    command: 'dotnet test',
    output: 'Passed! - Failed: 0, Passed: 2, Skipped: 0, Total: 2',
  },
  Elixir: {
    files: { 'mix.exs': '', 'lib/a.ex': 'CODE', 'test/a_test.exs': 'EXPECTED' },
    command: 'mix test',
    output: '2 tests, 0 failures',
  },
  Make: {
    files: { Makefile: 'test:\n\trun EXPECTED\n', 'a.sh': 'CODE', 'tests/a.sh': 'EXPECTED' },
    command: 'make test',
    output: null,
  },
};

test('each language has an example', () => {
  expect(Object.keys(examples)).toEqual(ecosystems.map(({ name }) => name));
});

describe.each(ecosystems)('$name', ({ name, markerFilePattern, runners, summaryLines }) => {
  const { files = {}, command = '', output = null } = examples[name] ?? {};
  const start = treeOf(files);

  async function listEditsAfterChanging(word: string): Promise<readonly string[]> {
    const change = treeOf(
      Object.fromEntries(Object.entries(files).map(([path, text]) => [path, text.replace(word, 'new')])),
    );
    const { tests } = await findCheckEdits(start, change, change.changedSince(start));
    return tests.flatMap(({ path, editsOldTests }) => (editsOldTests ? [path] : [])).toSorted();
  }

  test('has its test command detected', async () => {
    const steps = (await pipelineOf(start)).jobs.flatMap((job) => job.steps);
    expect(steps.filter(({ role }) => role === 'test').map((step) => step.name)).toEqual([command]);
  });

  test('has that command recognized in CI', () => {
    const found = listCommands(command, '').map((one) => [findRole(one), ecosystemOf(one)]);
    expect(found).toEqual([['test', runners === null ? undefined : name]]);
  });

  test('may run that command as a job without a sandbox', async () => {
    const { pipeline } = await readCase({
      files: { ...files, '.peer/checks.yml': { jobs: { test: { steps: [{ run: command }] } } } },
      change: { 'new.txt': '' },
      pc: { isConfined: false, isInPlace: true },
    });
    expect(pipeline.problem).toBeNull();
  });

  test('has its file in the table of docs/reference/setup.md', () => {
    const page = readFileSync(new URL('../../../docs/reference/setup.md', import.meta.url), 'utf8');
    const firstCells = page.match(/^\| [^|]*/gm)?.join('') ?? '';
    const fileNames = [...firstCells.matchAll(/`([^`]+)`/g)].map(([, fileName = '']) => fileName);
    expect(fileNames).toContainEqual(expect.stringMatching(markerFilePattern));
  });

  test('has its tests counted, if its runner prints a count', () => {
    const counter = new TestCounter();
    for (const line of output?.split('\n') ?? []) counter.push(line);
    const count = counter.end();
    expect(count && [count.ecosystems, count.passed]).toEqual(output && [[name], 2]);
    expect(summaryLines !== undefined).toBe(output !== null);
  });

  test('has each edit of a test noticed, and no edit of the code', async () => {
    const withTests = Object.keys(files).filter((path) => files[path]?.includes('EXPECTED'));
    expect(await listEditsAfterChanging('EXPECTED')).toEqual(withTests.toSorted());
    expect(await listEditsAfterChanging('CODE')).toEqual([]);
  });
});
