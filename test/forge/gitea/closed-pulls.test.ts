import { expect, test } from 'vitest';
import type { GiteaApi } from '../../../src/forge/gitea/api.ts';
import { GiteaReviews } from '../../../src/forge/gitea/reviews.ts';

test('a thorough search finds a pull request after which 300 others have ended', async () => {
  const repo = { id: 1 };
  const pullFrom = (label: string, number: number) => ({
    number,
    title: '',
    labels: [],
    requested_reviewers: [],
    requested_reviewers_teams: [],
    head: { label, repo },
    base: { repo_id: 1 },
  });
  const closed = [...Array.from({ length: 300 }, (_, index) => pullFrom('update', index + 2)), pullFrom('parent', 1)];
  const list = async (_schema: unknown, _path: string, _query: object, isEnough?: (...args: unknown[]) => boolean) =>
    isEnough === undefined ? [] : closed.slice(0, isEnough([], 2) ? 100 : undefined);
  const reviews = new GiteaReviews({ list } as unknown as GiteaApi, '', { findParent: async () => null });
  expect(await reviews.listPullsFrom('parent')).toEqual([]);
  expect(await reviews.listPullsFrom('parent', true)).toMatchObject([{ number: 1 }]);
});
