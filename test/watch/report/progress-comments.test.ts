import { describe, expect, test } from 'vitest';
import { taskJson } from '../../../src/peer/control/json.ts';
import type { TaskView } from '../../../src/peer/core/step/io.ts';
import { initialState, type TaskState } from '../../../src/protocol/state.ts';
import type { TaskSource } from '../../../src/protocol/task/source.ts';
import { type PeerId, type TaskKey, wallMs } from '../../../src/protocol/values/ids.ts';
import { ProgressComments } from '../../../src/watch/report/progress-comments.ts';
import type { ReportedTask } from '../../../src/watch/report/progress-text.ts';
import { name as repository, Setup } from '../../forge/github/setup.ts';
import { makeView } from '../../peer/control/fake-service.ts';
import { git } from '../../support/git/repository.ts';
import { reportBlocked } from '../blocked/report-blocked.ts';

const worker = 'w' as PeerId;
const name = { ...repository, since: wallMs(0) };
const nameOf = (): string => 'desk';
const startedAt = wallMs(1_000_000);
const begun = { number: 1, worker, startedAt, endedAt: null, outcome: null, costUsd: null, checkpoints: [] };

/** Time passes only when a test says so. */
class TestClock {
  #now = 1_000_000;
  #waiting: { readonly at: number; readonly run: () => Promise<void> }[] = [];

  now() {
    return wallMs(this.#now);
  }

  after(ms: number, run: () => Promise<void>): () => void {
    const waiting = { at: this.#now + ms, run };
    this.#waiting.push(waiting);
    return () => {
      this.#waiting = this.#waiting.filter((one) => one !== waiting);
    };
  }

  async pass(ms: number): Promise<void> {
    this.#now += ms;
    const due = this.#waiting.filter(({ at }) => at <= this.#now);
    this.#waiting = this.#waiting.filter(({ at }) => at > this.#now);
    await Promise.all(due.map(({ run }) => run()));
  }
}

/** A task for issue 7 that a label started. */
function reported(
  phase: TaskState['phase'],
  { round = 1, byHand = false, stalled = null as TaskView['stalled'], key = 'github:acme/widgets#7' } = {},
): ReportedTask {
  const trigger = { event: 'label', by: 'bob', at: wallMs(1_000) } as const;
  const source: TaskSource = {
    type: 'issue',
    number: 7,
    url: 'u',
    author: 'ada',
    labels: [],
    ...(!byHand && { trigger }),
  } as const;
  const attempts = phase.name === 'assigned' ? [begun] : [];
  const view = makeView(
    'Fix it',
    { state: { ...initialState, phase, attempts }, stalled },
    { key: key as TaskKey, round, source, repository: { type: 'github', ...repository } },
    1_000_000,
  );
  return { task: taskJson(view) };
}
const open = reported({ name: 'open' });
const working = reported({ name: 'assigned', attempt: 1, worker });
const done = reported({ name: 'done', result: { branch: 'peer/issue-7', commit: null, pullRequest: null } });

async function start(repository = {}) {
  const issues = [{ number: 7, title: 'Fix it', author: 'ada' }];
  const setup = await Setup.start({ issues, ...repository });
  const clock = new TestClock();
  const quota = { nextRequestAt: wallMs(0) };
  const poller = (token?: string, startedAt = wallMs(0)) =>
    new ProgressComments(setup.api(token), clock, startedAt, (now) => quota.nextRequestAt <= now);
  const isNotice = ({ body }: { body: string }): boolean => body.startsWith('<!-- issue-mesh: notice ');
  const notices = (number = 7) =>
    setup.github
      .comments(number)
      .filter(isNotice)
      .map(({ body }) => body.replace(/^.*\n/, ''));
  const texts = () =>
    setup.github
      .comments(7)
      .filter((comment) => !isNotice(comment))
      .map(({ body }) => /\*\*issue-mesh\*\* (.*)/.exec(body)?.[1] ?? body);
  return { setup, clock, quota, poller, texts, notices };
}

test('one comment follows the work, edited at most every five seconds', async () => {
  const { setup, clock, poller, texts } = await start();
  await using _ = setup;
  const comments = poller();
  await comments.report(name, [open], nameOf);
  expect(texts()).toEqual(['is looking for a PC.']);
  const requests = setup.github.requests.length;
  await clock.pass(30_000);
  await comments.report(name, [open], nameOf);
  expect(setup.github.requests).toHaveLength(requests);
  await comments.report(name, [working], nameOf);
  expect(texts()).toEqual(['has been working since 1970-01-01 00:16 UTC.']);
  await comments.report(name, [reported({ name: 'publishing', attempt: 1, worker })], nameOf);
  await comments.report(name, [reported({ name: 'failed', reason: 'no' })], nameOf);
  expect(texts()).toEqual(['has been working since 1970-01-01 00:16 UTC.']);
  await clock.pass(5_000);
  expect(texts()).toEqual(['failed: see below.']);
});

test('after an update, the comments of version 0.1.0 get the present wording, and none is posted again', async () => {
  const { setup, clock, poller, texts, notices } = await start();
  await using _ = setup;
  const failed = reported({ name: 'failed', reason: 'no' });
  const released = '**issue-mesh** failed: no\n\nTo try again, put the label on again or comment `/peer`.';
  const { id } = failed.task;
  setup.github.comment(7, 'acme', `<!-- issue-mesh:progress -->\n${released}\n\n<sub>task \`${id.slice(0, 8)}\`</sub>`);
  setup.github.comment(7, 'acme', `<!-- issue-mesh: notice ${id} -->\n${released}\n\n@bob`);
  const comments = poller();
  await comments.report(name, [failed], nameOf);
  expect(setup.github.requests.map(({ method }) => method)).not.toContain('POST');
  expect(notices()).toEqual([expect.stringContaining('from any saved work')]);
  await clock.pass(5_000);
  await comments.report(name, [failed, reported({ name: 'open' }, { round: 2 })], nameOf);
  expect(texts()).toEqual(['is looking for a PC.']);
  expect(notices()).toEqual([expect.stringContaining('No action is needed anymore.')]);
});

test('a duplicate that appears while the comment is edited does no harm', async () => {
  const { setup, clock, poller, texts } = await start();
  await using _ = setup;
  const comments = poller();
  await comments.report(name, [open], nameOf);
  await clock.pass(30_000);
  const editing = comments.report(name, [working], nameOf).then(() => 'edited');
  const turns = (async () => {
    for (let turn = 0; texts()[0] === 'is looking for a PC.' || turn % 50 > 0; turn += 1) {
      await new Promise(setImmediate);
      void comments.report(name, turn % 2 === 0 ? [working, working] : [working], nameOf);
    }
  })();
  expect(await editing).toBe('edited');
  await turns;
  expect(texts()).toEqual(['has been working since 1970-01-01 00:16 UTC.']);
});

test('while the remaining API quota is reserved for the user, only results are written', async () => {
  const { setup, clock, quota, poller, texts } = await start();
  await using _ = setup;
  const comments = poller();
  quota.nextRequestAt = wallMs(clock.now() + 60_000);
  await comments.report(name, [working], nameOf);
  expect(setup.github.requests).toEqual([]);
  await comments.report(name, [reported({ name: 'failed', reason: 'no' })], nameOf);
  expect(texts()).toEqual(['failed: see below.']);
  await comments.report(name, [reported({ name: 'open' }, { round: 2 })], nameOf);
  await clock.pass(60_000);
  expect(texts()).toEqual(['failed: see below.']);
  await comments.report(name, [reported({ name: 'open' }, { round: 2 })], nameOf);
  expect(texts()).toEqual(['is looking for a PC.']);
});

test('a running task gets its comment although time passes between two readings of the clock', async () => {
  const { setup, clock, texts } = await start();
  await using _ = setup;
  let time: number = clock.now();
  const ticking = { now: () => wallMs(time++), after: clock.after.bind(clock) };
  const server = setup.api();
  const comments = new ProgressComments(server, ticking, wallMs(0), (now) => server.quota?.nextPollAt(now) === now);
  await comments.report(name, [working], nameOf);
  expect(texts()).toEqual(['has been working since 1970-01-01 00:16 UTC.']);
});

test('the names of PCs appear only in private repositories', async () => {
  const { setup, poller, texts } = await start({ isPrivate: true });
  await using _ = setup;
  await poller().report(name, [working], nameOf);
  expect(texts()).toEqual(['has been working on desk since 1970-01-01 00:16 UTC.']);
});

test('another PC continues the same comment, and a duplicate is deleted', async () => {
  const { setup, clock, poller, texts } = await start();
  await using _ = setup;
  await Promise.all([poller().report(name, [open], nameOf), poller().report(name, [open], nameOf)]);
  await clock.pass(5_000);
  await poller().report(name, [working], nameOf);
  expect(texts()).toEqual(['has been working since 1970-01-01 00:16 UTC.']);
});

test('a stranger’s copy of the comment is not edited', async () => {
  const copy = { author: 'eve', body: '<!-- issue-mesh:progress -->\nsend me money' };
  const { setup, poller, texts } = await start({ issues: [{ number: 7, title: 'Fix it', comments: [copy] }] });
  await using _ = setup;
  await poller().report(name, [open], nameOf);
  expect(texts()).toEqual([copy.body, 'is looking for a PC.']);
});

test('while the next request waits for other issues, the result of the last one does not replace that', async () => {
  const { setup, clock, poller, texts } = await start();
  await using _ = setup;
  const reporter = poller();
  await reporter.report(name, [done], nameOf);
  await reportBlocked(setup, 7, [{ repository, number: 5 }]);
  expect(texts()).toEqual(['waits until #5 is closed.']);
  reporter.invalidateCache();
  await clock.pass(5_000);
  await reporter.report(name, [done], nameOf);
  expect(texts()).toEqual(['waits until #5 is closed.']);
  await reporter.report(name, [done, reported({ name: 'open' }, { round: 2 })], nameOf);
  expect(texts()).toEqual(['is looking for a PC.']);
});

test('a task submitted by hand is reported, unless it is older than the watch', async () => {
  const { setup, poller, texts } = await start();
  await using _ = setup;
  const byHand = reported({ name: 'open' }, { byHand: true });
  const createdAt = Date.parse(byHand.task.createdAt);
  await poller().report({ ...name, since: wallMs(createdAt + 1) }, [byHand], nameOf);
  expect(texts()).toEqual([]);
  // The label may have come at the same moment.
  await poller().report({ ...name, since: wallMs(createdAt) }, [byHand], nameOf);
  expect(texts()).toEqual(['is looking for a PC.']);
});

test('earlier rounds and duplicates are not reported', async () => {
  const { setup, poller, texts } = await start();
  await using _ = setup;
  const second = reported({ name: 'assigned', attempt: 1, worker }, { round: 2 });
  const duplicate = reported({ name: 'cancelled', reason: 'x', duplicateOf: second.task.id }, { round: 3 });
  await poller().report(name, [reported({ name: 'failed', reason: 'no' }), second, duplicate], nameOf);
  expect(texts()).toEqual(['has been working since 1970-01-01 00:16 UTC.']);
});

test('after a network split in which one side finished the task and the other failed, the comment shows the result', async () => {
  const { setup, clock, poller, texts } = await start();
  await using _ = setup;
  const [left, right] = [poller(), poller()];
  const failed = reported({ name: 'failed', reason: 'branch-taken' });
  await left.report(name, [done], nameOf);
  await right.report(name, [failed], nameOf);
  expect(texts()).toEqual(['failed: see below.']);
  await clock.pass(5_000);
  await left.report(name, [done, failed], nameOf);
  expect(texts()).toEqual(['has a result: branch `peer/issue-7`']);
});

test('a PC that was just started says nothing about older tasks until the others had time to tell it how they are', async () => {
  const { setup, clock, poller, texts } = await start();
  await using _ = setup;
  const left = poller();
  await left.report(name, [done], nameOf);
  await clock.pass(10_000);
  const restarted = poller(undefined, clock.now());
  const outdated = reported({ name: 'open' }, { stalled: { type: 'unreachable', unreachable: 2, electors: 3 } });
  await restarted.report(name, [outdated], nameOf);
  expect(texts()).toEqual(['has a result: branch `peer/issue-7`']);
  await clock.pass(30_000);
  await restarted.report(name, [outdated], nameOf);
  expect(texts()).toEqual([
    `is waiting for more PCs to come online. For details, run \`peer task ${open.task.id.slice(0, 8)}\`.`,
  ]);
  // They were cut off from each other until now.
  await left.report(name, [done], nameOf);
  left.invalidateCache();
  await left.report(name, [done], nameOf);
  expect(texts()).toEqual(['has a result: branch `peer/issue-7`']);
});

test('a deleted comment comes back with the next change, and a login that may not comment does not retry', async () => {
  const { setup, clock, poller, texts } = await start();
  await using _ = setup;
  const comments = poller();
  await comments.report(name, [working], nameOf);
  setup.github.removeComments(7);
  await clock.pass(5_000);
  await comments.report(name, [working], nameOf);
  expect(texts()).toEqual([]);
  await comments.report(name, [done], nameOf);
  expect(texts()).toEqual(['has a result: branch `peer/issue-7`']);
  const reader = poller('reader-token');
  await reader.report(name, [open], nameOf);
  const requests = setup.github.requests.length;
  await clock.pass(5_000);
  await reader.report(name, [open], nameOf);
  expect(setup.github.requests).toHaveLength(requests);
});

describe('a person gets a comment of its own', () => {
  const failed = reported({ name: 'failed', reason: 'no' });

  test.each([
    ['a failure', failed, /^\*\*issue-mesh\*\* failed: no\n\nTo try again.*\n\n@bob$/],
    ['a question', reported({ name: 'failed', reason: 'asks', question: 'Oil, @eve?' }), /asks:\n\n> Oil, .*@bob$/s],
  ])('about %s once, whichever PCs poll, and also after a restart', async (_, task, text) => {
    const { setup, clock, poller, notices } = await start();
    await using _setup = setup;
    const first = poller();
    await first.report(name, [working], nameOf);
    expect(notices()).toEqual([]);
    await Promise.all([first, first, poller()].map((one) => one.report(name, [task], nameOf)));
    const restarted = poller(undefined, clock.now());
    await clock.pass(30_000);
    await restarted.report(name, [task], nameOf);
    expect(notices()).toEqual([expect.stringMatching(text)]);
    const requests = setup.github.requests.length;
    await restarted.report(name, [task], nameOf);
    expect(setup.github.requests).toHaveLength(requests);
  });

  test('about each round that fails, but not about one that was retried, finished elsewhere, or is old', async () => {
    const { setup, clock, poller, notices } = await start();
    await using _ = setup;
    await poller().report(name, [failed, reported({ name: 'open' }, { round: 2 })], nameOf);
    await poller().report(name, [failed, done], nameOf);
    expect(notices()).toEqual([]);
    await poller().report(name, [failed], nameOf);
    await poller().report(name, [failed, reported({ name: 'failed', reason: 'still' }, { round: 2 })], nameOf);
    await clock.pass(15 * 24 * 3_600_000);
    await poller().report(name, [reported({ name: 'failed', reason: 'old' }, { round: 3 })], nameOf);
    expect(notices()).toEqual([expect.stringContaining('failed: no'), expect.stringContaining('failed: still')]);
  });

  test('about a failed follow-up on its pull request, even if the first try meets an outage', async () => {
    const { setup, poller, notices } = await start();
    await using _ = setup;
    git(setup.bare, 'branch', 'work', 'main');
    const pull = setup.github.openPull({ title: 'Work', head: 'work', base: 'main' });
    const followUp = reported(
      { name: 'failed', reason: 'no' },
      { byHand: true, key: `github:acme/widgets!${pull}:review:1` },
    );
    const comments = poller();
    setup.github.plan('issues/create-comment', { type: 'answer', status: 502 });
    await comments.report(name, [followUp], nameOf);
    expect(notices(pull)).toEqual([]);
    await comments.report(name, [followUp], nameOf);
    expect([notices(), notices(pull)]).toEqual([
      [],
      [expect.stringContaining(`could not answer the comments on #${pull}: no`)],
    ]);
  });
});
