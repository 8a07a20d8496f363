import { expect, test, vi } from 'vitest';
import { findFocusedFiles } from '../../../src/project/read/focused-tests.ts';
import { type Texts, treeOf } from '../support.ts';

const find = (before: Texts, after: Texts) =>
  findFocusedFiles(treeOf(before), treeOf(after), treeOf(after).changedSince(treeOf(before)));

test.each([
  [true, 'a.test.js', "// It's new.\r\nit.only(name, adds);"],
  [true, 'a.test.ts', "describe.only.each([1])('adds', () => {});"],
  [true, 'a.test.js', "require('node:test').only('adds', async () => {});"],
  [true, 'a.test.js', "test('adds', { only: true }, () => {});"],
  [true, 'a.spec.js', "fit('adds', function () {});"],
  [true, 'spec/a_spec.rb', "it 'adds up', :focus do"],
  [false, 'a.test.js', "lint('it.only(a)', `\ntest.only(b)`); /* it.only */ // it.only"],
  [false, 'a.test.js', "query.only('id', 'name'); fit('text', 80);"],
  [false, 'test/fixtures/a.test.js', 'it.only(name, adds);'],
])('it is %s that %s is focused by %j', async (isFocused, path, text) => {
  expect(await find({}, { [path]: text })).toEqual(isFocused ? [path] : []);
});

test('a renamed file has no new focused test', async () => {
  expect(await find({ 'a.test.js': 'it.only(a)' }, { 'b.test.js': 'it.only(a)' })).toEqual([]);
});

test('a change without a mark reads no old text, which would cost a process for each file', async () => {
  const start = treeOf({ 'a.test.js': 'old' });
  const read = vi.spyOn(start, 'read');
  await findFocusedFiles(start, treeOf({ 'a.test.js': 'new' }), ['a.test.js']);
  expect(read).not.toHaveBeenCalled();
});
