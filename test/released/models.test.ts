// @module-tag slow
// @module-tag ci

import { describe, expect, test } from 'vitest';
import { usageLimitCause } from '../../src/protocol/causes.ts';
import { wallMs } from '../../src/protocol/values/ids.ts';
import { runOf, submitted, untilPhase, workerOf, workersOf } from '../peer/core/support.ts';
import { load, programOf } from '../sim/pc/programs.ts';
import { endlessAgent, readyToPush } from '../sim/pc/script.ts';
import { World } from '../sim/world.ts';
import { whyNotReleased } from '../support/programs/other-programs.ts';

const codex = { name: 'codex', vendor: 'openai' } as const;

describe.skipIf(whyNotReleased !== null).each(['released', '0.8.0'] as const)(
  whyNotReleased ?? 'beside a PC of %s',
  (version) => {
    /** The older PC is busy, and the newer one has Codex. */
    async function start(olderAgent: string): Promise<World> {
      await load(version);
      const older = {
        name: 'attic',
        program: programOf(version),
        agents: [{ name: olderAgent }],
        specialties: ['old'],
      } as const;
      const world = new World([older, { name: 'beta', agents: [codex], advertisedVersion: '0.9.0', meshDailyUsd: 5 }], {
        agent: endlessAgent,
      });
      world.runFor(100);
      workerOf(
        world,
        submitted(world, world.submit('attic', { requires: { specialties: ['old'], explicit: true, reason: '' } })),
      );
      return world;
    }

    test('a task for Opus waits for its Claude Code, but not once it is paused', async () => {
      const world = await start('claude-code');
      const task = submitted(world, world.submit('beta', { model: 'opus' }));
      world.runFor(120_000);
      expect(workersOf(world, task)).toEqual([]);
      world.command('attic', { type: 'pause' });
      expect(workerOf(world, task, 60_000)).toBe('beta');
    });

    test('a task for Opus does not wait for its Codex, and continues after the limit of a family', async () => {
      const world = await start('codex');
      const task = submitted(world, world.submit('beta', { model: 'opus' }));
      expect(workerOf(world, task, 60_000)).toBe('beta');
      const until = wallMs(Math.round(world.wallMs('beta')) + 300_000);
      world.report('beta', runOf(task, 1), {
        type: 'quota',
        until,
        why: usageLimitCause('', 'gpt-sol'),
        costUsd: null,
      });
      world.runFor(290_000);
      expect(workersOf(world, task)).toEqual([]);
      world.runFor(30_000);
      world.report('beta', runOf(task, 2), readyToPush);
      untilPhase(world, task, 'done');
    });
  },
);
