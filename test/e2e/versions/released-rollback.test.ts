// @module-tag longest

import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import manifest from '../../../package.json' with { type: 'json' };
import { probePeerPid } from '../../../src/daemon/updater/watchdog.ts';
import { locateHome } from '../../../src/peer/home/home.ts';
import { socketPath } from '../../../src/peer/home/socket.ts';
import type { TaskJson } from '../../../src/view/task-json.ts';
import { packBuild } from '../../support/programs/install.ts';
import { releasedProgram, whyNotReleased } from '../../support/programs/other-programs.ts';
import { packAs } from '../../support/programs/packages.ts';
import { latestRelease } from '../../support/programs/releases.ts';
import { waitFor } from '../../support/wait.ts';
import { Scene, slug } from '../support.ts';

const agent = `cat > /dev/null
if grep -q '"plan": "wanted"' "$PEER_TASK_FILE"; then echo 'Write c.txt.'; else echo c > c.txt; fi`;

it.skipIf(whyNotReleased !== null)(
  whyNotReleased ?? 'after a kill of the new version, the previous release runs again with its identity and the plans',
  async () => {
    await using scene = await Scene.start([{ name: 'alpha', program: releasedProgram(latestRelease) }], agent);
    const [alpha, { folder }] = [scene.peer('alpha'), scene.mesh];
    const describeSelf = async () => (await alpha.status().catch(() => null))?.peers.find(({ self }) => self);
    const plan = async (issue: string): Promise<string> => {
      const { id } = await alpha.json<TaskJson>(['submit', issue, '--repo', slug, '--plan']);
      await alpha.taskWhere(id, 'the plan waits', ({ status }) => status === 'needs-answer');
      return id;
    };
    const expectPrevious = async (plans: readonly string[]): Promise<void> => {
      await waitFor('the previous release runs', async () => (await describeSelf())?.version === latestRelease);
      expect(await describeSelf()).toMatchObject({ peer: alpha.id });
      for (const id of plans)
        expect(await alpha.task(id)).toMatchObject({ status: 'needs-answer', plan: 'Write c.txt.' });
    };
    const first = await plan('7');

    const killedAtOnce = await packAs(folder, manifest.version, "process.kill(process.pid, 'SIGKILL')");
    expect(await alpha.cli(['update', killedAtOnce])).toMatchObject({ code: 1 });
    await expectPrevious([first]);

    await alpha.json(['update', await packBuild(folder)]);
    expect(await describeSelf()).toMatchObject({ version: manifest.version });
    const second = await plan('8');
    const watchdog = await probePeerPid(socketPath(locateHome(alpha.env)));
    process.kill(
      Number.parseInt(execFileSync('pgrep', ['-n', '-P', `${watchdog}`], { encoding: 'utf8' }), 10),
      'SIGKILL',
    );
    await expectPrevious([first, second]);

    for (const issue of [7, 8]) {
      await alpha.done((await alpha.json<TaskJson>(['answer', `${issue}`, '--approve'])).id);
      expect(scene.pullsFor(issue)).toBe(1);
    }
  },
);
