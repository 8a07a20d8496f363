import { expect, it } from 'vitest';
import { shorten, widthOf, wrapToFit } from '../../../src/base/text/width.ts';
import { describeStatus } from '../../../src/cli/output/describe-status.ts';
import { DiffFeed } from '../../../src/cli/screen/diff-feed.ts';
import type { ScreenInput } from '../../../src/cli/screen/model.ts';
import { initialState, reduceScreen } from '../../../src/cli/screen/model.ts';
import type { ScreenState } from '../../../src/cli/screen/state.ts';
import { diffTaskToLoad } from '../../../src/cli/screen/state.ts';
import { encodeLine, plainText, span, toAsciiLine } from '../../../src/cli/screen/terminal/text.ts';
import { renderScreen } from '../../../src/cli/screen/view.ts';
import { decline } from '../../../src/election/placement/eligibility.ts';
import { createBid } from '../../../src/election/placement/score.ts';
import { taskJson } from '../../../src/peer/control/json.ts';
import type { StatusJson } from '../../../src/peer/control/schemas/peer.ts';
import { statusJson } from '../../../src/peer/control/status-json.ts';
import { assign, endAttempt } from '../../../src/protocol/state.ts';
import { type CommitId, type PeerId, wallMs } from '../../../src/protocol/values/ids.ts';
import { withStatus } from '../../../src/view/task/status.ts';
import type { TaskJson } from '../../../src/view/task-json.ts';
import { alpha, beta, FakeService, makeView } from '../../peer/control/fake-service.ts';
import { healthyStatus } from '../../view/notices.ts';
import { pushed, step } from '../../view/steps.ts';

const nowMs = Date.parse('2026-03-04T05:06:07Z');
const hostile = `\x1b[2J\x1b]0;title\x07\u202e\r\n漢字👩‍👩‍👧⚠️e\u0301\t${'很长'.repeat(100)}`;

function crowded(): StatusJson {
  const view = makeView(hostile);
  const task = taskJson({
    ...view,
    state: assign(view.state, beta, wallMs(nowMs)),
    progress: { at: wallMs(nowMs), text: hostile, costUsd: 1 },
    story: [{ at: wallMs(nowMs), by: beta, event: hostile, detail: hostile }],
  });
  const { peers, ...rest } = statusJson(new FakeService());
  const tasks = [task, withStatus({ ...taskJson(makeView('b')), state: 'failed', reason: hostile })];
  return { ...rest, mesh: hostile, peers: peers.map((peer) => ({ ...peer, name: hostile })), tasks };
}

const stateOf = (status: StatusJson, columns: number, rows: number): ScreenState =>
  initialState(status, { columns, rows }, nowMs);

const textOf = (status: StatusJson, columns: number): string =>
  renderScreen(stateOf(status, columns, 24))
    .map(plainText)
    .join('\n');

it.each([
  [80, 24],
  [60, 20],
  [160, 50],
  [20, 5],
  [1, 1],
])('at %i×%i every view fills the screen exactly, whatever the texts are', (columns, rows) => {
  for (const keys of ['', 'j', '?', 'l', '\n', '\t', '\t\n', '/x', 'o']) {
    let state = stateOf(crowded(), columns, rows);
    for (const key of keys)
      state = reduceScreen(state, { type: 'key', key: { '\n': 'enter', '\t': 'tab' }[key] ?? key });
    const [task] = state.tasks.values();
    state = reduceScreen(state, {
      type: 'log',
      task: task?.id ?? '',
      attempt: 1,
      text: hostile.repeat(20),
      isStart: true,
    });
    const lines = renderScreen(state).map(plainText);
    expect(lines).toHaveLength(rows);
    expect(Math.max(...lines.map(widthOf))).toBeLessThanOrEqual(columns);
    expect(lines.join('')).not.toMatch(/[\p{Cc}\p{Cf}]/u);
  }
});

it('a PC shows its load, its specialties, its agent if there is room, its limit with the time of its end, and its cost', () => {
  const { peers, ...rest } = statusJson(new FakeService());
  const until = new Date(nowMs + 60_000).toISOString();
  const why = { code: 'usage-limit', said: '' } as const;
  const [own] = peers;
  if (own === undefined) throw new Error('no peer');
  const limited = { ...own, executor: 'claude-code', running: 1, capacity: 2, unavailable: { until, reason: '', why } };
  const mesh = { ...rest, peers: [{ ...limited, specialties: ['backend', 'testing'] }], tasks: [] };
  expect(textOf(mesh, 80)).toMatch(/alpha \(here\) +1\/2 +backend,testing +\$1\.50 +usage limit until \d\d:\d\d$/m);
  expect(textOf(mesh, 100)).toMatch(/ 1\/2 +backend,testing +claude-code +\$1\.50 +usage limit until \d\d:\d\d$/m);
});

it('"Needs you" keeps the reason at 80×24', () => {
  const { state, result } = pushed(1, false, { number: 1_234, size: { additions: 1_204, deletions: 370 } });
  const testProblem = { code: 'not-comparable', subject: 'npm test' };
  const task = step('請求書の合計が一円ずれる問題を修正する', 1, { state, result: { ...result, testProblem } });
  const text = textOf({ ...statusJson(new FakeService()), tasks: [task] }, 80);
  expect(text).toMatch(/Needs you 1 · run `peer inbox` *\n.*請求書.* PR #1234 · checks already fail/);
});

it('a waiting task shows its specialty and an unusual priority at 80×24', () => {
  const tasks = [
    step('Rename a variable', 1, { key: 'github:acme/widgets#2', priority: 'low', requires: [] }),
    step('Customers are charged twice', 2, { priority: 'high', requires: ['backend'] }),
  ];
  expect(textOf({ ...statusJson(new FakeService()), tasks }, 80)).toMatch(
    /charged twice +high priority · backend · looking for a PC *\n.*a variable +low priority · looking for a PC/,
  );
});

const press = (state: ScreenState, keys: readonly string[]): string =>
  renderScreen(keys.reduce((last, key) => reduceScreen(last, { type: 'key', key }), state))
    .map(plainText)
    .join('\n');

function queue(): ScreenState {
  const declined = [{ why: { code: 'disk-full', said: '' }, until: null, count: 1, names: ['workstation'] } as const];
  const waiting = {
    type: 'declined',
    declined: declined.map((group) => ({ ...group, names: [...group.names] })),
  } as const;
  const tasks = [
    step('Show the total below the shopping cart', 1, {
      key: 'github:acme/widgets#2',
      requires: ['frontend'],
      waiting,
    }),
    step('Customers are charged twice', 2, { priority: 'high', requires: ['backend'], waiting }),
  ];
  return stateOf({ ...statusJson(new FakeService()), tasks }, 80, 24);
}

it('at 80 columns, the reason for a wait leaves the titles whole', () => {
  expect(press(queue(), [])).toMatch(
    /^ {3}#2 Show the total below the shopping cart +workstation's disk is full [^…]*… *$/m,
  );
});

it.each([
  ['front', 'Show the total'],
  ['high', 'Customers are'],
])('the filter /%s finds what a row shows', (filter, title) => {
  const rows = press(queue(), ['/', ...filter, 'enter']).match(/(?<=^ {3}#\d )(?:Show the total|Customers are)/gm);
  expect(rows).toEqual([title]);
});

it('the details of a running task show its specialty, its leader, its reassignment and the bids', () => {
  const requires = { specialties: ['backend'], explicit: false, reason: 'label api' };
  const view = makeView('Fix it', {}, { requires });
  const at = wallMs(nowMs);
  const lost = endAttempt(assign(view.state, beta, at), { type: 'lapsed', reason: 'no heartbeat' }, at);
  const pc = { isUnfit: false, specialties: ['backend'], freeSlots: 1, idleCores: 4, warm: false };
  const answers = [
    { peer: alpha, answer: createBid(['backend'], pc) },
    { peer: beta, answer: decline({ code: 'paused' }) },
  ];
  const task = taskJson({ ...view, state: assign(lost, alpha, at), leader: beta, answers });
  const status = { ...statusJson(new FakeService()), tasks: [task] };
  const rows = [
    / prefers +backend \(label api\)/,
    / leader +beta holds the lease/,
    / reassigned +to alpha at .*: its attempt on beta was lost/,
    / bids +1\. alpha: offers backend, 1 free slot, about 4 idle cores/,
    / beta declined: it is paused/,
  ];
  for (const screen of [press(stateOf(status, 80, 24), ['enter']), press(stateOf(status, 200, 40), [])])
    for (const row of rows) expect(screen).toMatch(row);
});

it('a PC is not idle while its task has not been heard of', () => {
  const { peers, ...rest } = statusJson(new FakeService());
  const busy = peers.map((peer) => ({ ...peer, running: 1 }));
  const text = renderScreen(stateOf({ ...rest, peers: busy, tasks: [] }, 80, 24))
    .map(plainText)
    .join('\n');
  expect(text).toMatch(/alpha \(here\) .* working/);
  expect(text).not.toContain('idle');
});

it('an address that is longer than the line is shown whole, from the start of a line', () => {
  const url = `https://github.com/acme/${'widgets'.repeat(6)}/pull/7`;
  const state = reduceScreen(stateOf(crowded(), 60, 20), {
    type: 'notice',
    text: `no browser was found; open this URL:\n${url}`,
  });
  const lines = renderScreen(state).map(plainText);
  expect(lines).toHaveLength(20);
  expect(lines.slice(-3).join('\n')).toBe(
    ` no browser was found; open this URL:\n ${url.slice(0, 59)}\n${url.slice(59)}`,
  );
});

it('a PC that was lost stays in the list, and its page says since when', () => {
  const service = new FakeService();
  service.vanished = [{ peer: 'gamma' as PeerId, name: 'gamma', lostAt: wallMs(nowMs - 90_000) }];
  let state = stateOf({ ...statusJson(service), tasks: [] }, 80, 24);
  const shown = (): string => renderScreen(state).map(plainText).join('\n');
  expect(shown()).toMatch(/gamma +disconnected 90 s ago/);
  for (const key of ['tab', 'g', 'enter']) state = reduceScreen(state, { type: 'key', key });
  expect(shown()).toMatch(/gamma\n now +unexpectedly disconnected 90 s ago/);
});

it('a PC that has been off since the start has a row, and its task does not count as running', () => {
  const stalled = { type: 'unreachable', unreachable: 2, electors: 3 } as const;
  const view = makeView('Fix it', { stalled });
  const task = taskJson({ ...view, state: assign(view.state, 'gamma' as PeerId, wallMs(nowMs)) });
  const { names, versions, ...rest } = statusJson(new FakeService());
  const known = { names: { ...names, gamma: 'gamma' }, versions: { ...versions, gamma: '0.8.0' } };
  const status = { ...rest, ...known, tasks: [task] };
  const screen = press(stateOf(status, 100, 24), []);
  expect(screen).toMatch(/gamma +off or out of reach/);
  expect(screen).toContain('0 tasks running');
  expect(describeStatus(status, nowMs)).toContain('off or out of reach: gamma');
});

it('with more PCs than fit, one that was lost is in sight', () => {
  const { peers, ...rest } = statusJson(new FakeService());
  const many = Array.from({ length: 10 }, (_, index) => ({ ...peers[0], peer: `pc${index}` as PeerId }));
  const lost = [{ peer: 'gamma' as PeerId, name: 'gamma', lostAt: new Date(nowMs - 90_000).toISOString() }];
  const status = { ...rest, peers: many, lost, tasks: [] } as StatusJson;
  expect(
    renderScreen(stateOf(status, 80, 24))
      .map(plainText)
      .join('\n'),
  ).toMatch(/1–5 of 11\n {3}gamma +disconnected 90 s ago/);
});

it('a log that cannot be shown names the whole command that helps', () => {
  const running = makeView('Fix it');
  const task = taskJson({ ...running, state: assign(running.state, beta, wallMs(nowMs)) });
  let state = stateOf({ ...statusJson(new FakeService()), tasks: [task] }, 60, 40);
  const reason = 'the peer on this PC runs another version of this program: run `peer restart`';
  state = reduceScreen(state, { type: 'no-log', task: task.id, attempt: 1, reason });
  expect(renderScreen(state).map(plainText).join('\n')).toContain('`peer restart`');
});

const keyed = (title: string, key: string, more: Partial<TaskJson> = {}): TaskJson =>
  withStatus({
    ...taskJson(makeView(title)),
    key,
    ...more,
  });

it('tasks have the number of their issue, and one that asks shows its question', () => {
  const question = 'Which green do you want?';
  const asking = {
    createdAt: '2026-03-04T00:00:00.000Z',
    state: 'failed',
    reason: `the agent asks: ${question}`,
    question,
  } as const;
  const tasks = [keyed('Paint the door', 'github:acme/widgets#7', asking), keyed('Draw', 'prompt:1')];
  const shown = (more: readonly TaskJson[] = []): string =>
    renderScreen(stateOf({ ...crowded(), tasks: [...tasks, ...more] }, 80, 30))
      .map(plainText)
      .join('\n');
  expect(shown()).toMatch(/^ {3}#7 Paint the door +asks: Which green do you want/m);
  expect(shown()).toMatch(/^── #7 Paint the door ─[\s\S]*^ asks {5}Which green do you want\?$/m);
  expect(shown([keyed('a', 'github:acme/gears#7')])).toMatch(/^ {3}widgets#7 Paint the door/m);
});

it('a follow-up is named by its pull request and what that needs', () => {
  const key = 'github:ann/recipes!6:conflict:596d87';
  const shown = renderScreen(stateOf({ ...crowded(), tasks: [keyed('Resolve it', key)] }, 100, 30)).map(plainText);
  expect(shown.join('\n')).toMatch(/^ task .* · ann\/recipes PR #6: merge conflict · from /m);
});

it('says which of the tasks are in sight, unless all are', () => {
  const tasks = Array.from({ length: 20 }, (_, index) => keyed(`${index}`, `prompt:${index}`));
  const shown = (state: ScreenState): string => renderScreen(state).map(plainText).join('\n');
  const state = stateOf({ ...healthyStatus(), tasks }, 80, 24);
  expect(shown(state)).toMatch(/ {9}11 of 20 tasks\n Waiting 20\n/);
  expect(shown(reduceScreen(state, { type: 'key', key: 'j' }))).toMatch(/ {9}1–11 of 20 tasks\n Waiting 20\n/);
  expect(shown(reduceScreen(state, { type: 'key', key: 'G' }))).toContain(' 9–20 of 20 tasks\n');
  expect(shown(reduceScreen(state, { type: 'size', columns: 80, rows: 60 }))).not.toContain('of 20 tasks');
});

it('the help has a line for each key at 60 columns, and can be scrolled', () => {
  const help = reduceScreen(stateOf(crowded(), 60, 20), { type: 'key', key: '?' });
  const text = renderScreen(help).map(plainText).join('\n');
  expect(text).not.toContain('…');
  const end = reduceScreen(help, { type: 'key', key: 'G' });
  expect(renderScreen(end).map(plainText).join('\n')).toContain('`peer status --json`.');
});

it('text is cut and broken between characters, by the columns that they take', () => {
  expect(shorten('漢字漢字', 8)).toBe('漢字漢字');
  expect(shorten('漢字漢字', 6)).toBe('漢字…');
  expect(shorten('abc', 0)).toBe('');
  expect(wrapToFit('one two three', 8)).toEqual(['one two', 'three']);
  expect(wrapToFit('in /home/ann/api-token', 20)).toEqual(['in', '/home/ann/api-token']);
  expect(wrapToFit('   /home/ann/api-token', 20)[0]).toBe('   /home/ann/api-tok');
  expect(wrapToFit('漢字漢字漢', 4)).toEqual(['漢字', '漢字', '漢']);
});

it('a command is never cut: it stays whole, or is left out', () => {
  expect(shorten('paused (run `peer resume` there)', 20)).toBe('paused…');
  expect(shorten('run `peer resume`, then wait', 20)).toBe('run `peer resume`,…');
  expect(wrapToFit('kept there: `peer retry 5804a` continues', 24)).toEqual([
    'kept there:',
    '`peer retry 5804a`',
    'continues',
  ]);
  expect(wrapToFit('`git fetch origin main`', 12)).toEqual(['`git fetch', 'origin main`']);
});

it.each([60, 80, 140, 200])('at %i columns, what to type about a failed task is shown whole', (columns) => {
  const failed = withStatus({ ...taskJson(makeView('a')), state: 'failed', reason: 'It is a long story. '.repeat(20) });
  const lines = renderScreen(stateOf({ ...crowded(), tasks: [failed] }, columns, 24)).map(plainText);
  expect(lines.join('\n')).toContain(`\`peer retry ${failed.id.slice(0, 8)}\``);
});

it('until a key is pressed, the screen follows the work', () => {
  const idle = Array.from({ length: 30 }, (_, index) => keyed(`old ${index}`, `prompt:${index}`, { state: 'failed' }));
  const busy = { state: 'assigned', worker: beta, attempt: 1 } as const;
  const status = { ...statusJson(new FakeService()), tasks: idle };
  const now = nowMs - 3_600_000;
  const recent = status.tasks.map((task) => ({ ...task, createdAt: new Date(now).toISOString() }));
  const start = reduceScreen(stateOf({ ...status, tasks: recent }, 80, 24), {
    type: 'tasks',
    tasks: [keyed('new', 'prompt:n', busy)],
  });
  const shown = (state: ScreenState): string => renderScreen(state).map(plainText).join('\n');
  expect(shown(start)).toMatch(/^ Working 1\n {3}new [\s\S]*^── new ─/m);
  const moved = ['g', 'j'].reduce((state, key) => reduceScreen(state, { type: 'key', key }), start);
  const later = reduceScreen(moved, { type: 'tasks', tasks: [keyed('newer', 'prompt:m', busy)] });
  expect(shown(later)).toMatch(/^── old \d+ ─/m);
  expect(shown(reduceScreen(later, { type: 'key', key: 'escape' }))).toMatch(/^── newe?r? ─/m);
});

it('a line keeps its columns in a terminal that gives an emoji another width', () => {
  expect(encodeLine([span('⚠️'), span('x', 'red')], false)).toBe('  \x1b[1G⚠️\x1b[3Gx');
  expect(encodeLine([span('x', 'red')], true)).toBe('\x1b[31mx\x1b[39m');
});

it('a terminal without Unicode gets the same columns in ASCII', () => {
  const line = [span('── é 漢字 ⚠️ … │ a'), span('ß', 'red')];
  const plain = toAsciiLine(line);
  expect(plainText(plain)).toBe('-- e ???? ?? ~ | a?');
  expect(widthOf(plainText(plain))).toBe(widthOf(plainText(line)));
});

it('the last line names only keys that it has room for, and always the way out', () => {
  const last = (columns: number): string =>
    plainText(renderScreen(stateOf(crowded(), columns, 24)).at(-1) ?? []).trimEnd();
  expect(last(80)).toMatch(/^ \? help {2}q quit .* o browser$/);
  expect(last(40)).toBe(' ? help  q quit  Enter details  l log');
  const ofPeer = ['tab', 'enter'].reduce(
    (state, key) => reduceScreen(state, { type: 'key', key }),
    stateOf(crowded(), 80, 24),
  );
  expect(plainText(renderScreen(ofPeer).at(-1) ?? []).trimEnd()).toBe(' Esc back  q quit  ↑↓ scroll');
});

it('a PC works on what it has now, not on what it had before', () => {
  const base = statusJson(new FakeService());
  const worker = base.peers.find(({ self }) => self)?.peer ?? null;
  const tasks = [
    keyed('now here', 'prompt:1', { state: 'assigned', worker }),
    keyed('waits again', 'prompt:2', { state: 'open', worker }),
  ];
  const ofPeer = ['tab', 'enter'].reduce(
    (state, key) => reduceScreen(state, { type: 'key', key }),
    stateOf({ ...base, tasks }, 80, 24),
  );
  const shown = renderScreen(ofPeer).map(plainText).join('\n');
  expect(shown).toMatch(/^ works on +now here$/m);
  expect(shown).not.toContain('waits again');
});

it('the last line says how to follow the work again, until the screen does', () => {
  const last = (...keys: readonly string[]): string => {
    const state = keys.reduce((before, key) => reduceScreen(before, { type: 'key', key }), stateOf(crowded(), 60, 24));
    return plainText(renderScreen(state).at(-1) ?? []).trimEnd();
  };
  expect(last()).not.toContain('auto-select');
  expect(last('j')).toBe(' ? help  q quit  Esc auto-select  Enter details  l log');
  expect(last('j', 'tab')).toBe(' ? help  q quit  Esc auto-select  Enter details  / filter');
  expect(last('j', 'escape')).toBe(last());
});

it('a story uses the room that there is, and ends where there is none', () => {
  const reason = 'the reason of it is long. '.repeat(9).trim();
  const failed = withStatus({ ...taskJson(makeView('a')), state: 'failed' as const, reason });
  const shown = (rows: number): string =>
    renderScreen(stateOf({ ...healthyStatus(), tasks: [failed] }, 80, rows))
      .map(plainText)
      .join('\n');
  expect(shown(40).replaceAll(/\s+/g, ' ')).toContain(reason);
  expect(shown(13)).toMatch(/failed {3}the reason .*…\n next/);
});

it('a label that fills its column does not touch its text', () => {
  const cancelled = withStatus({
    ...taskJson(makeView('a')),
    state: 'cancelled' as const,
    reason: 'cancelled by a person',
  });
  // On another day, the time has a date.
  const at = new Date(Date.now() - 48 * 3_600_000);
  const day = at.toDateString().slice(4, 10);
  const history = [{ at: at.toISOString(), by: beta, event: 'cancelled', detail: 'by a person', attempt: null }];
  const state = stateOf({ ...crowded(), tasks: [{ ...cancelled, history }] }, 80, 24);
  const shown = (one: ScreenState): string => renderScreen(one).map(plainText).join('\n');
  expect(shown(state)).toMatch(/^ cancelled cancelled by a person/m);
  expect(shown(reduceScreen(state, { type: 'key', key: 'enter' }))).toMatch(
    new RegExp(`^ ${day} \\d\\d:\\d\\d cancelled: by a person`, 'm'),
  );
});

it('`d` shows what the agent has changed, without obeying its files', async () => {
  let state = reduceScreen(stateOf({ ...crowded(), tasks: [taskJson(makeView('a'))] }, 80, 12), {
    type: 'key',
    key: 'd',
  });
  const loaded = Promise.withResolvers<ScreenInput>();
  const load = async () => ({ ageText: 'saved at 14:05', text: '@@ -1 +1 @@\n-helo\n+hello\u001b[2J' });
  new DiffFeed(load, loaded.resolve).select(diffTaskToLoad(state));
  state = reduceScreen(state, await loaded.promise);
  expect(renderScreen(state).map(plainText).slice(0, 5)).toEqual([
    ' a',
    ' saved at 14:05',
    ' @@ -1 +1 @@',
    ' -helo',
    ' +hello<U+001B>[2J',
  ]);
  expect(diffTaskToLoad(reduceScreen(state, { type: 'key', key: 'escape' }))).toBeNull();
});

it('says that a person is needed while no PC watches a repository, and until when', () => {
  const text =
    'no PC watches acme/widgets: the mesh leaves the rest of GitHub’s rate limit for your own use: polling resumes at 14:05';
  const status = { ...statusJson(new FakeService(makeView('Fix it'))), problems: [{ type: 'watch', text }] };
  const lines = renderScreen(stateOf(status, 80, 24)).map(plainText);
  expect(
    lines
      .slice(1, 3)
      .map((line) => line.trim())
      .join(' '),
  ).toBe(`Needs you: ${text}`);
  expect(lines.join()).toContain('Fix it');
});

it.each([80, 160])('at %i columns the title gives way to the state', (columns) => {
  const result = {
    branch: 'peer/task-3f9a1b2c',
    commit: 'a'.repeat(40) as CommitId,
    pullRequest: null,
    verified: false,
  };
  const view = makeView(`Fix the greeting ${'and more '.repeat(20)}`);
  const task = withStatus({
    ...taskJson(view),
    state: 'done',
    createdAt: new Date(nowMs).toISOString(),
    result,
  } as TaskJson);
  const lines = renderScreen(stateOf({ ...statusJson(new FakeService()), tasks: [task] }, columns, 24)).map(plainText);
  expect(lines.join('\n')).toMatch(/Fix the greeting.*… +not ready(?: · its checks fail)? *(?:│|$)/m);
});

it.each([
  [110, 'new tests cover the change'],
  [80, 'verified'],
])('at %i columns a row to review ends after a whole fact, and the waiting issues are counted', (columns, end) => {
  const { state, result } = pushed(1, true, { size: { additions: 912, deletions: 340 }, checks: 'passed' });
  const task = step('Rewrite the checkout as a state machine', 1, {
    state,
    result: { ...result, proof: 'fails-without' },
  });
  const queues = [{ repository: 'acme/widgets', waiting: 5, maxOpen: 1 }];
  const waitingIssues = [{ repository: 'acme/widgets', queued: { count: 5, first: [] } }];
  const status = { ...statusJson(new FakeService()), tasks: [task], queues, waitingIssues };
  const lines = renderScreen(stateOf(status, columns, 24)).map(plainText);
  expect(lines.join()).toContain('5 issues wait for a free slot');
  expect(lines.join()).toContain('Rewrite the checkout as a state');
  expect(lines.find((line) => line.includes('PR #2'))).toMatch(new RegExp(`PR #2 · \\+912 −340 · .*${end} *$`));
});
