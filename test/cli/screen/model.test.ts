import { describe, expect, it } from 'vitest';
import { effectOf } from '../../../src/cli/screen/keys.ts';
import { initialState, reduceScreen, type ScreenInput } from '../../../src/cli/screen/model.ts';
import { logToLoad, type ScreenState, selectedTask } from '../../../src/cli/screen/state.ts';
import { plainText } from '../../../src/cli/screen/terminal/text.ts';
import { renderScreen } from '../../../src/cli/screen/view.ts';
import { taskJson } from '../../../src/peer/control/json.ts';
import { statusJson } from '../../../src/peer/control/status-json.ts';
import { assign } from '../../../src/protocol/state.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { withStatus } from '../../../src/view/task/status.ts';
import type { TaskJson } from '../../../src/view/task-json.ts';
import { beta, FakeService, makeView } from '../../peer/control/fake-service.ts';
import { followUp, pushed, step } from '../../view/steps.ts';

const nowMs = Date.parse('2026-03-04T05:06:07Z');
const status = statusJson(new FakeService());
const task = (title: string, more: Partial<TaskJson> = {}): TaskJson =>
  withStatus({ ...taskJson(makeView(title)), ...more });
const begun = (title: string): TaskJson => {
  const view = makeView(title);
  return taskJson({ ...view, state: assign(view.state, beta, wallMs(nowMs - 60_000)) });
};
const stateWith = (...tasks: readonly TaskJson[]): ScreenState =>
  initialState({ ...status, tasks: [...tasks] }, { columns: 80, rows: 24 }, nowMs);

const press = (state: ScreenState, ...keys: readonly string[]): ScreenState =>
  keys.reduce((before, key) => reduceScreen(before, { type: 'key', key }), state);
const told = (state: ScreenState, ...inputs: readonly ScreenInput[]): ScreenState => inputs.reduce(reduceScreen, state);
const titles = (state: ScreenState): readonly string[] =>
  state.taskRows.map((row) => (row.id === null ? `${row.group} ${row.count}` : row.work.origin.title));
const text = (state: ScreenState): string => renderScreen(state).map(plainText).join('\n');
const selected = (state: ScreenState): string | undefined => selectedTask(state)?.title;

describe('the tasks', () => {
  it('are in groups, first what only a person can change', () => {
    const rejected = { why: { code: 'login-rejected', login: 'api-key', said: 'no' } as const, until: null, count: 1 };
    const busy = { why: { code: 'busy', running: 1, capacity: 1 } as const, until: null, count: 1, names: ['attic'] };
    const state = stateWith(
      task('ended long ago', { state: 'failed', createdAt: '2026-02-18T05:06:06.000Z' }),
      task('done', { state: 'cancelled', createdAt: '2026-03-02T00:00:00.000Z' }),
      task('retried', {
        state: 'failed',
        retriedAs: 'f'.repeat(64) as TaskJson['id'],
        createdAt: '2026-03-03T00:00:00.000Z',
      }),
      task('busy', { waiting: { type: 'declined', declined: [{ ...rejected, names: ['attic'] }, busy] } }),
      begun('begun'),
      task('rejected', { waiting: { type: 'declined', declined: [{ ...rejected, names: ['attic'] }] } }),
      task('failed', { state: 'failed', createdAt: '2026-03-04T00:00:00.000Z' }),
      task('lost', { waiting: { type: 'unreachable', unreachable: 2, electors: 3 } }),
    );
    expect(titles(state).slice(0, 1)).toEqual(['person 3']);
    expect(titles(state).slice(1, 4).toSorted()).toEqual(['failed', 'lost', 'rejected']);
    expect(titles(state).slice(4)).toEqual([
      ...['working 1', 'begun', 'waiting 1', 'busy'],
      ...['ended 3', 'retried', 'done', 'ended long ago'],
    ]);
  });

  it('of one piece of work share a row, which stays selected when the work goes on', () => {
    const issue = step('issue', 4, pushed(1, true));
    const state = press(stateWith(issue, begun('other')), 'up');
    expect(selected(state)).toBe('issue');
    const later = told(state, { type: 'tasks', tasks: [followUp('review:9', 5)] });
    expect(titles(later)).toEqual(['working 1', 'other', 'waiting 1', 'issue']);
    expect(selected(later)).toBe('review 5');
  });

  it('keep the selection when rows move, and pass it on when its row is gone', () => {
    const [a, b, c] = [task('a'), task('b'), task('c')];
    const state = press(stateWith(a, b, c), 'g', 'j');
    const which = selected(state);
    const moved = told(state, { type: 'tasks', tasks: [begun('d'), begun('e')] });
    expect(selected(moved)).toBe(which);
    expect(text(moved)).toContain(`── ${which} `);
    const gone = told(moved, {
      type: 'status',
      status: { ...status, tasks: [a, b, c].filter(({ title }) => title !== which) },
    });
    expect(selected(gone)).toMatch(/^[abc]$/);
  });

  it('are found by every word of the filter, which Esc takes back', () => {
    const state = press(
      stateWith(task('Fix the map'), task('Fix the door'), task('Draw')),
      '/',
      ...'FIX q',
      'backspace',
    );
    expect(titles(state)).toHaveLength(3);
    const found = press(state, ...'map', 'enter', 'j');
    expect(titles(found)).toEqual(['waiting 1', 'Fix the map']);
    expect(titles(press(found, 'escape'))).toHaveLength(4);
    expect(text(press(found, '/', 'x'))).toContain('no task matches');
  });
});

describe('a key', () => {
  const state = stateWith(...Array.from({ length: 100 }, (_, index) => task(`task ${index}`)));

  it.each([
    [['G'], 99],
    [['G', 'g'], 0],
    [['down', 'j', 'up'], 1],
    [['k'], 0],
    [['end', 'home', 'pagedown', 'pageup'], 0],
  ])('%s moves the selection, which stays in sight', (keys, row) => {
    const moved = press(state, ...keys);
    const ids = moved.taskRows.flatMap(({ id }) => (id === null ? [] : [id]));
    expect(moved.cursors.tasks.id).toBe(ids[row]);
    expect(text(moved).match(new RegExp(`^ +${selected(moved)} `, 'm'))).not.toBeNull();
  });

  it('that is the first one selects the row that was in sight above or below, on the same line', () => {
    const result = { branch: 'b', commit: null, pullRequest: null, verified: true };
    const done = Array.from({ length: 20 }, (_, index) =>
      task(`done ${index}`, { state: 'done', createdAt: '2026-03-04T00:00:00.000Z', result }),
    );
    const waiting = Array.from({ length: 20 }, (_, index) => task(`waiting ${index}`));
    const before = stateWith(...done, begun('one'), ...waiting);
    const linesOf = (one: ScreenState): readonly string[] => text(one).split('\n').slice(0, 18);
    const lineOf = (one: ScreenState): number =>
      linesOf(one).findIndex((line) => line.startsWith(`   ${selected(one)} `));
    const at = lineOf(before);
    expect(selected(before)).toBe('one');
    // The headings are between the groups.
    for (const [key, by] of [
      ['k', -2],
      ['j', 2],
    ] as const) {
      const after = press(before, key);
      expect(linesOf(before)[at + by]).toMatch(new RegExp(`^ {3}${selected(after)} `));
      expect(lineOf(after)).toBe(at + by);
    }
    expect(selected(press(before, 'G'))).toBe(titles(before).at(-1));
  });

  const unseen = { checks: null, review: null };

  it('opens the pull request, else the issue, but is text while a filter is typed', () => {
    const pullRequest = { number: 9, url: 'https://github.com/acme/widgets/pull/9', state: 'open', ...unseen } as const;
    const done = task('a', { state: 'done', result: { branch: 'b', commit: null, pullRequest, verified: true } });
    expect(effectOf(stateWith(done), 'o')).toEqual({ type: 'open', url: pullRequest.url });
    const issue = stateWith(task('a', { issueUrl: 'https://github.com/acme/widgets/issues/7' }));
    expect(effectOf(issue, 'o')).toEqual({ type: 'open', url: 'https://github.com/acme/widgets/issues/7' });
    expect(effectOf(press(issue, '/'), 'o')).toBeNull();
    expect(effectOf(press(issue, '/'), 'q')).toBeNull();
    expect(text(press(state, 'o'))).toContain('no pull request or issue to open');
  });

  it('turns to another view, and Esc turns back', () => {
    for (const [key, shown] of [
      ['enter', /^ task 0/m],
      ['l', /no attempt has started/],
      ['?', /^ Keys/],
    ] as const) {
      expect(text(press(state, key))).not.toEqual(text(state));
      if (key !== 'enter') expect(text(press(state, key))).toMatch(shown);
      expect(text(press(state, key, 'escape'))).toEqual(text(state));
    }
    expect(text(press(state, 'tab'))).toMatch(/── alpha /);
    expect(text(press(state, 'tab', 'escape'))).toEqual(text(state));
  });
});

describe('a log', () => {
  const one = begun('one');
  const at = { task: one.id, attempt: 1 };
  const lines = (from: number, count: number): string =>
    Array.from({ length: count }, (_, index) => `line ${from + index}\n`).join('');

  it('follows its end until a person scrolls up, and again at the end', () => {
    const state = press(stateWith(one), 'l');
    expect(logToLoad(state)).toEqual(at);
    const full = told(state, { type: 'log', ...at, isStart: true, text: `${lines(0, 100)}li` });
    const more = { type: 'log', ...at, isStart: false, text: `ne 100\n${lines(101, 10)}` } as const;
    expect(text(told(full, more))).toMatch(/^ line 100$[\s\S]*^ line 110$/m);
    const above = told(press(full, 'k', 'k'), more);
    expect(text(above)).toMatch(/^ line 98$/m);
    expect(text(above)).not.toMatch(/^ line 99$/m);
    expect(text(press(above, 'G'))).toMatch(/^ line 110$/m);
    expect(text(press(above, 'g'))).toMatch(/^ line 0$/m);
  });

  it('and 20,000 events leave nothing behind but its end', () => {
    let state = told(press(stateWith(one), 'l'), { type: 'log', ...at, isStart: true, text: lines(0, 10_000) });
    const size = JSON.stringify([state, [...state.tasks]]).length;
    for (let index = 0; index < 10_000; index += 1) {
      state = told(state, { type: 'tasks', tasks: [one] }, { type: 'time', nowMs: nowMs + index });
      if (index % 10 === 0) state = reduceScreen(state, { type: 'log', ...at, isStart: false, text: lines(index, 10) });
    }
    expect(JSON.stringify([state, [...state.tasks]]).length).toBeLessThan(size * 1.1);
    expect(text(state)).toMatch(/^ line 9999$/m);
  });
});

it('a screen that was left open follows the work again', () => {
  const state = press(stateWith(begun('work'), task('waiting')), 'G');
  const after = (minutes: number): ScreenState => told(state, { type: 'time', nowMs: nowMs + minutes * 60_000 });
  expect([state, after(4), after(6)].map(selected)).toEqual(['waiting', 'waiting', 'work']);
});

it('a picture that is stale says so, and its clock stands still', () => {
  const state = stateWith(begun('one'));
  const stale = told(
    state,
    { type: 'stale', reason: 'the peer here has stopped' },
    { type: 'time', nowMs: nowMs + 1e6 },
  );
  expect(text(stale)).toMatch(/^ the peer here has stopped · as of /);
  expect(text(stale).split('\n').slice(1)).toEqual(text(state).split('\n').slice(1));
  // The next morning, the time alone would be misleading.
  expect(text(told(stale, { type: 'time', nowMs: nowMs + 86_400_000 }))).toMatch(/ · as of [A-Z]\w\w \d\d \d\d:\d\d/);
  expect(text(told(stale, { type: 'status', status }))).toMatch(/^ home · 2 PCs/);
});
