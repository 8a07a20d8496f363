// @module-tag longest

import { setTimeout as delay } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import type { Env } from '../../support/cli.ts';
import { GiteaRepository } from '../../support/gitea/repository.ts';
import { lacksGitea, onGitea, useGitea } from '../../support/gitea/server.ts';
import { Mesh, type PeerProcess } from '../../support/mesh.ts';
import { TerminalRun } from '../../support/system/terminal.ts';
import { waitFor } from '../../support/wait.ts';
import { Scene, slug } from '../support.ts';

const numbers = Array.from({ length: 12 }, (_, index) => index + 1);
const files = {
  Makefile: '.PHONY: test\ntest:\n\t@sh test/price.sh\n',
  price: '1\n',
  'test/price.sh': 'grep -q 1 price\n',
};
/** Feature 3 changes what an existing test expects. */
const agent = `prompt=$(cat); name=$(grep -oE 'feature[0-9]+' "$PEER_TASK_FILE" | head -n 1)
case "$prompt" in *'Say it twice'*) echo twice > twice.txt; echo 'It says it twice.'; exit ;; esac
echo "$name" > "$name.txt"; echo "Adds $name."
if [ "$name" = feature3 ]; then echo 2 > price; echo 'grep -q 2 price' > test/price.sh; fi`;

/** Submits the twelve issues, and reviews their results in one `peer merge`, as the person whose token is in `person`. */
async function reviewTwelve(peer: PeerProcess, repository: string, person: Env): Promise<void> {
  const listResults = async () =>
    (await peer.status()).tasks
      .filter(({ key }) => key.includes('#'))
      .sort((a, b) => a.title.localeCompare(b.title, 'en', { numeric: true }));
  // A row of `peer status` shows neither the merge's reason, nor whether the mesh has heard the approval.
  const explainUnmerged = async () => {
    const pulls = (await listResults()).flatMap(
      ({ status, result }) => (status !== 'merged' && result?.pullRequest) || [],
    );
    const explain = async (number: number) => (await peer.cli(['task', `${repository}#${number}`])).stdout;
    const explanations = await Promise.all(pulls.map(({ number }) => explain(number)));
    return { pulls, explanations, status: (await peer.cli(['status'])).stdout, log: peer.log.slice(-20_000) };
  };
  const until = (what: string, condition: () => Promise<boolean>) =>
    waitFor(what, () => delay(2_000).then(condition), explainUnmerged);
  for (const number of numbers) await peer.json(['submit', `${repository}#${number}`]);
  await until('all have a result', async () => (await listResults()).every(({ result }) => result));
  await peer.json(['watch', '--repo', repository]);

  await using terminal = new TerminalRun('merge', { ...peer.env, ...person, GIT_PAGER: 'cat' }, 'echo "exit=$?"');
  for (const position of numbers) {
    const question = new RegExp(String.raw`\[${position}/12\] [^\n]*feature(\d+)\r\nhead (?:(?!/12\])[^])*?\[m\]erge`);
    const [, feature] = await waitFor(
      `question ${position}`,
      () => question.exec(terminal.output),
      () => terminal.lines,
    );
    expect(terminal.output).toContain(`feature${feature}.txt`);
    terminal.press({ 1: 'c', 2: 's' }[Number(feature)] ?? 'm');
    if (feature === '1') {
      await terminal.shows(/What should the agent change\?/);
      // A terminal sends a pasted text at once, with a carriage return for each new line.
      terminal.press('Be polite.\rSay it twice.\r');
    }
    // A second press must not answer the next question.
    if (feature === '4') await terminal.shows(/feature4\nhead [^[]*\[m\].*\? m$/m).then(() => terminal.press('m'));
  }
  await terminal.ended();
  expect(terminal.output).toMatch(/10 approved, 1 sent back, 1 skipped\.\s+exit=0/);
  expect(terminal.output).toMatch(/warning +Existing tests have changed in `test\/price.sh`/);

  const countMerged = async () => (await listResults()).filter(({ status }) => status === 'merged').length;
  for (let count = 1; count <= 10; count += 1)
    await until(`merge ${count}`, async () => (await countMerged()) >= count);
  await until('the change', async () =>
    (await peer.status()).tasks.some(({ summary }) => summary === 'It says it twice.'),
  );
  const open = (await listResults()).filter(({ status }) => status !== 'merged');
  expect([...new Set(open.map(({ key }) => key.split('#')[1]))].toSorted()).toEqual(['1', '2']);
}

describe('one `peer merge` goes through twelve results', () => {
  it('on the fake GitHub', async () => {
    await using scene = await Scene.start([{ name: 'alpha' }], agent, {
      isOnFreePlan: true,
      issues: numbers.map((number) => ({ number, title: `Add feature${number}` })),
      people: { 'mesh-bot': 'write', anna: 'write' },
      tokens: [{ token: 'token-of-anna', login: 'anna', rights: 'write' }],
    });
    for (const [path, text] of Object.entries(files)) scene.push('main', path, text);
    await reviewTwelve(scene.peer('alpha'), slug, { GITHUB_TOKEN: 'token-of-anna' });
    const comments = scene.github.pulls().flatMap(({ number }) => scene.github.comments(number));
    expect(comments.flatMap(({ body, author }) => (body === '/peer merge' ? author : []))).toEqual(
      Array(10).fill('anna'),
    );
    expect(scene.github.violations()).toEqual([]);
  });

  describe.skipIf(lacksGitea)(onGitea('with a real forge'), () => {
    const gitea = useGitea();

    it('and the ten approved ones are merged', async () => {
      const repository = await GiteaRepository.create(gitea, files);
      for (const number of numbers) await repository.openIssue(`Add feature${number}`);
      await using mesh = await Mesh.start(
        [{ name: 'alpha', args: ['--executor', 'command', '--command', agent] }],
        gitea.envOf(),
      );
      await reviewTwelve(mesh.peer('alpha'), repository.slug, gitea.envOf(gitea.bob));
      expect(await repository.fileAt('main', 'feature12.txt')).toBe('feature12\n');
    });
  });
});
