import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { stubControlDeps } from '../../../src/peer/control/app.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { type WatchKey, watchKeyOf } from '../../../src/protocol/watching/watch.ts';
import { FakeService, makeView } from '../../peer/control/fake-service.ts';
import { startFakeGitHub } from '../../support/fake-github/server.ts';
import { makeBareRepository } from '../../support/git/repository.ts';
import { CliWorld } from '../world.ts';

let world: CliWorld;
let file: string;

beforeEach(() => {
  world = new CliWorld();
  mkdirSync(world.home);
  file = join(world.home, 'config.json');
});
afterEach(() => world[Symbol.asyncDispose]());

const config = (...args: readonly string[]): Promise<number> => world.run(['config', ...args]);
const stored = (): unknown => JSON.parse(readFileSync(file, 'utf8'));
const app = ['--repo', 'acme/app'];

describe('`peer config set`', () => {
  it.each<[readonly string[], object]>([
    [['planReservePercent', '20%'], { planReservePercent: 20 }],
    [['plan-reserve-percent', '12,5', '%'], { planReservePercent: 12.5 }],
    [['dailyBudgetUsd', '$5'], { dailyBudgetUsd: 5 }],
    [['DAILYBUDGETUSD', '2,50'], { dailyBudgetUsd: 2.5 }],
    [['keepAwake', 'Yes'], { keepAwake: true }],
    [['mdns', 'off'], { mdns: false }],
    [['specialties', 'Backend,', 'testing'], { specialties: ['backend', 'testing'] }],
    [['labels', 'good first issue, bot'], { labels: ['good first issue', 'bot'] }],
    [['allowHosts', '["https://example.org/"]'], { allowHosts: ['example.org'] }],
    [['personal', 'skills mcp:docs'], { personal: ['skills', 'mcp:docs'] }],
    [['sandbox', 'Require'], { sandbox: 'require' }],
    [['http', '8080'], { http: '8080' }],
    [['name', '42'], { name: '42' }],
    [['agentLimits.memoryGiB', '1,5'], { agentLimits: { memoryGiB: 1.5 } }],
    [['modelPrices.gpt-5.1', '{"input": 2, "output": 10,}'], { modelPrices: { 'gpt-5.1': { input: 2, output: 10 } } }],
    [
      ['verify', 'make', 'check', '--repo', 'https://github.com/acme/app.git'],
      { verify: { 'acme/app': 'make check' } },
    ],
    [['verify', '[ -e dist ] && make', ...app], { verify: { 'acme/app': '[ -e dist ] && make' } }],
    [['verify', 'true', ...app], { verify: { 'acme/app': 'true' } }],
    [['setup', 'false', ...app], { setup: { 'acme/app': false } }],
    [['lend', 'api/.env=~/code/.env', ...app], { lend: { 'acme/app': { 'api/.env': '~/code/.env' } } }],
    [['lend', '/srv/app/.env', ...app], { lend: { 'acme/app': { '.env': '/srv/app/.env' } } }],
  ])('stores %j in the form that every release reads', async (args, expected) => {
    expect([await config('set', ...args), stored()]).toEqual([0, expected]);
  });

  it.each<[readonly string[], RegExp]>([
    [['capacty', '2'], /"capacty" is not a setting: did you mean capacity\?/],
    [['reserve', '20'], /did you mean planReservePercent\?/],
    [['capacity', '20%'], /"20%" is not valid for capacity: .* Example: `peer config set capacity 2`/],
    [['dailyBudgetUsd', '1,000'], /such as 2\.5/],
    [['planReservePercent', '100'], /from 0 to 99, such as 20/],
    [['passEnv', 'API_KEY=hunter2'], /"API_KEY=…" is not valid/],
    [['verify', 'make'], /verify is set for each repository: go to your clone, or add --repo/],
    [['capacity', '2', ...app], /capacity applies to all repositories/],
    [['capacity', '2', '--add'], /--add extends a list/],
    [['agentLimits.memory', '8'], /memoryGiB/],
  ])('refuses %j, and leaves the file as it is', async (args, message) => {
    writeFileSync(file, '{ "capacity": 1 }');
    expect([await config('set', ...args), world.stderr.join('\n')]).toEqual([2, expect.stringMatching(message)]);
    expect(readFileSync(file, 'utf8')).toBe('{ "capacity": 1 }');
  });

  it('extends a list with --add, also one that is written as a text or has a default', async () => {
    writeFileSync(file, '{ "allowHosts": ["a.org"], "passEnv": "A B" }');
    await config('set', 'allowHosts', 'a.org,b.org', '--add');
    await config('set', 'passEnv', 'C', '--add');
    await config('set', 'specialties', 'docs', '--add');
    expect(stored()).toEqual({
      allowHosts: ['a.org', 'b.org'],
      passEnv: ['A', 'B', 'C'],
      specialties: ['general', 'docs'],
    });
  });

  it('changes the entry that the file has under another spelling of the repository', async () => {
    writeFileSync(file, '{ "verify": { "git@github.com:Acme/App.git": "make", "acme/web": "x" } }');
    await config('set', 'verify', 'make check', ...app);
    expect(stored()).toEqual({ verify: { 'git@github.com:Acme/App.git': 'make check', 'acme/web': 'x' } });
    await config('unset', 'verify', ...app);
    expect(stored()).toEqual({ verify: { 'acme/web': 'x' } });
  });

  it('keeps the entry of a clone apart from that of its origin, which applies without one', async () => {
    const git = (...args: readonly string[]) => execFileSync('git', args, { cwd: world.folder });
    git('init', '--quiet');
    git('remote', 'add', 'origin', 'https://github.com/acme/app.git');
    await config('set', 'verify', 'make check');
    await config('set', 'verify', 'make quick', '--repo', '.');
    await config('get', 'verify', '--repo', '.');
    await config('unset', 'verify', '--repo', '.');
    await config('get', 'verify', '--repo', '.');
    expect(world.stdout.slice(2)).toEqual([
      'make quick',
      expect.stringContaining('The value of acme/app applies here: make check'),
      'make check',
    ]);
  });

  it('repairs a wrong value, and names the line of a mistake that it cannot repair', async () => {
    writeFileSync(file, '{ "capacity": "many" }');
    expect([await config('set', 'capacity', '2'), stored()]).toEqual([0, { capacity: 2 }]);
    writeFileSync(file, '{\n"capacity": 1\n"mdns": true }');
    expect([await config('set', 'capacity', '2'), world.stderr.at(-1)]).toEqual([2, expect.stringMatching(/json:3/)]);
  });

  it('notes a lent file that does not exist', async () => {
    await config('set', 'lend', `.env=${file},key=${world.home}/nothing`, ...app);
    expect(world.stderr.filter((line) => line.includes('does not exist'))).toEqual([
      `peer: note: ${world.home}/nothing does not exist, so the tests run without it`,
    ]);
  });

  it('says when the value applies, and notes a repository that the mesh does not know', async () => {
    const repository = { type: 'github', owner: 'acme', name: 'app' } as const;
    const view = makeView('A task');
    const handlers = { reloadSettings: () => ({ problem: null, reached: [], meshBudget: null }) };
    const service = new FakeService({ ...view, task: { ...view.task, body: { ...view.task.body, repository } } });
    await world.serve(service, { ...stubControlDeps, handlers });
    await config('set', 'capacity', '2');
    await config('set', 'verify', 'make', ...app);
    expect([world.stdout, world.stderr]).toEqual([
      [
        'capacity is set to: 2\nThe change applies only on this PC, after `peer restart`.',
        'verify acme/app is set to: make\nThe change applies on this PC, from the next attempt.',
      ],
      [],
    ]);
    expect(await config('set', 'verify', 'make', '--repo', 'acme/ap')).toBe(0);
    expect(world.stderr).toEqual([
      expect.stringMatching(/no task or watch for acme\/ap yet: did you mean acme\/app\?/),
    ]);
  });
});

describe('`peer config set` after the rename of a watched repository', () => {
  beforeEach(async () => {
    const service = new FakeService();
    const watch = {
      owner: 'acme',
      name: 'shop',
      label: 'peer',
      since: wallMs(1),
      bots: [],
      budgetUsd: null,
      formerly: 'acme/app' as WatchKey,
    };
    service.watched = [{ key: watchKeyOf(watch), watch, poller: null, isOurs: false }];
    const handlers = { reloadSettings: () => ({ problem: null, reached: [], meshBudget: null }) };
    await world.serve(service, { ...stubControlDeps, handlers });
  });

  it('moves the entry to the current name', async () => {
    writeFileSync(file, '{ "verify": { "acme/app": "make" }, "lend": { "acme/app": { ".env": "/a" } } }');
    await config('set', 'verify', 'make check', '--repo', 'acme/shop');
    await config('set', 'lend', 'key=/b', '--add', '--repo', 'acme/shop');
    expect(stored()).toEqual({
      verify: { 'acme/shop': 'make check' },
      lend: { 'acme/shop': { '.env': '/a', key: '/b' } },
    });
  });

  it.each([
    ['still leads to it', false, 'acme/shop'],
    ['belongs to a new repository', true, 'acme/app'],
  ])('asks the forge about the former name, which %s', async (_, isReused, expected) => {
    const gitDir = makeBareRepository(join(world.folder, 'r.git'), { 'a.txt': 'a' });
    const shop = { id: 1, owner: 'acme', name: isReused ? 'shop' : 'app', gitDir };
    const repositories = [shop, ...(isReused ? [{ id: 2, owner: 'acme', name: 'app', gitDir }] : [])];
    await using github = await startFakeGitHub({ repositories, tokens: ['t'] });
    if (!isReused) github.rename('acme/app', 'acme/shop');
    const env = { GITHUB_API_URL: github.apiUrl, GITHUB_SERVER_URL: github.serverUrl, GITHUB_TOKEN: 't' };
    await world.run(['config', 'set', 'verify', 'make', ...app], env);
    expect(stored()).toEqual({ verify: { [expected]: 'make' } });
  });
});

describe('a file as people save it', () => {
  const text = '// Mine\n{\n  "name": "büro", // upstairs\n  /* two cores */\n  "capacity": 2\n}\n';

  it.each<[string, (text: string) => Buffer]>([
    ['plain', (one) => Buffer.from(one)],
    ['CRLF', (one) => Buffer.from(one.replaceAll('\n', '\r\n'))],
    ['a byte order mark', (one) => Buffer.from(`\uFEFF${one}`)],
    ['tabs', (one) => Buffer.from(one.replaceAll('  ', '\t'))],
    ['a trailing comma', (one) => Buffer.from(one.replace(/(?<!,)\n\}/, ',\n}'))],
    ['UTF-16', (one) => Buffer.from(`\uFEFF${one.replaceAll('\n', '\r\n')}`, 'utf16le')],
    ['big-endian UTF-16', (one) => Buffer.from(`\uFEFF${one}`, 'utf16le').swap16()],
  ])('keeps its comments, line ends and order: %s', async (_, save) => {
    writeFileSync(file, save(text));
    await config('set', 'verify', 'make', ...app);
    expect(readFileSync(file)).toEqual(save(text.replace('2\n', '2,\n  "verify": { "acme/app": "make" }\n')));
    await config('unset', 'verify', ...app);
    expect(readFileSync(file)).toEqual(save(text));
  });

  it('stays a link, with its mode', async () => {
    const target = join(world.folder, 'dotfiles.json');
    writeFileSync(target, '{}', { mode: 0o644 });
    symlinkSync(target, file);
    await config('set', 'capacity', '2');
    expect([lstatSync(file).isSymbolicLink(), statSync(target).mode & 0o777, stored()]).toEqual([
      true,
      0o644,
      { capacity: 2 },
    ]);
  });

  it('is an error if it is a link to a missing file, and the link stays', async () => {
    symlinkSync(join(world.folder, 'unmounted', 'config.json'), file);
    expect([await config('list'), await config('set', 'capacity', '2')]).toEqual([2, 2]);
    expect(world.stderr).toEqual(Array(2).fill(expect.stringMatching(/a link to \S+, which does not exist/)));
    expect(lstatSync(file).isSymbolicLink()).toBe(true);
  });

  it('is left alone if it is read-only, and the line to add is printed', async () => {
    writeFileSync(file, '{}');
    chmodSync(file, 0o444);
    expect([await config('set', 'verify', 'make', ...app), stored()]).toEqual([1, {}]);
    expect(world.stderr).toEqual([expect.stringContaining('"verify": { "acme/app": "make" }')]);
  });

  it('is not created by an `unset` that has nothing to remove', async () => {
    expect([await config('unset', 'capacity'), existsSync(file)]).toEqual([0, false]);
  });
});

it('completes the names of the settings', async () => {
  await world.run(['__complete', 'config', 'set', 'plan']);
  expect(world.stdout).toEqual(['none\nplanReservePercent\t']);
});
