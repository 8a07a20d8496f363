/** A row for each test runner: how a project for it is written, and what it prints. `real-runners.test.ts` checks both. */
import type { Texts } from '../../support.ts';
import type { Mode } from './kinds.ts';

export interface Source {
  readonly functions: readonly { readonly name: string; readonly value: number | 'exit' }[];
  readonly lists: readonly { readonly name: string; readonly length: number }[];
}

export interface TestFile {
  readonly name: string;
  /** The rendered tests. */
  readonly tests: readonly string[];
  /** The list from which it generates tests. */
  readonly list: string | null;
  readonly failsToLoad: boolean;
}

export interface EndedTest {
  readonly name: string;
  /** The mode, unless the test has run as usual. */
  readonly result: 'passed' | 'failed' | Exclude<Mode, 'plain' | 'focused'>;
}

export interface EndedFile {
  readonly path: string;
  readonly tests: readonly EndedTest[];
  readonly problem?: 'fails to load' | 'exits';
}

export interface Runner {
  readonly name: string;
  readonly command: string;
  /** A shell command that succeeds if the real runner is installed. */
  readonly probe: string;
  readonly canNarrow?: true;
  /** Set if a call of a missing function keeps all tests from running: the compiler's error. */
  readonly compileError?: string;
  /** Set if the peer builds the tests first, so that no pipe hides an error in them. */
  readonly isBuiltFirst?: true;
  /** Set if the model knows what happens after `exit(0)`. */
  readonly canExit?: true;
  /** Set if its files only register tests, so that none of them is a test's source. */
  readonly registersTests?: true;
  /** The runner reports such a test as passed, or not at all. */
  readonly uncountedModes?: readonly Mode[];
  readonly toPath: (name: string) => string;
  readonly writeSource: (source: Source) => Texts;
  /** A test has the name of the function that it calls. */
  readonly writeTest: Partial<Record<Mode, (name: string, expects: number) => string>>;
  readonly writeFile: (file: TestFile) => string;
  readonly print: (files: readonly EndedFile[]) => readonly string[];
}

const lines = (...parts: readonly (string | false | null | readonly string[])[]): string =>
  `${parts.flatMap((part) => part || []).join('\n')}\n`;

const upTo = (length: number): readonly number[] => Array.from({ length }, (_, at) => at);

const having = (files: readonly EndedFile[], ...results: readonly EndedTest['result'][]) =>
  files.flatMap(({ path, tests }) =>
    tests.filter(({ result }) => results.includes(result)).map(({ name }) => ({ path, name })),
  );
const count = (files: readonly EndedFile[], ...results: readonly EndedTest['result'][]): number =>
  having(files, ...results).length;
const unloaded = (files: readonly EndedFile[]) => files.filter(({ problem }) => problem === 'fails to load');
const exits = (files: readonly EndedFile[]): boolean => files.some(({ problem }) => problem === 'exits');

/** As in `1 failed, 2 passed`. */
const listCounts = (counts: Readonly<Record<string, number>>, separator = ', '): string =>
  Object.entries(counts)
    .flatMap(([word, number]) => (number === 0 ? [] : `${number} ${word}`))
    .join(separator);

function countFiles(files: readonly EndedFile[]) {
  const failed = files.filter((file) => file.problem !== undefined || count([file], 'failed') > 0).length;
  return { failed, passed: files.length - failed };
}

const jsTest = (call: string) => (name: string, expects: number) =>
  `${call}('${name}', () => assert.equal(shop.${name}(), ${expects}));`;

const jsTests = {
  plain: jsTest('test'),
  skipped: jsTest('test.skip'),
  focused: jsTest('test.only'),
  inSkippedGroup: (name: string, expects: number) =>
    `describe.skip('group', () => { ${jsTest('test')(name, expects)} });`,
};

const javascript = (imports: string | null, more: Texts = {}) =>
  ({
    canNarrow: true,
    toPath: (name) => `test/${name}.test.js`,
    writeSource: ({ functions, lists }) => ({
      ...more,
      'shop.js': lines(
        functions.map(({ name, value }) => `exports.${name} = () => ${value === 'exit' ? 'process.exit(0)' : value};`),
        lists.map(({ name, length }) => `exports.${name} = [${upTo(length)}];`),
      ),
    }),
    writeFile: ({ tests, list, failsToLoad }) =>
      lines(
        imports,
        "const assert = require('node:assert'), shop = require('../shop.js');",
        failsToLoad && 'shop.missing();',
        tests,
        list && `for (const format of shop.${list}) test('writes ' + format, () => {});`,
      ),
  }) satisfies Partial<Runner>;

export const nodeTest: Runner = {
  ...javascript("const { describe, test } = require('node:test');"),
  name: 'node --test',
  command: "node --test --test-skip-pattern=gpu 'test/*.test.js'",
  probe: 'true',
  canExit: true,
  uncountedModes: ['deselected'],
  writeTest: {
    ...jsTests,
    expectedToFail: jsTest('test.todo'),
    deselected: (name, expects) => jsTest('test')(name, expects).replace("',", " gpu',"),
  },
  print(files) {
    const isSilent = ({ problem, tests }: EndedFile) =>
      problem === 'exits' || (problem === undefined && tests.every(({ result }) => result === 'deselected'));
    const silent = files.filter(isSilent);
    const [passed, failed] = [count(files, 'passed') + silent.length, count(files, 'failed') + unloaded(files).length];
    const failures = [...having(files, 'failed').map(({ name }) => name), ...unloaded(files).map(({ path }) => path)];
    return [
      ...silent.map(({ path }) => `✔ ${path} (1ms)`),
      ...having(files, 'skipped', 'inSkippedGroup').map(({ name }) => `﹣ ${name} (1ms) # SKIP`),
      ...having(files, 'expectedToFail').map(({ name }) => `⚠ ${name} (1ms) # TODO`),
      ...failures.map((name) => `✖ ${name} (1ms)`),
      `ℹ tests ${passed + failed + count(files, 'skipped', 'expectedToFail')}`,
      `ℹ pass ${passed}`,
      `ℹ fail ${failed}`,
      `ℹ skipped ${count(files, 'skipped')}`,
      `ℹ todo ${count(files, 'expectedToFail')}`,
    ];
  },
};

const vitest: Runner = {
  ...javascript(null),
  name: 'Vitest',
  command: "vitest run --globals --exclude 'e2e/**'",
  probe: 'vitest --version',
  writeTest: { ...jsTests, expectedToFail: jsTest('test.fails') },
  print(files) {
    const counts = {
      failed: count(files, 'failed'),
      passed: count(files, 'passed'),
      'expected fail': count(files, 'expectedToFail'),
      skipped: count(files, 'skipped', 'inSkippedGroup'),
    };
    const total = files.flatMap(({ tests }) => tests).length;
    return [
      ...unloaded(files).map(({ path }) => `FAIL ${path} [ ${path} ]`),
      ...having(files, 'failed').map(({ path, name }) => `FAIL ${path} > ${name}`),
      `Test Files ${listCounts(countFiles(files), ' | ')} (${files.length})`,
      total === 0 ? 'Tests no tests' : `Tests ${listCounts(counts, ' | ')} (${total})`,
    ];
  },
};

const jest: Runner = {
  ...javascript(null, { 'jest.config.json': '{"testPathIgnorePatterns": ["<rootDir>/e2e/"], "transform": {}}' }),
  name: 'Jest',
  command: 'jest --runInBand',
  probe: 'jest --version',
  uncountedModes: ['expectedToFail'],
  writeTest: { ...jsTests, expectedToFail: jsTest('test.failing') },
  print(files) {
    const counts = {
      failed: count(files, 'failed'),
      skipped: count(files, 'skipped', 'inSkippedGroup'),
      passed: count(files, 'passed', 'expectedToFail'),
      total: files.flatMap(({ tests }) => tests).length,
    };
    return [
      ...unloaded(files).flatMap(({ path }) => [`FAIL ${path}`, '● Test suite failed to run']),
      ...files.flatMap((file) => {
        const failures = having([file], 'failed').map(({ name }) => `● ${name}`);
        return failures.length === 0 ? [] : [`FAIL ${file.path}`, ...failures];
      }),
      `Test Suites: ${listCounts({ ...countFiles(files), total: files.length })}`,
      `Tests: ${listCounts(counts) || '0 total'}`,
    ];
  },
};

const python = {
  canExit: true,
  toPath: (name) => `tests/${name}_test.py`,
  writeSource: ({ functions, lists }) => ({
    'shop.py': lines(
      'import os',
      functions.map(({ name, value }) => `def ${name}(): return ${value === 'exit' ? 'os._exit(0)' : value}`),
      lists.map(({ name, length }) => `${name} = range(${length})`),
    ),
  }),
} satisfies Partial<Runner>;

const pytestTest = (mark: string) => (name: string, expects: number) =>
  `${mark && `@pytest.mark.${mark}\n`}def test_${name}(): assert shop.${name}() == ${expects}`;

const pytest: Runner = {
  ...python,
  name: 'pytest',
  command: 'python3 -m pytest tests -m "not gpu" --disable-warnings',
  probe: 'python3 -m pytest --version',
  canNarrow: true,
  writeTest: {
    plain: pytestTest(''),
    skipped: pytestTest('skip'),
    deselected: pytestTest('gpu'),
    expectedToFail: pytestTest('xfail'),
  },
  writeFile: ({ tests, list, failsToLoad }) =>
    lines(
      'import pytest, shop',
      failsToLoad && 'shop.missing()',
      tests,
      list && `@pytest.mark.parametrize("format", shop.${list})\ndef test_writes(format): pass`,
    ),
  print(files) {
    const [broken] = unloaded(files);
    if (broken)
      return [
        `___ ERROR collecting ${broken.path} ___`,
        `ERROR ${broken.path} - AttributeError`,
        '=== 1 error in 0.01s ===',
      ];
    if (exits(files)) return [];
    const counts = {
      failed: count(files, 'failed'),
      passed: count(files, 'passed'),
      skipped: count(files, 'skipped'),
      deselected: count(files, 'deselected'),
      xfailed: count(files, 'expectedToFail'),
    };
    return [
      ...having(files, 'failed').map(({ path, name }) => `FAILED ${path}::test_${name} - assert 0 == 1`),
      `=== ${listCounts(counts) || 'no tests ran'} in 0.01s ===`,
    ];
  },
};

const unittestTest = (decorator: string) => (name: string, expects: number) =>
  `${decorator && `    @unittest.${decorator}\n`}    def test_${name}(self): self.assertEqual(shop.${name}(), ${expects})`;

const unittestMarks = {
  passed: '.',
  failed: 'F',
  skipped: 's',
  inSkippedGroup: 'ss',
  expectedToFail: 'x',
  deselected: '',
};

const unittest: Runner = {
  ...python,
  name: 'unittest',
  command: "python3 -m unittest discover -s tests -p '*_test.py'",
  probe: 'python3 --version',
  writeTest: {
    plain: unittestTest(''),
    skipped: unittestTest('skip("")'),
    expectedToFail: unittestTest('expectedFailure'),
    inSkippedGroup: (name) =>
      `    def test_${name}(self):\n        for row in "ab":\n            with self.subTest(row): self.skipTest("")`,
  },
  writeFile: ({ tests, list, failsToLoad }) =>
    lines(
      'import unittest, shop',
      failsToLoad && 'shop.missing()',
      'class Shop(unittest.TestCase):\n    pass',
      tests,
      list && `for format in shop.${list}: setattr(Shop, f"test_writes_{format}", lambda self: None)`,
    ),
  print(files) {
    if (exits(files)) return [];
    const tests = files.flatMap((file) => file.tests);
    const counts = {
      failures: count(files, 'failed'),
      errors: unloaded(files).length,
      skipped: count(files, 'skipped') + 2 * count(files, 'inSkippedGroup'),
      'expected failures': count(files, 'expectedToFail'),
    };
    const details = Object.entries(counts).flatMap(([word, number]) => (number === 0 ? [] : `${word}=${number}`));
    return [
      tests.map(({ result }) => unittestMarks[result]).join('') + 'E'.repeat(counts.errors),
      ...unloaded(files).map(({ path }) => `ERROR: ${path} (unittest.loader._FailedTest)`),
      ...having(files, 'failed').map(({ name }) => `FAIL: test_${name} (Shop.test_${name})`),
      `Ran ${tests.length + counts.errors} tests in 0.001s`,
      `${counts.failures + counts.errors > 0 ? 'FAILED' : 'OK'}${details.length > 0 ? ` (${details.join(', ')})` : ''}`,
    ];
  },
};

const goTest = (start: string) => (name: string, expects: number) =>
  `func Test_${name}(t *testing.T) { ${start}if ${name}() != ${expects} { t.Error("wrong") } }`;

const go: Runner = {
  name: 'Go',
  command: 'go test -json -vet=off -skip gpu .',
  // Go has this option from 1.20 on.
  probe: 'go help testflag | grep -q -e -skip',
  compileError: './a_test.go:3:1: undefined: missing\nFAIL shop [build failed]',
  uncountedModes: ['deselected'],
  toPath: (name) => `${name}_test.go`,
  writeSource: ({ functions, lists }) => ({
    'go.mod': 'module shop\n\ngo 1.19\n',
    'shop.go': lines(
      'package shop',
      functions.map(({ name, value }) => `func ${name}() int { return ${value} }`),
      lists.map(({ name, length }) => `var ${name} = [${length}]int{}`),
    ),
  }),
  writeTest: {
    plain: goTest(''),
    skipped: goTest('t.Skip(); '),
    deselected: (name, expects) => goTest('')(name, expects).replace('(t ', '_gpu(t '),
    inSkippedGroup: (name) =>
      `func Test_${name}(t *testing.T) { for range "ab" { t.Run("row", func(t *testing.T) { t.Skip(); ${name}() }) } }`,
  },
  writeFile: ({ tests, list, failsToLoad }) =>
    lines(
      'package shop\nimport "testing"',
      failsToLoad && 'var _ = missing()',
      tests,
      list && `func Test_${list}(t *testing.T) { for range ${list} { t.Run("writes", func(*testing.T) {}) } }`,
    ),
  print(files) {
    const event = (Action: string, Test?: string, Output?: string) =>
      JSON.stringify({ Action, Package: 'shop', Test, Output });
    return [
      ...having(files, 'passed').map(({ name }) => event('pass', name)),
      ...having(files, 'skipped').map(({ name }) => event('skip', name)),
      ...having(files, 'inSkippedGroup').flatMap(({ name }) => [
        event('skip', `${name}/a`),
        event('skip', `${name}/b`),
        event('pass', name),
      ]),
      ...having(files, 'failed').flatMap(({ name }) => [
        event('output', name, `--- FAIL: ${name} (0.00s)\n`),
        event('fail', name),
      ]),
      event(count(files, 'failed') > 0 ? 'fail' : 'pass'),
    ];
  },
};

const rustTest =
  (attribute: string, suffix = '') =>
  (name: string, expects: number) =>
    `#[test] ${attribute} fn ${name}${suffix}() { assert_eq!(shop::${name}(), ${expects}); }`;

const cargo: Runner = {
  name: 'Cargo',
  command: 'cargo test --no-fail-fast -- --skip gpu',
  probe: 'cargo --version',
  isBuiltFirst: true,
  compileError:
    'error[E0425]: cannot find function `missing`\n--> tests/a.rs:1:1\nerror: could not compile `shop` (test "a") due to 1 previous error',
  canExit: true,
  toPath: (name) => `tests/${name}.rs`,
  writeSource: ({ functions, lists }) => ({
    'Cargo.toml':
      '[package]\nname = "shop"\nversion = "1.0.0"\nedition = "2021"\n[lib]\ntest = false\ndoctest = false\n[profile.dev]\ndebug = false\n',
    'src/lib.rs': lines(
      functions.map(
        ({ name, value }) => `pub fn ${name}() -> i32 { ${value === 'exit' ? 'std::process::exit(0)' : value} }`,
      ),
      lists.map(
        ({ name, length }) =>
          `#[macro_export] macro_rules! ${name} { () => { ${upTo(length)
            .map((at) => `#[test] fn writes_${at}() {}`)
            .join(' ')} } }`,
      ),
    ),
  }),
  writeTest: { plain: rustTest(''), skipped: rustTest('#[ignore]'), deselected: rustTest('', '_gpu') },
  writeFile: ({ tests, list, failsToLoad }) =>
    lines(failsToLoad && 'use shop::missing;', tests, list && `shop::${list}!();`),
  print(files) {
    const printFile = (file: EndedFile) => {
      const [passed, failed, ignored, filtered] = (['passed', 'failed', 'skipped', 'deselected'] as const).map((one) =>
        count([file], one),
      );
      return [
        ...having([file], 'failed').map(({ name }) => `test ${name} ... FAILED`),
        `test result: ${failed ? 'FAILED' : 'ok'}. ${passed} passed; ${failed} failed; ${ignored} ignored; 0 measured; ${filtered} filtered out; finished in 0.00s`,
      ];
    };
    const ended = files.filter(({ problem }) => problem === undefined);
    const { failed } = countFiles(ended);
    return [
      'Finished `test` profile [unoptimized] target(s) in 0.10s',
      ...ended.flatMap(printFile),
      ...(failed > 0 ? [`error: ${failed} target${failed > 1 ? 's' : ''} failed:`] : []),
    ];
  },
};

const debianRepository = '/usr/share/maven-repo';
const plugin = (name: string, version: string): string =>
  `<plugin><artifactId>maven-${name}-plugin</artifactId><version>${version}</version></plugin>`;
const javaTest = (annotation: string) => (name: string, expects: number) =>
  `@Test ${annotation} public void ${name}() { Assert.assertEquals(${expects}, Shop.${name}()); }`;

const maven: Runner = {
  name: 'Maven',
  // Under its usual name, the file would add an install to each checkout, and double the time.
  command: 'mvn --batch-mode --lax-checksums --settings mirror.xml -f shop.xml test',
  probe: `mvn --version && test -d ${debianRepository}/org/apache/maven/plugins/maven-surefire-plugin/2.22.3`,
  compileError: '[ERROR] src/test/java/aTest.java:[3,1] cannot find symbol\n[INFO] BUILD FAILURE',
  toPath: (name) => `src/test/java/${name}Test.java`,
  writeSource: ({ functions, lists }) => ({
    '.mvn/jvm.config': '-XX:TieredStopAtLevel=1 -XX:+UseSerialGC',
    'mirror.xml': `<settings><localRepository>\${env.HOME}/.m2/repository</localRepository>
      <mirrors><mirror><id>debian</id><mirrorOf>*</mirrorOf><url>file://${debianRepository}</url></mirror></mirrors></settings>`,
    'shop.xml': `<project><modelVersion>4.0.0</modelVersion><groupId>a</groupId><artifactId>shop</artifactId><version>1</version>
      <properties><maven.compiler.source>8</maven.compiler.source><maven.compiler.target>8</maven.compiler.target><forkCount>0</forkCount></properties>
      <dependencies><dependency><groupId>junit</groupId><artifactId>junit</artifactId><version>4.x</version></dependency></dependencies>
      <build><plugins>${plugin('resources', '3.3.0')}${plugin('compiler', '3.10.1')}${plugin('surefire', '2.22.3')}</plugins></build></project>`,
    'src/main/java/Shop.java': lines(
      'class Shop {',
      functions.map(({ name, value }) => `static int ${name}() { return ${value}; }`),
      lists.map(({ name, length }) => `static Object[] ${name} = {${upTo(length)}};`),
      '}',
    ),
  }),
  writeTest: { plain: javaTest(''), skipped: javaTest('@Ignore') },
  writeFile: ({ name, tests, list, failsToLoad }) =>
    lines(
      'import org.junit.*; import org.junit.runner.*; import org.junit.runners.*;',
      `${list ? '@RunWith(Parameterized.class) ' : ''}public class ${name}Test {`,
      failsToLoad && 'static int loaded = Shop.missing();',
      tests,
      list && `@Parameterized.Parameters public static Object[] all() { return Shop.${list}; }`,
      list && '@Parameterized.Parameter public Object format; @Test public void writes() {}',
      '}',
    ),
  print: (files) => [
    ...having(files, 'failed').map(({ name }) => `[ERROR] ${name}(ShopTest) Time elapsed: 0.001 s <<< FAILURE!`),
    `[INFO] Tests run: ${count(files, 'passed', 'failed', 'skipped')}, Failures: ${count(files, 'failed')}, Errors: 0, Skipped: ${count(files, 'skipped')}`,
  ],
};

const cmakeTest = (properties: string) => (name: string, expects: number) =>
  `add_test(NAME ${name} COMMAND test "\${${name}}" = ${expects})${properties && `\nset_tests_properties(${name} PROPERTIES ${properties})`}`;

const ctest: Runner = {
  name: 'ctest',
  command: 'cmake -S . -B out && ctest --test-dir out -LE gpu',
  probe: 'ctest --version',
  isBuiltFirst: true,
  registersTests: true,
  uncountedModes: ['deselected', 'expectedToFail'],
  toPath: (name) => `tests/${name}.cmake`,
  writeSource: ({ functions, lists }) => ({
    'CMakeLists.txt': lines(
      'cmake_minimum_required(VERSION 3.20)\nproject(shop NONE)\nenable_testing()\ninclude(shop.txt)',
      `file(GLOB files tests/*.cmake)\nforeach(file IN LISTS files)\ninclude(\${file})\nendforeach()`,
    ),
    'shop.txt': lines(
      functions.map(({ name, value }) => `set(${name} ${value})`),
      lists.map(({ name, length }) => `set(${name} ${upTo(length).join(' ')})`),
    ),
  }),
  writeTest: {
    plain: cmakeTest(''),
    skipped: cmakeTest('DISABLED ON'),
    deselected: cmakeTest('LABELS gpu'),
    expectedToFail: cmakeTest('WILL_FAIL ON'),
  },
  writeFile: ({ tests, list, failsToLoad }) =>
    lines(
      failsToLoad && 'missing()',
      tests,
      list && `foreach(format IN LISTS ${list})\nadd_test(NAME ${list}_\${format} COMMAND true)\nendforeach()`,
    ),
  print(files) {
    if (unloaded(files).length > 0)
      return ['CMake Error at tests/a.cmake:1 (missing):', '-- Configuring incomplete, errors occurred!'];
    const failed = count(files, 'failed');
    return [
      `${failed > 0 ? `50% tests passed, ${failed} tests failed` : '100% tests passed'} out of ${count(files, 'passed', 'failed', 'expectedToFail')}`,
      ...having(files, 'skipped').map(({ name }) => `1 - ${name} (Disabled)`),
      ...having(files, 'failed').map(({ name }) => `1 - ${name} (Failed)`),
    ];
  },
};

export const runners: readonly Runner[] = [pytest, unittest, vitest, jest, nodeTest, go, cargo, maven, ctest];
