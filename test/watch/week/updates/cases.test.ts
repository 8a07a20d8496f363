// @module-tag slow
// @module-tag ci

import { describe, expect, test } from 'vitest';
import { anna, bert, mallory, type StoredPull, updater } from '../forge.ts';
import { Steady } from '../scripts/script.ts';
import { hourMs } from '../world.ts';
import type { Release } from './bot.ts';
import { type UpdateSettings, type UpdateWorld, withUpdates } from './world.ts';

const both = ['peer', 'peer:merge'];
const dayMs = 24 * hourMs;

const play =
  (script: (world: UpdateWorld) => Promise<void>, settings: UpdateSettings = {}) =>
  async () => {
    const { violations } = await withUpdates(new Steady(0), settings, (world) =>
      script(world).catch((error) => {
        throw Object.assign(error, { message: `${error.message}\n${world.story.join('\n')}` });
      }),
    );
    expect(violations).toEqual([]);
  };

/** Lets the mesh do all it can, and returns the state of the pull request and the number of its agents. */
async function outcomeOf(world: UpdateWorld, pull: StoredPull) {
  await world.settle();
  return [pull.state, world.agentTasksOn(pull).length];
}

/** A label such as `hold` keeps an update open until the script calls the result. */
function hold(world: UpdateWorld, pull: StoredPull): () => void {
  world.label(pull, 'hold', true);
  return () => world.label(pull, 'hold', false);
}

function approve({ forge }: UpdateWorld, { reviews, head }: StoredPull, by: string): void {
  reviews.push({ id: forge.nextId(), by, body: '', at: forge.now(), verdict: 'approved', commit: head.id });
}

const saying = (text: string) => expect.stringContaining(text);

describe.each([
  ['GitHub', {}],
  ['Gitea', { lacksBotAccounts: true }],
])('on %s', (_, settings) => {
  test(
    'a harmless update is merged without a word, and its branch is deleted',
    play(async (world) => {
      const pull = world.bot.open('a', 2, 'passed', both);
      expect(await outcomeOf(world, pull)).toEqual(['merged', 0]);
      expect([world.noticesOn(pull.number), world.forge.branches.size]).toEqual([[], 0]);
    }, settings),
  );

  test(
    'a repaired update waits for `/peer merge`, and the bot’s notice cancels nothing',
    play(async (world) => {
      const pull = world.bot.open('a', 2, 'failed', both);
      expect(await outcomeOf(world, pull)).toEqual(['open', 1]);
      await world.restart();
      world.label(pull, 'peer:merge', false);
      world.label(pull, 'peer:merge', true, world.bot.account);
      expect(await outcomeOf(world, pull)).toEqual(['open', 1]);
      expect(world.noticesOn(pull.number).filter((text) => text.includes('pushed by the bot'))).toHaveLength(1);
      world.say(pull, '/peer merge');
      world.bot.rebase(pull);
      expect(await outcomeOf(world, pull)).toEqual(['merged', 1]);
    }, settings),
  );

  test(
    'the bot’s `/peer merge` approves nothing',
    play(async (world) => {
      const pull = world.bot.open('a', 2, 'passed', ['peer']);
      await world.pass(2_000);
      world.say(pull, '/peer merge', world.bot.account);
      expect(await outcomeOf(world, pull)).toEqual(['open', 0]);
    }, settings),
  );
});

describe('the label', () => {
  test(
    'covers a rebase, a newer version and a clean merge of main, also after a `/peer merge`',
    play(async (world) => {
      const pull = world.bot.open('a', 2, 'passed', ['peer:merge']);
      const release = hold(world, pull);
      for (const step of [
        () => world.say(pull, '/peer merge'),
        () => world.bot.rebase(pull),
        () => world.bot.replace(pull, { a: 3 }, 'passed'),
        () => world.push(pull, true),
        release,
      ]) {
        await world.settle();
        step();
      }
      expect(await outcomeOf(world, pull)).toEqual(['merged', 0]);
    }),
  );

  test.each([false, true])('does not expire (restart: %s)', (restarts) =>
    play(async (world) => {
      const pull = world.bot.open('a', 2, 'failed', ['peer:merge']);
      for (const _ of [1, 2, 3, 4]) {
        await world.settle();
        world.sleep(10 * dayMs);
      }
      if (restarts) await world.restart();
      expect(await outcomeOf(world, pull)).toEqual(['open', 0]);
      expect(world.noticesOn(pull.number)).toEqual([saying('only after a `/peer` comment')]);
      world.bot.replace(pull, { a: 3 }, 'passed');
      expect([await outcomeOf(world, pull), world.forge.branches.size]).toEqual([['merged', 0], 0]);
    })(),
  );

  test.each<[string, (world: UpdateWorld, pull: StoredPull) => void]>([
    ['a comment', (world, pull) => world.say(pull, 'Is this safe?')],
    ['a stop', (world, pull) => world.say(pull, '/peer stop')],
    ['its removal', (world, pull) => world.label(pull, 'peer:merge', false)],
  ])('ends with %s, and only a person renews it', (_, end) =>
    play(async (world) => {
      const pull = world.bot.open('a', 2, 'passed', both);
      const release = hold(world, pull);
      await world.settle();
      end(world, pull);
      await world.pass(2_000);
      release();
      for (const [by, state] of [
        [updater, 'open'],
        [anna, 'merged'],
      ] as const) {
        expect(await outcomeOf(world, pull)).toEqual(['open', 0]);
        if (world.forge.hasLabel(pull.number, 'peer:merge')) world.label(pull, 'peer:merge', false, by);
        world.label(pull, 'peer:merge', true, by);
        expect(await outcomeOf(world, pull)).toEqual([state, 0]);
      }
    })(),
  );

  test(
    'does not stop the agents when it is removed',
    play(async (world) => {
      const pull = world.bot.open('a', 2, 'failed', both);
      world.label(pull, 'peer:merge', false);
      expect(await outcomeOf(world, pull)).toEqual(['open', 1]);
    }),
  );

  test(
    'does not cover a person’s commit, even if she adds the label afterwards',
    play(async (world) => {
      const pull = world.bot.open('a', 2, 'passed', []);
      world.push(pull);
      await world.pass(5_000);
      world.label(pull, 'peer:merge', true);
      expect([await outcomeOf(world, pull), world.noticesOn(pull.number)]).toEqual([
        ['open', 0],
        [saying('pushed by the bot')],
      ]);
    }),
  );

  test(
    'needs a verified result, which `/peer merge` does not',
    play(async (world) => {
      const pull = world.bot.open('a', 2, 'not-run', both);
      expect([await outcomeOf(world, pull), world.noticesOn(pull.number)]).toEqual([
        ['open', 0],
        [saying('“Verified”')],
      ]);
      world.say(pull, '/peer merge');
      expect(await outcomeOf(world, pull)).toEqual(['merged', 0]);
    }),
  );

  test(
    'accepts no warning, even after a `/peer merge` on an earlier commit',
    play(async (world) => {
      const pull = world.bot.open('a', 2, 'passed', ['peer:merge']);
      const release = hold(world, pull);
      await world.settle();
      world.forge.workflow.listChecks = (commit) =>
        commit === world.forge.main.id
          ? []
          : [
              {
                name: 'CI',
                state: 'waiting',
                obstacle: 'approval',
                hasNoResult: true,
                url: null,
                jobId: null,
                annotatedRunId: null,
                outputText: '',
              },
            ];
      release();
      world.bot.rebase(pull);
      await world.settle();
      world.label(pull, 'peer:merge', false);
      world.label(pull, 'peer:merge', true);
      expect(await outcomeOf(world, pull)).toEqual(['open', 0]);
      expect(world.noticesOn(pull.number).at(-1)).toEqual(saying('To accept this warning'));
    }),
  );

  test(
    'of the bot does not merge a reverted update again, but a newer version',
    play(async (world) => {
      const first = world.bot.open('a', 2, 'passed', both);
      await world.settle();
      world.revert(first);
      const again = world.bot.open('a', 2, 'passed', both);
      expect([await outcomeOf(world, again), world.noticesOn(again.number)]).toEqual([
        ['open', 0],
        [saying('#1 has made the same change')],
      ]);
      world.bot.replace(again, { a: 3 }, 'passed');
      expect(await outcomeOf(world, again)).toEqual(['merged', 0]);
      world.revert(again);
      const byPerson = world.bot.open('a', 3, 'passed', []);
      world.label(byPerson, 'peer:merge', true);
      expect(await outcomeOf(world, byPerson)).toEqual(['merged', 0]);
    }),
  );

  test(
    'only gets an answer on an issue or a person’s pull request, where the label `peer` still counts',
    play(async (world) => {
      const { forge } = world;
      const issue = forge.openIssue(anna);
      const pull = Object.assign(world.bot.open('a', 2, 'failed', []), { author: bert });
      for (const label of both) world.label(pull, label, true);
      world.label({ number: issue }, 'peer:merge', true);
      await world.settle();
      await world.restart();
      expect(await outcomeOf(world, pull)).toEqual(['open', 1]);
      for (const number of [issue, pull.number])
        expect(world.noticesOn(number).filter((text) => text.includes('`peer:merge`'))).toEqual([
          saying('that a bot has opened'),
        ]);
    }),
  );

  test(
    'counts neither from another bot’s author, nor from somebody who gets write access later',
    play(async (world) => {
      const other = Object.assign(world.bot.open('a', 2, 'passed', ['peer:merge']), {
        author: { ...updater, login: 'other[bot]', id: 9 },
      });
      const pull = world.bot.open('b', 2, 'passed', []);
      world.label(pull, 'peer:merge', true, mallory);
      await world.settle();
      world.writers.add(mallory.login);
      await world.restart();
      expect([await outcomeOf(world, pull), other.state]).toEqual([['open', 0], 'open']);
      expect(world.noticesOn(other.number)).toEqual([saying('only to its own pull requests')]);
    }),
  );
});

test(
  '“Update branch” does not take the label past a pending status of the bot',
  play(async (world) => {
    const pull = world.bot.open('a', 2, 'passed', ['peer:merge']);
    const { id } = pull.head;
    const status = {
      name: 'renovate/stability-days',
      state: 'waiting',
      url: null,
      jobId: null,
      annotatedRunId: null,
      outputText: '',
    } as const;
    world.forge.workflow.listChecks = (commit) => (commit === id ? [status] : []);
    await world.settle();
    world.push(pull, true);
    await world.pass(10 * 60_000);
    expect([await outcomeOf(world, pull), world.noticesOn(pull.number)]).toEqual([
      ['open', 0],
      [saying('renovate/stability-days')],
    ]);
  }),
);

test(
  'a repair that a person has cancelled does not come back with the next rebase',
  play(async (world) => {
    const pull = world.bot.open('a', 2, 'failed', both);
    const findRunning = () => world.agentTasksOn(pull).find(({ state }) => state.attempts.length > 0);
    for (let seconds = 0; seconds < 600 && !findRunning(); seconds += 1) await world.pass(1_000);
    void world.mesh.sendCommand({
      type: 'cancel',
      reason: 'by a person',
      task: findRunning()?.task.id ?? expect.unreachable(),
    });
    await world.settle();
    world.bot.rebase(pull);
    expect([await outcomeOf(world, pull), world.agentTasksOn(pull)[0]?.state.phase.name]).toEqual([
      ['open', 1],
      'cancelled',
    ]);
  }),
);

test(
  'a comment that has cancelled a `/peer merge` has cancelled the label too, even once it is deleted',
  play(async (world) => {
    const pull = world.bot.open('a', 2, 'passed', ['peer:merge']);
    const release = hold(world, pull);
    for (const text of ['/peer merge', 'Wait.']) {
      await world.settle();
      world.say(pull, text);
    }
    await world.settle();
    world.forge.deleteComment(
      world.forge.commentsOn(pull.number).find(({ body }) => body === 'Wait.') ?? expect.unreachable(),
      anna,
    );
    release();
    await world.restart();
    expect(await outcomeOf(world, pull)).toEqual(['open', 0]);
  }),
);

test(
  'a push that the forge lists late does not cancel the label, even if the next poll comes after 130 s',
  play(async (world) => {
    const pull = world.bot.open('a', 2, 'passed', ['peer:merge']);
    const release = hold(world, pull);
    await world.settle();
    world.bot.rebase(pull);
    world.unlistedPushes.add(pull.head.id);
    release();
    await world.pass(61_000);
    world.unlistedPushes.clear();
    world.sleep(130_000);
    await world.settle();
    expect(world.noticesOn(pull.number).filter((text) => text.includes('pushed by the bot'))).toEqual([]);
    expect(pull.state).toBe('merged');
  }),
);

describe('Dependabot', () => {
  const playDependabot = (script: (world: UpdateWorld) => Promise<void>) => play(script, { isDependabot: true });
  const label = ['peer:merge'];

  /** Anna removes the label from version 2 of `a`. Returns the pull request for version 3, which replaces it. */
  async function vetoAndSupersede(world: UpdateWorld, release: Release = { a: 2 }): Promise<StoredPull> {
    const first = world.bot.openGroup(release, 'passed', label);
    world.label(first, 'peer:merge', false);
    await world.pass(2_000);
    return world.bot.supersede(first, { a: 3 }, 'passed', label);
  }

  test(
    'does not get a vetoed dependency merged in a newer version or in a group, but others',
    playDependabot(async (world) => {
      const newer = await vetoAndSupersede(world);
      const [group, other] = [
        world.bot.openGroup({ a: 3, b: 2 }, 'passed', label),
        world.bot.open('c', 2, 'passed', label),
      ];
      await world.settle();
      await world.restart();
      await world.settle();
      expect([newer.state, group.state, other.state]).toEqual(['open', 'open', 'merged']);
      for (const { number } of [newer, group]) expect(world.noticesOn(number)).toEqual([saying('merge label from #1')]);
    }),
  );

  test(
    'is vetoed if Anna removes the label from an update that is already merged',
    playDependabot(async (world) => {
      const first = world.bot.open('a', 2, 'passed', label);
      await world.settle();
      world.label(first, 'peer:merge', false);
      const next = world.bot.open('a', 3, 'passed', label);
      await world.settle();
      expect([first.state, next.state]).toEqual(['merged', 'open']);
    }),
  );

  test.each<[string, string, (world: UpdateWorld, pull: StoredPull) => unknown]>([
    ['Anna’s `/peer merge`', 'merged', (world, pull) => world.say(pull, '/peer merge')],
    ['Anna’s label', 'merged', (world, pull) => world.label(pull, 'peer:merge', true)],
    ['Anna’s approving review', 'merged', (world, pull) => approve(world, pull, anna.login)],
    ['Anna’s own merge', 'merged', (world, pull) => world.forge.end(pull, anna)],
    ['a stranger’s `/peer merge`', 'open', (world, pull) => world.say(pull, '/peer merge', mallory)],
    ['a stranger’s approving review', 'open', (world, pull) => approve(world, pull, mallory.login)],
    ['a `/peer merge` with a condition', 'open', (world, pull) => world.say(pull, '/peer merge\nOnly after Friday.')],
    ['the bot’s own merge', 'open', (world, pull) => world.forge.end(pull, world.bot.account)],
  ])('after a veto and %s on a later update, the next one is %s', async (_, state, decide) => {
    await withUpdates(new Steady(0), { isDependabot: true }, async (world) => {
      const second = await vetoAndSupersede(world);
      hold(world, second);
      await world.settle();
      decide(world, second);
      await world.settle();
      const third = world.bot.open('a', 4, 'passed', label);
      expect(await outcomeOf(world, third), world.story.join('\n')).toEqual([state, 0]);
    });
  });

  test(
    'stays vetoed if the mesh then merges an update that Anna had approved before',
    playDependabot(async (world) => {
      const minor = world.bot.open('a', 2, 'passed', label);
      const release = hold(world, minor);
      await world.settle();
      world.say(minor, '/peer merge');
      await world.settle();
      const major = world.bot.open('a', 3, 'passed', label);
      world.label(major, 'peer:merge', false);
      release();
      await world.settle();
      const next = world.bot.supersede(major, { a: 4 }, 'passed', label);
      expect([await outcomeOf(world, next), minor.state]).toEqual([['open', 0], 'merged']);
    }),
  );

  test(
    'needs an approval for each dependency of a vetoed group',
    playDependabot(async (world) => {
      world.say(await vetoAndSupersede(world, { a: 2, b: 2 }), '/peer merge');
      await world.settle();
      const pulls = [world.bot.open('a', 4, 'passed', label), world.bot.open('b', 2, 'passed', label)];
      await world.settle();
      expect(pulls.map(({ state }) => state)).toEqual(['merged', 'open']);
    }),
  );

  test(
    'does not get an update merged if Anna vetoes another one while it waits',
    playDependabot(async (world) => {
      const [minor, major] = [world.bot.open('a', 2, 'passed', label), world.bot.open('a', 3, 'failed', label)];
      const running = {
        name: 'slow',
        state: 'running',
        url: null,
        jobId: null,
        annotatedRunId: null,
        outputText: '',
      } as const;
      world.forge.workflow.listChecks = (commit) => (commit === minor.head.id ? [running] : []);
      await world.pass(4 * 60_000);
      world.label(major, 'peer:merge', false);
      world.forge.workflow.listChecks = () => [];
      expect([await outcomeOf(world, minor), world.noticesOn(minor.number)]).toEqual([
        ['open', 0],
        [saying('from #2')],
      ]);
    }),
  );

  test.each([
    [true, 'open'],
    [false, 'merged'],
  ])('proposes a merged version again in a group (reverted: %s), which is then %s', (isReverted, state) =>
    playDependabot(async (world) => {
      const first = world.bot.openGroup({ a: 2, b: 2 }, 'passed', label);
      await world.settle();
      if (isReverted) world.revert(first);
      const again = world.bot.openGroup({ a: 2, b: 3 }, 'passed', label);
      expect(await outcomeOf(world, again)).toEqual([state, 0]);
      expect(world.noticesOn(again.number)).toEqual(isReverted ? [saying('#1 has made the same change')] : []);
    })(),
  );
});

describe('a conflict', () => {
  async function startConflict(world: UpdateWorld, labels = both): Promise<StoredPull> {
    const pull = Object.assign(world.bot.open('a', 2, 'passed', labels), { hasConflict: true });
    expect([await outcomeOf(world, pull), world.noticesOn(pull.number)]).toEqual([['open', 0], []]);
    return pull;
  }

  test(
    'is left to the bot',
    play(async (world) => {
      const pull = await startConflict(world);
      world.bot.rebase(pull);
      expect(await outcomeOf(world, pull)).toEqual(['merged', 0]);
    }),
  );

  test(
    'gets an agent after a day, although the PC restarts',
    play(async (world) => {
      const pull = await startConflict(world);
      for (const [hours, agentCount] of [
        [1, 0],
        [21, 0],
        [3, 1],
      ] as const) {
        world.sleep(hours * hourMs);
        expect(await outcomeOf(world, pull)).toEqual(['open', agentCount]);
        await world.restart();
      }
    }),
  );

  test(
    'never gets one without the label `peer`',
    play(async (world) => {
      const pull = await startConflict(world, ['peer:merge']);
      world.sleep(2 * dayMs);
      expect([await outcomeOf(world, pull), world.noticesOn(pull.number)]).toEqual([
        ['open', 0],
        [saying('only after a `/peer` comment')],
      ]);
    }),
  );

  test.each(['/peer', '/peer merge', 'a commit'])('gets one at once after %s', (cause) =>
    play(async (world) => {
      const pull = await startConflict(world);
      if (cause === 'a commit') world.push(pull);
      else world.say(pull, cause);
      pull.hasConflict = true;
      await world.settle();
      expect(world.agentTasksOn(pull)).toHaveLength(1);
    })(),
  );
});

test.each(['declines', 'quits', 'asks'] as const)('after an agent that %s, only `/peer` starts another', (fate) =>
  play(async (world) => {
    world.fates.push(fate, fate, fate);
    const pull = world.bot.open('a', 2, 'failed', both);
    expect(await outcomeOf(world, pull)).toEqual(['open', 1]);
    world.say(pull, '/peer');
    expect(await outcomeOf(world, pull)).toEqual(['open', 2]);
    for (const _ of [1, 2]) {
      world.bot.rebase(pull);
      expect(await outcomeOf(world, pull)).toEqual(['open', 2]);
    }
    world.say(pull, '/peer');
    expect(await outcomeOf(world, pull)).toEqual(['open', 3]);
  })(),
);
