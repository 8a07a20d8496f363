// @module-tag longest

import { describe, expect, it } from 'vitest';
import { lacksGitea, onGitea, useGitea } from '../../support/gitea/server.ts';
import type { TaskJson } from '../../support/mesh.ts';
import { releasedProgram, whyNotReleased } from '../../support/programs/other-programs.ts';
import { AuthorScene } from '../mesh/absent-author.ts';

describe.skipIf(lacksGitea || whyNotReleased !== null)(
  whyNotReleased ?? onGitea('a test command that only one PC can run, beside an older PC'),
  () => {
    const gitea = useGitea();

    /** While both PCs are on, the work moves to the author. Then the author goes off, and two more changes are made. */
    async function workByDayAndNight(scene: AuthorScene) {
      const byDay = [await scene.workOn('feature1', 'laptop'), await scene.workOn('bug1', 'laptop')];
      expect(byDay.map(({ task }) => task.result?.verified)).toEqual([true, false]);
      await scene.mesh.peer('desktop').end('SIGTERM');
      return { feature: await scene.workOn('feature2', 'laptop'), bug: await scene.workOn('bug2', 'laptop') };
    }

    it('0.10.0 as the author, whose poller merges nothing that waits, and which takes the retry', async () => {
      await using scene = await AuthorScene.start(gitea, [
        { name: 'desktop', program: releasedProgram('0.10.0') },
        { name: 'laptop' },
      ]);
      const [desktop, laptop] = [scene.mesh.peer('desktop'), scene.mesh.peer('laptop')];
      const { feature, bug } = await workByDayAndNight(scene);
      await scene.mesh.makeWhole();
      await desktop.done(bug.task.id);
      const retry = await laptop.done((await laptop.json<TaskJson>(['retry', feature.task.id])).id);
      expect(retry).toMatchObject({ worker: desktop.id, result: { verified: true }, attempts: [{ noTurn: true }] });

      await laptop.end('SIGTERM');
      await desktop.json(['watch', '--repo', scene.repository.slug]);

      expect(await scene.approve(bug)).toContain('has not merged');
      expect(await scene.repository.pull(bug.pull)).toMatchObject({ merged: false, draft: true });
    });

    it('0.11.0 as the author, which answers the rechecks of an updated poller', async () => {
      await using scene = await AuthorScene.start(gitea, [
        { name: 'desktop', program: releasedProgram('0.11.0') },
        { name: 'laptop' },
      ]);
      const { feature, bug } = await workByDayAndNight(scene);
      await scene.mesh.peer('laptop').json(['watch', '--repo', scene.repository.slug]);
      for (const change of [feature, bug]) expect(await scene.approve(change)).toContain('waits for another PC');

      await scene.mesh.makeWhole();

      await scene.reaches(feature, 'merged, Verified');
      await scene.reaches(bug, 'draft, Not ready');
    });

    it.each(['0.10.0', '0.11.0'] as const)(
      '%s as the borrower, whose results wait for the author too',
      async (release) => {
        await using scene = await AuthorScene.start(gitea, [
          { name: 'desktop' },
          { name: 'laptop', program: releasedProgram(release) },
        ]);
        const [desktop, laptop] = [scene.mesh.peer('desktop'), scene.mesh.peer('laptop')];
        const { feature, bug } = await workByDayAndNight(scene);
        await scene.mesh.makeWhole();
        await scene.until('the author knows both results', async () => {
          const { tasks } = await desktop.status();
          return tasks.filter(({ result }) => result?.awaitedCommands).length === 2;
        });
        await laptop.end('SIGTERM');
        await desktop.json(['pause']);
        await desktop.json(['watch', '--repo', scene.repository.slug]);
        for (const change of [feature, bug]) expect(await scene.approve(change)).toContain('waits for another PC');

        await desktop.json(['resume']);

        await scene.reaches(feature, 'merged, Verified');
        await scene.reaches(bug, 'draft, Not ready');
      },
    );
  },
);
