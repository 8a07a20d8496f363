import { join } from 'node:path';
import { expect, it } from 'vitest';
import { createPauseSaver, restorePause } from '../../../src/daemon/requests/pause.ts';
import { stubControlDeps } from '../../../src/peer/control/app.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { CliWorld } from '../../cli/world.ts';
import { FakeService } from '../../peer/control/fake-service.ts';

it('`peer pause --for` lasts over a restart, but not beyond its end', async () => {
  await using world = new CliWorld();
  const home = { pauseMarker: join(world.folder, 'paused') };
  const keepPause = createPauseSaver(home, () => {});
  const service = new FakeService();
  service.reply = () => ({ type: 'paused' });
  await world.serve(service, { ...stubControlDeps, persistPause: keepPause });
  const afterRestart = async () => {
    const next = new FakeService();
    await restorePause(next, home, () => {});
    return next.commands;
  };
  expect(await world.run(['pause', '--for', '2h', '--json'])).toBe(0);
  const until = Date.parse(JSON.parse(world.stdout.join('')).until);
  expect(Math.round((until - Date.now()) / 3_600_000)).toBe(2);
  expect([service.commands, await afterRestart()]).toEqual([[{ type: 'pause', until }], [{ type: 'pause', until }]]);
  await world.run(['pause']);
  expect(await afterRestart()).toEqual([{ type: 'pause' }]);
  await keepPause(true, wallMs(Date.now() - 1));
  expect(await afterRestart()).toEqual([]);
});
