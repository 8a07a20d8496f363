import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { git } from '../../support/git/repository.ts';
import { beginWork, cloneIn, inClone, openOwnPull } from '../person.ts';
import { Scene } from '../support.ts';

/** Asks once about an issue. Otherwise commits a file that says how often it ran in this session. */
const agent = `prompt=$(cat); echo x >> "$PEER_SESSION_DIR/runs"; n=$(wc -l < "$PEER_SESSION_DIR/runs" | tr -d ' ')
echo "$n" > "run-$n.txt"; git add .; git commit -qm "Run $n"
case $prompt in *'What remains'*) ;; *'It says helo'*) echo 'Which greeting?'; exit 10 ;; esac`;

let scene: Scene;
beforeAll(async () => {
  scene = await Scene.start([{ name: 'laptop' }, { name: 'desktop' }], agent);
});
afterAll(() => scene[Symbol.asyncDispose]());

function personWith(folder: string) {
  const clone = cloneIn(scene.mesh.folder, scene, folder);
  const peer = inClone(scene.peer('laptop'), clone);
  const untilDone = async (...args: readonly string[]) => scene.done('laptop', (await peer(...args)).stdout.trim());
  return { clone, peer, untilDone };
}

it('a person’s pull request goes on with their commits, one more request, and a push by a colleague', async () => {
  const { clone, peer, untilDone } = personWith('own');
  const pull = openOwnPull(clone, scene);
  const ownHead = git(beginWork(clone), 'rev-parse', 'HEAD');
  const first = await untilDone('submit', `${pull}`, '--here');
  expect(first.result).toMatchObject({ branch: 'lexer', pullRequest: { number: pull } });
  await untilDone('answer', `${pull}`, 'One more thing.');
  const tip = scene.push('lexer', 'colleague.txt', 'theirs\n');

  const { stdout: stat } = await peer('diff', first.id, '--stat');
  expect(stat.match(/\S+\.txt/g)).toEqual(['colleague.txt', 'run-1.txt', 'run-2.txt']);
  await peer('checkout', first.id);
  expect(git(clone, 'status', '--short', '--branch')).toBe('## lexer...origin/lexer');
  expect(git(clone, 'rev-parse', 'HEAD', 'HEAD~4').split('\n')).toEqual([tip, ownHead]);

  // After a merge of main, the diff is that of the whole pull request, without the changes of main.
  scene.push('main', 'main.txt', 'later\n');
  git(clone, 'pull', '--quiet', '--no-rebase', '--no-edit', scene.bare, 'main');
  git(clone, 'push', '--quiet', scene.bare, 'lexer');
  const files = (await peer('diff', `${pull}`, '--stat')).stdout.match(/\S+\.txt/g);
  expect(files).toEqual(['colleague.txt', 'lexer.txt', 'parser.txt', 'run-1.txt', 'run-2.txt']);
  // Handed back without a conversation, it goes on with the one of its branch.
  writeFileSync(join(clone, 'more.txt'), 'more\n');
  const last = await untilDone('submit', '--here', '--prompt', 'Finish it');
  expect(scene.filesAt(last.result?.commit ?? '')).toEqual(expect.arrayContaining(['more.txt', 'run-3.txt']));
  git(clone, 'commit', '--quiet', '--allow-empty', '--message', 'Meanwhile');
  await expect(peer('submit', '--here', '--prompt', 'And this')).rejects.toThrow('each have commits of their own');
  expect(scene.github.pulls()).toHaveLength(1);
  expect(scene.github.violations()).toEqual([]);
});

it('work that is taken from an issue still closes it when it is handed back', async () => {
  const { clone, peer, untilDone } = personWith('taken');
  const asked = await scene.submit('laptop');
  await scene.task('laptop', asked, 'it asks', ({ status }) => status === 'needs-answer');
  await peer('checkout', '7', '--take');
  writeFileSync(join(clone, 'mine.txt'), 'mine\n');
  const { result } = await untilDone('submit', '--here', '--prompt', 'Take the longer one');
  expect(scene.github.pulls().find(({ head }) => head === result?.branch)?.body).toContain('Closes #7');
  await peer('checkout', asked);
  expect(git(clone, 'status', '--short', '--branch')).toBe(`## task/${asked.slice(0, 8)}...origin/${result?.branch}`);
  expect(git(clone, 'rev-parse', 'HEAD')).toBe(result?.commit);
  expect((await peer('submit', '7', '--here')).stdout).toContain('To start a new task, add --again.');
});

it('work on a branch that pull requests are merged into gets a pull request of its own', async () => {
  const { clone, untilDone } = personWith('develop');
  git(clone, 'switch', '--quiet', '--create', 'develop');
  git(clone, 'push', '--quiet', scene.bare, 'develop', 'develop:one', 'develop:two');
  for (const head of ['one', 'two']) {
    scene.push(head, `${head}.txt`, 'merged\n');
    scene.github.mergePull(scene.github.openPull({ title: head, head, base: 'develop' }));
  }
  scene.push('develop', 'unreleased.txt', 'unreleased\n');
  git(clone, 'pull', '--quiet', scene.bare, 'develop');
  scene.github.openPull({ title: 'Release', head: 'develop', base: 'main' });
  const { result } = await untilDone('submit', '--here', '--prompt', 'Add a feature');
  expect(scene.github.pulls().at(-1)).toMatchObject({ head: result?.branch, base: 'develop' });
});
