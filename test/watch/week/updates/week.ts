import { Random } from '../../../sim/random.ts';
import type { StoredPull } from '../forge.ts';
import { type Deeds, doOne, onOneOf } from '../people/choice.ts';
import { hourMs, minuteMs } from '../world.ts';
import { type UpdateWorld, withUpdates } from './world.ts';

/** A week with a bot's updates, and a person who looks in now and then. The same seed gives the same week. */
export function simulateUpdateWeek(seed: number) {
  const random = new Random(seed);
  const settings = { hasFaults: true, lacksBotAccounts: random.fork('forge kind').chance(0.5) };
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
  const [name, version] = [random.fork('package').pick([...'abcdef']), random.fork('version').whole(1, 4)];
  const labels = random.fork('labels').pick([['peer', 'peer:merge'], ['peer', 'peer:merge'], ['peer:merge'], ['peer']]);
  const isOpen = forge.openPulls().some(({ branch }) => branch === `renovate/${name}`);
  const toggle = (pull: StoredPull, label: string) => world.label(pull, label, !forge.hasLabel(pull.number, label));
  return {
    open: [isOpen ? 0 : 6, () => bot.open(name, version, quality, labels)],
    restart: [1.5, () => world.restart()],
    night: [1.5, () => world.sleep(random.fork('hours').whole(1, 30) * hourMs)],
    ...onOneOf(random, forge.openPulls(), (pull) => ({
      rebase: [6, () => bot.rebase(pull)],
      'push a newer version': [1.5, () => bot.replace(pull, `${pull.branch.split('/')[1]} ${version}`, quality)],
      close: [0.7, () => bot.close(pull)],
      push: [1.5, () => world.push(pull)],
      'update the branch': [0.7, () => world.push(pull, true)],
      'merge label': [1.5, () => toggle(pull, 'peer:merge')],
      label: [0.5, () => toggle(pull, 'peer')],
      approve: [1, () => world.say(pull, '/peer merge')],
      ask: [0.7, () => world.say(pull, '/peer')],
      wish: [0.5, () => world.say(pull, '/peer add wish1')],
      remark: [0.5, () => world.say(pull, 'Is this safe?')],
      stop: [0.3, () => world.say(pull, '/peer stop')],
    })),
  };
}
