import { mkdirSync, writeFileSync } from 'node:fs';
import { Command } from 'commander';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { mergeWithSavedOptions, type RawOption } from '../../../src/cli/start/last-options.ts';
import { addStartFlags } from '../../../src/cli/start/start-flags.ts';
import { buildDraft } from '../../../src/daemon/requests/draft.ts';
import { readPeerStart } from '../../../src/daemon/settings/peer-start.ts';
import { listPendingSettings, listPendingSpecialists } from '../../../src/daemon/settings/pending-settings.ts';
import { resolveAttemptSettings, resolveStartOptions } from '../../../src/daemon/startup/start-options.ts';
import type { Config } from '../../../src/peer/home/config.ts';
import { type Home, locateHome } from '../../../src/peer/home/home.ts';
import { flagNameOf, type SettingName, settingRows } from '../../../src/peer/home/settings/table.ts';
import { pendingSettingsText } from '../../../src/view/text/pending-settings-text.ts';
import { contentFromPrompt } from '../../../src/watch/conversation/content.ts';
import { CliWorld } from '../../cli/world.ts';

/** For each setting a value that is not its default, and then another value for its flag. */
const edits: { readonly [Name in SettingName]: readonly [NonNullable<Config[Name]>, string?] } = {
  name: ['attic', 'cellar'],
  specialties: [['docs'], 'backend'],
  capacity: [1, '2'],
  executor: ['codex', 'anthropic'],
  executors: [['codex', 'anthropic'], 'anthropic'],
  command: ['my-agent', 'other-agent'],
  model: ['opus'],
  effort: ['high'],
  personal: [['skills']],
  planReservePercent: [20],
  dailyBudgetUsd: [5, '9'],
  meshDailyBudgetUsd: [5],
  workingHours: ['22:00-07:00'],
  modelPrices: [{ mine: { input: 1, output: 2 } }],
  checkpointEvery: ['5m', '10s'],
  verify: [{ 'acme/app': 'make check' }],
  setup: [{ 'acme/app': 'make' }],
  setupNetwork: ['allowed'],
  installTools: [false],
  lend: [{ 'acme/app': { '.env': '~/.env' } }],
  allowWorkflows: [{ 'acme/app': true }],
  signOff: [{ 'acme/app': true }],
  coAuthor: [false],
  labels: [['bot']],
  review: ['codex'],
  maxFixes: [0],
  sandbox: ['require', 'off'],
  allowHosts: [['example.org']],
  allowPaths: [['~/agent']],
  allowDevices: [['gpu']],
  agentLimits: [{ memoryGiB: 8 }],
  passEnv: [['KEY']],
  listen: [['127.0.0.1:4100'], '127.0.0.1:4200'],
  peers: [['127.0.0.1:4100'], '127.0.0.1:4200'],
  mdns: [true],
  claims: [false],
  takeUpdates: [false],
  keepAwake: [true],
  notify: ['true'],
  desktopNotifications: [true],
  http: ['8080', '8090'],
  pageUrl: ['https://peer.example.org'],
  webhook: ['8081', '8091'],
};
/** The values above that only differ from their flag. */
const notDefault: Config = { capacity: 0, mdns: false, keepAwake: false, desktopNotifications: false };

let world: CliWorld;
let home: Home;

beforeEach(() => {
  world = new CliWorld();
  mkdirSync(world.home);
  home = locateHome(world.context().env);
});
afterEach(() => world[Symbol.asyncDispose]());

const write = (config: Config): void => writeFileSync(home.config, JSON.stringify(config));

/** Does with the options and config.json what `peer start` does. */
async function start(given: readonly RawOption[], config: Config, env = {}) {
  write(config);
  const flags = await mergeWithSavedOptions(home, addStartFlags(new Command('start')), given);
  await flags.savedOptions?.save();
  const peerStart = await readPeerStart(env, home, flags, config);
  return {
    options: resolveStartOptions(flags, config),
    pendingAfter: (edited: Config) => listPendingSettings(peerStart, edited),
  };
}

/** What a running peer reads anew for each task and each attempt. */
async function readLive(config: Config) {
  write(config);
  const content = contentFromPrompt({ prompt: 'Fix it', repository: { type: 'github', owner: 'acme', name: 'app' } });
  const { labels, allowWorkflows } = await buildDraft({ ...world.context(), warn: () => {} }, {}, content);
  return { ...resolveAttemptSettings(config), labels, allowWorkflows };
}

describe.each(settingRows)('an edit of %s', (name, row) => {
  const [value, flagValue] = edits[name];

  it('applies at once, or is named with the command that applies it', async () => {
    const edited = { [name]: notDefault[name] ?? value };
    const peer = await start([], {});
    if (row.isLive) {
      expect(peer.pendingAfter(edited)).toEqual([]);
      expect(await readLive(edited)).not.toEqual(await readLive({}));
      return;
    }
    expect(peer.pendingAfter(edited)).toEqual([{ setting: name, subject: null, flag: null, command: 'peer restart' }]);
    const restarted = await start([], edited);
    expect(restarted.options).not.toEqual(peer.options);
    expect(restarted.pendingAfter(edited)).toEqual([]);
    expect(restarted.pendingAfter({})).toMatchObject([{ setting: name, command: 'peer restart' }]);
  });

  const flag = flagNameOf(row);
  if (flag === undefined) return;
  const given: RawOption[] = [flagValue === undefined ? [flag] : [flag, flagValue]];
  const edited = { [name]: value };
  const wanted = resolveStartOptions({ mdns: true, keepAwake: true, notify: true, logFormat: 'text' }, edited);

  it(`needs a new start while ${flag} is on the command line`, async () => {
    const peer = await start(given, {});
    expect(peer.pendingAfter(edited)).toEqual([
      { setting: name, subject: null, flag, command: 'peer stop; peer start' },
    ]);
    expect((await start(given, edited)).options).not.toEqual(wanted);
    expect((await start([], edited)).options).toEqual(wanted);
  });

  it(`needs only a restart if ${flag} is remembered from an earlier start`, async () => {
    await start(given, {});
    expect((await start([], {})).pendingAfter(edited)).toMatchObject([{ setting: name, command: 'peer restart' }]);
    expect((await start([], edited)).options).toEqual(wanted);
  });
});

it.each<[string, readonly RawOption[], Config, Config]>([
  ['the default is written down', [], {}, { capacity: 1, mdns: true }],
  ['the value of the flag is written down', [['--capacity', '2']], {}, { capacity: 2 }],
  ['the flag has overridden the file since the start', [['--capacity', '2']], { capacity: 3 }, { capacity: 3 }],
  ['a value is removed, and the flag stays', [['--capacity', '2']], { capacity: 3 }, {}],
  ['"executors" overrides it', [], { executors: ['codex'] }, { executors: ['codex'], executor: 'anthropic' }],
])('nothing is pending if %s', async (_, given, before, after) => {
  expect((await start(given, before)).pendingAfter(after)).toEqual([]);
});

it('names no restart that would fail, or that would drop the flag which selects the agent', async () => {
  const withCommand = await start([['--command', 'my-agent']], {});
  expect(withCommand.pendingAfter({ executor: 'codex' })).toMatchObject([{ command: 'peer stop; peer start' }]);
  const withExecutor = await start([['--defaults'], ['--executor', 'acp']], { command: 'old' });
  expect(withExecutor.pendingAfter({ command: 'new' })).toMatchObject([{ command: 'peer restart' }]);
});

it('names the start that fits a peer in the background, and a service', async () => {
  const commandWith = async (env: object) =>
    (await start([['--capacity', '2']], {}, env)).pendingAfter({ capacity: 1 })[0]?.command;
  expect(await commandWith({ PEER_WATCHDOG: '12:' })).toBe('peer stop; peer start --background');
  mkdirSync(home.service);
  expect(await commandWith({})).toBe('peer service install');
});

it('one notice names the settings and the specialists, and the one command that applies all', async () => {
  const peer = await start([['--capacity', '2']], {});
  const specialists = listPendingSpecialists(
    new Map(Object.entries({ docs: 'old', same: 'text' })),
    new Map(Object.entries({ docs: 'new', same: 'text' })),
  );
  expect(pendingSettingsText([...specialists, ...peer.pendingAfter({ capacity: 1, model: 'opus' })])).toBe(
    'You have changed capacity, model and the specialist docs on this PC, but the changes do not apply yet. The peer was started with --capacity. To apply them, run `peer stop; peer start`.',
  );
});
