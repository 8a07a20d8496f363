import { expect, test } from 'vitest';
import { figure, formatFigure } from '../../scripts/bench/figures.ts';

test.each([
  [3, 3, '3 × (aim 3)'],
  [3.1, 3, '3.1 × (aim 3, missed)'],
  [3.1, null, '3.1 ×'],
])('a ratio of %d with the aim %s is shown as "%s"', (value, aim, text) => {
  expect(formatFigure(figure('status', value, '×', aim)).replaceAll(/ +/g, ' ')).toBe(`status ${text}`);
});
