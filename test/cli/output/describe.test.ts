import { afterEach, describe, expect, it, vi } from 'vitest';
import { formatLocalTime } from '../../../src/base/console-text.ts';
import { describeGroups } from '../../../src/cli/output/describe-groups.ts';
import { describeStatus } from '../../../src/cli/output/describe-status.ts';
import { describeTask } from '../../../src/cli/output/describe-task.ts';
import { describeTasks } from '../../../src/cli/output/describe-tasks.ts';
import { taskJson, tombstoneJson } from '../../../src/peer/control/json.ts';
import { statusJson } from '../../../src/peer/control/status-json.ts';
import type { TaskView } from '../../../src/peer/core/step/io.ts';
import type { Cause } from '../../../src/protocol/causes.ts';
import { assign, endAttempt, recordCheckpoint } from '../../../src/protocol/state.ts';
import { type PackedChecks, packCheck } from '../../../src/protocol/stored/result.ts';
import { type BlobId, type CommitId, type PeerId, wallMs } from '../../../src/protocol/values/ids.ts';
import type { WatchKey } from '../../../src/protocol/watching/watch.ts';
import type { TaskJson } from '../../../src/view/task-json.ts';
import { alpha, beta, endedAs, FakeService, makeView } from '../../peer/control/fake-service.ts';
import { messages } from '../../protocol/samples.ts';
import { commit, followUp, pushed, step } from '../../view/steps.ts';

afterEach(() => void vi.unstubAllEnvs());

const nameOf = (peer: string | null): string => peer ?? '-';
const electors = (...reachable: readonly boolean[]): TaskView['electors'] =>
  reachable.map((one, index) => ({ peer: `pc${index}` as PeerId, name: `pc${index}`, reachable: one }));

describe('a task that waits', () => {
  it('is shown as waiting, with the reason, if a majority of its electors is reachable', () => {
    const group = { why: { code: 'busy', running: 1, capacity: 1 } as const, until: null, count: 1, names: ['attic'] };
    const stalled = { type: 'declined', declined: [group] } as const;
    const task = taskJson(makeView('Fix it', { electors: electors(true, true, false), stalled }));
    expect(describeTasks([task], nameOf, Date.parse(task.createdAt))).toMatch(
      / waiting .* Fix it\n\n[0-9a-f]{8} waiting: attic is busy$/,
    );
    expect(describeTask(task, nameOf)).toMatch(/^waiting {4}attic is busy$/m);
  });

  it('is shown as stalled, with the fix, if a majority of its electors is unreachable', () => {
    const stalled = { type: 'unreachable', unreachable: 2, electors: 3 } as const;
    const task = taskJson(makeView('Fix it', { electors: electors(true, false, false), stalled }));
    expect(describeTasks([task], nameOf, Date.parse(task.createdAt))).toMatch(
      / stalled: 2 of the 3 PCs that store it are unreachable/,
    );
    expect(describeTask(task, nameOf)).toMatch(/^[0-9a-f]{16} {2}stalled$/m);
    expect(describeTask(task, nameOf)).toContain(
      `stalled    2 of the 3 PCs that store it are unreachable. Start the peer on pc1 or pc2. To continue without those PCs, run \`peer adopt ${task.id.slice(0, 8)}\`.`,
    );
  });

  it('names the only elector as one PC', () => {
    const stalled = { type: 'unreachable', unreachable: 1, electors: 1 } as const;
    const task = taskJson(makeView('Fix it', { electors: electors(false), stalled }));
    expect(describeTask(task, nameOf)).toContain(
      `the only PC that stores it is unreachable. Start the peer on pc0. To continue without that PC, run \`peer adopt ${task.id.slice(0, 8)}\`.`,
    );
  });

  it('needs no action if one of two electors is unreachable', () => {
    const stalled = { type: 'unreachable', unreachable: 1, electors: 2 } as const;
    const task = taskJson(makeView('Fix it', { electors: electors(true, false), stalled }));
    expect(describeTask(task, nameOf)).toContain(
      '1 of the 2 PCs that store it is unreachable. The other PC will soon continue alone.',
    );
  });
});

it('a pending cancel is shown, with the command that withdraws it', () => {
  const view = makeView('Fix it', { cancelPending: true });
  const mend = `To withdraw the cancellation, run \`peer adopt ${view.task.id.slice(0, 8)}\`.`;
  expect(describeTask(taskJson(view), nameOf)).toContain(
    `cancel     pending until this PC takes the task over, or most of the PCs that store it are online. ${mend}`,
  );
});

it('only specialties that a person named are required', () => {
  const lineFor = (explicit: boolean) => {
    const requires = { specialties: ['backend'], explicit, reason: 'label backend' };
    return describeTask(taskJson(makeView('Fix it', {}, { requires })), nameOf);
  };
  expect(lineFor(true)).toMatch(/^requires {3}backend \(label backend\)$/m);
  expect(lineFor(false)).toMatch(/^prefers {4}backend \(label backend\)$/m);
});

describe('a checkpoint', () => {
  it('is shown with its attempt, number, time and commit, and whether the work was finished', () => {
    const view = makeView('Fix it');
    const checkpoint = {
      blob: 'b'.repeat(64) as BlobId,
      bytes: 10,
      base: 'c'.repeat(40) as CommitId,
      commit: 'a'.repeat(40) as CommitId,
      attempt: 1,
      number: 2,
      finished: true,
      session: null,
      at: wallMs(Date.parse('2026-03-04T05:06:07Z')),
    };
    const state = recordCheckpoint(assign(view.state, 'w' as PeerId, wallMs(1_000)), checkpoint);
    const task = { ...taskJson({ ...view, state }), createdAt: '2026-03-04T05:00:00.000Z' };
    vi.stubEnv('TZ', 'Asia/Kolkata');
    expect(task.attempts[0]?.checkpoints).toMatchObject([{ number: 2, finished: true }]);
    expect(describeTask(task, nameOf)).toMatch(/^1 +2 +10:36:07 +aaaaaaaaaa +finished$/m);
  });
});

describe('the work of a failed task', () => {
  const tomorrow = new Date(Date.now() + 24 * 3_600_000);
  const peers = makeView('x').electors;
  const failed = (outcome: { readonly keptIn?: string } = {}) =>
    endedAs({ type: 'failed', reason: 'no way', final: true, ...outcome });
  const workLine = (keptWork: TaskView['keptWork'], state = failed()): string | undefined => {
    const view = makeView('Fix it', { state, keptWork });
    const text = describeTask(taskJson(view), (peer) => (peer === beta ? 'beta' : '-'));
    return /^next +(.*)$/m.exec(text)?.[1]?.replaceAll(view.task.id.slice(0, 8), 'ID');
  };
  const until = wallMs(tomorrow.getTime());
  const at = formatLocalTime(tomorrow.toISOString());

  it('is shown with the PCs that keep it, until when, and what a retry does with it', () => {
    expect(workLine({ finished: true, until, peers })).toBe(
      `The work is saved on alpha, beta (unreachable) until ${at}. To publish it without running an agent, run \`peer retry ID\`.`,
    );
    expect(workLine({ finished: false, until, peers })).toContain('To continue from it, run `peer retry ID`.');
  });

  it('is shown with its folder if it could not be saved', () => {
    expect(workLine(null, failed({ keptIn: '/home/ann/kept-1' }))).toBe(
      'The work is saved in /home/ann/kept-1 on beta. To continue from there, run `peer retry ID`.',
    );
  });

  it('is not shown once it is removed', () => {
    expect(workLine(null)).toBe('To try again, run `peer retry ID`. To give up on the task, run `peer dismiss ID`.');
    expect(workLine({ finished: true, until: wallMs(Date.now() - 1), peers })).toBe(workLine(null));
  });
});

describe('an assignment that a PC has refused', () => {
  const busy = { code: 'busy', running: 1, capacity: 1 } as const;
  const event = (attempt: number, name: string, detail: string) =>
    ({ at: wallMs(attempt), by: alpha, event: name, detail, attempt }) as const;
  const story = [
    event(1, 'assigned', 'attempt 1 to beta'),
    event(1, 'ended', 'attempt 1 did not start'),
    event(2, 'assigned', 'attempt 2 to alpha'),
  ];
  const afterRefusal = (why: Cause) => assign(endedAs({ type: 'refused', why }), alpha, wallMs(3_000));

  it('is neither shown nor counted if the PC was busy, and JSON keeps its numbers', () => {
    const task = taskJson(makeView('Fix it', { state: afterRefusal(busy), story }));
    const text = describeTask(task, nameOf);
    expect(text).toMatch(/^ATTEMPT .*\n1 +\S+ +running\n\n.* assigned +attempt 1 to alpha$/m);
    expect(text).not.toMatch(/attempt 2|did not start/);
    expect(describeTasks([task], nameOf, Date.parse(task.createdAt))).toMatch(/ working +\S+ +1 +\d/);
    expect(describeGroups([task], nameOf, 0, 80)).not.toContain('attempt');
    expect(task).toMatchObject({ attempt: 2, attempts: [{ number: 1, outcome: 'refused', why: busy }, { number: 2 }] });
  });

  it('is shown without a number if it has another cause', () => {
    const task = taskJson(makeView('Fix it', { state: afterRefusal({ code: 'no-git' }), story }));
    expect(describeTask(task, nameOf)).toMatch(/^- .* did not start +\S.*\n1 .* running/m);
  });

  it('is counted by `peer logs --attempt`, so the task says which number to give', () => {
    const failed = endAttempt(afterRefusal(busy), { type: 'failed', reason: 'no', final: false }, wallMs(4_000));
    const task = taskJson(makeView('Fix it', { state: assign(failed, beta, wallMs(5_000)) }));
    expect(describeTask(task, nameOf)).toMatch(
      /^logs +`--attempt` also counts attempts that did not start. For attempt 1, run `peer logs \w+ --attempt 2`. For attempt 2, .* 3`.$/m,
    );
  });
});

it('a waiting task shows its specialty and an unusual priority', () => {
  const waiting = { type: 'declined', declined: [] as [] } as const;
  const task = step('Fix it', 1, { priority: 'high', requires: ['backend'], waiting });
  for (const columns of [80, null])
    expect(describeGroups([task], nameOf, 0, columns)).toMatch(/Fix it +high priority · backend · /);
  expect(describeGroups([{ ...task, priority: 'normal' }], nameOf, 0, 80)).toMatch(/Fix it +backend · /);
  expect(describeTasks([task], nameOf, 0)).toContain('waiting, high priority');
  expect(describeTask(task, nameOf)).toMatch(/^priority +high$/m);
});

it('a task whose work went on is shown with its result, too', () => {
  const pullRequest = { number: 4, url: 'https://github.com/acme/widgets/pull/4', state: 'merged' } as const;
  const result = {
    branch: 'peer/x',
    commit: null,
    verified: true,
    pullRequest: { ...pullRequest, checks: null, review: null },
  };
  const retriedAs = '4dbe5269'.padEnd(64, '0') as TaskJson['id'];
  const task = { ...taskJson(makeView('Fix it')), state: 'done', result, retriedAs } as const;
  expect(describeTasks([task], nameOf, 0)).toMatch(/ Fix it +PR #4 merged, continued as 4dbe5269$/);
  const onBranch = { ...task, result: { ...result, pullRequest: null } };
  expect(describeTasks([onBranch], nameOf, 0)).toMatch(/ Fix it +peer\/x, continued as 4dbe5269$/);
});

it('a task that ended with a question says so, with the command that answers it', () => {
  const question = 'Which green?';
  const asks = { type: 'failed', reason: `the agent asks: ${question}`, final: true, question } as const;
  const task = taskJson(makeView('Paint it', { state: endedAs(asks) }));
  const id = task.id.slice(0, 8);
  expect(describeTasks([task], nameOf, Date.parse(task.createdAt))).toMatch(
    new RegExp(
      `^${id} +asks .* Paint it\n\n${id} asks: Which green\\?\n  To answer, run \`peer answer ${id} TEXT\`\\.$`,
      'm',
    ),
  );
  const detail = `attempt 1 failed: ${asks.reason}`;
  const history = [{ at: task.createdAt, event: 'ended', detail, by: task.submitter, attempt: 1 }];
  const lines = describeTask({ ...task, history }, nameOf).split('\n');
  expect(lines[0]).toBe(`${task.id.slice(0, 16)}  asks: Which green?`);
  expect(lines.at(-1)).toMatch(/ ended {6}attempt 1 asked: Which green\?$/);
  expect(lines).toContain(
    `next       To answer, run \`peer answer ${id} TEXT\`. To give up on the task, run \`peer dismiss ${id}\`.`,
  );
});

it('a question offers the changes only if the agent has made some', () => {
  const question = 'Which green?';
  const asking = taskJson(
    makeView('Paint it', { state: endedAs({ type: 'failed', reason: question, final: true, question }) }),
  );
  const task = { ...asking, keptWork: { finished: false, until: asking.createdAt, peers: [] } };
  const attempts = task.attempts.map((attempt) => ({ ...attempt, unchanged: true as const }));
  expect(describeTask(task, nameOf)).toContain('To see the changes');
  expect(describeTask({ ...task, attempts }, nameOf)).not.toContain('To see the changes');
});

it('what an agent said before its question stands beside it', () => {
  const question = 'The page has two greens.\nWhich one?\n\n1. the dark one\n2. the light one';
  const task = taskJson(
    makeView('Paint it', { state: endedAs({ type: 'failed', reason: question, final: true, question }) }),
  );
  const asked = 'asks: Which one? / 1. the dark one / 2. the light one';
  expect(describeTask(task, nameOf)).toContain(`  ${asked}\nPaint it\n\nsaid       The page has two greens.\nnext `);
  expect(describeTasks([task], nameOf, 0)).toContain(`${asked}\n  To answer, run \`peer answer `);
});

describe('a result', () => {
  it.each([
    [true, /^result {5}branch peer\/x; see it with `git -C \/repos\/greeting show peer\/x`$/m],
    [false, /^result {5}branch peer\/x, not ready: its checks fail \(see `peer logs [0-9a-f]{8}`\); see it /m],
  ])('says if its checks fail (verified: %s)', (verified, line) => {
    const result = { branch: 'peer/x', commit: 'a'.repeat(40) as CommitId, pullRequest: null, verified };
    const task = taskJson(makeView('Fix it', { state: endedAs({ type: 'done', result }) }));
    expect(describeTask(task, nameOf)).toMatch(line);
  });
});

it('the command that shows a branch on a git server works in any clone', () => {
  const repository = { type: 'git', url: 'ssh://nas/my files/x.git' } as const;
  const result = { branch: 'peer/x', commit: 'a'.repeat(40) as CommitId, pullRequest: null, verified: true };
  const state = endedAs({ type: 'done', result });
  expect(describeTask(taskJson(makeView('Fix it', { state }, { repository })), nameOf)).toContain(
    "`git fetch 'ssh://nas/my files/x.git' peer/x && git show FETCH_HEAD`",
  );
});

describe('costs', () => {
  const cents = (costUsd: number) => ({ text: 'at work', costUsd, at: wallMs(5_000) });

  it('are shown for the mesh, its peers and their budgets', () => {
    const text = describeStatus(statusJson(new FakeService()), 0);
    expect(text).toContain('spent today (UTC): $2.25 in the mesh, $1.50 of $5.00 on this PC');
    expect(text).toMatch(/^PC .* TODAY +SEEN$/m);
    expect(text).toMatch(/^alpha \(here\) .* command .* \$1\.50 +now$/m);
    expect(text).toMatch(new RegExp(`^beta .* unavailable until ${formatLocalTime(5_000)} +- `, 'm'));
    expect(text).toContain(`beta is unavailable until ${formatLocalTime(5_000, 0)}: it is stopping`);
  });

  it('are not shown for a peer whose agent is not metered', () => {
    const status = statusJson(new FakeService());
    const peers = status.peers.map((peer) => ({ ...peer, spentTodayUsd: 0, unavailable: null }));
    const [command, other] = peers.map((peer, index) => ({
      ...peer,
      executor: ['command', 'anthropic'][index] ?? null,
    }));
    const text = describeStatus({ ...status, peers: [command, other].flatMap((one) => one ?? []) }, 0);
    expect(text).toMatch(/^alpha .* command +- +now$/m);
    expect(text).toMatch(/^beta .* anthropic +\$0\.00 /m);
  });

  it('are not shown if nothing has cost anything', () => {
    const free = statusJson(new FakeService());
    const spend = { ...free.spend, hereUsd: 0, meshUsd: 0, dailyBudgetUsd: null };
    expect(describeStatus({ ...free, spend }, 0)).not.toContain('spent today');
  });

  it('are shown for a task and each of its attempts', () => {
    const lapsed = endedAs({ type: 'lapsed', reason: 'gone' }, 0.5);
    const state = assign(lapsed, alpha, wallMs(3));
    const limits = { wallMs: 1, idleMs: 1, budgetUsd: 2 };
    const text = describeTask(taskJson(makeView('Fix it', { state, progress: cents(0.25) }, { limits })), nameOf);
    expect(text).toContain('cost       $0.75 of $2.00');
    expect(text).toMatch(/^1 .* was lost +\$0\.50 +gone$/m);
    expect(text).toMatch(/^2 .* running +\$0\.25$/m);
    expect(describeTask(taskJson(makeView('Fix it')), nameOf)).not.toContain('cost ');
  });
});

it('times are shown on the reader’s clock, with the date if it is not today', () => {
  const at = new Date(2026, 10, 5, 14, 0);
  expect(formatLocalTime(at.toISOString(), new Date(2026, 10, 5, 1, 0).getTime())).toBe('14:00');
  expect(formatLocalTime(at.toISOString(), new Date(2026, 10, 4, 23, 0).getTime())).toBe('Nov 05 14:00');
  expect(formatLocalTime(at.toISOString(), new Date(2027, 0, 1, 9, 0).getTime())).toBe('Nov 05 14:00');
  expect(formatLocalTime(at.toISOString(), new Date(2027, 11, 1, 9, 0).getTime())).toBe('Nov 05 2026');
});

describe('a task that was pruned', () => {
  it('is shown with its result, but without the details that were deleted', () => {
    const tombstone = { ...messages.tombstone.tombstone, title: 'Fix the greeting' };
    const lines = describeTask(tombstoneJson(tombstone), nameOf).split('\n');
    expect(lines.slice(0, 2)).toEqual([`${tombstone.task.slice(0, 16)}  failed: the tests fail`, 'Fix the greeting']);
    expect(lines).toContain('attempts   3');
    expect(lines).toContain('cost       $1.50');
    expect(lines).toContainEqual(expect.stringContaining('removed, because the task is old'));
    expect(lines.filter((line) => /^(?:requires|stored|BIDDER|ATTEMPT)/.test(line))).toEqual([]);
  });
});

it('a pull request that no PC has seen for a while is not said to wait for a review', () => {
  const pullRequest = { number: 4, url: 'https://github.com/acme/widgets/pull/4', state: 'open' } as const;
  const result = { branch: 'peer/x', commit: 'a'.repeat(40) as CommitId, pullRequest, verified: true };
  const [longAgo, now] = [Date.now() - 3_600_000, Date.now()];
  const shown = (endedAt: number, seenAt: number | null): string => {
    const facts = { repository: 'acme/widgets' as WatchKey, number: 4, state: 'open', isStopped: false } as const;
    const pull = seenAt === null ? null : ({ ...facts, checks: 'passed', review: null, at: wallMs(seenAt) } as const);
    const state = { ...endedAs({ type: 'done', result }), endedAt: wallMs(endedAt) };
    const task = taskJson(makeView('Fix it', { state, pull }, {}, endedAt));
    return describeGroups([{ ...task, attempts: [] }], nameOf, now, null);
  };
  const unknown = `PR #4 · verified · state not known since ${formatLocalTime(longAgo)}`;
  expect(shown(longAgo, null)).toContain(unknown);
  expect(shown(longAgo - 3_600_000, longAgo)).toContain(unknown);
  expect(shown(longAgo, now)).toMatch(/PR #4 · verified · CI passed$/m);
  expect(shown(now, null)).toMatch(/PR #4 · verified$/m);
});

describe('a task whose work has more steps', () => {
  const issueUrl = 'https://gitea.example.org/acme/widgets/issues/1';
  const draft = (pull = {}) => step('Fix it', 1, { issueUrl, summary: 'Greets by name.', ...pushed(1, false, pull) });
  const shown = (task: TaskJson, ...others: readonly TaskJson[]): string =>
    describeTask(task, nameOf, null, [task, ...others], false);

  it('has the cost of all steps, its description, and the summary of the newest change', () => {
    const first = { ...draft(), costUsd: 0.84 };
    const change = followUp('review:1', 2, { costUsd: 1.22, summary: 'Greets by first name.', ...pushed(2, true) });
    const reply = followUp('review:2', 3, { costUsd: 0.25, summary: 'It has to.', ...pushed(2, true) });
    const lines = shown(first, change, reply).split('\n');
    expect(lines).toContain('cost       $2.31');
    expect(lines.filter((line) => line.startsWith('|'))).toEqual(['| Greets by name.', '| Greets by first name.']);
  });

  it('lists them, the oldest first', () => {
    vi.stubEnv('TZ', 'Asia/Kolkata');
    const others = [followUp('conflict:b', 3), followUp('checks:a', 2), step('other', 2, { key: 'prompt:other' })];
    expect(shown(draft(), ...others)).toMatch(
      /\n\nSTEP .*\n\S+ +06:30:00 +done .* Fix it\n\S+ +07:30:00 .* checks 2\n\S+ +08:30:00 .* conflict 3$/,
    );
    expect(shown(draft())).not.toContain('STEP');
  });

  it('gives the verdict of the head, not that of its own commit', () => {
    expect(shown(draft({ head: commit(1) }))).toContain('not ready');
    const fixed = shown(draft({ head: commit(2) }), followUp('review:9', 2, pushed(2, true)));
    expect(fixed).toMatch(/^head +2222222222: verified: its checks pass$.*^result +\S+pull\/2$/ms);
    expect(shown(draft({ head: commit(7) }))).toMatch(
      /^head +7777777777: not checked: the mesh has not tested this commit$/m,
    );
    expect(describeTasks([draft({ head: commit(7) })], nameOf, 0)).toContain('done, has newer commits');
  });

  it('treats its verdict as history as soon as a later step has pushed, before any poll', () => {
    const checks = [{ command: 'npm test', result: 'failed' }];
    const { result } = draft({ head: commit(1) });
    const first = { ...draft(), result: { ...result, checks, proof: 'fails-without' } } as TaskJson;
    expect(shown(first)).toMatch(/not ready.*\ncheck +npm test: fails\nproof /s);
    const fixed = shown(first, followUp('review:9', 2, pushed(2, true)));
    expect(fixed).not.toContain('npm test');
    expect(fixed).not.toMatch(/not ready|^proof/m);
    const list = describeTasks([first, followUp('review:9', 2, pushed(2, true))], nameOf, 0);
    expect(list).toMatch(/\n\S+ +done, has newer commits .*\n\S+ +done {2}/);
  });

  it('says how to go on with a draft that fails, until a later step takes over', () => {
    expect(shown(draft())).toMatch(
      new RegExp(`^next +To ask the agent for a fix, run \`peer answer ${draft().id.slice(0, 8)} TEXT\``, 'm'),
    );
    expect(shown(draft(), followUp('review:9', 2))).not.toMatch(/^next/m);
    expect(shown(step('Fix it', 1, pushed(1, true, { checks: 'failed' })))).not.toMatch(/^next/m);
  });

  it('asks for a comment on a person’s pull request, because `peer answer` cannot reach a fork', () => {
    const continues = { branch: 'pull/2/head', pullRequest: 2 };
    const next = /^next +(.*)/m.exec(shown(followUp('review:9', 2, { continues, ...pushed(2, false) })))?.[1];
    expect(next).toMatch(/^To ask an agent for a fix, comment `\/peer TEXT` on the pull request/);
  });

  it('points to the step that the work is at', () => {
    const fix = followUp('review:9', 2, pushed(2, false));
    const latest = `^latest +not ready: its checks fail · .*see \`peer task ${fix.id.slice(0, 8)}\`$`;
    expect(shown(draft({ head: commit(2) }), fix)).toMatch(new RegExp(latest, 'm'));
  });

  it('says that a request is waiting', () => {
    expect(shown(draft({ requestWaiting: true }))).toMatch(/^latest +.*a request is waiting(?!.*peer task)/m);
  });

  it('has the summary and the address of the issue, and its key only if verbose', () => {
    expect(shown(draft())).toContain(`issue      ${issueUrl}`);
    expect(shown(draft())).toContain('| Greets by name.');
    expect(shown(draft())).not.toContain('github:');
    expect(describeTask(draft(), nameOf)).toContain('key        github:acme/widgets#1');
  });
});

it('what happened to a task is shown on the reader’s clock, with the date if that was on a later day', () => {
  vi.stubEnv('TZ', 'Asia/Kolkata');
  const task = taskJson(makeView('x'));
  const event = (at: string) => ({ at, event: 'stalled', detail: 'no PC', by: alpha, attempt: null });
  const at = ['2026-06-05T22:00:00.123Z', '2026-06-08T07:30:00.000Z', '2027-06-08T07:30:00.000Z'];
  const history = at.map(event);
  const lines = describeTask({ ...task, createdAt: '2026-06-05T21:59:00.000Z', history }, nameOf).split('\n');
  expect(lines.filter((line) => line.includes('waits  '))).toEqual([
    '03:30:00.123  waits      no PC',
    'Jun 08 13:00  waits      no PC',
    'Jun 08 2027   waits      no PC',
  ]);
});

it('shows the checks of a result, also those that only a later version knows', () => {
  const checks: PackedChecks = [packCheck('npm run lint', 'failed'), packCheck('scan', 'ci-only', 'action'), ['x', 99]];
  const result = { branch: 'b', commit: null, pullRequest: null, verified: false, checks, omittedChecks: 2 };
  const task = taskJson(makeView('Fix it', { state: endedAs({ type: 'done', result }) }));
  expect(task.result?.checks?.[1]).toEqual({ command: 'scan', result: 'ci-only', reason: 'action' });
  expect(describeTask(task, nameOf)).toMatch(
    /^check +npm run lint: fails\n +x: only a later version.*\n +scan: only CI can run it: it is an action\n +2 more in the task's log/m,
  );
});

it('asks to start a peer before a retry, but not before the review of a verified branch', () => {
  const result = { branch: 'b', commit: null, pullRequest: null, verified: true };
  const describeOffline = (state: TaskView['state']): string => {
    const task = taskJson(makeView('Fix it', { state }));
    return describeTask(task, nameOf, null, [task], false, 'first start a peer');
  };
  expect(describeOffline(endedAs({ type: 'failed', reason: 'no way', final: true }))).toMatch(/^next +First start/m);
  expect(describeOffline(endedAs({ type: 'done', result }))).toMatch(/^next +Review the branch/m);
  const pullRequest = { number: 8, url: 'https://github.com/acme/widgets/pull/8', state: 'open' } as const;
  const justOpened = { ...endedAs({ type: 'done', result: { ...result, pullRequest } }), endedAt: wallMs(Date.now()) };
  expect(describeOffline(justOpened)).toMatch(/^next +Review the pull request/m);
});

it.each([
  ['needs attention', { verified: null, testProblem: { code: 'skipped-tests', subject: 'npm test' } }],
  ['done', { verified: true }],
  ['done', { verified: null }],
] as const)('the heading is "%s" for the result %j, as at the end of `peer run`', (heading, verdict) => {
  const { state, result } = pushed(1, null);
  for (const pullRequest of [null, result.pullRequest]) {
    const task = step('Fix it', 1, { state, result: { ...result, ...verdict, pullRequest } });
    expect(describeTask(task, nameOf, null, [task]).split('\n')[0]).toBe(`${task.id.slice(0, 16)}  ${heading}`);
  }
});
