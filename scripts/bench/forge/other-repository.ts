import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { git } from '../../../test/support/git/repository.ts';
import { GiteaRepository } from '../../../test/support/gitea/repository.ts';
import { Gitea, lacksGitea } from '../../../test/support/gitea/server.ts';
import { Mesh } from '../../../test/support/mesh.ts';
import { type Figure, figure, quantile } from '../figures.ts';

const files = {
  'package.json': '{"name":"web","scripts":{"test":"node --test test.js"}}',
  'test.js': "require('node:test')('passes', () => {});\n",
};

/**
 * What a second repository of 100 MB in 2,000 files adds to a warm task, if it has not moved. Tasks with and without it
 * take turns, each in a repository of its own. The first round fetches and copies, and is not counted.
 */
export async function taskWithOtherRepository(rounds: number): Promise<readonly Figure[]> {
  if (lacksGitea) {
    console.error('left out: there is no gitea in PATH or TOOLCHAINS');
    return [];
  }
  await using gitea = new Gitea();
  await gitea.start();
  const create = () => GiteaRepository.create(gitea, files, { private: true });
  const [large, alone, paired] = [await create(), await create(), await create()];
  const clone = large.clone();
  for (let index = 0; index < 2_000; index += 1) writeFileSync(join(clone, `${index}.bin`), randomBytes(50_000));
  git(clone, 'add', '--all');
  git(clone, 'commit', '--quiet', '--message', 'Add data');
  git(clone, 'push', '--quiet');
  await using mesh = await Mesh.start([{ name: 'solo', args: ['--command', 'date > note.txt'] }], gitea.envOf());
  const peer = mesh.peer('solo');
  const measure = async ({ slug }: GiteaRepository, ...flags: string[]): Promise<number> => {
    const { id } = await peer.json<{ id: string }>(['submit', '--prompt', 'Note', '--repo', slug, ...flags]);
    const { result, createdAt, attempts } = await peer.done(id);
    if (result?.verified !== true) throw new Error(`the task is not verified: ${JSON.stringify(result)}`);
    // Gitea still examines the pull request, and the peer resets its views.
    await delay(3_000);
    return (Date.parse(attempts.at(-1)?.endedAt ?? '') - Date.parse(createdAt)) / 1_000;
  };
  const times: { readonly without: number; readonly added: number }[] = [];
  for (let round = 0; round <= rounds; round += 1) {
    const without = await measure(alone);
    times.push({ without, added: (await measure(paired, '--with', large.slug)) - without });
  }
  const median = (key: 'without' | 'added'): number =>
    quantile(
      times.slice(1).map((one) => one[key]),
      0.5,
    );
  return [
    figure('a warm task, p50', median('without'), 's'),
    figure('added by --with, 100 MB, p50', median('added'), 's'),
  ];
}
