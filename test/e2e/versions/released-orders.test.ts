// @module-tag longest

import { setTimeout as delay } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { releasedProgram, whyNotReleased } from '../../support/programs/other-programs.ts';
import { waitFor } from '../../support/wait.ts';
import { Scene, slug } from '../support.ts';

const planFor = (first: string, second: string): string =>
  `## Part 1: Add ${first}\nWrite it.\n\n## Part 2: Add ${second}\nAfter: 1\nWrite it.`;

const agent = `cat > /dev/null
task=$(cat "$PEER_TASK_FILE")
case "$task" in
  *'"plan": "wanted"'*) case "$task" in *'Fix it again'*) echo '${planFor('c', 'd')}' ;; *) echo '${planFor('a', 'b')}' ;; esac ;;
  *'"title": "Add a"'*) echo a >> a.txt ;;
  *'"title": "Add b"'*) echo b >> b.txt ;;
  *'"title": "Add c"'*) echo c >> c.txt ;;
  *) echo 'NOTHING TO DO: All is there.' ;;
esac`;

it.skipIf(whyNotReleased !== null)(
  whyNotReleased ?? "release 0a5c521f's issue in parts, its stop and an order that waits all go on after an update",
  async () => {
    await using scene = await Scene.start([{ name: 'alpha', program: releasedProgram('0a5c521f') }], agent);
    const { github } = scene;
    const alpha = scene.peer('alpha');
    const tasks = async () => (await alpha.status()).tasks;
    const until = <T>(what: string, find: () => T | undefined | false | Promise<T | undefined | false>) =>
      waitFor(what, find, async () => (await alpha.cli(['tasks'])).stdout);
    const pullFor = (title: string) => {
      const part = github.issues().find((issue) => issue.title === title);
      return github.pulls().find(({ head }) => head === `peer/issue-${part?.number}`);
    };
    for (const issue of ['7', '8']) {
      const { id } = await alpha.json<{ id: string }>(['submit', issue, '--repo', slug, '--plan']);
      if (issue === '7') await alpha.json(['watch', '--repo', slug]);
      await alpha.taskWhere(id, 'the plan waits', ({ status }) => status === 'needs-answer');
    }
    await alpha.json(['answer', '7', '--approve']);
    const first = await until('the first part', () => pullFor('Add a'));
    await until('its task has ended', async () => (await tasks()).some(({ result }) => result !== null));
    await alpha.json(['cancel', '7']);
    await until('the stop is recorded', async () =>
      (await tasks()).some(({ order, state }) => order === 'stop' && state === 'cancelled'),
    );
    // GitHub takes no comment, so the approval of issue 8 exists only in the state folder.
    for (let count = 0; count < 100; count += 1) github.plan('issues/create-comment', { type: 'answer', status: 403 });
    await alpha.json(['answer', '8', '--approve']);
    const before = await tasks();
    await alpha.end('SIGTERM');
    github.clearPlans();
    expect(github.issues().map(({ title }) => title)).not.toContain('Add c');
    github.mergePull(first.number);

    await alpha.update();
    for (const { id, key, order, attempts } of before)
      expect(await alpha.task(id)).toMatchObject({ key, attempts, ...(order && { order }) });
    await until('the order is carried out', () => pullFor('Add c'));
    expect((await tasks()).filter(({ title }) => title === 'Add b')).toEqual([]);

    // GitHub's times have whole seconds.
    await delay(1_000);
    github.comment(7, 'acme', '/peer');
    github.mergePull((await until('the second part', () => pullFor('Add b'))).number);
    await until('the issue is closed', () => github.issues().find(({ number }) => number === 7)?.state === 'closed');
    expect(['a.txt', 'b.txt'].map((file) => scene.fileAt('main', file))).toEqual(['a\n', 'b\n']);
    expect(
      github
        .issues()
        .map(({ title }) => title)
        .slice(2),
    ).toEqual(['Add a', 'Add b', 'Add c', 'Add d']);
    expect([github.pulls().length, github.violations()]).toEqual([3, []]);
  },
);
