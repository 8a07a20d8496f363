import { join } from 'node:path';
import { expect, it } from 'vitest';
import { createForgeResolver } from '../../../src/forge/open.ts';
import { fetchOtherRepositories } from '../../../src/git/clone/other-repositories.ts';
import { Mirrors } from '../../../src/git/remote/mirror.ts';
import { useFolder } from '../../agents/support.ts';
import { startFakeGitHub } from '../../support/fake-github/server.ts';
import { branchesOf, makeBareRepository } from '../../support/git/repository.ts';

const folder = useFolder();

it('fetches a private repository by its id, but only for private work', async () => {
  const repositories = ['web', 'api', 'site'].map((name, index) => ({
    id: index + 1,
    owner: 'acme',
    name,
    isPrivate: name !== 'site',
    people: { 'mesh-bot': 'write' } as const,
    gitDir: makeBareRepository(join(folder.path, `${name}.git`), { 'name.txt': name }),
  }));
  await using github = await startFakeGitHub({ repositories, tokens: ['good-token'] });
  const env = { GITHUB_API_URL: github.apiUrl, GITHUB_SERVER_URL: github.serverUrl, GITHUB_TOKEN: 'good-token' };
  const resolve = async (name: string, id: number) => {
    const forge = (await createForgeResolver(env))({ type: 'github', owner: 'acme', name });
    return ('noAccess' in forge ? undefined : await forge.resolveOthers?.([id])) ?? [];
  };
  const { signal } = new AbortController();
  expect(await fetchOtherRepositories(await resolve('web', 2), new Mirrors(folder.path), signal)).toMatchObject([
    { slug: 'acme/api', folder: 'api', commit: branchesOf(join(folder.path, 'api.git')).main },
  ]);
  await expect(resolve('site', 2)).rejects.toThrow('acme/api is private and acme/site is public');
  await expect(resolve('web', 9)).rejects.toThrow('the repository with the id 9, which does not exist');
  expect(github.violations()).toEqual([]);
});
