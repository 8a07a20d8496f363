// @module-tag longest

import { execFileSync } from 'node:child_process';
import { setTimeout as delay } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { isRecheck } from '../../../src/protocol/values/task-key.ts';
import { git } from '../../support/git/repository.ts';
import { GiteaRepository } from '../../support/gitea/repository.ts';
import { lacksGitea, onGitea, useGitea } from '../../support/gitea/server.ts';
import { Mesh } from '../../support/mesh.ts';
import { waitFor } from '../../support/wait.ts';

const names = [...'abcdefghij'];
const [breaking, conflicting] = [
  ['c', 'h'],
  ['e', 'f'],
];

/** A package works with version 2 only if the code has been adapted to it. */
const files = {
  ...Object.fromEntries(names.map((name) => [`packages/${name}`, '1\n'])),
  'package.json': JSON.stringify({ name: 'app', scripts: { test: 'sh test.sh' } }),
  'test.sh': `for name in ${breaking.join(' ')}; do
  if grep -q 2 packages/$name && [ ! -e adapters/$name ]; then echo "not ok $name"; exit 1; fi
done
! grep -r '^<<<<' packages\n`,
};
const agent = `cat > /dev/null; mkdir -p adapters
for file in $(grep -rl '^<<<<' packages); do { echo 2; echo optional; } > $file; git add $file; done
name=$(sh test.sh | sed -n 's/^not ok //p'); [ -z "$name" ] || echo adapted > adapters/$name; echo Done.`;

describe.skipIf(lacksGitea)(onGitea('ten updates of a bot, with the label and `/peer merge`'), () => {
  const gitea = useGitea();

  it('are all merged and keep main green, and only those that break or conflict cost an agent', async () => {
    const repository = await GiteaRepository.create(gitea, files);
    const renovate = await gitea.addUser('renovate');
    await repository.grant(renovate, 'write');
    const numbers = new Map<string, number>();
    for (const name of names) {
      await repository.commit(`update-${name}`, `packages/${name}`, '2\n', 'main');
      const fields = { title: `Update ${name}`, body: 'Release notes.' };
      numbers.set(name, (await repository.openPull(`update-${name}`, fields, renovate)).number);
    }
    // The repair keeps this neighbouring line. One that dropped the base's change would need another approval.
    for (const name of conflicting) await repository.commit('main', `packages/${name}`, '1\noptional\n');
    const args = ['--executor', 'command', '--command', agent];
    await using mesh = await Mesh.start(
      ['alpha', 'beta'].map((name) => ({ name, args })),
      gitea.envOf(),
    );
    const alpha = mesh.peer('alpha');
    const tasks = async () => (await alpha.status()).tasks;
    await alpha.json(['watch', '--repo', repository.url]);
    // The forge has whole seconds, and a command must be newer than the watch and the pushes.
    await delay(2_000);
    for (const number of numbers.values()) {
      await repository.label(number, 'peer');
      await repository.comment(number, '/peer merge');
    }
    const countMerged = async () => (await repository.pulls()).filter(({ merged }) => merged).length;
    for (let count = 1; count <= names.length; count += 1)
      await waitFor(
        `merge ${count}`,
        () => delay(2_000).then(async () => (await countMerged()) >= count),
        async () =>
          (await tasks()).map(({ key, status, reason, result }) => [key, status, reason, result?.pullRequest]),
      );

    const clone = repository.clone();
    for (const commit of git(clone, 'rev-list', '--first-parent', 'main').split('\n')) {
      git(clone, 'checkout', '--quiet', commit);
      expect(execFileSync('sh', ['test.sh'], { cwd: clone, encoding: 'utf8' })).toBe('');
    }
    const repaired = (await tasks()).filter((task) => !isRecheck(task)).map(({ continues }) => continues?.branch);
    expect(repaired.toSorted()).toEqual([...breaking, ...conflicting].toSorted().map((name) => `update-${name}`));
    for (const number of numbers.values()) {
      const results = (await repository.comments(number)).filter(({ body }) => body.includes('issue-mesh:result'));
      expect(results.map(({ body }) => body)).toEqual([expect.stringMatching(/Verified.*npm test/s)]);
      expect((await repository.pull(number)).body).toBe('Release notes.');
    }
  });
});
