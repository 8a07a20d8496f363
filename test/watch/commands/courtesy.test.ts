import { expect, test } from 'vitest';
import { isNonActionable } from '../../../src/watch/commands/syntax/courtesy.ts';

test.each([
  'LGTMです。ありがとうございます！',
  'ご対応ありがとうございました',
  'いいですね',
  '確認しました。問題ないです。',
  '良いと思います',
  'ＬＧＴＭ',
])('%s asks for nothing', (text) => expect(isNonActionable(text)).toBe(true));

test.each([
  '？',
  '大丈夫ですか',
  'ありがとう。テストも追加してください',
  '修正',
  '良くないです',
  'ここは定数がいいと思います',
])('%s is a request', (text) => expect(isNonActionable(text)).toBe(false));

test('agreement in a reply asks for the suggested change', () => {
  expect(isNonActionable('了解です', true)).toBe(false);
});
