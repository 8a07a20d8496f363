import { describe, expect, it } from 'vitest';
import { World } from '../../../sim/world.ts';
import { submitted } from '../support.ts';

function twoPcs(): World {
  const world = new World([{ name: 'alpha' }, { name: 'beta' }, { name: 'client', role: 'client', later: true }]);
  world.runFor(60_000);
  return world;
}

describe('a suspended peer, whose connections stay open,', () => {
  it('is shown with the time since it was last heard, until it continues', () => {
    const world = twoPcs();
    world.pause('beta');
    world.runFor(600_000);
    expect(world.peerView('alpha', 'beta')).toMatchObject({ connected: false, lastSeenMs: 600_000 });
    world.resume('beta');
    expect(world.peerView('alpha', 'beta')).toMatchObject({ connected: true, lastSeenMs: 0 });
    const events = world.events.filter(({ peer, event }) => peer === 'alpha' && event.type.startsWith('peer-'));
    expect(events.map(({ event }) => event.type)).toEqual(['peer-up', 'peer-down', 'peer-up']);
  });

  it('is connected again after a restart', () => {
    const world = twoPcs();
    world.pause('beta');
    world.runFor(30_000);
    world.kill('beta');
    world.start('beta');
    world.runFor(1_000);
    expect(world.peerView('alpha', 'beta')).toMatchObject({ connected: true });
  });

  it('is not shown to a client as present', () => {
    const world = twoPcs();
    world.pause('beta');
    world.runFor(30_000);
    world.start('client');
    world.runFor(200);
    expect(world.peers('client')).toEqual(['alpha']);
  });

  it('leaves its tasks to the only other PC, and learns the result later', () => {
    const world = twoPcs();
    const task = submitted(world, world.submit('alpha'));
    world.pause('beta');
    world.until('alpha has done it alone', () => world.phase('alpha', task) === 'done');
    world.resume('beta');
    world.until('beta knows it', () => world.phase('beta', task) === 'done');
    expect(world.stopped).toMatchObject([{ peer: 'beta', reason: 'superseded' }]);
    expect(world.published.map(({ peer }) => peer)).toEqual(['alpha']);
  });
});
