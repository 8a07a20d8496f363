import { describe, expect, it } from 'vitest';
import { describeStatus } from '../../src/cli/output/describe-status.ts';
import { initialState, reduceScreen, type ScreenInput } from '../../src/cli/screen/model.ts';
import { plainText } from '../../src/cli/screen/terminal/text.ts';
import { renderScreen } from '../../src/cli/screen/view.ts';
import { newsOf } from '../../src/daemon/notify/notice.ts';
import type { StatusJson } from '../../src/peer/control/schemas/peer.ts';
import type { WaitingIssues } from '../../src/protocol/watching/waiting-issues.ts';
import { listMeshNotices } from '../../src/view/notices/mesh-notices.ts';
import type { TaskJson } from '../../src/view/task-json.ts';
import { piecesOfWork } from '../../src/view/work.ts';
import { answer, healthyStatus, listNoticeExamples, waitsForAnswer } from './notices.ts';
import { at, followUp, pushed, step } from './steps.ts';

const nowMs = Date.parse(at(5));
const examples = listNoticeExamples(nowMs);
const statusWith = (change: Partial<StatusJson>): StatusJson => ({ ...healthyStatus(), ...change });

const screenOf = (status: StatusJson, ...inputs: readonly ScreenInput[]): string =>
  renderScreen(inputs.reduce(reduceScreen, initialState(status, { columns: 80, rows: 24 }, nowMs)))
    .map(plainText)
    .join('\n');

it('a healthy mesh has no notice', () => {
  expect(listMeshNotices(healthyStatus(), nowMs)).toEqual([]);
});

// `test/e2e/status/page.test.ts` shows the same examples on the page.
it.each(Object.entries(examples))('the notice "%s" reaches the status and the screen', (kind, [text, change]) => {
  const status = statusWith(change);
  expect(listMeshNotices(status, nowMs).map((notice) => notice.kind)).toEqual([kind]);
  expect(describeStatus(status, nowMs)).toContain(text);
  expect(screenOf(status)).toContain(text);
});

it('a small screen shows the most important notices, counts the others, and has a key for all', () => {
  const kinds = ['absent', 'claim', 'waiting-issues', 'extra-usage', 'no-sandbox', 'refused', 'problem'] as const;
  const status = statusWith(Object.assign({}, ...kinds.map((kind) => examples[kind][1])));
  expect(screenOf(status).split('\n').slice(1, 7)).toEqual([
    expect.stringContaining('Needs you: no PC watches'),
    ...(['refused', 'no-sandbox', 'extra-usage', 'waiting-issues'] as const).map((kind) =>
      expect.stringContaining(examples[kind][0]),
    ),
    ' 2 more notices. To read all notices in full, press n.',
  ]);
  const all = screenOf(status, { type: 'key', key: 'n' });
  for (const kind of kinds) expect(all).toContain(examples[kind][0]);
});

it.each([
  [{ code: 'off-hours' }, 'off hours'],
  [{ code: 'daily-budget', budgetUsd: 5 }, 'budget spent'],
] as const)('at 80 columns, the row of a PC has the whole cause %j and its end', (why, text) => {
  const unavailable = { until: at(9), reason: '', why };
  const peers = healthyStatus().peers.map((peer) => ({ ...peer, unavailable }));
  const screen = screenOf(statusWith({ peers }));
  expect(screen).toMatch(new RegExp(`alpha \\(here\\) .* ${text} until 09:00$`, 'm'));
  expect(screen).toContain('alpha and beta are unavailable until 09:00: they ');
});

describe('issues that wait without a task', () => {
  const listOf = <Item>(...first: readonly Item[]) => ({ count: first.length, first });
  const repository = 'acme/shop';

  it.each<[WaitingIssues, text: string, tone: string]>([
    [
      { blocked: listOf(2, 3), blockers: listOf<number | string>(1, 'acme/api#7'), deferred: listOf(9) },
      '#2 and #3 wait until #1 and acme/api#7 are closed; #9 waits for a later poll',
      'plain',
    ],
    [
      { blocked: { count: 90, first: [2, 3, 4, 5, 6, 7] }, blockers: listOf(1) },
      '#2, #3, #4, #5, #6 and 85 more wait until #1 is closed',
      'plain',
    ],
    [
      { blocked: listOf(2, 3), circular: listOf(2, 3) },
      '#2 and #3 wait for each other, so remove one of these dependencies',
      'act',
    ],
  ])('share one notice: %j', (waiting, text, tone) => {
    expect(listMeshNotices(statusWith({ waitingIssues: [{ repository, ...waiting }] }), nowMs)).toEqual([
      { kind: 'waiting-issues', text: `acme/shop: ${text}`, tone },
    ]);
  });
});

describe('an answer without a change', () => {
  const listNews = (...tasks: readonly TaskJson[]) => piecesOfWork(tasks).flatMap((work) => newsOf(work) ?? []);
  const needsYou = /Needs you 1.*\n.*Round to cents +no change · close it to unblock others/;

  it('is news under one topic, whether or not it blocks other issues', () => {
    expect(listNews(answer)).toMatchObject([{ event: 'finished', topic: answer.id }]);
  });

  it('needs you only while another issue waits for it', () => {
    const [free, blocking] = [statusWith({ tasks: [answer] }), statusWith({ tasks: [answer], ...waitsForAnswer })];
    expect(describeStatus(blocking, nowMs, 80)).toMatch(needsYou);
    expect(describeStatus(blocking, nowMs + 10 * 24 * 3_600_000, 80)).toMatch(needsYou);
    expect(describeStatus(free, nowMs, 80)).not.toContain('Needs you');
    expect(screenOf(free, { type: 'peers', peers: blocking })).toMatch(needsYou);
    expect(screenOf(blocking, { type: 'peers', peers: free })).not.toContain('Needs you');
    expect(answer.status).toBe('dismissed');
  });

  it('needs you if the waiting issue is in another repository, but not if only the number is the same', () => {
    const statusFor = (blocker: number | string) => {
      const waiting = { blocked: { count: 1, first: [2] }, blockers: { count: 1, first: [blocker] } };
      return statusWith({ tasks: [answer], waitingIssues: [{ repository: 'acme/shop', ...waiting }] });
    };
    expect(describeStatus(statusFor('Acme/widgets#1'), nowMs)).toMatch(needsYou);
    expect(describeStatus(statusFor(1), nowMs)).not.toContain('Needs you');
  });

  it.each<[string, Partial<TaskJson>]>([
    ['a scheduled run', { key: 'prompt:schedule:1:audit:2026-03-04' }],
    ['a part', { part: { parent: 9, number: 1 } }],
    ['a follow-up', { key: 'github:acme/widgets!1:review:5' }],
  ])('of %s is no news, and never needs you', (_, change) => {
    const task = { ...answer, ...change };
    expect(listNews(task)).toEqual([]);
    expect(describeStatus(statusWith({ tasks: [task], ...waitsForAnswer }), nowMs)).not.toContain('Needs you');
  });
});

it('an approved pull request keeps its place while its repair waits for an agent, and says why', () => {
  const opened = step('Round to cents', 1, pushed(1, true, { placeInLine: 1, mergeReason: 'agent-working' }));
  const declined = [{ why: { code: 'off-hours' } as const, until: at(9), count: 1, names: ['beta'] }];
  const textWith = (change: Partial<TaskJson>) =>
    describeStatus(statusWith({ tasks: [opened, followUp('conflict:1', 2, change)] }), nowMs, 80);
  const text = textWith({ waiting: { type: 'declined', declined } });
  expect(text).toMatch(/Merging 1\n.*PR #2 · conflict waits for a PC/);
  expect(text).toMatch(/beta is outside its working hours .*To\sstart\snow/s);
  expect(text).not.toContain('resolving');
  expect(textWith({ state: 'assigned' })).toContain('resolving a conflict');
});
