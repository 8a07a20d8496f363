import { describe, expect, it } from 'vitest';
import type { AgentReport } from '../../../../src/protocol/agent.ts';
import type { Draft } from '../../../../src/protocol/task/draft.ts';
import { leftUnfunded } from '../../../../src/protocol/task/findings.ts';
import { pullKey } from '../../../../src/protocol/values/task-key.ts';
import type { PeerSpec } from '../../../sim/observers/records.ts';
import { WithinCapacity } from '../../../sim/oracles/scheduling/attempts.ts';
import { type AgentScript, readyToPush } from '../../../sim/pc/script.ts';
import { World } from '../../../sim/world.ts';
import { outcomes, phaseAt, stateAt, submitted } from '../support.ts';

const minuteMs = 60_000;
const needsSlot: AgentReport = { type: 'refused', why: leftUnfunded };

type Kind = 'recheck' | 'conflict' | 'checks';

const followUp = (kind: Kind, number: number): Partial<Draft> => ({
  title: `${kind} ${number}`,
  key: pullKey({ owner: 'acme', name: 'widgets' }, number, { kind, id: 'a' }),
  source: { type: 'pull', number, url: 'u', branch: `${number}`, why: kind, threads: [] },
  ...(kind === 'recheck' && { priority: 'high' }),
});

/** An issue takes ten minutes. A follow-up takes 20 s, and ends in the extra slot with `inExtraSlot`. */
const agentWith =
  (inExtraSlot: AgentReport): AgentScript =>
  ({ task, isInExtraSlot }) =>
    task.body.source.type === 'pull'
      ? [[20_000, isInExtraSlot ? inExtraSlot : readyToPush]]
      : [[10 * minuteMs, readyToPush]];

/** Alpha gets three issues. Breaking I7 fails the test at once. */
function busy(inExtraSlot = readyToPush, spec: Partial<PeerSpec> = {}, others: readonly PeerSpec[] = []) {
  const observer = new WithinCapacity(({ text }) => expect.unreachable(text));
  const world = new World([{ name: 'alpha', ...spec }, ...others], { agent: agentWith(inExtraSlot), observer });
  const add = (draft: Partial<Draft>) => {
    world.runFor(1_000);
    return submitted(world, world.submit('alpha', draft));
  };
  const issues = [1, 2, 3].map((number) => add({ title: `issue ${number}` }));
  const starts = () => world.started.map(({ job }) => `${job.task.body.title}${job.isInExtraSlot ? ', extra' : ''}`);
  return { world, add, issues, starts };
}

describe('beside an agent that fills the only slot', () => {
  it.each<Kind>(['recheck', 'conflict'])('a %s runs at once, without an agent, and no advert counts it', (kind) => {
    const { world, add, starts } = busy();
    const task = add(followUp(kind, 1));
    world.runFor(5_000);
    expect(starts()).toEqual(['issue 1', `${kind} 1, extra`]);
    expect(world.started.at(-1)?.job.agent).toBeUndefined();
    expect(world.adverts('alpha')).toMatchObject([{ running: 1, capacity: 1 }]);
    world.runFor(20_000);
    expect(phaseAt(world, 'alpha', task)).toBe('done');
  });

  it('several such tasks take turns', () => {
    const { world, add, starts } = busy();
    for (const number of [1, 2, 3]) add(followUp('conflict', number));
    expect(world.running('alpha')).toHaveLength(2);
    world.runFor(62_000);
    expect(starts()).toEqual(['issue 1', 'conflict 1, extra', 'conflict 2, extra', 'conflict 3, extra']);
  });

  it.each<[string, Partial<Draft>, Partial<PeerSpec>]>([
    ['the repair of a failed check', followUp('checks', 1), {}],
    ['a conflict with a message', { ...followUp('conflict', 1), answers: [{ question: '', answer: 'Ours.' }] }, {}],
    ['a recheck on a PC with a GPU', followUp('recheck', 1), { hasGpu: true }],
  ])('%s waits, and then starts before the older issues', (_, draft, spec) => {
    const { world, add, starts } = busy(readyToPush, spec);
    add(draft);
    world.runFor(11 * minuteMs);
    expect(starts()).toEqual(['issue 1', draft.title, 'issue 2']);
  });

  it.each<Kind>(['recheck', 'conflict'])(
    'a %s that fails or needs an agent there gets the next normal slot',
    (kind) => {
      const { world, add, starts } = busy(needsSlot);
      const task = add(followUp(kind, 1));
      world.runFor(11 * minuteMs);
      expect(starts()).toEqual(['issue 1', `${kind} 1, extra`, `${kind} 1`, 'issue 2']);
      expect(outcomes(stateAt(world, 'alpha', task))).toEqual(['quota', 'done']);
      expect(stateAt(world, 'alpha', task)?.failures).toBe(0);
    },
  );

  it('a conflict that needs an agent tries the extra slot of only one PC', () => {
    const { world, add, starts } = busy(needsSlot, {}, [{ name: 'beta' }]);
    add(followUp('conflict', 1));
    world.runFor(5 * minuteMs);
    expect(starts()).toEqual(['issue 1', 'issue 2', 'conflict 1, extra']);
  });

  it('a paused PC runs no recheck', () => {
    const { world, add, starts } = busy();
    world.command('alpha', { type: 'pause' });
    add(followUp('recheck', 1));
    world.runFor(minuteMs);
    expect(starts()).toEqual(['issue 1']);
  });
});

it('a PC with a capacity of 0 has no extra slot', () => {
  const { world, add, starts } = busy(readyToPush, { capacity: 0 });
  add(followUp('recheck', 1));
  world.runFor(minuteMs);
  expect(starts()).toEqual([]);
});

it('a free slot of another PC wins against the extra slot', () => {
  const { world, add, starts } = busy(readyToPush, { capacity: 1 }, [{ name: 'beta', capacity: 3 }]);
  world.runFor(5_000);
  add(followUp('conflict', 1));
  world.runFor(5_000);
  expect(starts().at(-1)).toBe('conflict 1');
});

it('new issues finish while follow-ups keep arriving', () => {
  const { world, add, issues } = busy();
  // The extra slot is in use nearly all the time, and every tenth follow-up needs an agent.
  for (let number = 1; number <= 120; number += 1) {
    add(followUp(number % 10 === 0 ? 'checks' : number % 2 === 0 ? 'conflict' : 'recheck', number));
    world.runFor(19_000);
  }
  expect(issues.map((task) => phaseAt(world, 'alpha', task))).toEqual(['done', 'done', 'done']);
  expect(world.tasks('alpha').filter(({ state }) => state.phase.name !== 'done').length).toBeLessThanOrEqual(2);
});
