import { wallMs } from '../../../src/protocol/values/ids.ts';
import type { Observer } from '../observers/observation.ts';
import type { Random } from '../random.ts';
import type { World } from '../world.ts';

/** By then the peers have noticed a cut, or have dialled each other again. */
const settledMs = 90_000;

/**
 * A person dismisses a failed task on a laptop that reaches nobody. Afterwards the laptop reaches only one of the `living`
 * PCs, which must tell the others.
 */
export function dismissAlone(world: World, living: readonly string[], random: Random, observer: Observer): void {
  const laptop = random.pick(living);
  const [neighbour, ...others] = living.filter((name) => name !== laptop);
  const task = world
    .tasks(laptop)
    .map(({ task: { id } }) => id)
    .find((id) => living.every((name) => isOpenFailure(world.task(name, id))));
  if (neighbour === undefined || others.length === 0 || task === undefined) return;
  const [fromNeighbour, fromOthers] = [world.cut([laptop], [neighbour]), world.cut([laptop], others)];
  world.runFor(settledMs);
  const resolution = { state: 'dismissed', at: wallMs(world.wallMs(laptop)), by: laptop } as const;
  world.command(laptop, { type: 'resolve', task, resolution });
  world.runFor(settledMs);
  world.heal(fromNeighbour);
  world.runFor(settledMs);
  // A peer that has pruned the task meanwhile does not list it as open work.
  for (const peer of living.filter((name) => world.task(name, task) !== null)) {
    const shown = world.task(peer, task)?.resolution?.state ?? null;
    observer.see({ at: world.nowMs, peer, type: 'shows-dismissed-task', task, resolution: shown });
  }
  world.heal(fromOthers);
}

const isOpenFailure = (view: ReturnType<World['task']>): boolean =>
  view?.state.phase.name === 'failed' && view.resolution === null;
