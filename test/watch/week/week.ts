import { vi } from 'vitest';
import { Random } from '../../sim/random.ts';
import { Planner } from './parts/planner.ts';
import { doOne } from './people/choice.ts';
import { drawSettings, type Settings } from './settings.ts';
import { hourMs, inWorld, minuteMs, monday, type Outcome, type Tampering, type WeekWorld } from './world.ts';

/**
 * Lives through one week, and checks the rules once it is quiet. The same seed gives the same week. What people do
 * depends on what the mesh decides, and when, but not on the requests that it sends for that.
 */
export function simulateWeek(seed: number, chosen: Partial<Settings> = {}, tampering?: Tampering): Promise<Outcome> {
  const random = new Random(seed);
  // In a week with parts, Anna decides by the rows of her issues, and pruning or a limit would hide them.
  const settings = {
    ...drawSettings(random.fork('settings')),
    ...(chosen.hasParts && { endedKept: null, maxOpen: null }),
    ...chosen,
  };
  return inWorld(settings, random, (world) => live(world, settings, random), tampering);
}

async function live(world: WeekWorld, settings: Settings, random: Random): Promise<void> {
  const { hasParts, hasRestarts, hasWorkflow, hasBranches } = settings;
  const { forge, person, others, branches, plans, consent } = world;
  const planner = new Planner({
    forge,
    plans,
    person,
    consent,
    service: world.serviceOf('page'),
    tell: world.tellDeed,
  });
  const act = async (dice: Random): Promise<unknown> =>
    hasParts
      ? planner.act(dice)
      : doOne(dice, {
          ...person.listDeeds(dice),
          ...others.listDeeds(dice),
          ...(hasBranches && branches.listDeeds(dice, settings)),
        });
  const deedCount = random.fork('deeds').whole(6, 16) * (hasParts ? 2 : 1);
  for (let deed = 0; deed < deedCount; deed += 1) {
    forge.skipIds();
    void act(random.fork(`deed ${deed}`)).catch(world.onBug);
    if (hasRestarts) void world.restartBeforeNextPoll().catch(world.onBug);
    await world.pass(random.fork(`pause ${deed}`).magnitude(2_000, 6 * minuteMs));
    await disturb(world, hasParts, random.fork(`disturbance ${deed}`));
  }
  world.tell('from now on, nothing goes wrong');
  world.network.hasFaults = false;
  forge.isCalm = true;
  await world.handPollingTo(world.poller ?? 'alpha');
  await world.settle();
  for (let turn = 0; hasParts && turn < 40 && planner.finishUp(); turn += 1) await world.settle();
  if (!random.fork('end').chance(0.5)) return;
  forge.skipIds();
  if (forge.main.isBroken) forge.moveMain({ isBroken: false });
  const hasConflict = random.fork('last conflict').chance(0.6);
  if (hasConflict) person.pushConflict();
  person.approveAll();
  // Long enough to see whether every approval leads to a merge or an explanation.
  if (hasWorkflow) await world.pass(12 * minuteMs);
  if (hasConflict) await world.settle();
}

async function disturb(world: WeekWorld, hasParts: boolean, random: Random): Promise<void> {
  const move = world.poller === null ? 12 : hasParts ? 6 : 2;
  const event = random.weighted({ nothing: 12, night: 8, move, crash: 2 });
  if (event === 'move') {
    if (random.chance(0.5)) world.keepPollingForAMoment();
    await world.handPollingTo(random.pick(['alpha', 'beta']));
  }
  if (event === 'crash') world.switchOffPoller();
  // All PCs sleep, so their timers stand still. Most of the week passes like this.
  if (event === 'night') {
    const wakeAt = Date.now() + random.whole(1, 60) * hourMs;
    if (wakeAt < monday + 7 * 24 * hourMs) vi.setSystemTime(wakeAt);
  }
}
