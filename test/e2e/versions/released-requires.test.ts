import { expect, it } from 'vitest';
import type { WatchesJson } from '../../../src/peer/control/schemas/watch.ts';
import { releasedProgram, whyNotReleased } from '../../support/programs/other-programs.ts';
import { waitFor } from '../../support/wait.ts';
import { Scene, slug } from '../support.ts';

it.skipIf(whyNotReleased !== null)(
  whyNotReleased ?? '--requires waits for the update of a PC with version 0.4.0',
  async () => {
    await using scene = await Scene.start(
      [{ name: 'alpha' }, { name: 'attic', program: releasedProgram('0.4.0') }],
      'echo hello > greeting.txt',
    );
    const [alpha, attic] = [scene.peer('alpha'), scene.peer('attic')];
    const restrict = () => alpha.cli(['watch', '--repo', slug, '--requires', 'work']);
    expect((await restrict()).stderr).toMatch(/--requires needs .* attic \(0\.4\.0/);

    await attic.update();
    await scene.mesh.connected();
    expect((await restrict()).stdout).toMatch(/tasks\s+will\s+wait\s+until/);
    await waitFor(
      'attic knows it',
      async () => (await attic.json<WatchesJson>(['watch'])).watches[0]?.requires?.[0] === 'work',
    );
    const id = await scene.submit('alpha', 8);
    const { waiting } = await scene.task('alpha', id, 'it waits', (task) => task.waiting?.type === 'declined');
    expect(waiting).toMatchObject({ declined: [{ why: { code: 'requires', missing: ['work'] } }] });
    await alpha.json(['watch', '--repo', slug, '--no-requires']);
    await scene.done('alpha', id);
  },
);
