import { describe, expect, it } from 'vitest';
import { findRoundLinks, type Round, retentionStatusOf } from '../../../../src/peer/core/tasks/rounds.ts';
import type { TerminalPhase } from '../../../../src/protocol/state.ts';
import { type CommitId, type TaskId, type TaskKey, type WallMs, wallMs } from '../../../../src/protocol/values/ids.ts';
import { promptKey } from '../../../../src/protocol/values/task-key.ts';
import { readyToPush } from '../../../sim/pc/script.ts';
import { World } from '../../../sim/world.ts';
import { submitted, untilPhase } from '../support.ts';

const failed: TerminalPhase = { name: 'failed', reason: 'no way' };
const done: TerminalPhase = {
  name: 'done',
  result: { branch: 'b', commit: 'a'.repeat(40) as CommitId, pullRequest: null },
};
const duplicate: TerminalPhase = { name: 'cancelled', reason: 'duplicate', duplicateOf: 'f'.repeat(64) as TaskId };
const round = (number: number, end: TerminalPhase | null): Round => ({
  task: `round ${number} ${end?.name ?? 'open'}` as TaskId,
  round: number,
  end,
  endedAt: end && wallMs(1),
});

describe('a task that was retried', () => {
  const [first, second, third] = [round(1, failed), round(2, failed), round(3, null)];
  const all = [third, round(3, duplicate), first, second];

  it('names the previous round and the latest one', () => {
    expect(findRoundLinks(1, all)).toEqual({ retryOf: null, retriedAs: third.task });
    expect(findRoundLinks(2, all)).toEqual({ retryOf: first.task, retriedAs: third.task });
    expect(findRoundLinks(3, all)).toEqual({ retryOf: second.task, retriedAs: null });
  });

  it('does not name rounds that are no longer known', () => {
    expect(findRoundLinks(3, [third])).toEqual({ retryOf: null, retriedAs: null });
  });
});

describe('the fate of a task', () => {
  const first = round(1, failed);
  const stop = { name: 'cancelled', reason: 'enough', duplicateOf: null } as const;
  it.each([
    ['is "unknown" if the task is not known', null, [], 'unknown'],
    ['is "open" while the task is open', round(1, null), [], 'open'],
    ['is "settled" if the task is done', round(1, done), [], 'settled'],
    ['is "failed" if the task has failed', first, [first], 'failed'],
    ['is "failed" while the failed task is retried', first, [first, round(2, null)], 'failed'],
    ['is "failed" if the retry has failed too', first, [first, round(2, failed)], 'failed'],
    ['is "settled" if a retry is done', first, [first, round(2, failed), round(3, done)], 'settled'],
    ['is "cancelled" after a stop, whatever follows', round(1, stop), [round(2, done)], 'cancelled'],
    ['is "failed" if the round that is done began after a stop', first, [round(2, stop), round(3, done)], 'failed'],
    ['is "failed" if the task has failed after a round that was done', round(2, failed), [round(1, done)], 'failed'],
  ] as const)('%s', (_, known, ofKey, fate) => {
    expect(retentionStatusOf(known, ofKey)).toBe(fate);
  });
});

describe('the known rounds of a key', () => {
  const key = promptKey('the same');

  it('include pruned tasks, but no tasks with other keys', () => {
    const world = new World([{ name: 'alpha' }], {
      timing: { endedTaskRetentionMs: 60_000 },
      agent: ({ task }) => [
        [10, task.body.round === 1 ? { type: 'failed', reason: 'no', final: true, costUsd: null } : readyToPush],
      ],
    });
    world.runFor(100);
    const first = submitted(world, world.submit('alpha', { key }));
    untilPhase(world, first, 'failed');
    world.until('pruned', () => world.task('alpha', first) === null, 120_000);
    expect(world.fate('alpha', first)).toBe('failed');
    const second = submitted(world, world.submit('alpha', { key }, true));
    untilPhase(world, second, 'done');
    submitted(world, world.submit('alpha', { key: promptKey('another') }));
    const ofKey = world.rounds('alpha', key);
    expect(ofKey.map(({ task, end }) => [task, end?.name])).toEqual([
      [second, 'done'],
      [first, 'failed'],
    ]);
    expect(world.fate('alpha', first)).toBe('settled');
    world.until('pruned too', () => world.task('alpha', second) === null, 120_000);
    expect(findRoundLinks(1, world.rounds('alpha', key))).toEqual({ retryOf: null, retriedAs: second });
    expect(world.fate('alpha', first)).toBe('settled');
  });
});

describe('an event on GitHub', () => {
  const key = 'github:acme/widgets#7' as TaskKey;
  const issue = { type: 'issue', number: 7, url: 'u', author: 'anna', labels: [] } as const;
  const labelled = (at: WallMs) => ({
    key,
    source: { ...issue, labels: [], trigger: { event: 'label', by: 'anna', at } as const },
  });

  it('starts the next round only if it happened after the last one had ended, however late it is handled', () => {
    const world = new World([{ name: 'alpha' }], { timing: { endedTaskRetentionMs: 60_000 } });
    world.runFor(100);
    const first = submitted(world, world.submit('alpha', { key }));
    untilPhase(world, first, 'done');
    const endedAt = world.rounds('alpha', key)[0]?.endedAt ?? wallMs(0);
    const [early, late] = [labelled(wallMs(endedAt - 1)), labelled(wallMs(endedAt + 1))];
    expect(world.reply(world.submit('alpha', early))).toEqual({ type: 'existing', task: first, ended: true });
    const second = submitted(world, world.submit('alpha', late));
    untilPhase(world, second, 'done');
    expect(world.reply(world.submit('alpha', late))).toEqual({ type: 'existing', task: second, ended: true });
    world.until('pruned', () => world.task('alpha', second) === null, 120_000);
    expect(world.reply(world.submit('alpha', late))).toEqual({ type: 'existing', task: second, ended: true });
  });
});
