// @module-tag longest

import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { git } from '../../support/git/repository.ts';
import { GiteaRepository } from '../../support/gitea/repository.ts';
import { lacksGitea, onGitea, useGitea } from '../../support/gitea/server.ts';
import { Mesh, type PeerProcess } from '../../support/mesh.ts';
import { waitFor } from '../../support/wait.ts';
import { Scene, slug } from '../support.ts';

/** Each issue appends a call to the file with its name. Main then appends another one, so all of them conflict. */
const names = ['dropped', 'both', 'renamed', 'same', 'wrapped'];
const startOf = (name: string): string => [1, 2, 3, 4, 5, 6].map((line) => `${name}${line}();\n`).join('');
const agent = String.raw`cat > /dev/null; file=$(grep -l '^<<<<<<<' *.js)
case "$file" in
  '') name=$(grep -oE 'Floor [a-z]+' "$PEER_TASK_FILE" | head -n 1 | cut -c 7-)
      echo "floor($name, 0);" >> $name.js; echo done > $name.txt; echo 'Added a floor.'; exit ;;
  same.js | dropped.js) git checkout --theirs $file; echo 'I took the side of main.' ;;
  wrapped.js) sed -i '/^[<=>]/d; s/floor(wrapped, 0)/floor(\n  wrapped,\n  0,\n)/' $file ;;
  *) sed -i '/^[<=>]/d' $file ;;
esac; git add -A; echo Resolved.`;

interface Forge {
  readonly slug: string;
  readonly clone: string;
  approve(pull: number): unknown;
  /** Returns the description and the comments. */
  read(pull: number): Promise<string>;
}

async function repairFive(peer: PeerProcess, { slug, clone, approve, read }: Forge): Promise<void> {
  const write = (name: string, text: string) => writeFileSync(join(clone, `${name}.js`), text);
  const pushMain = (): void => {
    git(clone, 'add', '--all');
    git(clone, 'commit', '--quiet', '--message', 'Edit');
    git(clone, 'push', '--quiet');
  };
  const until = (what: string, condition: () => Promise<boolean>) =>
    waitFor(
      what,
      () => delay(1_000).then(condition),
      async () => (await peer.cli(['status'])).stdout,
    );
  for (const name of names) write(name, startOf(name));
  pushMain();
  const pulls: number[] = [];
  for (const index of names.keys()) {
    const { id } = await peer.json<{ id: string }>(['submit', `${slug}#${index + 1}`, '--verify', 'true']);
    pulls.push((await peer.done(id)).result?.pullRequest?.number ?? expect.unreachable());
  }
  for (const name of names)
    write(name === 'renamed' ? 'moved' : name, `${startOf(name)}${name === 'same' ? 'floor(same, 0);\n' : ''}tax();\n`);
  rmSync(join(clone, 'renamed.js'));
  pushMain();
  const [dropped = 0, ...kept] = pulls;
  // No repair may come before its approval, and an approval must be later than the watch.
  await peer.cli(['pause']);
  await peer.json(['watch', '--repo', slug]);
  await delay(1_100);
  for (const pull of pulls) await approve(pull);
  await peer.cli(['resume']);

  const countMerged = async () =>
    (await peer.status()).tasks.filter(({ key, status }) => key.includes('#') && status === 'merged').length;
  for (const count of kept.keys()) await until(`merge ${count + 1}`, async () => (await countMerged()) > count);
  await until('the cancellation', async () => (await read(dropped)).includes('has not merged'));
  expect(await read(dropped)).toMatch(/approved change in `dropped.js`.*> I took the side of main/s);
  for (const pull of kept) {
    expect(await read(pull)).toMatch(/Conflicting file: `\w+\.js`/);
    expect(await read(pull)).not.toContain('has not merged');
  }
  git(clone, 'pull', '--quiet');
  expect(git(clone, 'grep', '-l', 'floor').split('\n')).toEqual(['both.js', 'moved.js', 'same.js', 'wrapped.js']);
  expect(readFileSync(join(clone, 'wrapped.js'), 'utf8')).toContain('floor(\n');
  expect(await countMerged()).toBe(kept.length);
}

describe('an approval outlives four good repairs, but not one that drops the change', () => {
  it('on the fake GitHub', async () => {
    await using scene = await Scene.start([{ name: 'alpha' }], agent, {
      issues: names.map((name, index) => ({ number: index + 1, title: `Floor ${name}` })),
      requiredChecks: [],
      people: { 'mesh-bot': 'write', anna: 'write' },
    });
    const { github, mesh, bare } = scene;
    git(mesh.folder, 'clone', '--quiet', bare, 'clone');
    await repairFive(scene.peer('alpha'), {
      slug,
      clone: join(mesh.folder, 'clone'),
      approve: (pull) => github.comment(pull, 'anna', '/peer merge'),
      read: async (pull) =>
        [...github.pulls().filter(({ number }) => number === pull), ...github.comments(pull)]
          .map(({ body }) => body)
          .join('\n'),
    });
  });

  describe.skipIf(lacksGitea)(onGitea('with a real forge'), () => {
    const gitea = useGitea();

    it('that finds the merge bases itself', async () => {
      const repository = await GiteaRepository.create(gitea);
      for (const name of names) await repository.openIssue(`Floor ${name}`);
      await using mesh = await Mesh.start(
        [{ name: 'alpha', args: ['--executor', 'command', '--command', agent] }],
        gitea.envOf(),
      );
      await repairFive(mesh.peer('alpha'), {
        slug: repository.slug,
        clone: repository.clone(),
        approve: (pull) => repository.comment(pull, '/peer merge'),
        read: async (pull) =>
          [await repository.pull(pull), ...(await repository.comments(pull))].map(({ body }) => body).join('\n'),
      });
    });
  });
});
