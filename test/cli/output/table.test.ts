import { describe, expect, it } from 'vitest';
import { readCatalogue } from '../../../src/agents/specialists/catalogue.ts';
import { widthOf } from '../../../src/base/text/width.ts';
import { describeAgents } from '../../../src/cli/output/describe-agents.ts';
import { describeStatus } from '../../../src/cli/output/describe-status.ts';
import { describeTask } from '../../../src/cli/output/describe-task.ts';
import { describeTasks } from '../../../src/cli/output/describe-tasks.ts';
import { formatTable, wrapLines } from '../../../src/cli/output/table.ts';
import { taskJson } from '../../../src/peer/control/json.ts';
import { statusJson } from '../../../src/peer/control/status-json.ts';
import type { TaskView } from '../../../src/peer/core/step/io.ts';
import type { TaskKey } from '../../../src/protocol/values/ids.ts';
import type { TaskJson } from '../../../src/view/task-json.ts';
import { endedAs, FakeService, makeView } from '../../peer/control/fake-service.ts';

const title = 'The checkout page shows the wrong currency 日本語 for guests who come back later';
const pullRequest = { number: 101, url: 'https://github.com/acme/shop/pull/101', state: 'open' } as const;

const done = (verified: boolean | undefined, name = 'acme/shop#7'): TaskView => {
  const result = { branch: 'peer/issue-7', commit: null, pullRequest, ...(verified !== undefined && { verified }) };
  const state = endedAs({ type: 'done', result });
  return makeView(title, { state }, { key: `github:${name}` as TaskKey });
};
const listed = (columns: number | null, ...views: readonly TaskView[]): readonly string[] =>
  describeTasks(
    views.map((view) => taskJson(view)),
    () => 'desktop',
    5_000,
    columns,
  ).split('\n');

describe('the list of tasks', () => {
  it.each([200, 100, 80, 60, 40])(
    'fits %i columns, with the beginning of the title and the pull request',
    (columns) => {
      const lines = listed(columns, done(true));
      for (const line of lines) expect(widthOf(line)).toBeLessThanOrEqual(columns);
      expect(lines.join('')).toMatch(/ #7 The check.* PR #101$/);
    },
  );

  it('has a long result on a line of its own, whole, and every column', () => {
    const result = { branch: 'peer/issue-7-the-currency', commit: null, pullRequest: null, verified: null };
    const onBranch = { ...taskJson(done(true)), result };
    const list = describeTasks([onBranch, taskJson(makeView('Fix it'))], () => 'desktop', 5_000, 80).split('\n');
    expect(list.slice(0, 3)).toEqual([
      expect.stringMatching(/^TASK +STATE +WORKER +ATTEMPT +AGE +TITLE$/),
      expect.stringMatching(/ #7 The check.*…$/),
      `${' '.repeat(list[0]?.indexOf('TITLE') ?? 0)}peer/issue-7-the-currency`,
    ]);
    expect(list[3]).toMatch(/ Fix it$/);
  });

  it('keeps all titles readable if one task has a long note', () => {
    const tasks = [taskJson(done(true)), { ...taskJson(done(undefined, 'acme/app#7')), repository: 'acme/app' }];
    const [first, ...others] = tasks.map((task) => ({ ...task, retriedAs: null }));
    const text = describeTasks([{ ...first, retriedAs: first?.id } as TaskJson, ...others], () => 'desktop', 5_000, 80);
    expect(text).toMatch(/ done +desktop .* shop#7 The checkout.*\n +PR #101, continued as\s+[0-9a-f]{8}$/m);
    expect(text).toMatch(/ done, no tests +desktop .* app#7 The checkout.*\n +PR #101$/m);
  });

  it('is not shortened without a terminal', () => {
    expect(listed(null, done(true))[1]).toContain(`#7 ${title}  PR #101`);
  });

  it.each([
    [true, / done +desktop/],
    [false, / draft: not ready +desktop/],
    [undefined, / done, no tests +desktop/],
  ])('says whether a result was tested (%s)', (verified, line) => {
    expect(listed(null, done(verified))[1]).toMatch(line);
  });

  it('does not call a branch without a pull request a draft', () => {
    const result = { branch: 'peer/issue-7', commit: null, pullRequest: null, verified: false };
    const onBranch = makeView(title, { state: endedAs({ type: 'done', result }) });
    expect(listed(null, onBranch)[1]).toMatch(/ done, not ready +desktop/);
  });

  it('names the repository if the issues are from several', () => {
    expect(listed(null, done(true), done(true, 'acme/app#7')).slice(1)).toEqual([
      expect.stringContaining('  shop#7 The'),
      expect.stringContaining('  app#7 The'),
    ]);
  });

  it('breaks a long question below the table between words', () => {
    const question = 'Which green do you want, the one of the logo, or the one of the buttons on the start page?';
    const state = endedAs({ type: 'failed', reason: question, final: true, question });
    const lines = listed(80, makeView(title, { state }));
    for (const line of lines) expect(widthOf(line)).toBeLessThanOrEqual(80);
    expect(lines.slice(3).join(' ')).toContain(question);
  });

  it('shows a reason to wait only once, below the table', () => {
    const stalled = { type: 'declined', declined: [] } as const;
    const views = ['a', 'b', 'c', 'd'].map((one) => makeView(one, { stalled }));
    expect(listed(80, ...views).slice(5)).toEqual(['', '4 tasks waiting: no PC has answered']);
  });

  it("gives no task another task's advice, although both wait for the same reason", () => {
    const stalled = { type: 'unreachable', electors: 3, unreachable: 2 } as const;
    const views = [makeView('a', { stalled: { ...stalled, isFinishedHere: true } }), makeView('b', { stalled })];
    expect(listed(null, ...views).slice(4)).toEqual([
      expect.stringContaining('The work is finished on this PC.'),
      expect.stringContaining('To continue without those PCs'),
    ]);
  });
});

describe.each([160, 80, 60])('%i columns are enough for', (columns) => {
  const widest = (text: string): number => Math.max(...text.split('\n').map(widthOf));

  it('the peers in `peer status`', () => {
    const [, peers = ''] = describeStatus(statusJson(new FakeService()), 0, columns).split('\n\n');
    expect(peers).toMatch(/PC.*\nalpha \(here\) /);
    expect(widest(peers)).toBeLessThanOrEqual(columns);
  });

  it('`peer agents`', async () => {
    const text = describeAgents(await readCatalogue('/nowhere'), columns);
    expect(text).toMatch(/^backend .*built in/m);
    expect(widest(text)).toBeLessThanOrEqual(columns);
  });
});

it('a column without a heading stays in a narrow terminal', () => {
  const rows = [['3f9a1b2c', 'Fix the greeting on the start page', 'backend-pc · 12 min · 2 tries']];
  expect(formatTable(['', '', ''], rows, { terminalWidth: 50 })).toMatch(/^3f9a1b2c {2}Fix the.* {2}backend-pc/m);
});

it('a table can wrap its last column', () => {
  const rows = [['BAD', 'the peer is not running here: start it with `peer start`']];
  expect(formatTable(['', 'FOUND'], rows, { terminalWidth: 30, overflow: 'wrap' }).split('\n')).toEqual([
    '     FOUND',
    'BAD  the peer is not running',
    '     here: start it with',
    '     `peer start`',
  ]);
  const install = '`npm install -g @anthropic-ai/claude-code`';
  expect(formatTable(['', 'FOUND'], [['BAD', `run ${install}`]], { terminalWidth: 30, overflow: 'wrap' })).toContain(
    install,
  );
});

describe('`peer status | cat`', () => {
  const question = 'Which green do you want, the one of the logo, or the one of the buttons on the start page?';
  const asks = { type: 'failed', reason: question, final: true, question } as const;

  it.each([60, 80, 140])('fits %i columns, and cuts no command', (columns) => {
    const service = new FakeService(done(true), makeView(title, { state: endedAs(asks) }));
    const text = describeStatus(statusJson(service), 5_000, columns);
    for (const line of text.split('\n')) expect(widthOf(line)).toBeLessThanOrEqual(columns);
    expect(text).toMatch(/`peer answer [0-9a-f]{8} TEXT`/);
  });

  it('names a question once', () => {
    const text = describeStatus(statusJson(new FakeService(makeView(title, { state: endedAs(asks) }))), 5_000);
    expect(text.split(question)).toHaveLength(2);
  });

  it('shows what is open after a night, and how many others there are', () => {
    const old = Array.from({ length: 300 }, (_, index) =>
      makeView(`old ${index}`, { state: endedAs({ type: 'failed', reason: 'no', final: true }) }),
    );
    const text = describeStatus(statusJson(new FakeService(...old, makeView('the one that matters'))), 5_000);
    expect(text.split('\n').length).toBeLessThan(80);
    expect(text).toMatch(/^Waiting 1\n[0-9a-f]{8} {2}the one that matters/m);
    expect(text).toMatch(/To list the other tasks, run `peer tasks`\.$/);
  });
});

it('lines that are too long for the terminal are broken between words, never in a command', () => {
  const text = '  removed old-laptop: run `peer invite` to let it in again\nshort  line';
  expect(wrapLines(text, 30).split('\n')).toEqual([
    '  removed old-laptop: run',
    '  `peer invite` to let it in',
    '  again',
    'short  line',
  ]);
  expect(wrapLines('12:00  assigned to the old laptop', 28, 7)).toBe('12:00  assigned to the old\n       laptop');
  expect(wrapLines('  - its login at GitHub, and its keys', 28)).toBe('  - its login at GitHub, and\n    its keys');
  const coloured = `\u001b[2m${'x'.repeat(12)} ${'x'.repeat(12)}\u001b[22m`;
  expect(wrapLines(coloured, 25)).toBe(coloured);
  expect(wrapLines(text, null)).toBe(text);
});

it('`peer task` fits the terminal', () => {
  const at = '2026-03-04T05:06:07.000Z';
  const detail = 'attempt 1 to desktop: general-pc bid 0.47, laptop-pc bid 0.46, and nobody else has answered';
  const history = [{ at, event: 'assigned', detail, by: makeView('x').task.body.submitter, attempt: 1 }];
  const text = describeTask({ ...taskJson(makeView(title)), history }, () => 'desktop', 80);
  for (const line of text.split('\n')) expect(widthOf(line)).toBeLessThanOrEqual(80);
  expect(text).toMatch(/ assigned {3}attempt 1 to desktop: .*\n {25}\S/);
});
