import { expect, test } from 'vitest';
import { checkDevices } from '../../../src/daemon/checks/device-checks.ts';

test('a PC that only claims the specialty `gpu` is told how its sandbox gets the card', async () => {
  const check = (specialties: readonly string[]) => checkDevices({ allowDevices: [], specialties, sandbox: null });
  expect(await check(['backend', 'gpu'])).toEqual([
    { state: 'warning', detail: expect.stringMatching(/can use no such device.*`peer config set allowDevices gpu/) },
  ]);
  expect(await check(['backend', 'kvm'])).toEqual([]);
});
