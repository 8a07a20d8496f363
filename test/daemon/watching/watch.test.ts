// @module-tag slow

import { mkdirSync } from 'node:fs';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { readCatalogue } from '../../../src/agents/specialists/catalogue.ts';
import { type RunningWatcher, startWatching } from '../../../src/daemon/watching/start-watching.ts';
import { stubControlDeps } from '../../../src/peer/control/app.ts';
import { watchKeyOf } from '../../../src/protocol/watching/watch.ts';
import { CliWorld } from '../../cli/world.ts';
import { Setup } from '../../forge/github/setup.ts';
import { alpha, FakeService, makeView } from '../../peer/control/fake-service.ts';
import { git } from '../../support/git/repository.ts';
import { waitFor } from '../../support/wait.ts';

const issues = [7, 8, 9, 10, 11, 12].map((number) => ({
  number,
  title: `Issue ${number}`,
  state: number === 9 ? ('closed' as const) : ('open' as const),
  blockedBy: number === 12 ? [7, 9] : [],
}));
const view = makeView('Fix it');
let world: CliWorld;
let setup: Setup;
let service: FakeService;
let watching: RunningWatcher;

/** A peer that knows GitHub, and records what is submitted. */
beforeEach(async () => {
  world = new CliWorld();
  mkdirSync(world.home);
  setup = await Setup.start({ issues, people: { bob: 'write' } });
  service = new FakeService(view);
  service.reply = (command) => {
    if (command.type !== 'watch') return { type: 'submitted', task: view.task.id };
    const poller = { peer: alpha, name: 'alpha' };
    service.watched = [{ key: watchKeyOf(command.watch), watch: command.watch, poller, isOurs: false }];
    service.emit({ type: 'watches' });
    return { type: 'watched' };
  };
  watching = startWatching(world.context(setup.env()), service, await readCatalogue(world.home), () => {});
  await world.serve(service, { ...stubControlDeps, watchService: watching });
});
afterEach(async () => {
  watching.close();
  await setup[Symbol.asyncDispose]();
  await world[Symbol.asyncDispose]();
});

test('outside of a clone, `peer watch` asks for the repository', async () => {
  expect(await world.run(['watch', '--backlog'])).toBe(2);
  expect(world.stderr).toEqual(['peer: no repository was given: go to your clone, or add --repo OWNER/NAME']);
});

const watch = (line: string): Promise<number> => world.run(['watch', '--repo', 'acme/widgets', ...line.split(' ')]);

/** The issues that were submitted, with their budgets. */
const submitted = (): readonly (readonly [string, number | null])[] =>
  service.commands.flatMap((command) =>
    command.type === 'submit' ? [[command.draft.key, command.draft.limits.budgetUsd] as const] : [],
  );

test('the budget applies to the tasks that labels start, and stays when something else is changed', async () => {
  expect(await watch('--budget-usd 2')).toBe(0);
  expect(world.stdout.join('\n')).toContain('the budget for each issue is $2.00');
  expect(await watch('--label agent')).toBe(0);
  expect(service.watched).toMatchObject([{ watch: { label: 'agent', budgetUsd: 2 } }]);
  setup.github.label(8, 'agent', 'bob');
  watching.handleWebhook({ owner: 'acme', name: 'widgets', id: setup.github.idOf('acme/widgets'), issue: 8 });
  await waitFor('the issue is submitted', () => submitted().length > 0);
  expect(submitted()).toEqual([['github:acme/widgets#8', 2]]);
});

test('`--base` sends pull requests to that branch, and a newer setting of another PC stays', async () => {
  expect(await watch('--base develop')).toBe(2);
  expect(world.stderr).toEqual([expect.stringMatching(/has no branch develop: check --base$/)]);
  git(setup.bare, 'branch', 'develop');
  expect(await watch('--base develop')).toBe(0);
  expect(world.stdout.join('\n')).toContain('pull requests go to develop');
  service.watched = service.watched.map((one) => ({ ...one, watch: { ...one.watch, later: 1 } }));
  setup.github.label(8, 'peer', 'bob');
  expect(await watch('--budget-usd 2 --backlog')).toBe(0);
  expect(service.watched).toMatchObject([{ watch: { base: 'develop', budgetUsd: 2, later: 1 } }]);
  expect(service.commands.filter(({ type }) => type === 'submit')).toMatchObject([{ draft: { base: 'develop' } }]);
});

test('after a renaming, the settings stay, and `peer unwatch` understands the old name', async () => {
  expect(await watch('--budget-usd 2')).toBe(0);
  setup.github.rename('acme/widgets', 'acme/gadgets');
  const known = service.watched.map(({ watch }) => watch)[0];
  if (known === undefined) throw new Error('nothing is watched');
  const renamed = { ...known, name: 'gadgets', formerly: watchKeyOf(known) };
  service.watched = [{ key: watchKeyOf(renamed), watch: renamed, poller: null, isOurs: false }];
  expect(await watch('--label agent')).toBe(0);
  expect(service.watched).toMatchObject([{ key: 'acme/gadgets', watch: { label: 'agent', budgetUsd: 2 } }]);
  expect(await world.run(['watch'])).toBe(0);
  expect(world.stdout.join('\n')).toContain('acme/gadgets: renamed from acme/widgets');
  service.reply = () => ({ type: 'unwatched' });
  expect(await world.run(['unwatch', '--repo', 'acme/widgets'])).toBe(0);
  expect(service.commands.at(-1)).toEqual({ type: 'unwatch', key: 'acme/gadgets' });
  expect(world.stdout.at(-1)).toBe('acme/gadgets is no longer watched');
});

test('a watch that a person ends while GitHub is asked for the new name does not come back', async () => {
  expect(await watch('--budget-usd 2')).toBe(0);
  const [known] = service.watched;
  if (known === undefined) throw new Error('nothing is watched');
  const other = { ...known.watch, label: 'other' };
  const hasAsked = (): boolean => service.commands.some(({ type }) => type === 'polls');
  await waitFor('GitHub was asked under the old name', hasAsked);
  watching.close();
  setup.github.rename('acme/widgets', 'acme/gadgets');
  setup.github.plan('repos/get', {
    type: 'first',
    run: () => {
      service.watched = [];
    },
  });
  service.watched = [{ ...known, watch: other }];
  service.commands.length = 0;
  watching = startWatching(world.context(setup.env()), service, await readCatalogue(world.home), () => {});
  await waitFor('GitHub was asked', hasAsked);
  expect(service.commands.map(({ type }) => type)).toEqual(['polls']);
});

test('another repository with the name of a watched one is watched anew', async () => {
  expect(await watch('--budget-usd 2')).toBe(0);
  service.watched = service.watched.map((one) => ({ ...one, watch: { ...one.watch, id: 1 } }));
  expect(await watch('--label agent')).toBe(0);
  expect(service.watched).toMatchObject([{ watch: { budgetUsd: null, id: setup.github.idOf('acme/widgets') } }]);
});

test.each([
  ['renovate[bot]', 'renovate[bot]'],
  ['@renovate[bot]', 'renovate[bot]'],
  ['@renovate', 'renovate[bot]'],
  // Not every bot has the ending.
  ['Copilot', 'Copilot'],
])('`--allow-bot %s` means %s', async (typed, login) => {
  expect(await watch(`--allow-bot ${typed}`)).toBe(0);
  expect(service.watched).toMatchObject([{ watch: { bots: [{ login }] } }]);
  expect(world.stdout.join('\n')).toContain(`${login} can also start work`);
});

test('`--allow-bot` refuses a person', async () => {
  expect(await watch('--allow-bot @bob')).toBe(2);
  expect(world.stderr).toEqual([expect.stringMatching(/^peer: GitHub has no bot bob: people need no permission here/)]);
});

test('`--auto-merge` is kept until `--no-auto-merge`', async () => {
  expect(await watch('--auto-merge')).toBe(0);
  expect(world.stdout.join('\n')).toContain('pull requests are merged after an approval');
  expect(await watch('--budget-usd 2')).toBe(0);
  expect(service.watched).toMatchObject([{ watch: { autoMerge: true } }]);
  expect(await watch('--no-auto-merge')).toBe(0);
  expect(service.watched).toMatchObject([{ watch: { autoMerge: false } }]);
});

test('`--backlog` also submits open issues that somebody with write access has labeled before', async () => {
  for (const number of [7, 8, 9, 12]) setup.github.label(number, 'peer', 'bob');
  setup.github.label(10, 'peer', 'eve');
  expect(await watch('--backlog --budget-usd 2')).toBe(0);
  expect(submitted()).toEqual([
    ['github:acme/widgets#7', 2],
    ['github:acme/widgets#8', 2],
  ]);
  const lines = world.stdout.join('\n').split('\n');
  expect(lines.filter((line) => line.includes('#'))).toEqual([
    expect.stringMatching(/^note: #10: eve may not write to /),
    'note: #12 waits until #7 is closed',
    `#7 is task ${view.task.id.slice(0, 8)}`,
    `#8 is task ${view.task.id.slice(0, 8)}`,
  ]);
});

test('`--backlog` submits the issues with their priority, the highest first', async () => {
  for (const number of [7, 8, 10]) setup.github.label(number, 'peer', 'bob');
  setup.github.label(7, 'priority: low', 'bob');
  setup.github.label(10, 'P0', 'bob');
  expect(await watch('--backlog')).toBe(0);
  const drafts = service.commands.flatMap((command) => (command.type === 'submit' ? command.draft : []));
  expect(drafts.map(({ title, priority }) => `${title} ${priority}`)).toEqual([
    'Issue 10 high',
    'Issue 8 normal',
    'Issue 7 low',
  ]);
});

test('`--max-open` takes a whole number from 0 to 100, and stays until it is given again', async () => {
  for (const text of ['-1', '101', '2.5', '1e1', '0x2', 'two', '']) {
    expect(await watch(`--max-open=${text}`), text).toBe(2);
    expect(world.stderr.pop()).toContain('expected a whole number from 0 (no limit) to 100');
  }
  for (const flags of ['--max-open 100', '--budget-usd 2']) {
    expect(await watch(flags)).toBe(0);
    expect(world.stdout.pop()).toContain('at most 100 issues are in progress or in review');
  }
  expect(await watch('--max-open 0')).toBe(0);
  expect(world.stdout.pop()).not.toContain('at most');
});

test('`--only-from` prints the logins, and stays until `--no-only-from`', async () => {
  const said = async (flags: string) => ((await watch(flags)) === 0 ? world.stdout.pop() : world.stderr.pop());
  expect(await said('--budget-usd 2')).toMatch(/everybody with write access can start agents.*--only-from me/);
  expect(await said('--only-from me --only-from @bob')).toMatch(
    /only mesh-bot, bob can start agents.*in one mesh only/s,
  );
  expect(await said('--budget-usd 3')).toContain('only mesh-bot, bob can start agents');
  expect(await said('--only-from=,')).toContain('expected a login');
  expect(await said('--only-from renovate[bot]')).toContain('use --allow-bot');
  expect(await said('--only-from eve')).toMatch(/eve has no write access|has no account eve/);
  expect(await said('--no-only-from')).toContain('everybody with write access');
});

test('`--backlog` with `--only-from` starts only what a listed account has labelled', async () => {
  setup.github.label(7, 'peer', 'bob');
  expect(await watch('--backlog --only-from me')).toBe(0);
  expect([submitted(), world.stdout.pop()]).toEqual([[], expect.stringContaining('#7: bob is not listed')]);
});

test('`--ignore-check` may be repeated, keeps commas, and stays until `--no-ignore-check`', async () => {
  for (const flags of ['--ignore-check upload --ignore-check test(eu,20)', '--budget-usd 2']) {
    expect(await watch(flags)).toBe(0);
    expect(world.stdout.pop()).toContain('these CI checks do not count: "upload", "test(eu,20)"');
  }
  expect(await watch('--no-ignore-check')).toBe(0);
  expect(world.stdout.pop()).not.toContain('do not count');
});

test('`--backlog` starts the oldest label first, and obeys `--max-open`', async () => {
  for (const number of [10, 7, 8]) {
    setup.github.label(number, 'peer', 'bob');
    const labelledAt = Date.now();
    await waitFor("GitHub's clock to show the next second", () => Date.now() >= labelledAt + 1_000);
  }
  const { reply } = service;
  service.reply = (command) => {
    if (command.type === 'submit') service.change(makeView(command.draft.title, {}, command.draft));
    return reply(command);
  };
  expect(await watch('--backlog --max-open 2')).toBe(0);
  expect(submitted().map(([key]) => key)).toEqual(['github:acme/widgets#10', 'github:acme/widgets#7']);
  expect(world.stdout.pop()).toContain('note: #8 waits for a free slot');
});

test('`--backlog` submits an issue with the label `peer:plan` once, and with a plan', async () => {
  for (const number of [8, 10]) setup.github.label(number, 'peer', 'bob');
  for (const number of [7, 8, 10]) setup.github.label(number, 'peer:plan', 'bob');
  setup.github.label(10, 'peer:plan', 'bob', 'unlabeled');
  expect(await watch('--backlog')).toBe(0);
  const sources = service.commands.flatMap((command) => (command.type === 'submit' ? command.draft.source : []));
  expect(sources.map((source) => source.type === 'issue' && [source.number, source.plan])).toEqual([
    [7, 'wanted'],
    [8, 'wanted'],
    [10, undefined],
  ]);
});

test('`peer watch` says why it lists no schedules', async () => {
  expect(await watch('--budget-usd 2')).toBe(0);
  await waitFor('access is checked', () => service.commands.some(({ type }) => type === 'polls'));
  const problem = 'cannot list the schedules of Acme/Widgets: ';
  setup.github.refuse('repos/get', 403);
  expect(await world.run(['watch'])).toBe(0);
  expect(world.stdout.at(-1)).toContain(problem);
  const answer = Promise.withResolvers<void>();
  setup.github.plan('repos/get', { type: 'first', run: () => () => answer.promise });
  expect(await world.run(['watch'])).toBe(0);
  answer.resolve();
  expect(world.stdout.at(-1)).toContain(`${problem}reading them takes over 5 s: try again`);
});
