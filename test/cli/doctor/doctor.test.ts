// @module-tag slow
// @module-tag ci

import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { forgeHandlers } from '../../../src/daemon/requests/forge.ts';
import { stubControlDeps } from '../../../src/peer/control/app.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { type WatchKey, watchKeyOf } from '../../../src/protocol/watching/watch.ts';
import { beta, FakeService, makeView } from '../../peer/control/fake-service.ts';
import { whyNoSandbox } from '../../sandbox/support.ts';
import { startFakeGitHub } from '../../support/fake-github/server.ts';
import { git, makeBareRepository } from '../../support/git/repository.ts';
import { standIn } from '../../support/system/stand-in.ts';
import { CliWorld } from '../world.ts';

/** Only root may mount a disk. */
const mounts = (folder: string, size = '64k'): boolean =>
  spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${size}`, 'none', folder]).status === 0;

describe('peer doctor', () => {
  it('finds no error in a new state folder, and warns of what is missing', async () => {
    using world = new CliWorld();
    expect(await world.run(['doctor', '--json'])).toBe(0);
    const { ok, checks } = JSON.parse(world.stdout[0] ?? '') as {
      ok: boolean;
      checks: { name: string; state: string }[];
    };
    expect(ok).toBe(true);
    const states = Object.fromEntries(checks.map(({ name, state }) => [name, state]));
    expect(states).toMatchObject({ node: 'good', git: 'good', identity: 'good', mesh: 'warning', peer: 'warning' });
    expect(states['kept work']).toBe('good');
  });

  it('says what micromamba would give, unless installs are off', async () => {
    using world = new CliWorld();
    await world.run(['doctor'], { PATH: world.folder });
    expect(world.stdout.join('\n')).toMatch(/^! +tools +.*If you install micromamba, the peer can add/m);
    mkdirSync(world.home);
    writeFileSync(join(world.home, 'config.json'), '{"installTools":false}');
    await world.run(['doctor'], { PATH: world.folder });
    expect(world.stdout.join('\n')).toMatch(/^ok +tools +.*installTools is off/m);
  });

  it.each([
    ['true', false, 'good', /stays awake/],
    ['true', true, 'warning', /the service can hold back only systemd's idle timer/],
    ['case $1 in *sleep) exit 1;; esac', false, 'warning', /the peer can hold back only/],
    ['exit 1', false, 'warning', /cannot keep this PC awake/],
  ])(
    'says what keeps the PC awake if systemd-inhibit is `%s`, as a service: %s',
    async (script, isService, state, text) => {
      using world = new CliWorld();
      standIn(world.folder, 'systemd-inhibit', script);
      if (isService) standIn(join(world.home, 'service'), 'start.sh', '');
      await world.run(['doctor', '--json'], { PATH: world.folder });
      expect(JSON.parse(world.stdout[0] ?? '').checks).toContainEqual({
        name: 'sleep',
        state,
        detail: expect.stringMatching(text),
      });
    },
  );

  it('lists what a sandbox shows of the home', async ({ skip }) => {
    skip((await whyNoSandbox()) !== null, 'no sandbox works here');
    using world = new CliWorld();
    for (const path of ['.nvm/versions', '.nvm/alias', '.ssh', 'home'])
      mkdirSync(join(world.folder, path), { recursive: true });
    writeFileSync(join(world.home, 'config.json'), '{"allowPaths":["~/my-agent"]}');
    await world.run(['doctor'], { HOME: world.folder });
    expect(world.stdout.join('\n')).toMatch(
      /^ok +your home +a sandbox shows the paths in --command and personal MCP servers, and ~\/\.nvm\/\{alias,versions\} ~\/my-agent$/m,
    );
  });

  it('names a script that a sandbox hides because of its token', async ({ skip }) => {
    skip((await whyNoSandbox()) !== null, 'no sandbox works here');
    using world = new CliWorld();
    const bin = join(world.folder, 'bin');
    mkdirSync(bin);
    writeFileSync(join(bin, 'deploy'), `TOKEN=${['ghp', 'a1B2'.repeat(9)].join('_')}\n`, { mode: 0o755 });
    await world.run(['doctor'], { HOME: world.folder, PATH: `${bin}:${process.env.PATH}` });
    expect(world.stdout.join('\n')).toMatch(/^! +your home +the sandbox hides \S+deploy, .*allowPaths/m);
  });

  it('does not list a part of the home if agents see all of it', async () => {
    await using world = new CliWorld();
    mkdirSync(world.home);
    writeFileSync(join(world.home, 'config.json'), '{"sandbox":"off"}');
    await world.run(['doctor']);
    // This peer runs without a sandbox, whatever the settings say now.
    writeFileSync(join(world.home, 'config.json'), '{}');
    await world.serve(new FakeService());
    await world.run(['doctor']);
    const lines = world.stdout.join('\n');
    expect(lines).toMatch(/^! +sandbox +agents can read all your files: the sandbox is switched off/m);
    expect(lines).not.toContain('your home');
  });

  it('changes nothing, and does not even create the state folder', async () => {
    using world = new CliWorld();
    expect(await world.run(['doctor'])).toBe(0);
    expect(existsSync(world.home)).toBe(false);
    mkdirSync(world.home);
    expect(await world.run(['doctor'])).toBe(0);
    expect(readdirSync(world.home)).toEqual([]);
    const lines = world.stdout.join('\n');
    expect(lines).toMatch(/^ok +state folder +.*home, which the first `peer start` creates$/m);
    expect(lines).toMatch(/^ok +identity +none yet: /m);
  });

  it('reports a state folder that is a file', async () => {
    using world = new CliWorld();
    writeFileSync(world.home, '');
    expect(await world.run(['doctor'])).toBe(1);
    expect(world.stdout.join('\n')).toMatch(/^BAD +state folder +.*home is not a folder: .*PEER_HOME/m);
  });

  it('reports a state folder that has the right permissions but cannot be written', async (test) => {
    using world = new CliWorld();
    mkdirSync(world.home);
    test.skip(!mounts(world.home), 'only root can mount a disk');
    try {
      expect(await world.run(['doctor'])).toBe(1);
      expect(world.stdout.join('\n')).toMatch(/^BAD +state folder +.*home cannot be written \(.+\): check the disk$/m);
    } finally {
      spawnSync('umount', [world.home]);
    }
  });

  it('warns of a disk that has room for clones, but not for a warm checkout', async (test) => {
    using world = new CliWorld();
    mkdirSync(world.home);
    test.skip(!mounts(world.home, '3g'), 'only root can mount a disk');
    try {
      await world.run(['doctor']);
      expect(world.stdout.join('\n')).toMatch(
        /^! +disk +3\.0 GiB free: below 5 GiB, the peer keeps no cache, so every task/m,
      );
    } finally {
      spawnSync('umount', [world.home]);
    }
  });

  it('reports a mistake in config.json once', async () => {
    using world = new CliWorld();
    mkdirSync(world.home);
    writeFileSync(join(world.home, 'config.json'), '{"nme":"desk"}');
    expect(await world.run(['doctor'])).toBe(1);
    const told = world.stdout.join('\n').split('\n');
    expect(told.filter((line) => line.includes('"nme"'))).toEqual([
      expect.stringMatching(/^BAD +config\.json +.*did you mean "name"/),
    ]);
  });

  it('says in a short line that a PC without an agent takes no work', async () => {
    using world = new CliWorld();
    expect(await world.run(['doctor'])).toBe(0);
    const line = world.stdout.join('\n').match(/^! +agent +(.*)$/m)?.[1];
    expect(line).toMatch(
      /^this PC takes no work: no agent to run: give `peer start` a --command CMD, or .*API_KEY, or install Codex$/,
    );
    expect(line?.length).toBeLessThan(150);
    mkdirSync(world.home);
    writeFileSync(join(world.home, 'config.json'), '{"executor":"anthropic"}');
    expect(await world.run(['doctor'])).toBe(1);
    expect(world.stdout.join('\n')).toMatch(/^BAD +agent +\S+config\.json:1: anthropic: no key: set ANTHROPIC/m);
  });

  it('advises a Gitea token in a clone that is not on GitHub', async () => {
    using world = new CliWorld();
    git(world.folder, 'init', '--quiet');
    git(world.folder, 'remote', 'add', 'origin', 'http://127.0.0.1:9/acme/widgets.git');
    await world.run(['doctor'], { PATH: process.env.PATH });
    expect(world.stdout.join('\n')).toContain('GITEA_SERVER_URL');
    expect(world.stdout.join('\n')).not.toContain('gh auth login');
  });

  it('ends with what this PC lacks for tasks, and keeps the name `executor` in JSON', async () => {
    using world = new CliWorld();
    const lastLine = async (): Promise<string | undefined> => {
      await world.run(['doctor']);
      return world.stdout.at(-1)?.split('\n').at(-1);
    };
    expect(await lastLine()).toMatch(
      /^This PC cannot work on tasks yet, because it has no agent\. .*ANTHROPIC_API_KEY.*--command.* GitHub credentials: .*gh auth login/,
    );
    await world.run(['doctor', '--json']);
    expect(JSON.parse(world.stdout.at(-1) ?? '')).toMatchObject({
      ok: true,
      checks: expect.arrayContaining([expect.objectContaining({ name: 'executor', state: 'warning' })]),
    });
    mkdirSync(world.home);
    writeFileSync(join(world.home, 'config.json'), '{"command":"true"}');
    expect(await lastLine()).toMatch(/^This PC cannot work on GitHub issues yet, .*gh auth login.*--prompt/);
    writeFileSync(join(world.home, 'config.json'), '{"executor":"command"}');
    expect(await lastLine()).toBe('Fix the row marked BAD, then run `peer doctor` again.');
    expect(world.stdout.at(-1)).toMatch(/^! +sandbox +see agent$/m);
  });

  it('reports each invalid file of a specialist in its own line', async () => {
    using world = new CliWorld();
    mkdirSync(join(world.home, 'agents'), { recursive: true });
    writeFileSync(join(world.home, 'agents', 'one.md'), '---\nno end');
    writeFileSync(join(world.home, 'agents', 'other.md'), '---\nname: bad\ndescription: x\ntools: 1\n---\n');
    expect(await world.run(['doctor'])).toBe(1);
    const told = world.stdout.join('\n').split('\n');
    expect(told.filter((line) => /^BAD +specialists +/.test(line))).toEqual([
      expect.stringContaining('agents/one.md:'),
      expect.stringContaining('agents/other.md:4: tools: '),
    ]);
  });

  it('ends with 1 and names the fix if the mesh file is damaged', async () => {
    using world = new CliWorld();
    mkdirSync(world.home);
    writeFileSync(join(world.home, 'mesh.json'), '{}');
    expect(await world.run(['doctor'])).toBe(1);
    expect(world.stdout.join('\n')).toMatch(/^BAD +mesh +.*mesh\.json.*peer join CODE/m);
  });

  it('reports work that was kept, and its size', async () => {
    using world = new CliWorld();
    const kept = join(world.home, 'work', 'kept-abcdef12-1-1767225600000');
    mkdirSync(kept, { recursive: true });
    writeFileSync(join(kept, 'big'), 'x'.repeat(3_000_000));
    expect(await world.run(['doctor'])).toBe(0);
    expect(world.stdout.join('\n')).toMatch(/^! +kept work +1 clone with unpublished work, 3 MiB: .*kept-/m);
  });

  it('gives a command for files that others can read, also if their path has a space', async () => {
    using world = new CliWorld();
    const home = join(world.folder, 'my peer');
    mkdirSync(join(home, 'service'), { recursive: true });
    writeFileSync(join(home, 'service', 'environment'), '', { mode: 0o644 });
    expect(await world.run(['doctor'], { PEER_HOME: home })).toBe(1);
    expect(world.stdout.join('\n')).toContain(`run \`chmod 600 '${home}/service/environment'\``);
  });

  it('names a damaged store that was moved away', async () => {
    using world = new CliWorld();
    mkdirSync(join(world.home, 'store.damaged-12'), { recursive: true });
    expect(await world.run(['doctor'])).toBe(0);
    expect(world.stdout.join('\n')).toMatch(
      /^! +store +a damaged store was moved to \S+store\.damaged-12: check the disk/m,
    );
  });

  it('reports a missing sandbox, as an error if config.json requires one', async () => {
    using world = new CliWorld();
    vi.stubEnv('PATH', world.folder);
    await world.run(['doctor']);
    mkdirSync(world.home, { recursive: true });
    writeFileSync(join(world.home, 'config.json'), '{"sandbox":"require"}');
    await world.run(['doctor']);
    vi.unstubAllEnvs();
    const lines = world.stdout.join('\n');
    expect(lines).toMatch(
      /^! +sandbox +this PC has no sandbox, so it takes no work: bubblewrap is not installed: .*sandbox off`/m,
    );
    expect(lines).toMatch(/^BAD +sandbox +\S+config\.json:1: "sandbox" requires one: bubblewrap is not installed/m);
  });

  it('says what can leave the PC if allowHosts has "*"', async ({ skip }) => {
    skip((await whyNoSandbox()) !== null);
    using world = new CliWorld();
    mkdirSync(world.home, { recursive: true });
    writeFileSync(join(world.home, 'config.json'), '{"allowHosts":["*"]}');
    await world.run(['doctor']);
    expect(world.stdout.join(' ').replaceAll(/\s+/g, ' ')).toMatch(
      /! sandbox allowHosts has "\*".*lent files.*passEnv/,
    );
  });

  it('says why the running peer has no sandbox', async () => {
    await using world = new CliWorld();
    await world.serve(new FakeService());
    vi.stubEnv('PATH', world.folder);
    await world.run(['doctor']);
    vi.unstubAllEnvs();
    expect(world.stdout.join('\n')).toMatch(
      /^! +sandbox +this PC has no sandbox, so it takes no work: bubblewrap is not installed/m,
    );
  });

  it('lists the rights that the login lacks in each watched repository', async () => {
    await using world = new CliWorld();
    const gitDir = makeBareRepository(join(world.folder, 'r.git'), { 'a.txt': 'a' });
    const repository = { owner: 'acme', name: 'widgets', gitDir };
    await using github = await startFakeGitHub({
      repositories: [repository, { ...repository, name: 'tools' }],
      tokens: [{ token: 't', login: 'ada', rights: 'read' }],
    });
    const env = { GITHUB_API_URL: github.apiUrl, GITHUB_SERVER_URL: github.serverUrl, GITHUB_TOKEN: 't' };
    // The current folder is a clone from before a watched repository was renamed.
    git(world.folder, 'init', '--quiet');
    git(world.folder, 'remote', 'add', 'origin', `${github.serverUrl}/Acme/Gadgets.git`);
    const formerly = 'acme/gadgets' as WatchKey;
    const service = new FakeService();
    service.watched = ['widgets', 'tools', 'gone'].map((name) => {
      const watch = { owner: 'acme', name, label: 'peer', since: wallMs(1), bots: [], budgetUsd: null, formerly };
      const poller = name === 'tools' ? null : { peer: beta, name: 'beta' };
      return { key: watchKeyOf(watch), watch, poller, isOurs: false };
    });
    const extras = { ...stubControlDeps, handlers: forgeHandlers(env) };
    await world.serve(service, extras);
    expect(await world.run(['doctor'], env)).toBe(1);
    const needs = /cannot push \(it needs write access .*label and comment on issues \(it needs write access/;
    const told = world.stdout.join('\n').split('\n');
    expect(told.filter((line) => line.includes('GitHub rights'))).toEqual([
      expect.stringMatching(new RegExp(`^! +GitHub rights +acme/widgets: the token ${needs.source}`)),
      expect.stringMatching(new RegExp(`^BAD +GitHub rights +acme/tools: the token ${needs.source}.*no PC watches it`)),
      expect.stringMatching(/^! +GitHub rights +acme\/gone: GitHub cannot find acme\/gone/),
    ]);
  });

  it('says why the running peer takes no work', async () => {
    await using world = new CliWorld();
    const service = new FakeService();
    const unavailable = { until: null, why: { code: 'paused' } } as const;
    const peers = service.peers().map((peer) => ({ ...peer, advert: { ...peer.advert, unavailable } }));
    service.peers = () => peers;
    await world.serve(service);
    expect(await world.run(['doctor'])).toBe(0);
    expect(world.stdout.join('\n')).toMatch(/^! +peer +alpha takes no work: it is paused .*`peer resume`/m);
  });

  it('only warns if this PC may not use the local network, because it can still work alone', async () => {
    await using world = new CliWorld();
    const problems = () => [{ type: 'sending-refused', code: 'EHOSTUNREACH' }];
    await world.serve(Object.assign(new FakeService(), { problems }));
    expect(await world.run(['doctor'])).toBe(0);
    expect(world.stdout.join('\n')).toMatch(/^! +peer +this PC refuses to send to the local network/m);
  });

  it('asks the running peer which agent it uses', async () => {
    await using world = new CliWorld();
    await world.serve(new FakeService(makeView('x')));
    expect(await world.run(['doctor'])).toBe(0);
    writeFileSync(join(world.home, 'config.json'), '{"command":"no-such-program"}');
    expect(await world.run(['doctor'])).toBe(0);
    expect(world.stdout.join('\n')).toMatch(/^ok +agent +command \(the running peer\)$/m);
    expect(world.stdout.join('\n')).toMatch(
      /^! +agent +\S+config\.json:1: "command": .*no-such-program.*; command \(the running peer\)$/m,
    );
    expect(world.stdout.join('\n')).toMatch(/^ok +peer +alpha is running and sees 1 other$/m);
    expect(world.stdout.join('\n')).toMatch(/^ok +mesh +home$/m);
  });
});
