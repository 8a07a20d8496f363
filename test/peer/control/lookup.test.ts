import { describe, expect, it } from 'vitest';
import { tasksJson } from '../../../src/peer/control/json.ts';
import {
  describeCandidates,
  describeMissingTask,
  findStoredKey,
  findTask,
  findTaskToCancel,
  findTaskToRetry,
} from '../../../src/peer/control/lookup.ts';
import type { TaskView } from '../../../src/peer/core/step/io.ts';
import type { TaskKey } from '../../../src/protocol/values/ids.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { issueKey } from '../../../src/protocol/values/task-key.ts';
import { type WatchKey, watchKeyOf } from '../../../src/protocol/watching/watch.ts';
import { endedAs, FakeService, makeView } from './fake-service.ts';

const issue = (name: string, round = 1, more: Partial<TaskView> = {}): TaskView =>
  makeView(`${name} ${round}`, more, { key: `github:${name}` as TaskKey, round });

const pullRequest = { number: 101, url: 'https://github.com/acme/shop/pull/101', state: 'open' } as const;
const result = { branch: 'peer/issue-7', commit: null, pullRequest, verified: true };
const done = endedAs({ type: 'done', result });
const failed = endedAs({ type: 'failed', reason: 'it gave up', final: true });

const first = issue('acme/shop#7', 1, { state: done });
const second = issue('acme/shop#7', 2);
const other = issue('acme/app#8');
const same = issue('acme/app#9');
const twin = issue('acme/shop#9');
const followUp = issue('acme/shop!101:review:5', 1, { state: done });
const prompt = makeView('a prompt');
const service = new FakeService(first, second, other, same, twin, followUp, prompt).view();

it.each<readonly [string, TaskView]>([
  ['7', second],
  ['#7', second],
  ['Acme/Shop#7', second],
  ['shop#7', second],
  ['shop#101', first],
  ['https://github.com/acme/shop/issues/7', second],
  ['https://github.com/acme/shop/issues/7#issuecomment-1', second],
  ['101', first],
  ['https://github.com/acme/shop/pull/101', first],
  ['acme/app#8', other],
  ['https://github.com/acme/shop/issues/8?issue=acme%7Cshop%7C7', second],
  ['https://github.com/orgs/acme/projects/2/views/1?pane=issue&itemId=8&issue=acme%7Cshop%7C7', second],
  [prompt.task.id.slice(0, 8), prompt],
  [prompt.task.id.toUpperCase(), prompt],
])('%s finds a task', (text, view) => {
  expect(findTask(service, text)).toMatchObject({ type: 'found', view: { task: { id: view.task.id } } });
});

it('the number of a pull request means its newest failed follow-up for a retry, else the task that opened it', () => {
  const conflict = issue('acme/shop!101:conflict:a', 1, { state: failed });
  const fixed = [
    issue('acme/shop!101:checks:b', 1, { state: failed }),
    issue('acme/shop!101:checks:b', 2, { state: done }),
  ];
  const idFor = (text: string, ...more: readonly TaskView[]) => {
    const found = findTaskToRetry(new FakeService(first, second, followUp, ...more).view(), text);
    return found.type === 'found' ? found.view.task.id : found.type;
  };
  for (const text of ['101', 'shop#101', pullRequest.url]) {
    expect(idFor(text, conflict, ...fixed)).toBe(conflict.task.id);
    expect(idFor(text, ...fixed)).toBe(first.task.id);
  }
  expect(idFor('7', conflict)).toBe(second.task.id);
  const again = issue('acme/shop!101:conflict:a', 2);
  expect(idFor('101', conflict, again)).toBe(again.task.id);
  const newest = makeView('x', { state: failed }, { key: 'github:acme/shop!101:review:9' as TaskKey }, 2_000);
  expect(idFor('101', newest, conflict)).toBe(newest.task.id);
});

it('the number of a pull request means its open follow-up for a cancel, else the task that opened it', () => {
  const conflict = issue('acme/shop!101:conflict:a', 1, { state: failed });
  const checks = issue('acme/shop!101:checks:b');
  const idFor = (...more: readonly TaskView[]) => {
    const found = findTaskToCancel(new FakeService(first, second, followUp, ...more).view(), '101');
    return found.type === 'found' ? found.view.task.id : found.type;
  };
  expect(idFor(conflict, checks)).toBe(checks.task.id);
  expect(idFor(conflict)).toBe(first.task.id);
});

describe('a task whose id begins with digits', () => {
  /** Its id is like this. */
  const taskLike = (id: RegExp): TaskView => {
    for (let nonce = 0; ; nonce += 1) {
      const view = makeView('Fix the greeting', {}, {}, nonce);
      if (id.test(view.task.id)) return view;
    }
  };
  const view = taskLike(/^\d{3}[a-f]/);
  const { id } = view.task;
  const finders = [findTask, findTaskToRetry, findTaskToCancel];

  it.each([1, 2, 3])('is not meant by a number of %i digits', (length) => {
    const known = new FakeService(view).view();
    for (const text of [id.slice(0, length), `#${id.slice(0, length)}`])
      expect(finders.map((find) => find(known, text))).toEqual(finders.map(() => ({ type: 'none' })));
  });

  it('is named, with what to type, if there is no such issue, also in a clone', () => {
    const known = new FakeService(view).view();
    const fix = `to name a task by its id, type ${id.slice(0, 8)} (Fix the greeting)`;
    const digits = id.slice(0, 3);
    expect(describeMissingTask(known, digits)).toBe(`there is no task for an issue or pull request ${digits}: ${fix}`);
    expect(describeMissingTask(known, `acme/shop#${digits}`)).toBe(`there is no task acme/shop#${digits}: ${fix}`);
    for (const typed of [id.slice(0, 2), `acme/shop#${id.slice(0, 2)}`, 'acme/shop#999'])
      expect(describeMissingTask(known, typed)).toMatch(/: `peer tasks` lists them$/);
  });

  it('is found by more of its id', () => {
    const known = new FakeService(view).view();
    for (const length of [4, 8, 64])
      expect(finders.map((find) => find(known, id.slice(0, length)))).toEqual(
        finders.map(() => ({ type: 'found', view })),
      );
  });

  it('is found by the id that commands print, even if that has no letter', () => {
    const rare = taskLike(/^\d{8}/);
    expect(findTask(new FakeService(rare).view(), rare.task.id.slice(0, 8))).toEqual({ type: 'found', view: rare });
  });
});

it('a number is ambiguous if it is an issue in one repository and a pull request in another', () => {
  const known = new FakeService(first, issue('acme/app#101')).view();
  for (const find of [findTask, findTaskToRetry, findTaskToCancel])
    expect(find(known, '101')).toMatchObject({ type: 'several' });
  expect(findTask(known, 'shop#101')).toMatchObject({ type: 'found', view: { task: { id: first.task.id } } });
});

it('an issue number is ambiguous if two repositories have a task for it', () => {
  expect(findTask(service, '9')).toEqual({ type: 'several', candidates: [same.task.id, twin.task.id] });
  const text = describeCandidates(service, [same.task.id, prompt.task.id], '9');
  expect(text).toMatch(/^[0-9a-f]{8} \(acme\/app#9\), [0-9a-f]{8} \(a prompt\)$/);
  expect(findTask(service, 'acme/app#9')).toMatchObject({ type: 'found' });
});

const noTasks = ['12345', 'acme/shop#8', 'hop#7', 'acme#7', 'https://github.com/acme', 'x', '', '../etc'];

it.each([...noTasks, 'f'.repeat(64), 'f'.repeat(65)])('"%s" finds none', (text) => {
  expect(findTask(service, text)).toEqual({ type: 'none' });
});

it('a pull request that the mesh has only tested is found by its number', () => {
  const recheck = issue(`acme/shop!101:recheck:${'a'.repeat(40)}-${'b'.repeat(12)}`, 1, { state: done });
  expect(findTask(new FakeService(recheck).view(), '101')).toEqual({ type: 'found', view: recheck });
  expect(findTask(new FakeService(followUp, recheck).view(), '101')).toEqual({ type: 'found', view: followUp });
});

describe('after a rename', () => {
  const at = (name: string, createdAt: number, round = 1) =>
    makeView(name, { state: done }, { key: `github:${name}` as TaskKey, round }, wallMs(createdAt));
  const [old, again, renamed] = [at('acme/app#7', 1), at('acme/app#8', 2, 2), at('acme/shop#8', 3)];
  const watchOf = (name: string, since: number, formerly?: string) => {
    const names = { owner: 'acme', name, ...(formerly && { formerly: formerly as WatchKey }) };
    const watch = { ...names, label: 'peer', since: wallMs(since), bots: [], budgetUsd: null };
    return { key: watchKeyOf(watch), watch, poller: null, isOurs: true };
  };
  const watched = [watchOf('shop', 0, 'acme/app')];
  const view = Object.assign(new FakeService(old, again, renamed), { watched }).view();

  it.each<readonly [string, TaskView]>([
    ['acme/shop#7', old],
    ['acme/app#7', old],
    ['8', renamed],
    ['app#8', renamed],
  ])('%s finds the newest task under either name', (text, expected) => {
    expect(findTask(view, text)).toEqual({ type: 'found', view: expected });
  });

  it('a submission gets the key of the task that has done the issue', () => {
    const keys = ['github:acme/shop#7', 'github:acme/shop#8', 'github:acme/shop#9'] as TaskKey[];
    expect(keys.map((key) => findStoredKey(view, key))).toEqual(['github:acme/app#7', ...keys.slice(1)]);
  });

  it('a new repository with the old name has its own tasks', () => {
    const newer = at('acme/app#7', 20, 2);
    const both = Object.assign(new FakeService(old, newer), { watched: [...watched, watchOf('app', 10)] }).view();
    expect(findTask(both, 'acme/shop#7')).toEqual({ type: 'found', view: old });
    expect(findTask(both, 'acme/app#7')).toEqual({ type: 'found', view: newer });
  });
});

describe('a task has a reference', () => {
  const listReferences = (...views: readonly TaskView[]) => {
    const mesh = new FakeService(...views);
    const tasks = tasksJson(mesh);
    for (const { id, reference = id } of tasks.filter((task) => task.reference))
      for (const find of [findTask, findTaskToRetry, findTaskToCancel])
        expect(find(mesh, reference)).toMatchObject({ type: 'found', view: { task: { id } } });
    return tasks.map(({ reference }) => reference);
  };
  const hosted = (name: string, number: number, round = 1, more: Partial<TaskView> = {}): TaskView => {
    const repository = { type: 'github', owner: 'Acme', name } as const;
    return makeView(`${name} ${number} ${round}`, more, { key: issueKey(repository, number), repository, round });
  };

  it('only as the newest round of an issue', () => {
    const rounds = [hosted('shop', 7, 1, { state: failed }), hosted('shop', 7, 2)];
    expect(listReferences(...rounds, followUp, prompt)).toEqual([undefined, '7', undefined, undefined]);
  });

  it('with its repository, if the mesh knows several', () => {
    expect(listReferences(hosted('shop', 7), hosted('app', 8))).toEqual(['acme/shop#7', 'acme/app#8']);
  });

  it('unless it is dismissed, or shares its round with another task', () => {
    const resolution = { state: 'dismissed', at: wallMs(3_000), by: 'alpha' } as const;
    const twins = [hosted('shop', 8), makeView('twin', {}, hosted('shop', 8).task.body)];
    expect(listReferences(hosted('shop', 7, 1, { state: failed, resolution }), ...twins).filter(Boolean)).toEqual([]);
  });
});
