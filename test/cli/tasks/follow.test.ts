// @module-tag slow

import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { clientOf } from '../../../src/cli/context.ts';
import { follow } from '../../../src/cli/follow/follow.ts';
import { createTextPrinter } from '../../../src/cli/follow/follow-printers.ts';
import { describeTask } from '../../../src/cli/output/describe-task.ts';
import { printSubmission } from '../../../src/cli/output/print-submission.ts';
import type { ControlClient } from '../../../src/peer/control/client.ts';
import { taskJson } from '../../../src/peer/control/json.ts';
import type { Cause } from '../../../src/protocol/causes.ts';
import { assign, cancel, endAttempt, initialState } from '../../../src/protocol/state.ts';
import { toTextEvents } from '../../../src/protocol/stored/texts.ts';
import { type CommitId, type TaskId, wallMs } from '../../../src/protocol/values/ids.ts';
import { alpha, beta, FakeService, makeView } from '../../peer/control/fake-service.ts';
import { waitFor } from '../../support/wait.ts';
import { commit, followUp, pushed, step } from '../../view/steps.ts';
import { CliWorld } from '../world.ts';

const view = makeView('Fix the greeting');
const story = (event: string, detail: string) => ({ at: wallMs(1_000), by: alpha, event, detail, attempt: 1 });
const busy = { code: 'busy', running: 1, capacity: 1 } as const;
const answers = [
  {
    peer: beta,
    answer: { type: 'bid', score: 0.85, parts: { specialty: 1, freeSlots: 1, warm: 0 } },
  },
  { peer: alpha, answer: { type: 'decline', why: busy, until: null } },
] as const;
const assigned = {
  ...view,
  state: assign(initialState, beta, wallMs(1_000)),
  answers,
  story: [story('assigned', 'attempt 1 to beta; beta bid 0.85')],
};
const result = { branch: 'peer/task-1', commit: 'a'.repeat(40) as CommitId, pullRequest: null };
const done = {
  ...assigned,
  state: endAttempt(assigned.state, { type: 'done', result }, wallMs(2_000)),
  story: [...assigned.story, story('ended', 'attempt 1 done')],
};

let world: CliWorld;
let service: FakeService;
let client: ControlClient;

beforeEach(async () => {
  world = new CliWorld();
  service = new FakeService(view);
  await world.serve(service);
  client = clientOf(world.context());
});
afterEach(() => world[Symbol.asyncDispose]());

/** One PC declines. */
const waitsFor = (why: Cause) => ({
  type: 'declined' as const,
  declined: [{ why, until: null, count: 1, names: ['attic'] }],
});

const isFollowed = () => waitFor('somebody follows', () => service.listeners.size > 0);

describe('following a task', () => {
  it('prints each event once, and ends with the task', async () => {
    const followed = follow(world.context(), client, view.task.id, false);
    await isFollowed();
    service.change(assigned);
    service.change({ ...assigned, progress: { at: wallMs(1_500), text: 'working', costUsd: null } });
    await waitFor('progress', () => world.stdout.some((line) => line.includes('working')));
    service.change(done);
    await followed;
    expect(world.stdout.map((line) => line.replace(/^\d\d:\d\d:\d\d/, 'TIME'))).toEqual([
      'TIME  attempt 1 on beta: no other PC offered to take the task; alpha is busy',
      'TIME  beta: working',
      'done: branch peer/task-1, no tests: no test has run on this change; see it with `git -C /repos/greeting show peer/task-1`',
    ]);
    expect(world.code).toBe(0);
  });

  it('prints the description, and not the last message that repeats it', () => {
    const description = '# Greet by name\n\nThe greeting now has the name.';
    const task = taskJson(done);
    const result = task.result && { ...task.result, details: { description } };
    createTextPrinter(world.context())(
      { ...task, result, summary: `${description}\n\nI added the name.` },
      () => 'beta',
    );
    expect(world.stdout.join('\n')).toContain('The greeting now has the name.');
    expect(world.stdout.join('\n')).not.toContain('I added the name.');
  });

  it('does not explain the choice of the only PC', async () => {
    service.change({ ...done, answers: answers.slice(0, 1) });
    await follow(world.context(), client, view.task.id, false);
    expect(world.stdout[0]).toMatch(/ attempt 1 on beta$/);
  });

  it('counts the failed tests, and names one', async () => {
    const failing = { ...result, verified: false, failedTests: { count: 1, name: 'greets' } };
    service.change({ ...done, state: endAttempt(assigned.state, { type: 'done', result: failing }, wallMs(2_000)) });
    await follow(world.context(), client, view.task.id, false);
    expect(world.stdout).toContain('tests: 1 fails: greets');
  });

  it('names the tests that fail without the change too, as `peer task` does', async () => {
    const facts = { passed: 19, failed: 1, names: ['fetches'], omittedNames: 0, firstError: 'TypeError: fetch failed' };
    const state = endAttempt(assigned.state, { type: 'done', result: { ...result, verified: false } }, wallMs(2_000));
    const origin = { at: wallMs(2_000), by: view.task.body.submitter, attempt: 1 };
    const failing = { ...done, state, story: [...done.story, ...toTextEvents({ oldFailures: facts }, origin)] };
    service.change(failing);
    await follow(world.context(), client, view.task.id, false);
    const lines = [
      '19 tests pass, and 1 test fails.',
      'Failing both with and without this change: `fetches`.',
      'First error: `TypeError: fetch failed`',
      'A test runner may stop at its first failure, so some tests may not have run.',
    ];
    expect(world.stdout.filter((line) => /fetch|^tests/.test(line))).toEqual(lines.map((line) => `tests: ${line}`));
    expect(describeTask(taskJson(failing), () => 'beta')).toContain(`tests      ${lines.join(`\n${' '.repeat(11)}`)}`);
  });

  it.each([
    ['another PC', beta, 'fix not confirmed: failed on alpha, and has not passed there since'],
    ['the PC on which it has failed', alpha, 'verified: its checks pass'],
  ])('gives the headline of the pull request to a fix that has passed on %s', async (_, worker, headline) => {
    const failure = pushed(1, false, { head: commit(2) });
    const details = { settings: { pc: 'alpha' } };
    const first = step('Fix it', 1, { ...failure, worker: alpha, result: { ...failure.result, details } });
    const fix = followUp('review:1', 2, { ...pushed(2, true, { head: commit(2) }), worker });
    vi.spyOn(client, 'task').mockResolvedValue(fix);
    vi.spyOn(client, 'tasks').mockResolvedValue([first, fix]);
    await follow(world.context(), client, fix.id, false);
    expect(world.stdout.slice(-2)).toEqual([headline, 'done: https://github.com/acme/widgets/pull/2']);
  });

  it('prints one event per line as JSON, and the task last', async () => {
    service.change(done);
    await follow(world.context(), client, view.task.id, true);
    const lines = world.stdout.map((line) => JSON.parse(line) as Record<string, unknown>);
    expect(lines.map(({ event }) => event)).toEqual(['assigned', 'ended', undefined]);
    expect(lines.at(-1)).toEqual(JSON.parse(JSON.stringify(taskJson(done))));
  });

  it('breaks lines between words on a terminal, and says in plain words how an attempt ended', async () => {
    world.columns = 50;
    const reason = 'its connection closed, and it did not answer within a second';
    const state = assign(endAttempt(assigned.state, { type: 'lapsed', reason }, wallMs(2_000)), alpha, wallMs(2_000));
    const lapse = story('lapsed', `attempt 1 of beta: ${reason}`);
    const moved = story('moved', 'to alpha: other PCs store it now');
    service.change({ ...assigned, state, story: [story('leader', 'alpha is now the leader'), moved, lapse] });
    const followed = follow(world.context(), client, view.task.id, false);
    await waitFor('the lapse', () => world.stdout.length > 0);
    service.change(done);
    await followed;
    expect(world.stdout.map((line) => line.replace(/^\d\d:\d\d:\d\d/, 'HH:MM:SS'))).toEqual([
      [
        'HH:MM:SS  attempt 1 on beta was lost after 1 s:',
        '          its connection closed, and it did not',
        '          answer within a second',
      ].join('\n'),
      'HH:MM:SS  attempt 2 on alpha',
      expect.stringMatching(/^HH:MM:SS {2}attempt 1 on beta: /),
      [
        'done: branch peer/task-1, no tests: no test has',
        '  run on this change; see it with',
        '  `git -C /repos/greeting show peer/task-1`',
      ].join('\n'),
    ]);
  });

  it('numbers the attempts as `peer task` does, without the refusal of a busy PC', async () => {
    const interrupted = endAttempt(assigned.state, { type: 'drained', reason: 'its peer is stopping' }, wallMs(2_000));
    const refused = endAttempt(
      assign(interrupted, alpha, wallMs(3_000)),
      { type: 'refused', why: busy },
      wallMs(3_000),
    );
    const state = assign(refused, beta, wallMs(4_000));
    const events = [1, 2, 3].flatMap((attempt) =>
      ['assigned', 'ended'].map((event) => ({ ...story(event, ''), attempt, at: wallMs(attempt * 1_000) })),
    );
    service.change({ ...assigned, answers: [], state, story: events.slice(0, -1) });
    const followed = follow(world.context(), client, view.task.id, false);
    await waitFor('the last attempt', () => world.stdout.length > 2);
    service.change(done);
    await followed;
    expect(world.stdout.slice(0, 3).map((line) => line.slice('HH:MM:SS  '.length))).toEqual([
      'attempt 1 on beta',
      'attempt 1 on beta was interrupted after 1 s: its peer is stopping',
      'attempt 2 on beta',
    ]);
  });

  it.each([
    [
      'has failed',
      endAttempt(assigned.state, { type: 'failed', reason: 'no way', final: true }, wallMs(2)),
      1,
      'failed: no way',
    ],
    [
      'is done, but not verified',
      endAttempt(assigned.state, { type: 'done', result: { ...result, verified: false } }, wallMs(2)),
      0,
      expect.stringMatching(
        /^needs attention: branch peer\/task-1, not ready: its checks fail \(see `peer logs [0-9a-f]{8}`\); see it/,
      ),
    ],
    ['was cancelled', cancel(initialState, 'enough', null, wallMs(2)), 3, 'cancelled: enough'],
  ])('has its own exit code if the task %s', async (_, state, code, line) => {
    service.change({ ...view, state });
    await follow(world.context(), client, view.task.id, false);
    expect([world.code, world.stdout.at(-1)]).toEqual([code, line]);
  });

  it('says that the result is verified, although no line of progress has said so', async () => {
    const state = endAttempt(assigned.state, { type: 'done', result: { ...result, verified: true } }, wallMs(2));
    service.change({ ...view, state });
    await follow(world.context(), client, view.task.id, false);
    expect(world.stdout.slice(-2)).toEqual(['verified: its checks pass', expect.stringMatching(/^done: /)]);
  });

  it('continues with the original of a duplicate task, once that is known here', async () => {
    const winner = { ...makeView('the winner'), state: done.state };
    service.change({ ...view, state: cancel(initialState, 'duplicate', winner.task.id, wallMs(2)) });
    const lookups = vi.spyOn(service, 'task');
    const followed = follow(world.context(), client, view.task.id, false);
    await waitFor('it is looked for', () => lookups.mock.calls.some(([id]) => id === winner.task.id));
    service.change(winner);
    await followed;
    expect(world.stdout.join('\n')).toContain(`this task is a duplicate of task ${winner.task.id.slice(0, 8)}`);
    expect(world.code).toBe(0);
  });

  it('says once that the task has stalled, even if only the reachable electors have changed', async () => {
    const electors = view.electors.map((one) => ({ ...one, reachable: true }));
    const stalled = waitsFor(busy);
    const waits = {
      ...assigned,
      answers: [],
      story: [...assigned.story, { ...story('stalled', ''), declined: stalled.declined }],
      stalled,
    };
    service.change({ ...waits, electors });
    const followed = follow(world.context(), client, view.task.id, false);
    await waitFor('it waits', () => world.stdout.some((line) => line.endsWith('waiting: attic is busy')));
    service.views.set(view.task.id, {
      ...waits,
      stalled: { type: 'unreachable', unreachable: 2, electors: 3 },
    });
    const fix = `To continue without those PCs, run \`peer adopt ${view.task.id.slice(0, 8)}\`.`;
    service.emit({ type: 'peer-down', peer: beta, name: 'beta' });
    await waitFor('it stalls', () =>
      world.stdout.some((line) => line.includes('2 of the 3 PCs that store it are unreachable') && line.endsWith(fix)),
    );
    service.emit({ type: 'peer-down', peer: beta, name: 'beta' });
    service.change(done);
    await followed;
    expect(world.stdout.filter((line) => line.includes('unreachable'))).toHaveLength(1);
    expect(world.stdout.filter((line) => line.includes('busy'))).toHaveLength(1);
  });

  it('says how to offer a specialty that no PC has', async () => {
    const stalled = waitsFor({ code: 'requires', missing: ['rust'] });
    const why = 'attic does not offer rust';
    const electors = view.electors.map((one) => ({ ...one, reachable: true }));
    service.change({ ...view, electors, story: [{ ...story('stalled', ''), declined: stalled.declined }], stalled });
    const followed = follow(world.context(), client, view.task.id, false);
    await waitFor('the fix', () =>
      world.stdout.some((line) => line.includes(`${why}. Start a peer with \`peer start --specialties backend,rust\``)),
    );
    service.change(done);
    await followed;
    expect(world.stdout.filter((line) => line.includes(why))).toHaveLength(1);
  });

  it('prints events in the order of time, and never goes back in time', async () => {
    const at = (seconds: number) => wallMs(new Date(2026, 0, 1, 10, 0, seconds).getTime());
    const saved = { at: at(3), by: alpha, event: 'checkpoint', detail: 'attempt 1 has saved aaaa' };
    service.change({ ...assigned, story: [saved], progress: { at: at(4), text: 'working', costUsd: null } });
    const followed = follow(world.context(), client, view.task.id, false);
    await waitFor('progress', () => world.stdout.some((line) => line.includes('working')));
    const late = { at: at(2), by: alpha, event: 'publishing', detail: 'attempt 1 publishes aaaa' };
    service.change({ ...done, story: [saved, late] });
    await followed;
    expect(world.stdout.slice(0, -1)).toEqual([
      "10:00:03  saved the agent's progress",
      '10:00:04  beta: working',
      '10:00:04  publishing the result',
    ]);
  });

  it('shortens a long reason, and names the command that shows the rest', async () => {
    const reason = `the command ended with 1: ${'x'.repeat(400)}`;
    const state = endAttempt(assigned.state, { type: 'failed', reason, final: true }, wallMs(2_000));
    service.change({ ...assigned, state, story: [story('ended', `attempt 1 failed: ${reason}`)] });
    await follow(world.context(), client, view.task.id, false);
    const short = view.task.id.slice(0, 8);
    const [told, last = ''] = world.stdout;
    expect(told).toMatch(/ {2}attempt 1 on beta failed after 1 s$/);
    expect(last).toMatch(new RegExp(`^failed: the command.*x… \\(for the full text, run \`peer task ${short}\`\\)$`));
    expect(last.length).toBeLessThan(280);
  });

  it('survives a restart of the peer', async () => {
    const followed = follow(world.context(), client, view.task.id, false);
    await isFollowed();
    service = new FakeService(assigned);
    await world.serve(service);
    await isFollowed();
    service.change(done);
    await followed;
    expect(world.stdout.filter((line) => line.includes('attempt 1 on beta'))).toHaveLength(1);
    expect(world.code).toBe(0);
  });

  it.each([
    ['other peers continue it', 2],
    ['it waits for the next `peer start`, if there are no others', 1],
  ])('ends with 4 if the peer does not come back: %s', async (_, count) => {
    const all = service.peers();
    service.peers = () => all.slice(0, count);
    const followed = follow(world.context(), client, view.task.id, false);
    await isFollowed();
    service.change(assigned);
    await waitFor('it is shown', () => world.stdout.length > 0);
    const failing = expect(followed).rejects.toMatchObject({
      exitCode: 4,
      message: expect.stringMatching(
        count === 1
          ? /has stopped\. To continue task \w+, run `peer start`\.$/
          : /has stopped, but other peers.*`peer start`/,
      ),
    });
    await world.stopPeer();
    await failing;
  });
});

describe('following a task that is unknown here', () => {
  it('ends with 4 and says so', async () => {
    const other = makeView('another').task.id;
    await expect(follow(world.context(), client, other, false)).rejects.toMatchObject({
      exitCode: 4,
      message: expect.stringMatching(/does not know task/),
    });
  });
});

describe('the outcome of `peer submit`', () => {
  const open = taskJson(view);
  const ended = taskJson(done);

  it('is the id on stdout, and a hint on stderr', () => {
    const reply = { type: 'submitted', task: view.task.id, view: open } as const;
    expect(printSubmission(world.context(), reply, {})).toBeNull();
    const short = open.id.slice(0, 8);
    expect(world.stdout).toEqual([short]);
    expect(world.stderr).toEqual([
      `submitted: Fix the greeting\nspecialty: backend (label backend)\nTo see its state, run \`peer task ${short}\`.`,
    ]);
    expect(printSubmission(world.context(), reply, { follow: true })).toBe(open);
  });

  it('is available as JSON', () => {
    printSubmission(world.context(), { type: 'submitted', task: view.task.id, view: open }, { json: true });
    expect(JSON.parse(world.stdout[0] ?? '')).toEqual({
      id: open.id,
      key: expect.stringMatching(/^prompt:/),
      state: 'open',
      stalled: null,
      electors: [alpha, beta],
      reply: 'submitted',
    });
    expect(world.code).toBeNull();
  });

  it('is pending, with exit code 1, if too few electors have stored the task', () => {
    const reply = { type: 'pending', task: view.task.id, stored: 1, electors: 3, view: open } as const;
    expect(printSubmission(world.context(), reply, { follow: true })).toBeNull();
    expect([world.stdout, world.code]).toEqual([
      [`pending ${open.id.slice(0, 8)} (Fix the greeting): stored by 1 of 3 PCs so far`],
      1,
    ]);
  });

  it('is the open task if the key has one already, which is then followed', () => {
    const reply = { type: 'existing', ended: false, task: view.task.id, view: open } as const;
    expect(printSubmission(world.context(), reply, { follow: true })).toBe(open);
    expect(world.stdout).toEqual([`already submitted ${open.id.slice(0, 8)}: Fix the greeting`]);
  });

  it('is the result of the earlier task if the key has one that has ended', () => {
    const reply = { type: 'existing', ended: true, task: view.task.id, view: ended } as const;
    expect(printSubmission(world.context(), reply, { follow: true })).toBeNull();
    expect(world.stdout).toEqual([
      `task ${ended.id.slice(0, 8)} has already ended. To start a new task, add --again.\ndone: branch peer/task-1, no tests: no test has run on this change; see it with \`git -C /repos/greeting show peer/task-1\``,
    ]);
    expect([world.code, world.stderr]).toEqual([0, []]);
  });

  it('is an error with the reason if the task was refused', () => {
    const reason = 'the task has no open question: there is nothing to answer';
    expect(() => printSubmission(world.context(), { type: 'refused', reason }, {})).toThrow(
      new RegExp(`^not submitted: ${reason}$`),
    );
    const unknown = { type: 'submitted', task: 'f'.repeat(64) as TaskId } as const;
    expect(() => printSubmission(world.context(), unknown, {})).toThrow('has not reached this PC yet');
  });
});
