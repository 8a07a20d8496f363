import { describe, expect, it } from 'vitest';
import { DecidingEvents } from '../../../../src/protocol/deciding-events.ts';
import type { Note } from '../../../../src/protocol/values/attempt/notes.ts';
import { type BlobId, type CommitId, type TaskId, wallMs } from '../../../../src/protocol/values/ids.ts';
import { Limits } from '../../../../src/protocol/values/limits.ts';
import { ScriptedAgents } from '../../../sim/pc/agents.ts';
import { type AgentScript, endlessAgent, neverPublishes, readyToPush } from '../../../sim/pc/script.ts';
import { peerIdOf, World } from '../../../sim/world.ts';
import { firstTask, five, leaderOf, names, others, stateAt, submitted, untilPhase, workerOf } from '../support.ts';

const noteOf = (text: string, key = text): Note => ({ key, by: 'ann', at: wallMs(1), text });
const say = (world: World, name: string, task: TaskId, note: Note): string =>
  world.command(name, { type: 'note', task, note });
const told = (world: World): readonly string[] =>
  world.observed.flatMap((one) => (one.type === 'agent-told' ? [`${one.peer} ${one.note.text}`] : []));
const createDeafAgents = (): ScriptedAgents =>
  new (class extends ScriptedAgents {
    override tell(): void {}
  })(endlessAgent, neverPublishes);

describe('what people say about a task', () => {
  it('reaches the agent within seconds, on whatever PC they say it', () => {
    const world = new World(five, { agent: endlessAgent });
    const task = firstTask(world);
    const worker = workerOf(world, task);
    for (const name of names)
      expect(world.reply(say(world, name, task, noteOf(name)), 3_000)).toEqual({ type: 'noted' });
    expect(told(world)).toEqual(names.map((name) => `${worker} ${name}`));
    expect(world.started).toHaveLength(1);
    const story = world.task('gamma', task)?.story.filter(({ event }) => event === 'note');
    expect(story?.map(({ detail }) => detail)).toEqual(names.map((name) => `ann: ${name}`));
  });

  it('stays in the history of a PC that was off during many checkpoints', () => {
    const world = new World(five, { agent: endlessAgent });
    const task = firstTask(world);
    const worker = workerOf(world, task);
    const absent = names.find((name) => name !== worker && name !== leaderOf(world, task)) ?? '';
    world.kill(absent);
    world.reply(say(world, worker, task, noteOf('early')), 10_000);
    const { run } = world.running(worker)[0] ?? expect.unreachable();
    for (let number = 1; number <= 70; number += 1) {
      const commit = `${number}`.padStart(40, '0') as CommitId;
      const work = { blob: commit.padStart(64, '0') as BlobId, bytes: 1, base: commit, commit, attempt: 1, number };
      const checkpoint = { ...work, finished: false, session: null, at: world.wallMs(worker) };
      world.report(worker, run, { type: 'checkpoint', checkpoint });
      world.runFor(3_000);
    }
    const eventsAt = (name: string) => world.task(name, task)?.story.map(({ event }) => event) ?? [];
    expect(eventsAt(worker).length).toBeGreaterThan(Limits.historyEventsPerSummary);
    world.start(absent);
    world.runFor(20_000);
    expect(eventsAt(absent)).toContain('note');
  });

  it('counts once, although several PCs hand it in at the same moment and again later', () => {
    const world = new World(five, { agent: endlessAgent });
    const task = firstTask(world);
    workerOf(world, task);
    const all = names.map((name) => say(world, name, task, noteOf('once')));
    for (const one of all) expect(world.reply(one, 3_000)).toEqual({ type: 'noted' });
    expect(world.reply(say(world, 'beta', task, noteOf('once')), 3_000)).toEqual({ type: 'noted' });
    expect(told(world)).toHaveLength(1);
    expect(stateAt(world, 'alpha', task)?.notes).toEqual([noteOf('once')]);
  });

  it('waits for the next agent if none works now, and is given to every later one', () => {
    const world = new World(five, { agent: endlessAgent });
    world.runFor(100);
    const requires = { specialties: ['frontend'], explicit: true, reason: 'asked for' };
    const task = submitted(world, world.submit('alpha', { requires }));
    world.until('stalled', () => names.every((name) => world.task(name, task)?.stalled !== null), 10_000);
    expect(world.reply(say(world, 'beta', task, noteOf('early')), 3_000)).toEqual({ type: 'noted' });
    world.kill('gamma');
    world.start('gamma', { specialties: ['frontend'] });
    world.until('begun', () => world.started.length === 1, 20_000);
    expect(world.reply(say(world, 'beta', task, noteOf('late')), 3_000)).toEqual({ type: 'noted' });
    expect(told(world)).toEqual(['gamma late']);
    world.kill('gamma');
    world.start('gamma');
    world.until('begun again', () => world.started.length === 2, 20_000);
    expect(world.started.map(({ job }) => job.notes?.map(({ text }) => text))).toEqual([['early'], ['early', 'late']]);
  });

  it('survives its leader', () => {
    const world = new World(five, { agent: endlessAgent });
    const task = firstTask(world);
    const worker = workerOf(world, task);
    world.runFor(2_000);
    const leader = leaderOf(world, task) ?? '';
    const [asked = ''] = others(world, leader, worker);
    const key = say(world, asked, task, noteOf('words'));
    world.kill(leader);
    expect(world.reply(key, 9_000)).toEqual({ type: 'noted' });
    expect(told(world)).toEqual([`${worker} words`]);
  });

  it('is refused once the work is finished, and when the task has ended', () => {
    const world = new World(five, { publish: neverPublishes });
    const task = firstTask(world);
    world.until('granted', () => world.published.length === 1);
    expect(world.reply(say(world, 'delta', task, noteOf('late')), 3_000)).toEqual({ type: 'publishing' });
    const quick = new World(five);
    const done = firstTask(quick);
    untilPhase(quick, done, 'done');
    expect(quick.reply(say(quick, 'delta', done, noteOf('late')))).toEqual({ type: 'ended' });
  });

  it('that the agent could not hear before it finished is dropped, so that it can start other work', () => {
    const world = new World(five, { agents: createDeafAgents() });
    const task = firstTask(world);
    const worker = workerOf(world, task);
    const key = say(world, 'alpha', task, noteOf('late'));
    world.until('told', () => told(world).length === 1, 3_000);
    expect(world.replies.has(key)).toBe(false);
    for (const { run } of world.running(worker)) world.report(worker, run, readyToPush);
    expect(world.reply(key, 3_000)).toEqual({ type: 'publishing' });
    untilPhase(world, task, 'publishing');
    expect(stateAt(world, worker, task)?.notes).toEqual([]);
    expect(world.task('beta', task)?.story.map(({ event }) => event)).toContain('note-late');
  });

  it('that was pending leaves a warning, even if its refusal overtakes the state that drops it', () => {
    const world = new World(five, { agents: createDeafAgents() });
    const task = firstTask(world);
    const worker = workerOf(world, task);
    expect(world.reply(say(world, worker, task, { ...noteOf('late'), by: null }))).toEqual({ type: 'note-pending' });
    const [request = ''] = world.sent.flatMap(({ message }) => (message.type === 'note' ? message.request : []));
    const message = { type: 'note-answer', task, request, result: 'publishing' } as const;
    world.input(worker, { type: 'message', from: peerIdOf(leaderOf(world, task) ?? expect.unreachable()), message });
    for (const { run } of world.running(worker)) world.report(worker, run, readyToPush);
    world.runFor(3_000);
    expect(world.task(worker, task)?.story).toContainEqual(
      expect.objectContaining({ event: DecidingEvents.noteOverruled, detail: 'late' }),
    );
  });

  it(`is refused after ${Limits.notes} notes`, () => {
    const world = new World(five, { agent: endlessAgent });
    const task = firstTask(world);
    workerOf(world, task);
    for (let n = 1; n <= Limits.notes; n += 1) world.reply(say(world, 'beta', task, noteOf(`note-${n}`)), 3_000);
    expect(world.reply(say(world, 'beta', task, noteOf('one-more')), 3_000)).toEqual({ type: 'full' });
    expect(told(world)).toHaveLength(Limits.notes);
  });
});

describe('a task that has failed', () => {
  const failing: AgentScript = () => [[3_000, { type: 'failed', reason: 'no', final: true, costUsd: null }]];

  it('tells the next round what people said before and with the retry', () => {
    const world = new World(five, { agent: failing });
    const task = firstTask(world);
    workerOf(world, task);
    world.reply(say(world, 'beta', task, noteOf('first')), 3_000);
    untilPhase(world, task, 'failed');
    const next = submitted(world, world.retry('gamma', task, { words: 'second' }));
    expect(world.task('gamma', next)?.task.body.answers).toEqual([{ question: '', answer: 'ann: first\n\nsecond' }]);
  });
});
