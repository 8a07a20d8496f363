import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { defaultLabel, mergeLabelOf } from '../../src/protocol/watching/labels.ts';

const guide = readFileSync(new URL('../../docs/guides/dependency-updates.md', import.meta.url), 'utf8');
const [recipe] = parse(/```yaml\n(.*?)```/s.exec(guide)?.[1] ?? '').updates;

test('the recipe for Dependabot uses only the labels that `peer watch` creates', () => {
  expect(recipe.labels).toEqual([defaultLabel, mergeLabelOf(defaultLabel)]);
});

test('the guide does not promise its cooldown for security updates', () => {
  expect(recipe.cooldown).toEqual({ 'default-days': 3 });
  expect(guide).toMatch(/three days old.*Security updates\s+do not wait/s);
});
