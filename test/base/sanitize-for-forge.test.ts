import { expect, test } from 'vitest';
import { secrets } from '../../src/base/secrets/secrets.ts';
import {
  neutralizeForSquash,
  sanitizeCommitText,
  sanitizeForForge,
  sanitizeLineForForge,
} from '../../src/base/text/sanitize-for-forge.ts';

/** `|` stands for the invisible character. */
const marked = (text: string): string => text.replaceAll('\u200B', '|');

test.each([
  ['broken since fixes #45', 'broken since fixes #|45'],
  ['Closes: owner/repo#45, GH-46 and #47', 'Closes: owner/repo#|45, GH-46 and #47'],
  ['fixes https://github.com/o/r/issues/45', 'fixes| https://github.com/o/r/issues/45'],
  ['Reopens #10, closes !11 and o/r!12', 'Reopens #|10, closes !|11 and o/r!12'],
  ['reopened: https://git.example.org/o/r/issues/45', 'reopened|: https://git.example.org/o/r/issues/45'],
  ['thanks @someone and @org/team', 'thanks @|someone and @|org/team'],
  ['x ignores [skip ci]', 'x ignores [|skip ci]'],
  ['[CI Skip] [no ci] [skip actions] [actions skip]', '[|CI Skip] [|no ci] [|skip actions] [|actions skip]'],
  ['***NO_CI***', '***|NO_CI***'],
  ['x\n\nskip-checks:true', 'x\n\nskip-checks|:true'],
  ['Co-authored-by: Eve <e@x.org>\nsigned-off-by : Eve', 'Co-authored-by|: Eve <e@x.org>\nsigned-off-by| : Eve'],
  ['Mesh-Task: 1', 'Mesh-Task|: 1'],
])('%j no longer triggers anything on GitHub, and reads the same', (text, expected) => {
  expect(marked(sanitizeForForge(text))).toBe(expected);
  expect(sanitizeForForge(sanitizeForForge(text))).toBe(sanitizeForForge(text));
});

test.each([
  'fix: close the file',
  'mail ann@example.org',
  'see https://github.com/o/r/issues/45',
  'a[i] skips one',
  'feat(#1): as in #3',
  'fix(#1): round up',
  'Follow-up: the parser',
  'Add #[serde(skip)], [--skip-tests] and rows[skip]',
  'order-by: name',
  'C# 7, issue 45',
  'Change-Id: I0123\nRelease-Notes: none',
])('%j is not changed', (text) => {
  expect(sanitizeForForge(text)).toBe(text);
  expect(sanitizeCommitText(text)).toBe(text);
});

test('code keeps its references, but cannot reopen or close anything on Gitea', () => {
  expect(marked(neutralizeForSquash('Reopens #10, closes !11, see #12'))).toBe('Reopens #|10, closes !|11, see #12');
});

test('a title loses its control characters and stays within its length limit', () => {
  expect(marked(sanitizeLineForForge('thanks @\u001b[31msomeone\n[skip ci]', 100))).toBe('thanks `@someone` (skip ci)');
  expect(sanitizeLineForForge('@a '.repeat(100), 250).length).toBeLessThanOrEqual(250);
});

test.each([
  ['Round up, fixes #45, closes: o/r#4', 'Round up, fixes issue #45, closes: issue o/r#4'],
  ['fixes https://github.com/o/r/issues/45', 'fixes issue https://github.com/o/r/issues/45'],
  ['fix(@acme/ui): bump @types/node', 'fix(@acme/ui): bump `@types/node`'],
  ['Run `npm install @acme/money`, @ann.', 'Run `npm install @acme/money`, `@ann`.'],
  ['Run `npm install\n@acme/money`', 'Run `npm install\n@acme/money`'],
  ['x\n\n```py\n\n@cache\n```', 'x\n\n```py\n\n@cache\n```'],
  ['Use @pytest.mark.slow (@types/node@22.1)', 'Use `@pytest.mark.slow` (`@types/node@22.1`)'],
  ['Pass --filter=@acme/ui to @app.get("/").', 'Pass `--filter=@acme/ui` to `@app.get("/")`.'],
  ['Fix https://a.test/docs for app[bot]@a.test', 'Fix https://a.test/docs for app[bot]@a.test'],
  ["Follow @ann's advice", "Follow `@ann`'s advice"],
  ['x\n\nthanks(@bob): y', 'x\n\n`thanks(@bob)`: y'],
  ['https://e.org,@bob', '`https://e.org,@bob`'],
  ['https://e.org/?q=@bob https://***@e.org', 'https://e.org/?q=@bob https://***@e.org'],
  ['cc-@bob.Thanks', '`cc-@bob.Thanks`'],
  ['- the ` key\n- ask @bob about `x`', '- the ` key\n- ask `@bob` about `x`'],
  ['[@bob](https://e.org)', '[`@bob`](https://e.org)'],
  ['fix\u200Bes #4 in \u001b[31mred', 'fixes issue #4 in red'],
  ['[[skip ci]] ***NO_CI***', '(skip ci) (NO_CI)'],
  ['x\n\nSigned-off-by: Eve\nskip-checks: true', 'x\n\n> Signed-off-by: Eve\n> skip-checks: true'],
])('the commit message %j triggers nothing, and gets no invisible character', (text, expected) => {
  expect(sanitizeCommitText(text)).toBe(expected);
  expect(sanitizeCommitText(expected)).toBe(expected);
});

test('an invisible character hides no secret in a commit message', () => {
  secrets.register('SPLIT_KEY', 'Zq8xLm4PvT9wKd2Rb7Yn');
  expect(sanitizeCommitText('Use Zq8xLm4PvT\u200B9wKd2Rb7Yn here')).toBe('Use *** here');
});
