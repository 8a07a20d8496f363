// @module-tag slow
// @module-tag ci

/** Faults in how the mesh treats branches and people's rights. They show that the rules about both can fail. */
import { afterEach, expect, test, vi } from 'vitest';
import * as longLived from '../../../../src/forge/pulls/long-lived.ts';
import * as work from '../../../../src/view/work.ts';
import { carol, repository, type StoredPull } from '../forge.ts';
import { minuteMs, type Tampering, type WeekWorld } from '../world.ts';
import { playScript, runScript, type Script, until } from './script.ts';

afterEach(() => void vi.restoreAllMocks());

const settings = { demand: 'nothing', autoMerge: false } as const;

const answerWith = (method: string, wrong: unknown): Tampering => ({
  forge: (server) => {
    const { host, tracker, reviews } = server.repository(repository);
    for (const api of [host, tracker, reviews]) if (method in api) Object.assign(api, { [method]: async () => wrong });
  },
});

async function openOwnPull(world: WeekWorld): Promise<StoredPull> {
  world.person.file();
  await world.settle();
  return world.forge.openPulls()[0] ?? expect.unreachable();
}

test('a merged branch is deleted although another PC polls right after the merge', async () => {
  await playScript(async (world) => {
    const pull = await openOwnPull(world);
    world.person.sayMerge(pull);
    await until(world, () => pull.state === 'merged');
    await world.handPollingTo('other');
    await world.settle();
    expect(world.forge.writes.join()).toContain('deletes the branch');
  }, settings);
});

const retargetAfterApproval: Script = async (world) => {
  const pull = await openOwnPull(world);
  world.person.sayMerge(pull);
  world.branches.retarget(pull);
};

const approveStack: Script = async (world) => {
  const { branches, person, forge } = world;
  const [lower, upper] = branches.openStack();
  forge.end(lower, null);
  await world.pass(2_000);
  person.sayMerge(upper);
};

const repairRelease: Script = async (world) => {
  const { branches, person } = world;
  const pull = branches.openRelease();
  pull.hasConflict = true;
  await world.pass(2_000);
  person.say(pull.number, '/peer');
};

const promoteAfterRefusal: Script = async (world) => {
  const pull = await openOwnPull(world);
  world.others.say(pull.number, carol, '/peer merge');
  await world.pass(minuteMs);
  world.branches.promote();
  await world.handPollingTo('beta');
  world.person.review(pull, 'approved');
};

test.each<readonly [rule: number, fault: string, tampering: Tampering, script: Script]>([
  [24, 'a new base branch is overlooked', answerWith('findLastReset', null), retargetAfterApproval],
  [24, 'the pull request of the base branch is overlooked', answerWith('listPullsFrom', []), approveStack],
  [9, 'a refusal is forgotten', answerWith('listReactions', []), promoteAfterRefusal],
])('a planted fault breaks rule %i: %s', async (rule, _fault, tampering, script) => {
  await playScript(script, settings);
  const { violations } = await runScript(script, settings, tampering);
  expect(violations).toContainEqual(expect.stringMatching(`^rule ${rule}:`));
});

test('a planted fault breaks rule 25 only if both the follower and the worker overlook a long-lived branch', async () => {
  await playScript(repairRelease, settings);
  vi.spyOn(longLived, 'findLongLivedCause').mockResolvedValue(null);
  await playScript(repairRelease, settings);
  vi.spyOn(longLived, 'assertShortLived').mockResolvedValue();
  expect((await runScript(repairRelease, settings)).violations).toContainEqual(expect.stringMatching(/^rule 25:/));
});

test('a planted fault breaks rule 26: page and notification overlook the reason', async () => {
  vi.spyOn(work, 'findMergeReason').mockReturnValue(null);
  const { violations } = await runScript(retargetAfterApproval, settings);
  expect(violations).toContainEqual(expect.stringMatching(/^rule 26:.* the notification disagrees/));
});
