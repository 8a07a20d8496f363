import { expect, it } from 'vitest';
import type { TaskJson } from '../../../src/view/task-json.ts';
import { git } from '../../support/git/repository.ts';
import { outcomesOf } from '../../support/mesh.ts';
import { waitFor } from '../../support/wait.ts';
import { cloneIn, commitSchedules } from '../person.ts';
import { Scene, slug } from '../support.ts';

const dayMs = 24 * 3_600_000;
const agent = 'if grep -q "Update the"; then echo new > deps.txt; echo updated; else echo "All is well."; fi';

it('makes up the last slot of each schedule once, and lists the schedules on every PC', async () => {
  // The watch begins ten days ago, by GitHub's clock. No slot falls into the time of the test.
  let lagMs = 10 * dayMs;
  await using scene = await Scene.start([{ name: 'alpha' }, { name: 'beta' }], agent, {
    now: () => Date.now() - lagMs,
  });
  const last = new Date(Date.now() - dayMs / 2);
  last.setUTCMinutes(0);
  const daily = (prompt: string): string => `\uFEFF---\r\ncron: 0 ${last.getUTCHours()} * * *\r\n---\r\n${prompt}\r\n`;
  const clone = cloneIn(scene.mesh.folder, scene);
  const broken = '---\ncron: */5 * * * *\n---\nToo often.';
  const files = { 'deps.md': daily('Update the dependencies'), 'audit.md': daily('Audit'), 'often.md': broken };
  commitSchedules(clone, Date.now() - 5 * dayMs, files);
  commitSchedules(clone, Date.now(), { 'young.md': daily('Update the docs') });
  git(clone, 'push', '--quiet', scene.bare, 'HEAD:main');
  const alpha = scene.peer('alpha');
  await alpha.json(['watch', '--repo', slug, '--budget-usd', '3']);
  lagMs = 0;

  const listAll = () => alpha.json<TaskJson[]>(['tasks']);
  // Both PCs poll a new watch until each has heard that the other can read it, so a slot may be submitted twice.
  const listTasks = async () => (await listAll()).filter(({ duplicateOf }) => duplicateOf === null);
  await waitFor(
    'both are done',
    async () => (await listTasks()).filter(({ result }) => result).length === 2,
    listTasks,
  );
  const slot = last.toISOString().slice(0, 16).replaceAll(/\D/g, '');
  expect((await listTasks()).map(outcomesOf)).toEqual([['done'], ['done']]);
  expect((await listAll()).flatMap(outcomesOf)).toEqual(['done', 'done']);
  expect((await listTasks()).toSorted((a, b) => a.title.localeCompare(b.title))).toMatchObject([
    { title: 'Audit', status: 'dismissed', result: { nothingToDo: true } },
    { title: 'Update the dependencies', status: 'in-review', budgetUsd: 3 },
  ]);
  expect(Object.keys(scene.branches()).toSorted()).toEqual(['main', `peer/schedule/deps/${slot}`]);
  const [pull] = scene.github.pulls();
  const next = new Date(last.getTime() + dayMs).toISOString().slice(0, 16).replace('T', ' ');
  for (const peer of scene.mesh.peers) {
    const stdout = await waitFor('it has read the schedules', async () => {
      const output = (await peer.cli(['watch'])).stdout;
      return output.includes(': schedule ') && output;
    });
    expect(stdout).toContain(
      `schedule deps is next due at ${next} (UTC), but is paused while #${pull?.number} is open\n`,
    );
    expect(stdout).toContain(`schedule audit is next due at ${next} (UTC)\n`);
    expect(stdout).toContain(`schedule young is next due at ${next} (UTC)\n`);
    expect(stdout).toContain('schedule often does not run: cron: it may run at most once an hour');
  }
  expect(scene.github.violations()).toEqual([]);
});
