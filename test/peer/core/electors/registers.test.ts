import { describe, expect, it } from 'vitest';
import { originGenerationId } from '../../../../src/protocol/coordination/generation.ts';
import { enterGeneration, initialState } from '../../../../src/protocol/state.ts';
import type { GenerationId, TaskId } from '../../../../src/protocol/values/ids.ts';
import type { Outgoing } from '../../../sim/observers/records.ts';
import { endlessAgent } from '../../../sim/pc/script.ts';
import { peerIdOf, World } from '../../../sim/world.ts';
import { electorsOf, firstTask, five, leaderOf } from '../support.ts';

const id = 'f'.repeat(16) as GenerationId;
const ballot = { number: 9, peer: peerIdOf('beta'), incarnation: 1 };
const next = { number: 1, id, electorate: [peerIdOf('alpha'), peerIdOf('beta'), peerIdOf('gamma')], forced: false };

/** A mesh of five with a task. `ask` returns alpha's answers to beta. */
function mesh(): { readonly world: World; readonly task: TaskId; ask(message: Outgoing): readonly Outgoing[] } {
  const world = new World(five, { agent: endlessAgent });
  const task = firstTask(world);
  world.runFor(1_000);
  const ask = (message: Outgoing): readonly Outgoing[] => {
    const before = world.sent.length;
    world.input('alpha', { type: 'message', from: peerIdOf('beta'), message: message as never });
    return world.sent
      .slice(before)
      .filter(({ from, to }) => from === 'alpha' && to === 'beta')
      .map((one) => one.message);
  };
  return { world, task, ask };
}

describe('A5, a register', () => {
  /** Six peers and a task with a leader. Returns the answers of `to` to `from`. One of the peers is not an elector. */
  function led() {
    const world = new World([...five, { name: 'zeta' }], { agent: endlessAgent });
    const task = firstTask(world);
    world.runFor(1_000);
    const electors = electorsOf(world, task);
    const leader = leaderOf(world, task) ?? '';
    const [elector = '', rival = ''] = electors.filter((name) => name !== leader);
    const stranger = world.names.find((name) => !electors.includes(name)) ?? '';
    const ask = (from: string, message: Outgoing): readonly Outgoing[] => {
      const before = world.sent.length;
      world.input(elector, { type: 'message', from: peerIdOf(from), message: message as never });
      return world.sent.slice(before).flatMap((one) => (one.to === from ? [one.message] : []));
    };
    const held = world.stored(elector).registers[0]?.register.accepted?.version.ballot ?? ballot;
    const prepareOf = (name: string): Outgoing => ({
      type: 'prepare',
      task,
      generation: originGenerationId,
      ballot: { number: held.number + 1, peer: peerIdOf(name), incarnation: 1 },
    });
    return { world, task, ask, leader, elector, rival, stranger, held, prepareOf };
  }

  it('ignores messages from peers that are not its electors', () => {
    const { world, task, ask, elector, rival, stranger, held, prepareOf } = led();
    const before = world.stored(elector).registers;
    const version = { ballot: { ...held, peer: peerIdOf(stranger), number: held.number + 1 }, seq: 0 };
    const accept = { type: 'accept', task, generation: originGenerationId, version, valueVersion: version } as const;
    expect(ask(stranger, prepareOf(stranger))).toEqual([]);
    expect(ask(stranger, { ...accept, value: initialState })).toEqual([]);
    expect(ask(stranger, { type: 'release', task, generation: originGenerationId, ballot: held })).toEqual([]);
    expect(world.stored(elector).registers).toEqual(before);
    expect(ask(rival, prepareOf(rival))).toMatchObject([{ type: 'prepare-reject', holder: { peer: held.peer } }]);
  });

  it('ignores an elector that uses the ballot of another peer', () => {
    const { task, ask, leader, rival, held, prepareOf } = led();
    expect(ask(rival, prepareOf(leader))).toEqual([]);
    ask(rival, { type: 'release', task, generation: originGenerationId, ballot: held });
    expect(ask(rival, prepareOf(rival))).toMatchObject([{ type: 'prepare-reject', holder: { peer: held.peer } }]);
    ask(leader, { type: 'release', task, generation: originGenerationId, ballot: held });
    expect(ask(rival, prepareOf(rival))).toMatchObject([{ type: 'promise' }]);
  });
});

describe('M3, an elector of a later generation', () => {
  it('does not vote before it has installed that generation, and asks for it', () => {
    const { task, ask } = mesh();
    expect(ask({ type: 'prepare', task, generation: id, ballot })).toEqual([
      { type: 'need-install', task, generation: id },
    ]);
    const version = { ballot, seq: 0 };
    expect(ask({ type: 'accept', task, generation: id, version, valueVersion: version, value: initialState })).toEqual([
      { type: 'need-install', task, generation: id },
    ]);
  });

  it('votes based on the installed value, which survives a crash', () => {
    const { world, task, ask } = mesh();
    const state = enterGeneration(initialState, next);
    expect(ask({ type: 'install', task, state })).toContainEqual({ type: 'installed', task, generation: id });
    world.kill('alpha');
    const register = world.stored('alpha').registers.find((one) => one.register.initial !== null)?.register;
    expect(register).toEqual({ initial: state, promised: null, accepted: null });
    world.start('alpha');
    expect(ask({ type: 'prepare', task, generation: id, ballot })).toContainEqual(
      expect.objectContaining({ type: 'promise', generation: id, accepted: null }),
    );
  });

  it('installs nothing if it has no seat in that generation', () => {
    const { world, task, ask } = mesh();
    const state = enterGeneration(initialState, { ...next, electorate: [peerIdOf('beta')] });
    expect(ask({ type: 'install', task, state })).toEqual([]);
    expect(world.stored('alpha').registers.every(({ register }) => register.initial === null)).toBe(true);
  });
});

describe('an elector of an ended generation', () => {
  it('stops voting, and answers where the task is now', () => {
    const { world, task, ask } = mesh();
    world.kill('epsilon');
    world.until('the next generation', () => world.task('alpha', task)?.generation.number === 1, 60_000);
    world.runFor(1_000);
    const later = { ...ballot, number: 99 };
    const answers = ask({ type: 'prepare', task, generation: 'origin' as GenerationId, ballot: later });
    expect(answers.map(({ type }) => type)).toEqual(['summary']);
    expect(answers[0]).toMatchObject({ summary: { state: { generation: { number: 1 } } } });
  });
});
