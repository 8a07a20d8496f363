import { expect } from 'vitest';
import { Random } from '../../../sim/random.ts';
import { plainSettings, type Settings } from '../settings.ts';
import { inWorld, type Outcome, type Tampering, type WeekWorld } from '../world.ts';

/** With these dice, agents and CI succeed, nothing lags and nothing conflicts. */
export class Steady extends Random {
  override readonly next = (): number => 0.45;

  override fork(): Random {
    return this;
  }
}

export type Script = (world: WeekWorld) => Promise<void>;

/** Plays a story in which only the script makes anything go wrong. */
export const runScript = (script: Script, settings: Partial<Settings> = {}, tampering?: Tampering): Promise<Outcome> =>
  inWorld({ ...plainSettings, ...settings }, new Steady(0), script, tampering);

/** Like `runScript`, and expects that no rule is broken. */
export async function playScript(...args: Parameters<typeof runScript>): Promise<Outcome> {
  const outcome = await runScript(...args);
  expect(outcome.violations, `\n${outcome.story.join('\n')}\n`).toEqual([]);
  return outcome;
}

export async function until(world: WeekWorld, isMet: () => boolean): Promise<void> {
  for (let seconds = 0; seconds < 600 && !isMet(); seconds += 1) await world.pass(1_000);
  expect(isMet()).toBe(true);
}
