// @module-tag longest

import { setTimeout as delay } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { isRecheck } from '../../../src/protocol/values/task-key.ts';
import { isEnded } from '../../../src/view/text/task-text.ts';
import { git } from '../../support/git/repository.ts';
import { releasedProgram, whyNotReleased } from '../../support/programs/other-programs.ts';
import { waitFor } from '../../support/wait.ts';
import { Scene, slug } from '../support.ts';

const dayMs = 24 * 3_600_000;
const agent = `cat > /dev/null
if grep -q '"title": "Hopeless' "$PEER_TASK_FILE"; then echo 'Which one?'; exit 10; fi
echo hello >> greeting.txt`;

it.skipIf(whyNotReleased !== null)(
  whyNotReleased ?? "release 0a5c521f's labels, stops and refusals start and merge nothing after an update",
  async () => {
    let ageMs = 0;
    const older = releasedProgram('0a5c521f');
    await using scene = await Scene.start([{ name: 'alpha', program: older }], agent, {
      now: () => Date.now() - ageMs,
    });
    const [{ github }, alpha] = [scene, scene.peer('alpha')];
    const tasks = async () => (await alpha.status()).tasks;
    const until = <T>(what: string, find: () => T | undefined | false | Promise<T | undefined | false>) =>
      waitFor(what, find, () => github.issues().map(({ number }) => github.comments(number)));
    const hasSaid = (place: number, words: string) => github.comments(place).some(({ body }) => body.includes(words));
    let lastNumber = 100;
    const openIssue = (title: string): number => {
      lastNumber += 10;
      github.addIssue({ number: lastNumber, title });
      return lastNumber;
    };
    /** A new label shows that the poller has read everything before it. */
    const untilPolled = async (): Promise<void> => {
      const issue = openIssue('Hopeless probe');
      github.label(issue, 'peer', 'acme');
      await until('the question', () => hasSaid(issue, 'Which one?'));
    };

    for (const days of [30, 13, 1]) {
      ageMs = days * dayMs;
      const [labelled, stopped] = [openIssue('Labelled'), openIssue('Stopped')];
      for (const issue of [labelled, stopped]) github.label(issue, 'peer', 'acme');
      github.comment(stopped, 'acme', '/peer stop');
    }
    ageMs = 0;
    scene.push('main', 'a.txt', 'a\n');
    git(scene.bare, 'branch', 'update', 'main');
    scene.push('update', 'a.txt', 'b\n');
    const update = github.openPull({ title: 'Update', head: 'update', base: 'main', author: 'renovate[bot]' });
    for (const issue of [7, 8]) await alpha.done(await scene.submit('alpha', issue));
    const [stoppedPull = 0, closedPull = 0] = [7, 8].map(
      (issue) => github.pulls().find(({ head }) => head === `peer/issue-${issue}`)?.number,
    );
    const [byStranger, closed, withdrawn, unplanned] = [openIssue('A'), openIssue('B'), openIssue('C'), openIssue('D')];
    github.change('closed', closed, 'acme');
    await alpha.json(['watch', '--repo', slug]);
    // GitHub's times have whole seconds.
    await delay(1_000);
    github.label(byStranger, 'peer', 'mallory');
    github.comment(closed, 'acme', '/peer');
    github.label(closed, 'peer', 'acme');
    github.label(withdrawn, 'peer', 'acme');
    github.label(withdrawn, 'peer', 'acme', 'unlabeled');
    github.comment(unplanned, 'acme', '/peer approve');
    github.comment(update, 'acme', '/peer merge');
    github.comment(stoppedPull, 'acme', '/peer stop');
    github.comment(stoppedPull, 'acme', '/peer merge');
    github.change('closed', 8, 'acme');
    await untilPolled();
    await until('both merges are refused', () => hasSaid(update, 'yourself') && hasSaid(stoppedPull, 'was stopped'));
    await delay(3_000);
    for (const issue of [closed, 8]) github.change('reopened', issue, 'acme');
    await until('all tasks have ended', async () => (await tasks()).every(isEnded));
    const listWork = async () =>
      (await tasks())
        .filter((task) => task.title !== 'Hopeless probe' && !isRecheck(task))
        .map(({ id, title }) => `${title} ${id}`);
    const before = await listWork();

    for (const _ of ['the update', 'a restart']) {
      await alpha.update();
      await untilPolled();
      expect((await listWork()).toSorted()).toEqual(before.toSorted());
      expect(github.pulls().map(({ number, state }) => [number, state])).toEqual(
        [update, stoppedPull, closedPull].map((number) => [number, 'open']),
      );
    }
    expect([(await tasks()).filter(isRecheck), github.violations()]).toEqual([[], []]);
  },
);
