// @module-tag slow

import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { LogRequest } from '../../../src/peer/service.ts';
import type { LogChunk } from '../../../src/protocol/agent.ts';
import type { Cause } from '../../../src/protocol/causes.ts';
import { assign, cancel, endAttempt, initialState, type TaskState } from '../../../src/protocol/state.ts';
import { type CommitId, type TaskKey, wallMs } from '../../../src/protocol/values/ids.ts';
import { alpha, beta, endedAs, FakeService, makeView } from '../../peer/control/fake-service.ts';
import { waitFor } from '../../support/wait.ts';
import { CliWorld } from '../world.ts';

const open = makeView('Fix the greeting', { state: assign(initialState, beta, wallMs(1_000)) });
const short = open.task.id.slice(0, 8);
const lapsed = endAttempt(open.state, { type: 'lapsed', reason: 'silence' }, wallMs(2_000));
const second = assign(lapsed, alpha, wallMs(3_000));
const gone = { unavailable: 'the PC that worked on it did not answer' };

/** The available logs, by attempt. A log that is not whole still grows. */
class Logs extends FakeService {
  readonly logs = new Map<number, { text: string; whole: boolean }>();
  /** How many of the next answers get lost. */
  lost = 0;

  override async readLog({ attempt, offset, task }: LogRequest): Promise<LogChunk | { readonly unavailable: string }> {
    const number = attempt ?? this.views.get(task)?.state.attemptsStarted ?? 1;
    this.queries.push({ attempt: number, offset, task, limitBytes: 0 });
    const log = this.logs.get(number);
    if (log === undefined) return gone;
    if (this.lost > 0) {
      this.lost -= 1;
      return gone;
    }
    return { attempt: number, text: log.text.slice(offset), nextOffset: log.text.length, end: log.whole };
  }

  become(state: TaskState): void {
    this.change({ ...open, state });
  }
}

let world: CliWorld;
let service: Logs;

beforeEach(async () => {
  world = new CliWorld();
  service = new Logs(open);
  await world.serve(service);
});
afterEach(() => world[Symbol.asyncDispose]());

describe('peer logs', () => {
  it('ends with 2 for an attempt that does not exist, and says how many there were', async () => {
    for (const more of [[], ['--follow']]) expect(await world.run(['logs', short, '--attempt', '7', ...more])).toBe(2);
    const line = `peer: --attempt: task ${short} has had 1 attempt so far: omit --attempt to see the latest`;
    expect(world.stderr).toEqual([line, line]);
  });

  it('prints the log so far', async () => {
    service.logs.set(1, { text: 'one\ntwo', whole: false });
    expect(await world.run(['logs', short])).toBe(0);
    expect(world.stdout).toEqual(['one', 'two']);
  });

  it('names the newest step if the work on an issue has gone on', async () => {
    const pullRequest = { number: 12, url: 'https://github.com/acme/widgets/pull/12', state: 'open' } as const;
    const result = { branch: 'mesh/7', commit: 'a'.repeat(40) as CommitId, pullRequest, verified: true };
    const repository = { type: 'github', owner: 'acme', name: 'widgets' } as const;
    const view = (key: string, state: TaskState) => makeView(key, { state }, { key: key as TaskKey, repository });
    const first = view('github:acme/widgets#7', endedAs({ type: 'done', result }));
    const followUp = view('github:acme/widgets!12:review:9', open.state);
    service.logs.set(1, { text: 'one\n', whole: true });
    service.change(first);
    expect([await world.run(['logs', 'acme/widgets#7']), world.stderr]).toEqual([0, []]);
    service.change(followUp);
    expect([await world.run(['logs', followUp.task.id.slice(0, 8)]), world.stderr]).toEqual([0, []]);
    expect(await world.run(['logs', 'acme/widgets#7'])).toBe(0);
    expect(world.stderr).toEqual([
      `the work went on: \`peer logs ${followUp.task.id.slice(0, 8)}\` shows its newest step`,
    ]);
  });

  it('fails if no PC has the log, and says where to look', async () => {
    expect(await world.run(['logs', short])).toBe(1);
    expect(world.stderr).toEqual([
      `peer: the PC that worked on it did not answer: \`peer task ${short}\` lists the attempts and their PCs`,
    ]);
  });

  it('continues with the next attempt if the worker is lost, and says that lines are missing', async () => {
    service.logs.set(1, { text: 'one\n', whole: false });
    const followed = world.run(['logs', short, '--follow']);
    await waitFor('the first line', () => world.stdout.length > 0);
    service.logs.delete(1);
    service.become(lapsed);
    await waitFor('a word on its end', () => world.stderr.length > 0);
    service.become(second);
    service.logs.set(2, { text: 'another\n', whole: true });
    await waitFor('the second attempt', () => world.stdout.length > 1);
    service.become(cancel(second, 'enough', null, wallMs(4_000)));
    expect(await followed).toBe(0);
    expect(world.stdout).toEqual(['one', 'another']);
    expect(world.stderr).toEqual([
      'attempt 1: the PC that worked on it did not answer; trying again',
      'attempt 1 was lost: silence',
      'the rest of attempt 1 is missing: the PC that worked on it did not answer',
      'attempt 2 started on alpha',
    ]);
  });

  it('says once that the log is unavailable, and keeps asking for it', async () => {
    service.logs.set(1, { text: 'one\n', whole: false });
    const followed = world.run(['logs', short, '--follow']);
    await waitFor('the first line', () => world.stdout.length > 0);
    service.logs.delete(1);
    const before = service.queries.length;
    await waitFor('five questions', () => service.queries.length > before + 5);
    expect(world.stderr).toEqual(['attempt 1: the PC that worked on it did not answer; trying again']);
    service.logs.set(1, { text: 'one\ntwo\n', whole: true });
    service.become(cancel(open.state, 'enough', null, wallMs(4_000)));
    expect([await followed, world.stdout]).toEqual([0, ['one', 'two']]);
    expect(world.stderr).toHaveLength(1);
  });

  it('prints the last lines of a cancelled task even if an answer gets lost', async () => {
    service.logs.set(1, { text: 'one\n', whole: false });
    const followed = world.run(['logs', short, '--follow']);
    await waitFor('the first line', () => world.stdout.length > 0);
    service.logs.set(1, { text: 'one\ntwo\n', whole: true });
    service.lost = 1;
    service.become(cancel(open.state, 'enough', null, wallMs(4_000)));
    expect([await followed, world.stdout]).toEqual([0, ['one', 'two']]);
    expect(world.stderr).toEqual(['attempt 1: the PC that worked on it did not answer; trying again']);
  });

  it('prints the whole log of each attempt even if answers get lost', async () => {
    service.logs.set(1, { text: 'one\n', whole: false });
    const followed = world.run(['logs', short, '--follow']);
    await waitFor('the first line', () => world.stdout.length > 0);
    service.logs.set(1, { text: 'one\nwhy it failed\n', whole: true });
    service.lost = 2;
    service.logs.set(2, { text: 'another\n', whole: true });
    service.become(second);
    await waitFor('the second attempt', () => world.stdout.includes('another'));
    service.lost = 2;
    service.become(cancel(second, 'enough', null, wallMs(4_000)));
    expect([await followed, world.stdout]).toEqual([0, ['one', 'why it failed', 'another']]);
  });

  it('prints the last lines even if several answers get lost, with and without --attempt', async () => {
    service.logs.set(1, { text: 'one\n', whole: false });
    const followed = ['logs --follow', 'logs --follow --attempt 1'].map((line) =>
      world.run([...line.split(' '), short]),
    );
    await waitFor('the first lines', () => world.stdout.length > 1);
    service.logs.set(1, { text: 'one\ntwo\n', whole: true });
    service.lost = 2;
    service.become(cancel(open.state, 'enough', null, wallMs(4_000)));
    expect([await Promise.all(followed), world.stdout]).toEqual([
      [0, 0],
      ['one', 'one', 'two', 'two'],
    ]);
  });

  it('starts a new line for the next attempt if the log of the last one ends in the middle of a line', async () => {
    service.logs.set(1, { text: 'cut sho', whole: true });
    service.become(second);
    service.logs.set(2, { text: 'another\n', whole: false });
    const followed = world.run(['logs', short, '--attempt', '1']);
    expect([await followed, world.stdout, world.stderr]).toEqual([0, ['cut sho'], []]);
    service.become(open.state);
    const all = world.run(['logs', short, '--follow']);
    await waitFor('the first attempt is read', () => service.queries.length > 1);
    service.become(second);
    await waitFor('the second attempt', () => world.stdout.length > 2);
    service.logs.set(2, { text: 'another\n', whole: true });
    service.become(cancel(second, 'enough', null, wallMs(4_000)));
    expect(await all).toBe(0);
    expect(world.stdout).toEqual(['cut sho', 'cut sho', 'another']);
    expect(world.stderr).toEqual(['attempt 1 was lost: silence', 'attempt 2 started on alpha']);
  });

  it('mentions earlier attempts unless --attempt is given', async () => {
    service.become(second);
    service.logs.set(1, { text: 'one\n', whole: true }).set(2, { text: 'two\n', whole: false });
    expect(await world.run(['logs', short])).toBe(0);
    expect(world.stdout).toEqual(['two']);
    expect(world.stderr).toEqual([`attempt 2; \`peer logs ${short} --attempt 1\` shows the previous one`]);
    expect(await world.run(['logs', short, '--attempt', '2', '--json'])).toBe(0);
    expect(world.stdout.at(-1)).toBe('{"attempt":2,"text":"two\\n"}');
    expect(world.stderr).toHaveLength(1);
  });

  describe('of an attempt that did not start', () => {
    const refused = (state: TaskState, why: Cause = { code: 'draining' }): TaskState =>
      endAttempt(state, { type: 'refused', why }, wallMs(4_000));
    const third = assign(refused(second), beta, wallMs(5_000));
    const why = 'an attempt did not start on alpha: it is stopping';

    it('say why', async () => {
      service.become(third);
      expect(await world.run(['logs', short, '--attempt', '2'])).toBe(1);
      expect(world.stderr).toEqual([`peer: ${why}: \`peer task ${short}\` lists the attempts and their PCs`]);
    });

    it('are those of the next attempt if the PC was only busy', async () => {
      service.logs.set(3, { text: 'three\n', whole: true });
      service.become(assign(refused(second, { code: 'busy', running: 1, capacity: 1 }), beta, wallMs(5_000)));
      expect([await world.run(['logs', short, '--attempt', '2']), world.stdout]).toEqual([0, ['three']]);
    });

    it('are shown if asked for, because the whole error is only there', async () => {
      service.logs.set(1, { text: 'one\n', whole: true }).set(2, { text: 'fatal: the whole error\n', whole: true });
      service.become(third);
      expect([await world.run(['logs', short, '--attempt', '2']), world.stdout]).toEqual([
        0,
        ['fatal: the whole error'],
      ]);
    });

    it('are left out where an attempt is meant that has worked', async () => {
      service.logs.set(1, { text: 'one\n', whole: true }).set(3, { text: 'three\n', whole: true });
      service.become(refused(second));
      expect([await world.run(['logs', short]), world.stdout]).toEqual([0, ['one']]);
      service.become(third);
      expect([await world.run(['logs', short]), world.stdout]).toEqual([0, ['one', 'three']]);
      expect(world.stderr).toEqual([`attempt 2; \`peer logs ${short} --attempt 1\` shows the previous one`]);
    });

    it('are left out by --follow', async () => {
      service.logs.set(1, { text: 'one\n', whole: true }).set(3, { text: 'three\n', whole: true });
      const followed = world.run(['logs', short, '--follow']);
      await waitFor('the first line', () => world.stdout.length > 0);
      service.become(third);
      await waitFor('the third attempt', () => world.stdout.length > 1);
      service.become(cancel(third, 'enough', null, wallMs(6_000)));
      expect([await followed, world.stdout]).toEqual([0, ['one', 'three']]);
      expect(world.stderr).toEqual(['attempt 1 was lost: silence', 'attempt 2 started on beta']);
    });
  });

  it('says why nothing is printed before the first attempt', async () => {
    service.become(initialState);
    const followed = world.run(['logs', short, '--follow']);
    await waitFor('a word', () => world.stderr.length > 0);
    service.logs.set(1, { text: 'one\n', whole: true });
    service.become(cancel(open.state, 'enough', null, wallMs(4_000)));
    expect([await followed, world.stdout]).toEqual([0, ['one']]);
    expect(world.stderr).toEqual([gone.unavailable]);
  });

  it('says once why the task has stalled', async () => {
    service.logs.set(1, { text: 'one\n', whole: false });
    service.change({ ...open, stalled: { type: 'unreachable', unreachable: 2, electors: 3 } });
    const followed = world.run(['logs', short, '--follow']);
    await waitFor('a word', () => world.stderr.length > 0);
    const asked = service.queries.length;
    await waitFor('it goes on', () => service.queries.length > asked + 1);
    service.logs.set(1, { text: 'one\n', whole: true });
    service.become(cancel(open.state, 'enough', null, wallMs(4_000)));
    expect(await followed).toBe(0);
    const fix = `Start the peer on beta. To continue without those PCs, run \`peer adopt ${short}\`.`;
    expect(world.stderr).toEqual([`stalled: 2 of the 3 PCs that store it are unreachable. ${fix}`]);
  });

  it('fails at once if the task has ended and its log is unavailable', async () => {
    service.become(cancel(lapsed, 'enough', null, wallMs(3_000)));
    expect(await world.run(['logs', short, '--follow'])).toBe(1);
    expect(world.stderr[0]).toContain('did not answer');
  });
});
