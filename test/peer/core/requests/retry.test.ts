import { describe, expect, it } from 'vitest';
import type { AgentReport, Job } from '../../../../src/protocol/agent.ts';
import type { Checkpoint } from '../../../../src/protocol/checkpoint.ts';
import { draftOf } from '../../../../src/protocol/record.ts';
import { withConversation } from '../../../../src/protocol/stored/requires.ts';
import { findOldFailures } from '../../../../src/protocol/stored/texts.ts';
import { type BlobId, type CommitId, type TaskId, wallMs } from '../../../../src/protocol/values/ids.ts';
import { promptKey } from '../../../../src/protocol/values/task-key.ts';
import { type AgentScript, readyToPush } from '../../../sim/pc/script.ts';
import { World } from '../../../sim/world.ts';
import { electorsOf, five, names, submitted, untilPhase } from '../support.ts';

const commit = 'c'.repeat(40) as CommitId;
const blob = 'b'.repeat(64) as BlobId;
const checkpoint: Checkpoint = {
  blob,
  bytes: 1,
  base: commit,
  commit,
  attempt: 1,
  number: 1,
  finished: true,
  session: null,
  at: wallMs(1),
};
const refusal: AgentReport = { type: 'failed', reason: 'the server refuses the push', final: true, costUsd: null };

/** The first round has finished work that cannot be published. The test decides what follows. */
const refusedFirst =
  (later: AgentScript = () => [[100, readyToPush]]): AgentScript =>
  (job, peer) =>
    job.task.body.round === 1
      ? [
          [100, { type: 'checkpoint', checkpoint }],
          [100, refusal],
        ]
      : later(job, peer);

const key = promptKey('the same');
const minutes = 60_000;

function failed(later?: AgentScript) {
  const world = new World(five, { agent: refusedFirst(later) });
  world.runFor(100);
  const task = submitted(world, world.submit('alpha', { key }));
  untilPhase(world, task, 'failed');
  return { world, task };
}

const retried = (world: World, name: string, task: TaskId): TaskId => submitted(world, world.retry(name, task));
const jobsOf = (world: World, task: TaskId): readonly Job[] =>
  world.started.map(({ job }) => job).filter((job) => job.task.id === task);
const keepersOf = (world: World, task: TaskId): readonly string[] =>
  world.names.filter((name) => world.hasCheckpoint(name, task, blob));

it('a cancel with `keepsWork` stops the agent of a PC that leads the task itself', () => {
  const world = new World(five.slice(0, 1), { agent: () => [] });
  world.runFor(100);
  const task = submitted(world, world.submit('alpha'));
  world.until('its agent has started', () => world.started.length === 1);
  world.command('alpha', { type: 'cancel', task, reason: 'its request was deleted', keepsWork: true });
  untilPhase(world, task, 'failed');
  world.runFor(1_000);
  expect(world.stopped).toMatchObject([{ peer: 'alpha', reason: 'superseded' }]);
});

describe('a retry of a failed task', () => {
  it('leaves the saved work to the next round if it is cancelled with `keepsWork`', () => {
    const { world, task } = failed(() => []);
    const second = retried(world, 'beta', task);
    untilPhase(world, second, 'assigned');
    world.command('gamma', { type: 'cancel', task: second, reason: 'its request was deleted', keepsWork: true });
    untilPhase(world, second, 'failed');
    world.runFor(10 * minutes);
    expect(keepersOf(world, task)).not.toEqual([]);
    const third = world.task('beta', retried(world, 'beta', second));
    expect(third?.task.body).toMatchObject({ round: 3, savedWork: { task, checkpoint } });
  });

  it('continues from the saved work of the task', () => {
    const { world, task } = failed();
    const next = retried(world, 'beta', task);
    untilPhase(world, next, 'done');
    const [job] = jobsOf(world, next);
    expect(job?.saved).toMatchObject({ task, checkpoint });
    const asked = [task, next].map((id) => world.task('alpha', id)?.task).map((one) => one && draftOf(one));
    expect(asked[1]).toEqual(asked[0] && withConversation(asked[0], { lastFailure: 'the server refuses the push' }));
    expect(job?.saved?.holders.map((peer) => world.nameOf(peer))).toEqual(
      expect.arrayContaining([...electorsOf(world, task)]),
    );
  });

  it('is news about the failed task, too, which no longer needs a person', () => {
    const { world, task } = failed();
    const since = world.events.length;
    retried(world, 'beta', task);
    world.runFor(100);
    const told = world.events.slice(since).filter(({ event }) => event.type === 'task' && event.task === task);
    expect(told.map(({ peer }) => peer).toSorted()).toEqual(names.toSorted());
  });

  it('continues from the saved work even if an earlier retry failed before it saved anything', () => {
    const { world, task } = failed(({ task: { body } }) => [[100, body.round === 2 ? refusal : readyToPush]]);
    const second = retried(world, 'beta', task);
    untilPhase(world, second, 'failed');
    const third = retried(world, 'gamma', second);
    untilPhase(world, third, 'done');
    expect(jobsOf(world, third)[0]?.saved).toMatchObject({ task, checkpoint });
  });

  it('continues from the work that one side has saved if the task was submitted on both sides of a cut', () => {
    const agent: AgentScript = (job, peer) => (peer === 'alpha' ? [[100, refusal]] : refusedFirst()(job, peer));
    const world = new World(five.slice(0, 2), { agent });
    world.runFor(100);
    const cut = world.cut(['alpha'], ['beta']);
    world.runFor(minutes);
    const tasks = ['alpha', 'beta'].map((name) => {
      const task = submitted(world, world.submit(name, { key }));
      world.until('failed', () => world.phase(name, task) === 'failed');
      return task;
    });
    world.heal(cut);
    for (const task of tasks) untilPhase(world, task, 'failed');
    const next = world.task('beta', retried(world, 'beta', tasks[1] as TaskId));
    expect(next?.task.body).toMatchObject({ round: 2, savedWork: { task: tasks[1], checkpoint } });
  });

  it('runs on the same PC if that PC has work that could not be saved elsewhere', () => {
    const world = new World(five, {
      agent: ({ task }) => [[100, task.body.round === 1 ? { ...refusal, keptIn: '/kept' } : readyToPush]],
    });
    world.runFor(100);
    const task = submitted(world, world.submit('alpha', { key }));
    untilPhase(world, task, 'failed');
    const next = retried(world, 'beta', task);
    untilPhase(world, next, 'done');
    const [first, second] = world.started;
    expect(second?.peer).toBe(first?.peer);
    expect(second?.job.task.body.unsavedWork).toMatchObject({ task });
  });

  it.each([true, false])('prefers work left on one PC to a checkpoint, unless that is finished: %s', (finished) => {
    const work = { ...checkpoint, finished };
    const ending = { ...refusal, keptIn: '/kept' };
    const world = new World(five, {
      agent: () => [
        [100, { type: 'checkpoint', checkpoint: work }],
        [100, ending],
      ],
    });
    world.runFor(100);
    const task = submitted(world, world.submit('alpha', { key }));
    untilPhase(world, task, 'failed');
    const { savedWork, unsavedWork } = world.task('beta', retried(world, 'beta', task))?.task.body ?? {};
    expect(savedWork?.checkpoint).toEqual(work);
    expect(unsavedWork === undefined).toBe(finished);
  });

  it('may publish changes to workflows if a person allows that', () => {
    const { world, task } = failed();
    const next = submitted(world, world.retry('beta', task, { allowWorkflows: true }));
    expect(world.task('beta', next)?.task.body).toMatchObject({ allowWorkflows: true, title: 'Fix the greeting' });
  });

  it('continues with the model that a person names', () => {
    const { world, task } = failed();
    const next = submitted(world, world.retry('beta', task, { model: 'opus' }));
    expect(world.task('beta', next)?.task.body.model).toBe('opus');
  });

  it('starts from scratch if a person submits it again instead', () => {
    const { world, task } = failed();
    const next = submitted(world, world.submit('beta', { key }, true));
    untilPhase(world, next, 'done');
    expect(jobsOf(world, next)[0]?.saved).toBeNull();
    expect(world.task('alpha', next)?.task.body.round).toBe(2);
    expect(task).not.toBe(next);
  });
});

describe('an agent that asks a question', () => {
  const asks: AgentReport = {
    type: 'failed',
    reason: 'it asks',
    final: true,
    costUsd: null,
    question: 'Which client?',
  };
  const asking: AgentScript = ({ task: { body } }) =>
    body.round === 1
      ? [
          [100, { type: 'checkpoint', checkpoint }],
          [100, asks],
        ]
      : [[100, readyToPush]];
  const answer = (world: World, name: string, task: TaskId, text: string): string =>
    world.retry(name, task, { answer: text });

  function asked() {
    const world = new World(five, { agent: asking });
    world.runFor(100);
    const task = submitted(world, world.submit('alpha', { key }));
    untilPhase(world, task, 'failed');
    return { world, task };
  }

  it('says so on its PC, where it is no failure', () => {
    const ends = asked().world.events.filter(({ event }) => event.type === 'attempt-ended');
    expect(ends).toMatchObject([{ event: { how: 'failed', question: 'Which client?' } }]);
  });

  it('gets an answer that is given on any PC, even if its own PC is gone', () => {
    const { world, task } = asked();
    const worker = world.nameOf(world.task('alpha', task)?.state.attempts[0]?.worker ?? ('' as never));
    world.kill(worker);
    world.runFor(minutes);
    const name = worker === 'beta' ? 'gamma' : 'beta';
    const next = submitted(world, answer(world, name, task, 'The new one.'));
    world.until('done', () => world.phase(name, next) === 'done');
    const [job] = jobsOf(world, next);
    expect(job?.saved).toMatchObject({ task, checkpoint });
    expect(job?.task.body.answers).toEqual([{ question: 'Which client?', answer: 'The new one.' }]);
  });

  const nothing = { branch: 'b', commit: null, pullRequest: null, nothingToDo: true } as const;
  it.each([asks, { type: 'done', result: nothing, costUsd: null } as const])(
    'gets its whole message back with the reply ($type)',
    (report) => {
      const summary = Array.from({ length: 900 }, (_, index) => `Option ${index}.`).join(' ');
      const world = new World(five, {
        agent: ({ task }) => [[100, task.body.round === 1 ? { ...report, summary } : readyToPush]],
      });
      world.runFor(100);
      const task = submitted(world, world.submit('alpha', { key }));
      world.runFor(minutes);
      const next = submitted(world, world.retry('gamma', task, { words: 'The last one.' }));
      untilPhase(world, next, 'done');
      expect(jobsOf(world, next)[0]?.task.body.answers).toMatchObject([{ message: summary, answer: 'The last one.' }]);
    },
  );

  it('tells every peer which tests fail without the change too', () => {
    const oldFailures = { passed: 19, failed: 2, names: ['a', 'b c'], omittedNames: 0, firstError: 'Error: offline' };
    const report = { type: 'done', result: nothing, costUsd: null, oldFailures } as const;
    const world = new World(five, { agent: () => [[100, report]] });
    world.runFor(100);
    const task = submitted(world, world.submit('alpha', { key }));
    world.runFor(minutes);
    for (const name of ['alpha', 'beta', 'gamma'])
      expect(findOldFailures(world.task(name, task) ?? expect.unreachable())).toEqual(oldFailures);
  });

  it('goes on after an answer before tasks that already wait', () => {
    const started: string[] = [];
    const agent: AgentScript = ({ task: { body } }) => {
      started.push(`${body.key} ${body.round}`);
      return body.key === key && body.round === 1 ? [[100, asks]] : [[20_000, readyToPush]];
    };
    const world = new World([{ name: 'alpha', capacity: 1 }], { agent });
    world.runFor(100);
    const task = submitted(world, world.submit('alpha', { key }));
    untilPhase(world, task, 'failed');
    const others = ['a', 'b', 'c'].map(promptKey);
    for (const one of others) submitted(world, world.submit('alpha', { key: one }));
    world.runFor(10_000);
    untilPhase(world, submitted(world, answer(world, 'alpha', task, 'The new one.')), 'done');
    expect(started).toEqual([`${key} 1`, `${others[0]} 1`, `${key} 2`]);
  });

  it('gets only one answer, and none without an open question', () => {
    const { world, task } = asked();
    const next = submitted(world, answer(world, 'beta', task, 'The new one.'));
    world.runFor(200);
    const refused = { type: 'refused', reason: 'the task has no open question: there is nothing to answer' };
    expect(world.reply(answer(world, 'gamma', task, 'The old one.'))).toEqual(refused);
    untilPhase(world, next, 'done');
    expect(world.reply(answer(world, 'gamma', next, 'Or not?'))).toEqual(refused);
  });

  it('gets only one of two answers that are given at the same moment', () => {
    const { world, task } = asked();
    const [first, second] = ['The new one.', 'The old one.'].map((text) => answer(world, 'beta', task, text));
    const next = submitted(world, first ?? '');
    expect(world.reply(second ?? '')).toEqual({
      type: 'refused',
      reason: 'the task has no open question: there is nothing to answer',
    });
    expect(world.task('beta', next)?.task.body.answers).toMatchObject([{ answer: 'The new one.' }]);
  });

  it('gets no second answer on a PC that was off until only the result of the first one was left', () => {
    const world = new World(
      five.map((spec) => ({ ...spec, endedKept: 0 })),
      { agent: asking },
    );
    world.runFor(100);
    const task = submitted(world, world.submit('alpha', { key }));
    untilPhase(world, task, 'failed');
    world.runFor(5_000);
    world.exit('epsilon');
    const next = submitted(world, answer(world, 'beta', task, 'The new one.'));
    world.until('everybody has pruned it', () => names.every((name) => world.task(name, next) === null), 10 * minutes);
    world.start('epsilon');
    world.until('it knows the result', () => world.phase('epsilon', next) === 'done');
    expect(world.phase('epsilon', task)).toBe('failed');
    expect(world.reply(answer(world, 'epsilon', task, 'The old one.'))).toEqual({
      type: 'refused',
      reason: 'the task has no open question: there is nothing to answer',
    });
  });

  it('gets no answer once a duplicate of its task is done', () => {
    const agent: AgentScript = (_, peer) => [[100, peer === 'alpha' ? asks : readyToPush]];
    const world = new World(five.slice(0, 2), { agent });
    world.runFor(100);
    const cut = world.cut(['alpha'], ['beta']);
    world.runFor(minutes);
    const [asking] = (['failed', 'done'] as const).map((phase, index) => {
      const name = world.names[index] ?? '';
      const task = submitted(world, world.submit(name, { key }));
      world.until(phase, () => world.phase(name, task) === phase);
      return task;
    });
    world.heal(cut);
    world.runFor(minutes);
    expect(world.reply(answer(world, 'alpha', asking as TaskId, 'The new one.'))).toMatchObject({ type: 'refused' });
  });
});

describe('the saved work of a failed task', () => {
  const untilGone = (world: World, task: TaskId): void =>
    world.until(
      () => `no copies, but ${keepersOf(world, task)} have one`,
      () => keepersOf(world, task).length === 0,
    );

  it('is kept by its electors, even after a restart', () => {
    const { world, task } = failed();
    world.runFor(5 * minutes);
    const keepers = keepersOf(world, task);
    expect(keepers).toEqual(expect.arrayContaining([...electorsOf(world, task)]));
    for (const name of keepers) world.exit(name);
    for (const name of keepers) world.start(name);
    world.runFor(minutes);
    expect(keepersOf(world, task)).toEqual(keepers);
  });

  it('is removed once a retry is published', () => {
    const { world, task } = failed();
    untilPhase(world, retried(world, 'beta', task), 'done');
    untilGone(world, task);
  });

  it.each([
    ['no work of its own', false],
    ['work of its own', true],
  ])('stays for 14 days after a person has cancelled a retry with %s, and a new start begins afresh', (_, saves) => {
    const { world, task } = failed(() =>
      saves ? [[100, { type: 'checkpoint', checkpoint: { ...checkpoint, finished: false } }]] : [],
    );
    const next = retried(world, 'beta', task);
    const owner = saves ? next : task;
    world.runFor(minutes);
    world.command('gamma', { type: 'cancel', task: next, reason: 'enough' });
    untilPhase(world, next, 'cancelled');
    world.leap(14 * 24 * 60 * minutes - 5 * minutes);
    world.runFor(10_000);
    expect(keepersOf(world, owner)).toEqual(expect.arrayContaining([...electorsOf(world, owner)]));
    expect(world.task('beta', next)?.stoppedWorkUntil).toBeDefined();
    const fresh = submitted(world, world.submit('beta', { key }, true));
    untilPhase(world, fresh, 'assigned');
    expect(world.task('beta', fresh)?.task.body.savedWork).toBeUndefined();
    world.command('gamma', { type: 'cancel', task: fresh, reason: 'enough' });
    untilPhase(world, fresh, 'cancelled');
    expect(world.task('beta', fresh)?.stoppedWorkUntil).toBeUndefined();
    world.leap(15 * 24 * 60 * minutes);
    for (const id of [task, next]) untilGone(world, id);
  });

  it('is removed after 14 days, unless a retry still waits for it', () => {
    const day = 24 * 60 * minutes;
    const { world, task } = failed(() => []);
    world.leap(14 * day - minutes);
    world.runFor(10_000);
    expect(keepersOf(world, task)).not.toEqual([]);
    const next = retried(world, 'beta', task);
    world.leap(day);
    world.runFor(10_000);
    expect(keepersOf(world, task)).not.toEqual([]);
    world.command('beta', { type: 'cancel', task: next, reason: 'enough' });
    untilPhase(world, next, 'cancelled');
    world.leap(15 * day);
    untilGone(world, task);
  });

  it('is no longer used by a retry after 14 days', () => {
    const { world, task } = failed();
    world.leap(15 * 24 * 60 * minutes);
    untilGone(world, task);
    const next = retried(world, 'beta', task);
    untilPhase(world, next, 'done');
    expect(jobsOf(world, next)[0]?.saved).toBeNull();
  });
});
