import { expect, test } from 'vitest';
import { PullRequestForge } from '../../../src/forge/pull-request-forge.ts';
import {
  deleteHeadBranch,
  findEndedPullFrom,
  findLongLivedCause,
  LongLivedBranchError,
  updateHeadBranch,
} from '../../../src/forge/pulls/long-lived.ts';
import type { ForgeWorld } from './world.ts';

export function longLivedContract(start: () => Promise<ForgeWorld>): void {
  test('is the default branch, the base of a watch, or one that a rule names without a wildcard', async () => {
    await using world = await start();
    const causeOf = (branch: string, watchBase?: string) => findLongLivedCause(world.forge, branch, watchBase);
    for (const branch of ['preview', 'feature/login', 'release/1.x']) await world.commit(branch);
    expect([await causeOf('main'), await causeOf('preview'), await causeOf('preview', 'preview')]).toEqual([
      'default',
      null,
      'watch-base',
    ]);
    await world.protect('feature/*');
    expect(await causeOf('feature/login')).toBeNull();
    await world.protect('preview');
    expect(await causeOf('preview')).toBe('protected');
    await world.protect('release/1.x');
    expect(await causeOf('release/1.x')).toBe('protected');
  });

  test('is named `dev`, `develop`, `staging` or `production`, also after a release from it', async () => {
    await using world = await start();
    const { forge } = world;
    const names = ['dev', 'develop', 'staging', 'production', 'develop-login', 'ann/dev'];
    const causes = await Promise.all(names.map((name) => findLongLivedCause(forge, name, undefined)));
    expect(causes).toEqual(['name', 'name', 'name', 'name', null, null]);
    await world.commit('develop');
    const release = { branch: 'develop', base: 'main', title: 'Release', body: '', isDraft: false };
    await world.merge((await forge.reviews.createPull(release)).number);
    expect(await findEndedPullFrom(forge, 'develop', undefined)).toBeNull();
  });

  test('is not pushed to, updated or deleted', async () => {
    await using world = await start();
    const { forge } = world;
    const head = await world.commit('develop');
    const pull = await forge.reviews.createPull({
      branch: 'develop',
      base: 'main',
      title: 'Release',
      body: '',
      isDraft: false,
    });
    const publisher = new PullRequestForge(forge, undefined, null, 'develop');
    await expect(publisher.push({ gitDir: '', branch: 'develop', commit: head, expectedTip: head })).rejects.toThrow(
      LongLivedBranchError,
    );
    await expect(updateHeadBranch(forge, pull, 'develop')).rejects.toThrow(LongLivedBranchError);
    await expect(deleteHeadBranch(forge, 'develop', 'develop')).rejects.toThrow(LongLivedBranchError);
    expect(await forge.host.findBranch('develop')).toMatchObject({ commit: head });
  });
}
