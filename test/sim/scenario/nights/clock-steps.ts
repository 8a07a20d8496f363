import type { Random } from '../../random.ts';
import type { World } from '../../world.ts';

const stepEveryMs = 30_000;
const stepMs = [1_000, 4_000] as const;

/** Steps a PC's wall clock every half minute, as WSL 2 does on some PCs. Every second step corrects the one before. */
export function stepClockOf(world: World, name: string, random: Random, errorMs = 0): void {
  world.queue.after(stepEveryMs, () => {
    // The program that sets the clock sleeps with its PC. A step back could otherwise undo the sleep on both clocks.
    if (!world.isRunning(name)) return stepClockOf(world, name, random, errorMs);
    const jumpMs = errorMs === 0 ? random.pick([-1, 1]) * random.whole(...stepMs) : -errorMs;
    world.leap(jumpMs, [name]);
    stepClockOf(world, name, random, errorMs + jumpMs);
  });
}
