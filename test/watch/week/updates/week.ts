import { Random } from '../../../sim/random.ts';
import type { StoredPull } from '../forge.ts';
import { type Deeds, doOne, onOneOf } from '../people/choice.ts';
import { hourMs, minuteMs } from '../world.ts';
import type { Release } from './bot.ts';
import { packageNames, type UpdateWorld, withUpdates } from './world.ts';

/** A week with a bot's updates, and a person who looks in now and then. The same seed gives the same week. */
export function simulateUpdateWeek(seed: number) {
  const random = new Random(seed);
  const isDependabot = random.fork('bot').chance(0.5);
  const settings = {
    hasFaults: true,
    isDependabot,
    lacksBotAccounts: !isDependabot && random.fork('forge kind').chance(0.5),
  };
  return withUpdates(random, settings, async (world) => {
    const deedCount = random.fork('deeds').whole(12, 24);
    for (let deed = 0; deed < deedCount; deed += 1) {
      const dice = random.fork(`deed ${deed}`);
      await doOne(dice, listDeeds(world, dice));
      await world.pass(random.fork(`pause ${deed}`).magnitude(5_000, 8 * minuteMs));
    }
    world.network.hasFaults = false;
  });
}

function listDeeds(world: UpdateWorld, random: Random): Deeds {
  const { forge, bot } = world;
  const quality = random.fork('quality').weighted({ passed: 5, failed: 4, 'not-run': 1 });
  const names = [
    ...new Set(['first', 'second', 'third'].map((one) => random.fork(one).pick([...packageNames.slice(0, 4)]))),
  ];
  const isGroup = bot.isDependabot && random.fork('group').chance(0.4);
  const raise = (versions: readonly (readonly [string, number])[]): Release =>
    Object.fromEntries(versions.map(([name, version]) => [name, Math.max(version, world.versionOnMain(name)) + 1]));
  const release = raise(
    names
      .slice(0, isGroup ? 3 : 1)
      .sort()
      .map((name) => [name, 1]),
  );
  const nextRelease = ({ head }: StoredPull): Release => raise(Object.entries(world.releaseOf(head.id)));
  const labels = random.fork('labels').pick([['peer', 'peer:merge'], ['peer', 'peer:merge'], ['peer:merge'], ['peer']]);
  const isOpen = (one: Release) => forge.openPulls().some(({ branch }) => branch === bot.branchOf(one));
  const toggle = (pull: StoredPull, label: string) => world.label(pull, label, !forge.hasLabel(pull.number, label));
  return {
    open: [isOpen(release) ? 0 : 8, () => bot.openGroup(release, quality, labels)],
    restart: [1.5, () => world.restart()],
    night: [1.5, () => world.sleep(random.fork('hours').whole(1, 30) * hourMs)],
    ...onOneOf(random, world.listKeptUpdates().slice(-1), (pull) => ({ revert: [3, () => world.revert(pull)] })),
    ...onOneOf(random, forge.openPulls(), (pull) => ({
      rebase: [6, () => bot.rebase(pull)],
      'propose a newer version': [
        bot.isDependabot && isOpen(nextRelease(pull)) ? 0 : 3,
        () => bot.supersede(pull, nextRelease(pull), quality, labels),
      ],
      close: [0.7, () => bot.close(pull)],
      push: [1.5, () => world.push(pull)],
      'update the branch': [0.7, () => world.push(pull, true)],
      'merge label': [3, () => toggle(pull, 'peer:merge')],
      label: [0.5, () => toggle(pull, 'peer')],
      approve: [1, () => world.say(pull, '/peer merge')],
      ask: [0.7, () => world.say(pull, '/peer')],
      wish: [0.5, () => world.say(pull, '/peer add wish1')],
      remark: [0.5, () => world.say(pull, 'Is this safe?')],
      stop: [0.3, () => world.say(pull, '/peer stop')],
    })),
  };
}
