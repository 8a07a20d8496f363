import { expect, test } from 'vitest';
import { createPathShortener } from '../../src/base/text/local-paths.ts';

const shorten = createPathShortener(['/home/ann/work/1/shop', '/code/shop'], '/home/ann');

test.each([
  ['Changed /home/ann/work/1/shop/src/cart.js.', 'Changed src/cart.js.'],
  ['at total (file:///code/shop/cart.js:1:9)', 'at total (cart.js:1:9)'],
  ['\x1b[31m/code/shop/a.js', '\x1b[31ma.js'],
  ['cd /code/shop && ls `/code/shop/`, in /code/shop.', 'cd . && ls `.`, in ..'],
  ['PATH=/home/ann/.cargo/bin:/home/ann', 'PATH=~/.cargo/bin:~'],
  ['/home/anna/a /code/shop-api/a /code/shop.git https://example.org/code/shop/a', null],
])('%j becomes %j', (text, expected) => {
  expect(shorten(text)).toBe(expected ?? text);
});

test('a home folder that is also an ordinary word changes only in a path', () => {
  expect(createPathShortener([], '/root')('GET /root reads /root/.npmrc')).toBe('GET /root reads ~/.npmrc');
  expect(createPathShortener([], '/')('GET / reads /a')).toBe('GET / reads /a');
});
