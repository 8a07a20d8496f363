import { expect, onTestFinished, test, vi } from 'vitest';
import type { Context } from '../../src/cli/context.ts';
import { startProgressReporter, toReportedTask } from '../../src/daemon/progress-reporter.ts';
import { progressMarker } from '../../src/forge/text/marker.ts';
import type { WatchView } from '../../src/peer/core/step/io.ts';
import { initialState, type TaskState } from '../../src/protocol/state.ts';
import type { TaskSource } from '../../src/protocol/task/source.ts';
import { type CommitId, type PeerId, type TaskKey, wallMs } from '../../src/protocol/values/ids.ts';
import { issueKey } from '../../src/protocol/values/task-key.ts';
import { type WatchKey, watchKeyOf } from '../../src/protocol/watching/watch.ts';
import { listWantedComments } from '../../src/watch/report/wanted-comments.ts';
import { Setup } from '../forge/github/setup.ts';
import { endedAs, FakeService, makeView } from '../peer/control/fake-service.ts';
import { waitFor } from '../support/wait.ts';

/** A peer of a mesh that watches one repository. */
class WatchingPeer extends FakeService {
  isOurs = false;
  formerly: WatchKey | undefined;

  override watches(): readonly WatchView[] {
    const watch = { owner: 'acme', name: 'widgets', label: 'peer', since: wallMs(0), bots: [], budgetUsd: null };
    const key: WatchKey = watchKeyOf(watch);
    return [{ key, watch: { ...watch, formerly: this.formerly }, poller: null, isOurs: this.isOurs }];
  }
}

test('only the PC that polls a repository comments on an issue, and it keeps the comment up to date', async () => {
  vi.useFakeTimers({ toFake: ['Date', 'setTimeout', 'clearTimeout', 'setInterval', 'clearInterval'] });
  await using setup = await Setup.start({ issues: [{ number: 7, title: 'Fix it' }] });
  const trigger = { event: 'label', by: 'bob', at: wallMs(1_000) } as const;
  const view = makeView(
    'Fix it',
    {},
    {
      key: 'github:acme/widgets#7' as TaskKey,
      repository: { type: 'github', owner: 'acme', name: 'widgets' },
      source: { type: 'issue', number: 7, url: 'u', author: 'ada', labels: [], trigger },
    },
  );
  const peer = new WatchingPeer(view);
  const stop = startProgressReporter({ env: setup.env() } as Context, peer, () => true);
  const texts = (): readonly string[] => setup.github.comments(7).map(({ body }) => body);
  /** A second passes at each look. */
  const says = (text: string) => (): boolean | undefined => {
    vi.advanceTimersByTime(1_000);
    return texts()[0]?.includes(text);
  };
  try {
    peer.change(view);
    expect(setup.github.requests).toEqual([]);
    peer.isOurs = true;
    peer.emit({ type: 'watches' });
    await waitFor('there is a comment', says('is looking for a PC'));
    const phase = { name: 'assigned', attempt: 1, worker: 'w' as PeerId } as const;
    peer.change({ ...view, state: { ...view.state, phase, attemptsStarted: 1, attempts: [startedNow] } });
    await waitFor('it follows the task', says('has been working'));
    expect(texts()).toHaveLength(1);
    const pullRequest = { number: 12, url: 'u', state: 'open' } as const;
    const done = { name: 'done', result: { branch: 'peer/issue-7', commit: null, pullRequest } } as const;
    const repository = watchKeyOf({ owner: 'acme', name: 'widgets' });
    const facts = { repository, number: 12, state: 'open', checks: null, review: null, at: wallMs(1) } as const;
    peer.change({ ...view, state: { ...view.state, phase: done }, pull: { ...facts, isStopped: true } });
    await waitFor('it says that a person stopped the work', says('The work on #12 was stopped.'));
    const reads = () => setup.github.requests.filter(({ operation }) => operation === 'issues/list-comments').length;
    const readsBefore = reads();
    peer.emit({ type: 'watches' });
    await waitFor('the comment is read again, because the poller may have changed', () => {
      vi.advanceTimersByTime(1_000);
      return reads() > readsBefore;
    });
    // A PC that was cut off has written what it knew.
    const [comment] = setup.github.comments(7);
    await setup.repository().tracker.editComment(comment?.id ?? 0, `${progressMarker}\noutdated`);
    peer.emit({ type: 'peer-up', peer: 'w' as PeerId, name: 'laptop' });
    await waitFor('the comment is right again', says('The work on #12 was stopped.'));
  } finally {
    stop();
    vi.useRealTimers();
  }
});

const startedNow = {
  number: 1,
  worker: 'w' as PeerId,
  startedAt: wallMs(Date.now()),
  endedAt: null,
  outcome: null,
  costUsd: null,
  checkpoints: [],
};

test('the comment says what failed on the open pull request', async () => {
  await using setup = await Setup.start({ issues: [{ number: 7, title: 'Fix it' }] });
  const repository = { type: 'github', owner: 'acme', name: 'widgets' } as const;
  const [head, branch] = ['a'.repeat(40) as CommitId, 'peer/issue-7'];
  const pullRequest = { number: 12, url: 'https://github.com/acme/widgets/pull/12', state: 'open' } as const;
  const facts = { repository: watchKeyOf(repository), number: 12, state: 'open', checks: null, review: null } as const;
  const pull = { ...facts, isStopped: false, at: wallMs(1), head };
  const phaseOf = (phase: TaskState['phase']) => ({ ...initialState, attempts: [startedNow], phase });
  const opener = makeView(
    'Fix it',
    { state: phaseOf({ name: 'done', result: { branch, commit: null, pullRequest } }), pull },
    {
      key: 'github:acme/widgets#7' as TaskKey,
      repository,
      source: { type: 'issue', number: 7, url: 'u', author: 'ada', labels: [] },
    },
  );
  const conflict = makeView(
    'Resolve the conflicts of #12: Fix it',
    { state: phaseOf({ name: 'failed', reason: 'the agent left conflicts in `a.txt`' }) },
    {
      key: `github:acme/widgets!12:conflict:${head}` as TaskKey,
      repository,
      source: { type: 'pull', number: 12, url: pullRequest.url, branch, why: 'conflict', threads: [] },
    },
  );
  const peer = new WatchingPeer(opener, conflict);
  peer.isOurs = true;
  const stop = startProgressReporter({ env: setup.env() } as Context, peer, () => true);
  const text = (): string => setup.github.comments(7)[0]?.body ?? '';
  try {
    peer.emit({ type: 'watches' });
    await waitFor('it says what failed', () => text().includes('could not resolve the conflicts of #12'));
    expect(text()).toContain('**issue-mesh** could not resolve the conflicts of #12: see the comment on #12.');
  } finally {
    stop();
  }
});

test('the comment follows a task that began under the repository’s former name', async () => {
  await using setup = await Setup.start({ issues: [{ number: 7, title: 'Fix it' }] });
  const repository = { type: 'github', owner: 'acme', name: 'old' } as const;
  const source: TaskSource = { type: 'issue', number: 7, url: 'u', author: 'ada', labels: [] };
  const view = makeView('Fix it', {}, { key: 'github:acme/old#7' as TaskKey, repository, source });
  const peer = new WatchingPeer(view);
  peer.isOurs = true;
  peer.formerly = watchKeyOf(repository);
  onTestFinished(startProgressReporter({ env: setup.env() } as Context, peer, () => true));
  const phase = { name: 'assigned', attempt: 1, worker: 'w' as PeerId } as const;
  peer.change({ ...view, state: { ...view.state, phase, attemptsStarted: 1, attempts: [startedNow] } });
  await waitFor('the comment', () => setup.github.comments(7)[0]?.body.includes('has been working'));
});

test('a round lists the tasks once, however many pull requests are open', async () => {
  await using setup = await Setup.start();
  const repository = { type: 'github', owner: 'acme', name: 'widgets' } as const;
  const facts = { repository: watchKeyOf(repository), state: 'open', checks: null, review: null } as const;
  const opened = [1, 2, 3].map((number) =>
    makeView(`Task ${number}`, { pull: { ...facts, number, isStopped: false, at: wallMs(1) } }, { repository }),
  );
  const peer = new WatchingPeer(...opened);
  peer.isOurs = true;
  onTestFinished(startProgressReporter({ env: setup.env() } as Context, peer, () => true));
  const listing = vi.spyOn(peer, 'tasks');
  peer.emit({ type: 'watches' });
  expect(listing).toHaveBeenCalledTimes(1);
});

test('a question that was dismissed stays a question on the issue', () => {
  const repository = { owner: 'acme', name: 'widgets', since: wallMs(0) };
  const state = endedAs({ type: 'failed', reason: 'the agent asks: How long?', question: 'How long?', final: true });
  const resolution = { state: 'dismissed', at: wallMs(3_000), by: null } as const;
  const view = makeView('Shorten it', { state, resolution }, { key: issueKey(repository, 4) });
  const notice = listWantedComments(repository, [toReportedTask(view)], String, 4_000).at(-1);
  expect(notice?.formatBody({ isPrivate: true, defaultBranch: 'main' })).toMatch(
    /No action is needed anymore.*Original message: \*\*issue-mesh\*\* asks:\n\n> How long\?$/s,
  );
});
