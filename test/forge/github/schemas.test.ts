import { expect, test } from 'vitest';
import { pullSchema } from '../../../src/forge/github/schemas.ts';

test('a pull request needs no time of creation, as in the released versions', () => {
  const side = { ref: 'main', sha: 'a'.repeat(40) };
  const texts = { node_id: 'PR_1', title: 'Greet', html_url: 'u', state: 'open' };
  const pull = { ...texts, number: 1, user: null, closed_at: null, merged_at: null, head: side, base: side };
  expect(pullSchema.parse(pull)).toMatchObject({ number: 1, openedAt: 0 });
});
