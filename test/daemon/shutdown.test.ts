import { expect, it, vi } from 'vitest';
import { createShutdown, handleSignals } from '../../src/daemon/shutdown.ts';
import { CliWorld } from '../cli/world.ts';
import { FakeService } from '../peer/control/fake-service.ts';

it.each([
  [[true], true],
  [[false], false],
  [[true, false], false],
  [[false, true], false],
])('after the requests to start again %j, the peer does so: %s', async (requests, startsAgain) => {
  const service = new FakeService();
  const handedOver = Promise.withResolvers<void>();
  const stopped = vi.fn(() => handedOver.promise);
  service.stop = stopped;
  const ended = Promise.withResolvers<boolean>();
  const { stop } = createShutdown(service, ended, () => {});
  for (const again of requests) stop(again);
  handedOver.resolve();
  expect(await ended.promise).toBe(startsAgain);
  expect(stopped).toHaveBeenCalledOnce();
});

it.each([
  ['ends with the error', false],
  ['stays stopped if a person stops it meanwhile', true],
])('after a fatal error, the peer hands over its work and %s', async (_, isStopped) => {
  const service = new FakeService();
  service.stop = vi.fn(async () => {});
  const ended = Promise.withResolvers<boolean>();
  const { stop, fail } = createShutdown(service, ended, () => {});
  const bug = new Error('bug');
  fail(bug);
  if (isStopped) stop();
  expect(await ended.promise.catch((error: unknown) => error)).toBe(isStopped ? false : bug);
  expect(service.stop).toHaveBeenCalledOnce();
});

it('below a watchdog, the second SIGTERM of a shutdown does not cut the hand-over short', () => {
  using world = new CliWorld();
  const [stop, end] = [vi.fn(), vi.fn()];
  const before = process.listeners('SIGTERM');
  const off = handleSignals(world.context({ PEER_WATCHDOG: '1:' }), stop, end);
  const added = process.listeners('SIGTERM').filter((listener) => !before.includes(listener));
  for (const listener of [...added, ...added]) listener('SIGTERM');
  off();
  expect([stop.mock.calls.length, end.mock.calls.length]).toEqual([1, 0]);
});
