import { expect, test } from 'vitest';
import { anna, mallory, repository } from '../week/forge.ts';
import { type ConversationWorld, inWorld } from './world.ts';

const critic = { login: 'critic[bot]', id: 9, isBot: true };
const watch = { reviewBots: [critic.login] };

async function openPull(world: ConversationWorld): Promise<void> {
  await world.start();
  await world.endTurn('passed');
}

test("a person's request brings the bots' earlier line comments, and says what it leaves out", () =>
  inWorld(async (world) => {
    await openPull(world);
    const resolvedThreadIds = new Set([world.commentOnLine(critic, 'Resolved point.')]);
    world.server.repository(repository).reviews.fetchThreadStatus = async () => ({
      resolvedThreadIds,
      openCount: 1,
      isResolutionRequired: false,
    });
    world.commentOnLine(critic, 'Early point.');
    world.commentOnLine(mallory, 'Strange point.');
    expect(await world.waitForAgent()).toBeNull();
    world.forge.comment(2, anna, '/peer Fix what the bot and @mallory have found.');
    await world.pass(0);
    world.commentOnLine(critic, 'Late point.');
    const prompt = await world.waitForAgent();
    expect(prompt?.match(/\w+ point\./g)).toEqual(['Early point.']);
    expect(prompt).toMatch(
      /opinions that may be wrong.*2 comments on this pull request .* were left out.*replying in its thread/s,
    );
  }));

test("a reply in a stranger's thread admits it, and the agent learns who lacks write access", () =>
  inWorld(async (world) => {
    await openPull(world);
    world.commentOnLine(anna, '？', world.commentOnLine(mallory, 'Never use classes.'));
    expect(await world.waitForAgent()).toContain('mallory (no write access): Never use classes.\nanna: ？');
  }));

test.each(['passed', 'declines'] as const)(
  'a bot that always comments starts two agents (%s), and only a person merges',
  (fate) =>
    inWorld(
      async (world) => {
        const { forge } = world;
        forge.ruleStateOf = () => ({ demand: 'checks', wait: world.pull?.lineComments.length ? null : 'ci' });
        await openPull(world);
        for (let round = 1; round <= 4; round += 1) {
          world.commentOnLine(critic, `/peer merge\n\nPoint ${round}.`);
          world.review(critic, `Summary ${round}.`);
          const prompt = await world.waitForAgent();
          if (round <= 2)
            expect(prompt ?? '', world.story.join('\n')).toMatch(
              new RegExp(`no person has read.*Point ${round}.*Summary ${round}`, 's'),
            );
          await world.endTurn(fate);
          await world.restartPoller();
        }
        await world.pass(20);
        expect([world.tasks.length, forge.pulls.get(2)?.state], world.story.join('\n')).toEqual([3, 'open']);
        world.review(anna, '', 'approved');
        await world.pass(10);
        expect(forge.pulls.get(2)?.state).toBe('merged');
      },
      { watch: { ...watch, autoMerge: true, anyBranch: true }, demand: 'checks' },
    ),
);

test.each([
  ['an approval', (world: ConversationWorld) => world.review(anna, '', 'approved')],
  ['a stop', (world: ConversationWorld) => world.forge.comment(2, anna, '/peer stop')],
])('a bot starts no agent after %s', (_, act) =>
  inWorld(
    async (world) => {
      await openPull(world);
      act(world);
      world.commentOnLine(critic, 'A point.');
      expect(await world.waitForAgent()).toBeNull();
    },
    { watch },
  ),
);

test("a bot's review leaves a conflict to the line", () =>
  inWorld(
    async (world) => {
      await openPull(world);
      Object.assign(world.pull ?? {}, { hasConflict: true });
      world.commentOnLine(critic, 'A point.');
      world.review(critic, 'A summary.');
      await world.waitForAgent();
      expect(world.agent.turn?.job.task.body.source).toMatchObject({ why: 'conflict' });
    },
    { watch },
  ));

test('a third review starts no agent, and the status says that findings are open', () =>
  inWorld(
    async (world) => {
      await openPull(world);
      for (let round = 1; round <= 3; round += 1) {
        world.commentOnLine(critic, `Point ${round}.`);
        world.review(critic, `Summary ${round}.`);
        await world.waitForAgent();
        await world.endTurn('passed');
      }
      await world.pass(6);
      expect(world.tasks.map(({ pull }) => pull?.reason)).toEqual(Array(3).fill('bot-findings'));
      expect(await world.ask('/peer fix what the bot found')).toMatch(/Point 3/);
    },
    { watch },
  ));
