import { expect, it } from 'vitest';
import type { WatchesJson } from '../../../src/peer/control/schemas/watch.ts';
import { releasedProgram, whyNotReleased } from '../../support/programs/other-programs.ts';
import { waitFor } from '../../support/wait.ts';
import { Scene, slug } from '../support.ts';

it.skipIf(whyNotReleased !== null)(
  whyNotReleased ?? 'a PC with version 0.2.0 passes on --ignore-check, and --only-from waits for its update',
  async () => {
    await using scene = await Scene.start(
      [{ name: 'alpha' }, { name: 'attic', program: releasedProgram('0.2.0') }],
      'true',
    );
    const [alpha, attic] = [scene.peer('alpha'), scene.peer('attic')];
    const restrict = () => alpha.cli(['watch', '--repo', slug, '--only-from', 'me']);
    const refusal = {
      code: expect.toSatisfy((code) => code !== 0),
      stderr: expect.stringMatching(/--only-from needs .* attic \(0\.2\.0/),
    };
    const watchOn = async (name: string) => (await scene.peer(name).json<WatchesJson>(['watch'])).watches[0];
    expect(await restrict()).toMatchObject(refusal);

    await alpha.json(['watch', '--repo', slug, '--ignore-check', 'upload']);
    await waitFor('attic knows the watch', () => watchOn('attic'));
    await attic.json(['watch', '--repo', slug, '--budget-usd', '2']);
    await waitFor('alpha knows the budget', async () => (await watchOn('alpha'))?.budgetUsd === 2);
    expect(await watchOn('alpha')).toMatchObject({ ignoredChecks: ['upload'] });

    await attic.end('SIGTERM');
    await alpha.update();
    expect(await restrict()).toMatchObject(refusal);

    await attic.update();
    await waitFor('the flag is accepted', async () => (await restrict()).code === 0);
    await waitFor('attic knows the restriction', async () => (await watchOn('attic'))?.onlyFrom?.[0] === 'mesh-bot');
  },
);
