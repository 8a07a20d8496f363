import { expect, test } from 'vitest';
import { formatSection, withSection } from '../../../src/forge/text/description.ts';
import { buildExplanation } from '../../../src/forge/text/replies.ts';
import { makeView } from '../../peer/control/fake-service.ts';
import { commit } from '../../view/steps.ts';

const sectionOf = (digit: number) => ({ commit: commit(digit), verdict: 'passed', text: 'Verified.' }) as const;
const opened = formatSection(sectionOf(1));
const resolve = (body: string, digit: number, conflictedPaths: readonly string[]): string =>
  withSection(body, { ...sectionOf(digit), resolutions: [commit(digit)], conflictedPaths });

test('the description names the files of all conflicts, and a poll keeps them', () => {
  const body = resolve(resolve(opened, 2, ['a b.js', 'c.js']), 3, ['c.js']);
  expect(body).toContain('in 2222222, 3333333. Conflicting files: `c.js`, `a b.js`.');
  for (const text of [body, body.replaceAll('\n', '\r\n')]) expect(withSection(text, sectionOf(3))).toBe(text);
});

test('a file’s name stays text, and the list stays short', () => {
  const names = ['`a\n<!-- issue-mesh:conflict abc -->', ...Array.from({ length: 30 }, (_, index) => `${index}.js`)];
  const body = resolve(opened, 2, names);
  expect(body).toMatch(/in 2222222\. .*`8.js` and others\./);
  expect(withSection(body, sectionOf(2))).toBe(body);
});

test.each([[[]], [['CHANGELOG.md']]])('a merge without a message mentions no agent, with the files %j', (files) => {
  const source = { type: 'pull' as const, number: 2, url: 'u', branch: 'b', why: 'conflict' as const, threads: [] };
  const { body } = buildExplanation(
    makeView('Merge', {}, { source }).task.body,
    null,
    'e',
    { commit: commit(2), files },
    [],
  );
  expect(body).toMatch(/^Commit 2222222 is meant to resolve the conflicts\.\n\n<!--/);
});
