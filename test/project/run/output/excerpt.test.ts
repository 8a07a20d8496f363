import { expect, test } from 'vitest';
import { withoutOldFailures } from '../../../../src/project/failure-lines.ts';
import { toFailureReport } from '../../../../src/project/judge/failures.ts';
import type { CommandFailure } from '../../../../src/project/results.ts';
import { OutputReader } from '../../../../src/project/run/output/output-reader.ts';

function read(lines: readonly string[]) {
  const reader = new OutputReader(['/code/shop'], () => {});
  for (const line of lines) reader.push(line);
  return reader.end();
}

const many = (text: string): string[] => Array.from({ length: 400 }, (_, index) => `${text} ${index}`);
const failure = (name: string): string[] => [`  ● Cart › ${name}`, '', '    Expected: 200', '    Received: 401', ''];
const coverage = many('src/cart.js | 100 | 100 | 100 |');
const total = 'Tests: 2 failed, 400 passed, 402 total';

test.each([
  ['passed tests', many('    \x1b[32m✓\x1b[39m answers with an error: status')],
  ['a table of coverage', coverage],
])('an excerpt keeps the assertions before %s', (_, noise) => {
  const failures = [...failure('adds'), ...failure('removes')];
  const { excerpt } = read([...noise, 'FAIL cart.test.js', ...failures, ...noise, total]);
  expect(excerpt).toContain(failures.join('\n'));
  expect(excerpt).not.toContain('✓');
  expect(excerpt.endsWith(total)).toBe(true);
});

test('a passed test is not a failure, whatever its name', () => {
  expect(read(['✓ prints error: no cart', '✔ sets the status FAILED']).summary.failureLines.size).toBe(0);
});

test('an excerpt has a repeated line or failure once', () => {
  expect(read(['Retrying', 'Retrying', 'Retrying', 'Gave up']).excerpt).toBe('Retrying (3 times)\nGave up');
  const suites = ['a', 'b', 'c'].flatMap((name) => [`FAIL ${name}.test.js`, ...failure('starts')]);
  expect(read([...suites, 'FAIL d.test.js', ...coverage]).excerpt.match(/Received/g)).toHaveLength(1);
});

test('an excerpt of many failures has the first and the last, in 8 KB', () => {
  const { excerpt } = read(many('case').flatMap(failure));
  expect(excerpt).toMatch(/case 0\n.*\n…\n.*case 399\n/s);
  expect(excerpt.length).toBeLessThanOrEqual(8 * 1024);
});

test("an error in TAP's YAML block has its message", () => {
  const lines = ['not ok 2 - data', '  ---', '  error: |-', "    Cannot find module './data'", '    Require stack:'];
  expect(read(lines).summary.errors).toEqual(["error: Cannot find module './data'"]);
});

test('short output stays as it is', () => {
  const lines = ['FAIL cart.test.js', ...failure('adds'), '', total];
  expect(read(lines).excerpt).toBe(lines.join('\n'));
});

function failureOf(lines: readonly string[]): CommandFailure {
  const { excerpt: tail, summary } = read(lines);
  const ending = { exitDescription: 'failed', exitCode: 1, obstacle: null, missingRoute: null };
  return { stage: 'build', command: 'npm run build', tail, summary, ...ending };
}

test('a report has the first error of a build, and has it once', () => {
  const error = "Error: Cannot find module 'shared'";
  expect(toFailureReport(failureOf([error, ...many('skipping the page with the number')]), '').output).toContain(error);
  expect(toFailureReport(failureOf([error, 'done']), '').output).toBe(`${error}\ndone`);
});

test('old failures are left out with their details, and new ones keep theirs', () => {
  const [old, added] = [failure('was red'), failure('is new')];
  const failed = failureOf([...old, ...added, ...failure('was red too'), total]);
  expect(withoutOldFailures(failed, `\n  ${failed.tail}`, ['● Cart › is new'])).toBe(
    [...added, total].join('\n').trim(),
  );
});
