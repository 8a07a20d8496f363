import { vi } from 'vitest';
import { Random } from '../../../sim/random.ts';
import { type StoredIssue, type StoredPull, updater } from '../forge.ts';
import { type Deeds, doOne, onOneOf } from '../people/choice.ts';
import { hourMs, minuteMs } from '../world.ts';
import { alice, bob, carol } from './accounts.ts';
import { largeTitle } from './owned-mesh.ts';
import { inTeam, type Team } from './team.ts';

/** A week with two restricted meshes, a colleague without a mesh, and a bot. The same seed gives the same week. */
export function simulateTeamWeek(seed: number) {
  const random = new Random(seed);
  return inTeam(random, true, async (team) => {
    if (random.fork('bot').chance(0.6)) team.meshes[1].list([bob], [updater]);
    const deedCount = random.fork('deeds').whole(12, 24);
    for (let deed = 0; deed < deedCount; deed += 1) {
      await team.pass(random.fork(`pause ${deed}`).magnitude(2_000, 5 * minuteMs));
      const dice = random.fork(`deed ${deed}`);
      await doOne(dice, listDeeds(team, dice));
    }
    team.network.hasFaults = false;
    for (const mesh of team.meshes) await mesh.start();
  });
}

function listDeeds(team: Team, random: Random): Deeds {
  const { forge, meshes } = team;
  const [ofAlice] = meshes;
  const person = random.fork('person').pick([alice, bob, carol]);
  const mesh = random.fork('mesh').pick(meshes);
  const commandsOn = ({ number }: StoredIssue | StoredPull, kind: string): Deeds => ({
    [`ask on ${kind}`]: [4, () => team.say(number, person, '/peer')],
    [`wish on ${kind}`]: [3, () => team.say(number, person, `/peer add wish${team.deeds.length}`)],
    [`remark on ${kind}`]: [2, () => team.say(number, person, 'Take the second one.')],
    [`stop on ${kind}`]: [1.5, () => team.say(number, person, '/peer stop')],
    [`label on ${kind}`]: [1.5, () => team.label(number, person, !forge.hasLabel(number, 'peer'))],
    [`merge on ${kind}`]: [kind === 'pull' ? 4 : 0.5, () => team.say(number, person, '/peer merge')],
  });
  const plans = forge.openIssues().filter(({ title }) => title === largeTitle);
  const isEmpty = forge.issues.size === 0;
  return {
    file: [isEmpty ? 40 : 3, () => team.file(person)],
    'file a large change': [isEmpty ? 30 : 1, () => team.file(person, largeTitle)],
    'open a pull request': [1, () => team.openPull(carol)],
    'open an update': [1.5, () => team.label(team.openPull(updater).number, updater, true)],
    'list Carol, or remove her': [1.5, () => ofAlice.list(ofAlice.listed?.includes(carol) ? [alice] : [alice, carol])],
    'start a PC': [3, () => mesh.start()],
    'switch off a PC': [1, () => mesh.stop()],
    night: [2, () => vi.setSystemTime(Date.now() + random.fork('hours').whole(1, 10) * hourMs)],
    ...onOneOf(random, plans, ({ number, author }) => ({
      'approve the own plan': [6, () => team.say(number, author, '/peer approve')],
      approve: [3, () => team.say(number, person, '/peer approve')],
    })),
    ...onOneOf(random, forge.openIssues(), (issue) => commandsOn(issue, 'issue')),
    ...onOneOf(random, forge.openPulls(), (pull) => ({
      ...commandsOn(pull, 'pull'),
      review: [
        4,
        () => team.review(pull, person, 'Rename it.', random.fork('verdict').pick(['commented', 'changes-requested'])),
      ],
      'comment on a line': [4, () => team.commentOnLine(pull, person, 'Rename this.')],
      reply: [
        pull.lineComments.length > 0 ? 3 : 0,
        () => team.commentOnLine(pull, person, 'And that.', pull.lineComments[0]?.thread),
      ],
      'merge by hand': [forge.canMerge(pull) ? 2 : 0, () => forge.end(pull, person)],
    })),
  };
}
