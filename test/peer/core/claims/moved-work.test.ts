import { describe, expect, it } from 'vitest';
import { flawless, VirtualChecks } from '../../../sim/forge/checks.ts';
import { violations } from '../../../sim/oracles/oracles.ts';
import { Random } from '../../../sim/random.ts';
import { Household, minuteMs } from './household.ts';

/**
 * The laptop is away, and has its own task for the issue 7. At home, `studio` has finished that issue and cannot test it.
 * `tower` can, but it has just begun the issue 8.
 */
function moveToBusyPc(workMinutes: number): Household {
  const pcs = [{ name: 'laptop' }, { name: 'studio', lacks: 'tests' as const }, { name: 'tower' }];
  const described = pcs.map((pc) => ({ specialties: [], capacity: 1, speed: 1, hasSandbox: false, ...pc }));
  const checks = new VirtualChecks(described, new Random(1), flawless);
  const workMs = [workMinutes * minuteMs, workMinutes * minuteMs] as const;
  const home = new Household([{ name: 'studio', idleCores: 32 }, 'tower'], { workMs }, 1, checks);
  home.leaveHome();
  home.wait(1);
  home.submit('studio', 7);
  home.wait(1);
  home.submit('laptop', 7);
  home.wait(workMinutes - 2);
  home.submit('tower', 8);
  home.wait(2);
  return home;
}

describe('finished work that waits for another PC to test it', () => {
  it('stays claimed, so that a PC out of reach does not pay for it again', () => {
    const home = moveToBusyPc(12);
    home.wait(15);
    expect(home.agents).toBe('studio tower tower');
    expect([home.resultsAt('studio'), violations(home.world)]).toEqual([['done', 'done'], []]);
  });

  it('loses that claim after 30 minutes, even if no PC at home is free to publish the work', () => {
    const home = moveToBusyPc(45);
    home.submit('studio', 9);
    home.wait(25);
    expect(home.agents).toBe('studio tower studio');
    home.wait(10);
    expect(home.agents).toBe('studio tower studio laptop');
  });

  it('loses that claim when its PC is switched off', () => {
    const home = moveToBusyPc(12);
    home.world.leave('studio');
    home.wait(2);
    expect(home.agents).toBe('studio tower laptop');
  });
});
