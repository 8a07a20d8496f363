import { describe, expect, it } from 'vitest';
import { stateAt } from '../support.ts';
import { Mornings } from './mornings.ts';

/** The laptop is closed while its agent runs. */
function closeLaptop() {
  const home = new Mornings(30, ['desktop', 'server', 'attic']);
  home.shutDown('attic');
  const task = home.queueOne();
  home.resume('laptop');
  home.wait(3);
  home.world.sleep('laptop');
  return { home, task };
}

const wakes: Record<string, (home: Mornings) => void> = {
  'finds its claim released': ({ world }) => world.wake('laptop'),
  'cannot read its claim': ({ world, server }) => {
    server.mode = 'down';
    world.wake('laptop');
  },
  'takes the released claim before it meets the others': (home) => {
    home.leaveHome();
    home.world.wake('laptop');
    home.wait(0.2);
    expect(home.server.claims).toMatchObject([{ holder: { name: 'laptop' } }]);
    home.world.heal();
  },
};

describe.each(Object.entries(wakes))('C7: a laptop that wakes and %s', (_, wake) => {
  it("does not replace the desktop's newer work", () => {
    const { home, task } = closeLaptop();
    home.resume('desktop');
    home.wait(4);
    home.shutDown('desktop');
    const newest = stateAt(home.world, 'server', task)?.checkpoint;
    expect(newest?.attempt).toBe(2);
    wake(home);
    home.wait(2);
    expect(home.agents).toBe('laptop desktop laptop');
    expect(home.world.started.at(-1)?.job.saved?.checkpoint.blob).toBe(newest?.blob);
  });

  it('keeps its last work if no other PC has saved any', () => {
    const { home, task } = closeLaptop();
    home.wait(4);
    home.server.damageAll({ holder: null, ends: [] });
    wake(home);
    home.wait(2);
    const salvaged = home.world.task('server', task)?.salvaged?.saved ?? expect.unreachable();
    expect(home.world.started.at(-1)?.job.saved?.checkpoint).toEqual(salvaged.checkpoint);
  });
});
