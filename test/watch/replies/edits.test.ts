import { expect, test } from 'vitest';
import { type ConversationWorld, inWorld, type WorldOptions } from '../conversation/world.ts';
import { anna, repository } from '../week/forge.ts';

const sessionOf = ({ agent }: ConversationWorld): string => agent.turn?.session.text ?? '';

/** Opens a pull request, and writes the comments on it. The last one starts a follow-up. Returns their ids. */
async function requestOnPull(world: ConversationWorld, ...comments: readonly string[]): Promise<readonly number[]> {
  await world.start();
  await world.endTurn('passed');
  world.agent.unpublishedFiles = [];
  const ids = comments.map((text) => world.forge.comment(world.pull?.number ?? 0, anna, text));
  await world.waitForAgent();
  await world.pass(1);
  return ids;
}

const withUnseenEditors: WorldOptions = {
  forge: (server) => Object.assign(server.repository(repository).tracker, { hasUnseenEditors: async () => true }),
};

test.each([
  ['reaches the working agent', {}, 1],
  ['stays out if the forge does not show who has edited it', withUnseenEditors, 0],
])('an edited remark on a pull request %s', (_, options, count) =>
  inWorld(async (world) => {
    const [remark = 0] = await requestOnPull(world, 'Prices are in dollars.', '/peer Round the total.');
    world.editComment(remark, 'Prices are in pounds.');
    await world.pass(4);
    expect(sessionOf(world).split('in pounds').length - 1).toBe(count);
  }, options),
);

test.each([
  ['new words start another follow-up', '- [ ] Round the total down.', 3],
  ['a ticked checkbox starts nothing', '- [x] Round the total.', 2],
])('in a request on a pull request, %s', (_, text, taskCount) =>
  inWorld(async (world) => {
    const [request = 0] = await requestOnPull(world, '/peer\n- [ ] Round the total.');
    world.editComment(request, `/peer\n${text}`);
    await world.pass();
    await world.endTurn('passed');
    expect(world.tasks).toHaveLength(taskCount);
  }),
);

test('a later repair does not get the words of a deleted request', () =>
  inWorld(async (world) => {
    const [wrong = 0] = await requestOnPull(world, '/peer Drop the table.', '/peer Round the total.');
    world.deleteComment(wrong);
    await world.pass();
    expect(sessionOf(world)).toContain('no longer counts');
    await world.endTurn('passed');
    await world.pass(5);
    Object.assign(world.pull ?? {}, { hasConflict: true });
    world.agent.losesSession = true;
    await world.ask('/peer merge');
    expect(sessionOf(world)).toMatch(/conflicts with/);
    expect(sessionOf(world)).not.toContain('Drop the table');
  }));
