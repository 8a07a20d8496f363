import stringWidth from 'string-width';
import { expect, it } from 'vitest';
import { widthOf } from '../../src/base/text/width.ts';

it.each([
  ...['plain', 'Ärger – café…', 'e\u0301', 'Привет', 'مرحبا', 'हिन्दी की', 'สวัสดี', '漢字かな', 'ｶﾞｷﾞ', 'ＡＢ'],
  ...[
    '한글',
    '\u1112\u1161\u11ab',
    '🙂',
    '👍🏽',
    '👩‍👩‍👧',
    '🇩🇪',
    '❤️',
    '❤',
    '❤\u200d🔥',
    '1️⃣',
    '✓ ✗ ©',
    'a\u200bb',
    'a\tb',
  ],
])('measures %j as string-width does', (text) => {
  expect(widthOf(text)).toBe(stringWidth(text));
});
