import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  findReleaseWithNewEntry,
  isChangeLog,
  keepsEntries,
  mergeChangeLog,
} from '../../../src/git/workspace/merging/change-log.ts';

/** In these tests, `|` ends a line. */
const toText = (lines: string): string => lines.replaceAll('|', '\n');
const versionsOf = (ancestor: string, ours: string, theirs: string, save = toText) => ({
  ancestor: save(ancestor),
  ours: save(ours),
  theirs: save(theirs),
});

test('a change log is known by its name', () => {
  const names = [
    'CHANGELOG.md',
    'packages/ui/Changelog.md',
    'CHANGES.rst',
    'NEWS',
    'docs/release-notes.md',
    'CHANGELOG-2.x.md',
    'CHANGELOG.en.md',
    'docs/whatsnew.rst',
  ];
  expect([...names, 'src/changelog.ts', 'changelog.yml', 'README.md', 'exchanges.md'].filter(isChangeLog)).toEqual(
    names,
  );
});

test.each([
  ['at the top', '# L||- o|', '# L||- a|- o|', '# L||- b|- o|', '# L||- a|- b|- o|'],
  ['at the end', '* o||# 1.0|', '* o|* a||# 1.0|', '* o|* b||# 1.0|', '* o|* b|* a||# 1.0|'],
  ['in an empty section', '# U||# 1.0|', '# U||- a||# 1.0|', '# U||- b||# 1.0|', '# U||- b|- a||# 1.0|'],
  ['in a list with blank lines', '- o|', '- a||- o|', '- b||- o|', '- a||- b||- o|'],
  ['that end in the same line', '- o|', '- a|  - x|- o|', '- b|  - x|- o|', '- a|  - x|- b|  - x|- o|'],
  ['with paragraphs', '- o|', '- a||  x|- o|', '- b|- o|', '- a||  x|- b|- o|'],
  ['of which both have one', '- o|', '- a|- s|- o|', '- b|- s|- o|', '- a|- b|- s|- o|'],
  ['that repeat an old one', '# U|# 1.0|- o|', '# U|- o|# 1.0|- o|', '# U|- b|# 1.0|- o|', '# U|- b|- o|# 1.0|- o|'],
  ['without a last line break', '# L|- o', '# L|- o|- a', '# L|- o|- b', '# L|- o|- b|- a'],
])('merges new entries %s, also as Windows saves them', (_, ancestor, ours, theirs, merged) => {
  for (const save of [toText, (lines: string) => `\uFEFF${lines.replaceAll('|', '\r\n')}`])
    expect(mergeChangeLog(versionsOf(ancestor, ours, theirs, save))).toBe(save(merged));
});

test.each([
  ['adds a heading', '# U|## 1.1|- o|- p|'],
  ['adds an underlined heading', '# U|1.1|---|- o|- p|'],
  ['adds a version as a list item', '# U|- **v1.1**|- o|- p|'],
  ['renames a heading', '# 1.1|- o|- p|'],
  ['edits an entry', '# U|- O|- p|'],
  ['continues an entry', '# U|- o|  more|- p|'],
  ['removes an entry', '# U|- p|'],
  ['nests entries below the same new item', '# U|- o|- p|- a|  - x|'],
  ['adds the same entry elsewhere', '# U|- a|- o|- p|'],
])('does not merge if one side %s', (_, side) => {
  const [ancestor, other] = ['# U|- o|- p|', '# U|- o|- p|- a|'];
  expect(mergeChangeLog(versionsOf(ancestor, other, side))).toBeNull();
  expect(mergeChangeLog(versionsOf(ancestor, side, other))).toBeNull();
});

test.each([
  ['keeps it', '# U|- a|# 1.1|- o|', true],
  ['moves it into the release', '# U|# 1.1|- o|- a|', false],
  ['loses it', '# U|# 1.1|- o|', false],
  ['doubles an old one', '# U|- o|- a|# 1.1|- o|', false],
])('judges a merge of a new entry with a release that %s', (_, merged, isKept) => {
  expect(keepsEntries(versionsOf('# U|- o|', '# U|- o|- a|', '# U|# 1.1|- o|'), toText(merged))).toBe(isKept);
});

test('after any series of merges, each entry is there once, between the same old lines', async () => {
  const old = ['# Unreleased\n', '- x\n', '## Fixed\n', '# 1.0\n', '- y\n  more\n'];
  const entry = fc.tuple(fc.nat(old.length - 1), fc.constantFrom('', '  more\n', '  - more\n'));
  const pulls = fc.array(fc.array(entry, { maxLength: 3 }), { maxLength: 8 });
  await fc.assert(
    fc.property(pulls, (places) => {
      const sides = places.map((one, pull) =>
        one.map(([at, rest], index) => ({ at, text: `- e${pull}${index}\n${rest}` })),
      );
      const withEntries = (entries: (typeof sides)[number]): string =>
        old.flatMap((line, index) => [line, ...entries.flatMap(({ at, text }) => (at === index ? text : []))]).join('');
      const ancestor = withEntries([]);
      const merged = sides.reduce(
        (theirs, side) => mergeChangeLog({ ancestor, ours: withEntries(side), theirs }) ?? '',
        ancestor,
      );
      const inOrder = sides.flat().sort((a, b) => merged.indexOf(a.text) - merged.indexOf(b.text));
      expect(merged).toBe(withEntries(inOrder));
    }),
  );
});

test.each([
  ['a release has put its heading above the entries', '## Unreleased|- a|- n', '## Unreleased|## 1.1|- a', '## 1.1'],
  [
    'a release has renamed the heading',
    '## [Unreleased]|- a|- n',
    '## [1.1.0] - 2026-05-01|- a',
    '## [1.1.0] - 2026-05-01',
  ],
  ['the next version has begun above it', '## 1.1|- a|- n', '## 1.2|- b|## 1.1|- a', '## 1.1'],
  ['the headings are underlined', 'Next|----|- a|- n', 'Version 1.1|-----|- a', 'Version 1.1'],
  ['the headings are list items', '- a|- n', '* 1.1.0|- a', '* 1.1.0'],
  ['the upcoming version has a number all along', '## 1.1|- a|- n', '## 1.1|- b|- a', null],
  ['the new heading is not released yet', '## Unreleased|- a|- n', '## 1.1 (unreleased)|- a', null],
  ['new prose mentions a version', '## Unreleased|- a|- n', '## Unreleased|Needs Node 22.1.|- a', null],
  ['the release is further down', '## Unreleased|- a|- n|- b', '## Unreleased|- a|## 1.1|- b', null],
])('a new entry is in a release, or not, if %s', (_, written, base, heading) => {
  const merged = base.replace('- a', '- a|- n');
  for (const lineBreak of ['\n', '\r\n']) {
    const save = (lines: string): string => lines.replaceAll('|', lineBreak);
    expect(findReleaseWithNewEntry({ written: save(written), base: save(base), merged: save(merged) })).toBe(heading);
  }
});

test('a pull request that cuts the release itself adds no late entry', () => {
  const written = toText('## Unreleased|## 1.1|- a');
  expect(findReleaseWithNewEntry({ written, base: toText('## Unreleased|- a'), merged: written })).toBeNull();
});
