import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createTempFolder } from '../../../src/base/files/temp-folder.ts';
import { findLostBaseFile, findLostFile, type RepairKind } from '../../../src/forge/git/lost-change.ts';
import { readRepairDiffs } from '../../../src/forge/git/repair-diffs.ts';
import type { CommitId } from '../../../src/protocol/values/ids.ts';
import { commitFiles, git, makeBareRepository } from '../../support/git/repository.ts';

type Files = Readonly<Record<string, string | null>>;

const header = ['one', 'two', 'three', 'four'].map((name) => `import { ${name} } from './${name}.js';\n`).join('');
const text = (body: string, top = ''): string => `${top}${header}${body}\n`;
const cart = (body: string): Files => ({ 'cart.js': text(body) });
/** With a second hunk, so that the file differs from main even if the first one is lost. */
const strict = (body: string): Files => ({ 'cart.js': text(body, '"use strict";\n') });

const old = 'if (total < limit) sum(total);';
const floor = 'floor(sum(total), "zero");';
const taxed = `${old}\ntax();`;
const fixed = `${old}\n${floor}`;
const renamed = (body: string): Files => ({ 'cart.js': null, 'basket.js': text(body) });

/** `repair` is what the repaired head changes on the new main. */
async function compare(
  kind: RepairKind,
  change: Files,
  onMain: Files,
  repair: Files,
  find: typeof findLostBaseFile = findLostFile,
): Promise<string | null> {
  await using folder = await createTempFolder('lost-', tmpdir());
  const gitDir = makeBareRepository(join(folder.path, 'origin.git'), cart(old) as Record<string, string>);
  const revise = (files: Files) => ({
    mergeBase: git(gitDir, 'rev-parse', 'main') as CommitId,
    head: commitFiles(gitDir, 'work', files, ['main']) as CommitId,
  });
  const before = revise(change);
  commitFiles(gitDir, 'main', onMain);
  return find(await readRepairDiffs(before, revise(repair), { gitDir }), kind);
}

test.each<[string, Files, Files, Files]>([
  ['both sides are kept', cart(fixed), cart(taxed), cart(`${taxed}\n${floor}`)],
  ['main has the same change', cart(fixed), cart(`${taxed}\n${floor}`), {}],
  ['main has the same change in another style', cart(fixed), cart(`${old}\n  floor( sum(total), 'zero' )`), {}],
  ['main has the same removal', cart(''), cart('tax();'), {}],
  ['the lines are wrapped', cart(fixed), cart(taxed), cart(`${taxed}\nfloor(\nsum(total),\n"zero",\n);`)],
  [
    'main has renamed the file',
    cart(fixed),
    renamed(taxed),
    { 'basket.js': text(`${taxed}\nfloor(\nsum(total), "zero");`) },
  ],
  ['the lines have moved to another file', cart(fixed), cart(taxed), { 'floor.js': floor }],
  ['main has renamed a function', cart(fixed), cart(old.replace('sum', 'add')), cart(fixed.replaceAll('sum', 'add'))],
  ['only half of a hunk is gone', cart(`${fixed}\nlog();`), cart(taxed), cart(`${taxed}\n${floor}`)],
  [
    'only documents and lock files are gone',
    { ...cart(fixed), 'a.md': 'a', CHANGES: 'b', 'package-lock.json': 'c' },
    {},
    cart(fixed),
  ],
  ['the only document is reworded', { 'a.md': 'a' }, { 'a.md': 'b' }, { 'a.md': 'c' }],
  ['only a blank line is gone', cart(`${old}\n`), cart(taxed), {}],
  ['a picture is generated again', { 'a.png': '\0a' }, { 'a.png': '\0b' }, { 'a.png': '\0c' }],
])('nothing is lost if %s', async (_, change, onMain, repair) => {
  expect(await compare('conflict', change, onMain, repair)).toBeNull();
});

test.each<[string, Files, Files, Files, string?]>([
  ['the deletion of a line that main has edited', cart(''), cart(old.replace('sum', 'add')), {}],
  ['one of two equal fixes', { ...cart(fixed), 'twin.js': floor }, cart(taxed), { 'twin.js': floor }],
  ['a document that is the whole change', { 'a.md': 'a', CHANGES: 'b' }, { 'a.md': 'c' }, { CHANGES: 'b' }, 'a.md'],
  ['a whole file', cart(fixed), cart(taxed), {}],
  ['one of two hunks', strict(fixed), cart(taxed), strict(taxed)],
  ['an operator', strict(old.replace('<', '<=')), cart(taxed), strict(taxed)],
  ['a removal', strict(''), cart(taxed), strict(taxed)],
  ['the deletion of a file', { 'cart.js': null }, cart(taxed), {}],
  ['a rename', renamed(old), cart(taxed), {}, 'basket.js'],
  ['a change of a renamed file', cart(fixed), renamed(taxed), {}],
  ['a block whose brackets main has too', cart(`${old}\nfloor({\n});`), cart(`${old}\ntax({\n});`), {}],
  ['a line that main has only in another file', cart(fixed), { 'other.js': floor }, {}],
  ['a picture', { 'a.png': '\0a' }, { 'a.png': '\0b' }, {}, 'a.png'],
  [
    'a file after a patch',
    { 'a.diff': 'diff --git a b\n@@ x\n', 'ü "b".js': floor },
    {},
    { 'a.diff': 'diff --git a b\n@@ x\n' },
    'ü "b".js',
  ],
])('a repair loses %s', async (_, change, onMain, repair, path = 'cart.js') => {
  expect(await compare('conflict', change, onMain, repair)).toBe(path);
});

test('a repair of CI may rewrite the change, but not revert a file', async () => {
  expect(await compare('checks', cart(fixed), {}, cart(`${old}\nclamp();`))).toBeNull();
  expect(await compare('checks', cart(fixed), {}, { 'other.js': 'a' })).toBe('cart.js');
});

test.each<[string, Files, Files, Files, string | null]>([
  ['keeps both sides', cart(fixed), cart(taxed), cart(`${taxed}\n${floor}`), null],
  ['leaves main’s file alone', cart(fixed), { 'tax.js': 'tax();' }, cart(fixed), null],
  ['moves main’s line', cart(fixed), cart(taxed), { ...cart(fixed), 'tax.js': 'tax();' }, null],
  [
    'adapts main’s line to a rename',
    cart(old.replace('sum', 'add')),
    cart(`${old}\ntax(sum(total));`),
    cart(`${old}\ntax(sum(total));`.replaceAll('sum', 'add')),
    null,
  ],
  [
    'rewrites a lock file',
    { ...cart(fixed), 'yarn.lock': 'a' },
    { 'yarn.lock': 'b' },
    { ...cart(fixed), 'yarn.lock': 'a' },
    null,
  ],
  ['takes its own side', cart(fixed), cart(taxed), cart(fixed), 'cart.js'],
  ['drops one of main’s hunks', cart(fixed), strict(taxed), strict(fixed), 'cart.js'],
  ['deletes a new file of main', cart(fixed), { 'tax.js': 'tax();' }, { ...cart(fixed), 'tax.js': null }, 'tax.js'],
])('what the base branch loses in a repair that %s', async (_, change, onMain, repair, path) => {
  expect(await compare('conflict', change, onMain, repair, findLostBaseFile)).toBe(path);
});
