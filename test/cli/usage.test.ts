import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { ExitCodes } from '../../src/base/exit.ts';
import { git } from '../../src/git/git.ts';
import { CliWorld } from './world.ts';

const commands = [
  ...['init', 'invite', 'join', 'start', 'submit', 'status', 'tasks', 'task', 'logs', 'cancel', 'retry', 'adopt'],
  ...['pause', 'resume', 'stop', 'doctor', 'agents', 'service', 'open', 'completion'],
];

it('a folder that no repository on GitHub belongs to cannot be watched', async () => {
  const world = new CliWorld();
  const folder = join(world.folder, 'shop');
  await git(['init', '--quiet', folder]);
  expect(await world.run(['watch', '--repo', folder])).toBe(ExitCodes.usage);
  expect(world.stderr.join('\n')).toContain(`${folder} was not cloned from GitHub, so it cannot be watched: `);
});

describe('a usage error is one line with the fix, and exit code 2', () => {
  it.each<readonly [string, RegExp]>([
    ['foo', /^peer: unknown command 'foo': see `peer --help`$/],
    ['bogus', /^peer: unknown command 'bogus': see `peer --help`$/],
    ['demo', /^peer: unknown command 'demo': run `npm run demo` in a clone of issue-mesh$/],
    ['simulate --peers 5', /run `npm run simulate` in a clone/],
    ['foo --help', /unknown command 'foo'/],
    ['foo -h --json', /unknown command 'foo'/],
    ['help foo', /unknown command 'foo'/],
    ['statu --help', /unknown command 'statu' \(Did you mean status\?\): see `peer --help`$/],
    ['stat', /\(Did you mean status\?\)/],
    ['help cancle', /unknown command 'cancle' \(Did you mean cancel\?\)/],
    ['workflow --issue 7', /unknown command 'workflow' \(Did you mean run\?\)/],
    ['start-node', /unknown command 'start-node' \(Did you mean start\?\)/],
    ['show 7', /^peer: unknown command 'show' \(Did you mean task\?\)/],
    ['create', /\(Did you mean submit\?\)/],
    ['leave', /\(Did you mean remove\?\)/],
    ['status --jsn', /unknown option '--jsn' \(Did you mean --json\?\): see `peer status --help`$/],
    ['--foo', /unknown option '--foo'/],
    ['status --foo', /unknown option '--foo': see `peer status --help`/],
    ['status extra', /^peer: too many arguments \(extra\), expected none: see `peer status --help`$/],
    [
      'start --specialties backend frontend',
      /^peer: separate the values with commas: `--specialties backend,frontend`$/,
    ],
    ['watch --requires=gpu, rust --json', /with commas: `--requires gpu,rust`$/],
    ['task ab cd', /^peer: too many arguments \(ab, cd\), expected 1: see `peer task --help`$/],
    ['start --capacity -1', /^peer: --capacity '-1' is not valid: expected a whole number from 0 to 1000$/],
    ['start --capacity 1.5', /a whole number/],
    ['start --capacity 1001', /a whole number/],
    ['start --capacity', /^peer: --capacity needs a value, <n>: see `peer start --help`$/],
    [
      'start --specialties Back_End',
      /^peer: --specialties 'Back_End' is not valid: expected names of up to 40 lowercase letters/,
    ],
    ['start --specialties one,Two!', /'one,Two!' is not valid: 'two!' is not a specialty, expected names of/],
    ['start --specialties ,', /lowercase letters, digits and dashes/],
    [
      `start --specialties ${Array.from({ length: 17 }, (_, index) => `s${index}`).join(',')}`,
      /at most 16 specialties allowed, got 17$/,
    ],
    ['start --executor gpt', /expected one of auto, claude-code, anthropic, codex, command/],
    ['start --command no-such-agent --fast', /^peer: unknown option '--fast'/],
    ['start --command no-such-agent', /^peer: --command: program no-such-agent not found on the PATH: check the/],
    ['start --executor command', /--executor command needs --command CMD/],
    [
      'submit 7',
      /^peer: issue 7 needs a repository on https:\/\/github.com: go to your clone, or add --repo OWNER\/NAME$/,
    ],
    [
      'run 7 --repo acme/widgets',
      /^peer: work on acme\/widgets needs GitHub credentials: set GITHUB_TOKEN or run `gh auth login`$/,
    ],
    [
      'run --prompt x --repo https://git.test/x.git',
      /^peer: this PC has no agent to run: give `peer run` a --command CMD, or install Claude Code, or set ANTHROPIC/,
    ],
    ['start --listen 4001', /^peer: --listen '4001' is not valid: expected an address such as 192\.168\.1\.10:4001$/],
    ['start --listen /ip4/999.0.0.1/tcp/1', /expected an address/],
    ['start --listen /ip4/127.0.0.1/udp/1', /expected an address/],
    ['start --peer 10.0.0.1:99999', /expected an address/],
    ['start --peer http://host:4001', /expected an address/],
    ['start --peer /ip4/10.0.0.1', /expected an address/],
    ['start --checkpoint-every 5', /^peer: --checkpoint-every '5' is not valid: expected a duration from 1s to 7 days/],
    ['start --sandbox on', /expected one of auto, require, off/],
    [
      'start --http here',
      /^peer: --http 'here' is not valid: expected an address such as 127\.0\.0\.1:8080, or a port$/,
    ],
    ['start --log-format xml', /expected one of text, json/],
    [`start --name ${'n'.repeat(101)}`, /'n{59}…' is not valid: expected 1 to 100 characters, got 101$/],
    [
      `start --command ${'c'.repeat(10_001)}`,
      /^peer: --command 'c{59}…' is not valid: expected 1 to \d+ characters, got 10001/,
    ],
    ['submit', /^peer: say what to do: give an issue, --prompt or --file, such as `peer submit 7`$/],
    ['submit --issue 7 --prompt x', /give only one of issues, --prompt and --file$/],
    ['submit --prompt Fix the typo', /^peer: put the whole prompt in quotes, such as --prompt 'Fix the typo'$/],
    ['submit --prompt x --file y', /give only one of issues, --prompt and --file$/],
    ['submit --issue 0 --repo a/b', /is not an issue/],
    ['submit --issue seven --repo a/b', /is not an issue/],
    ['submit --issue https://github.com/acme/widgets/pull/7', /pull request/],
    ['submit --issue https://github.com/acme/widgets/issues/7 --repo acme/other', /omit --repo/],
    ['submit --issue 7 --repo .', /--repo/],
    ['submit --prompt x --repo ./missing', /there is no folder/],
    ['submit --prompt x', /--repo/],
    ['submit --file missing.md', /cannot read missing\.md/],
    ['submit --prompt x --requires Test!', /lowercase letters/],
    ['submit --prompt x --priority urgent', /one of low, normal, high/],
    ['submit --prompt x --timeout 30', /a duration .* such as 90s, 30m or 2h/],
    ['submit --prompt x --timeout 0m', /a duration/],
    ['submit --prompt x --timeout 200h', /a duration/],
    ['submit --prompt x --budget-usd -2', /US dollars/],
    ['submit --prompt x --budget-usd free', /US dollars/],
    [
      'submit --prompt x --budget-usd 1,500',
      /^peer: --budget-usd '1,500' is not valid: expected an amount in US dollars above 0/,
    ],
    ['submit --prompt x --budget-usd 0x10', /US dollars/],
    ['submit --prompt x --budget-usd 1e300', /US dollars/],
    [`submit --prompt x --base ${'b'.repeat(251)}`, /got 251$/],
    [`submit --prompt x --verify ${'v'.repeat(2_001)}`, /got 2001$/],
    ['submit --prompt', /^peer: --prompt needs a value, <text>/],
    ['start --daily-budget-usd 0', /US dollars/],
    ['submit --prompt x --path ../up', /within the repository/],
    ['submit --prompt x --path /etc', /within the repository/],
    ['task', /^peer: the task id is missing: see `peer task --help`$/],
    ['task zz', /^peer: the task id 'zz' is not valid: expected an issue such as 7 .*`peer tasks` lists them$/],
    ...['logs', 'cancel', 'retry', 'adopt'].map(
      (one) => [`${one} ../x`, /^peer: the task id '\.\.\/x' is not valid/] as const,
    ),
    ...['logs', 'cancel', 'retry', 'adopt'].map((one) => [one, /^peer: the task id is missing/] as const),
    ['logs ab --attempt 0', /^peer: --attempt '0' is not valid: expected the number of an attempt, from 1$/],
    ['logs ab --attempt 99999999999999999999', /the number of an attempt/],
    ['join', /^peer: the join code is missing: run `peer invite` on a PC of the mesh, and copy what it prints$/],
    ['answer 7', /^peer: the answer is missing: see `peer answer --help`$/],
    ['pause 2h', /^peer: give the duration with --for: `peer pause --for 2h`$/],
    ['watch acme/widgets', /^peer: pass the repository with --repo: `peer watch --repo acme\/widgets`$/],
    ['join im1-abc', /mistyped or cut short/],
    ['join hello', /begins with im2-/],
    ['invite', /`peer init`/],
    ['agents --repo', /^peer: --repo needs a value, <path>/],
    ['agents --repo ./missing', /is not in a git checkout/],
    ['agents backend', /too many arguments/],
    [`init --name ${'n'.repeat(101)}`, /1 to 100 characters/],
  ])('peer %s', async (line, message) => {
    using world = new CliWorld();
    expect(await world.run(line.split(' ')), world.stderr.join('\n')).toBe(2);
    expect(world.stdout).toEqual([]);
    expect(world.stderr).toHaveLength(1);
    expect(world.stderr[0]).toMatch(/^peer: [^\n]+$/);
    expect(world.stderr[0]).toMatch(message);
  });

  it.each([
    [['task', ''], /^peer: the task id '' is not valid/],
    [['task', "it's 'a b'\n\u001b[2J"], /^peer: the task id 'it's 'a b' +' is not valid/],
    [['submit', '--prompt', 'x', '--verify', ''], /^peer: --verify '' is not valid: expected 1 to 2000 characters$/],
    [['submit', '--prompt', 'x', '--base', ''], /^peer: --base '' is not valid: expected 1 to 250 characters$/],
    [['submit', '--prompt', 'x', '--repo', ''], /^peer: "" is not a repository/],
    [['start', '--command', ' '], /^peer: --command ' ' is not valid: expected 1 to 10000 characters$/],
    [
      ['init', '--name', 'a\u0007'],
      /^peer: --name 'a ' is not valid: expected a name without control or invisible characters$/,
    ],
    [['init', '--name', ''], /^peer: --name '' is not valid: expected 1 to 100 characters$/],
    [['join', ''], /^peer: the join code is not valid/],
    [[''], /^peer: unknown command ''/],
  ])('%j', async (args, message) => {
    using world = new CliWorld();
    expect(await world.run(args)).toBe(2);
    expect([world.stdout, world.stderr]).toEqual([[], [expect.stringMatching(message)]]);
  });

  it('an empty prompt', async () => {
    using world = new CliWorld();
    expect(await world.run(['submit', '--prompt', ' '])).toBe(2);
    expect(world.stderr).toEqual(['peer: the prompt is empty: say what to do']);
  });

  it('a prompt that is not text', async () => {
    using world = new CliWorld();
    writeFileSync(join(world.folder, 'program'), 'ELF\0\u0001');
    expect(await world.run(['submit', '--file', 'program', '--repo', 'a/b'])).toBe(2);
    expect(world.stderr).toEqual([
      'peer: cannot read program: not a text file (it contains NUL characters): save it as UTF-8',
    ]);
  });

  it('a prompt that is too long', async () => {
    using world = new CliWorld();
    writeFileSync(join(world.folder, 'long.md'), 'x'.repeat(65_537));
    expect(await world.run(['submit', '--file', 'long.md'])).toBe(2);
    expect(world.stderr).toEqual(['peer: cannot read long.md: larger than 64 KiB: shorten it']);
  });

  it.each([
    [{ LOG_LEVEL: 'loud' }, /LOG_LEVEL is not a level/],
    [{ PEER_MESH_KEY: 'abc' }, /PEER_MESH_KEY must be 64 hex digits, but it has 3: /],
  ])('%j', async (env, message) => {
    using world = new CliWorld();
    expect(await world.run(['start'], env)).toBe(2);
    expect(world.stderr.join('\n')).toMatch(message);
  });

  it.each([
    [
      '{"capacity":-1}',
      /config\.json:1: "capacity": -1 is not valid: expected a whole number from 0 to 1000; correct it/,
    ],
    [
      '{"specialties":["Back End"]}',
      /config\.json:1: "specialties": "back end" is not valid: expected a name of up to 40 lower-case letters, digits and dashes/,
    ],
    ['{"executor":"command"}', /--executor command needs --command/],
    [
      '{"allowHosts":["example.org/a"]}',
      /config\.json:1: "allowHosts": "example.org\/a" is not valid: expected a host such as example\.org/,
    ],
    [
      '{"http":80800}',
      /config\.json:1: "http": "80800" is not valid: expected an address such as "127\.0\.0\.1:8080", or a port such as "8080"/,
    ],
    ['{', /config\.json:1 is not JSON/],
  ])('config.json with %s', async (text, message) => {
    using world = new CliWorld();
    mkdirSync(world.home);
    writeFileSync(join(world.home, 'config.json'), text);
    expect(await world.run(['start'])).toBe(2);
    expect(world.stderr).toHaveLength(1);
    expect(world.stderr[0]).toMatch(message);
  });

  it('a required sandbox that is not available', async () => {
    using world = new CliWorld();
    vi.stubEnv('PATH', world.folder);
    expect(await world.run(['start', '--no-mdns', '--sandbox', 'require'])).toBe(2);
    vi.unstubAllEnvs();
    expect(world.stderr).toEqual([expect.stringMatching(/no sandbox: bubblewrap is not installed: .*--sandbox auto$/)]);
  });

  it.each([
    [['--executor', 'anthropic'], /^peer: anthropic: no key: set ANTHROPIC_API_KEY; or start with --executor auto$/],
    [['--executor', 'claude-code'], /^peer: claude-code: no program at CLAUDE_CODE_PATH=\S+: install Claude Code/],
    [['--executor', 'anthropic', '--command', 'x'], /^peer: --command needs the command executor, but you ask for/],
  ])('a requested executor that cannot run: %j', async (args, message) => {
    using world = new CliWorld();
    expect(await world.run(['start', ...args], { CLAUDE_CODE_PATH: '/no/such/claude' })).toBe(2);
    expect(world.stderr).toEqual([expect.stringMatching(message)]);
  });

  it('with a stack trace only if LOG_LEVEL is debug', async () => {
    using world = new CliWorld();
    await world.run(['status', '--foo'], { LOG_LEVEL: 'debug' });
    expect(world.stderr.join('\n')).toMatch(/\n\s+at /);
  });
});

describe('help', () => {
  it.each(commands)('peer %s --help has an example and fits 80 columns', async (command) => {
    using world = new CliWorld();
    expect(await world.run([command, '--help'])).toBe(0);
    const text = world.stdout.join('\n');
    expect(text).toMatch(new RegExp(`^Usage: peer ${command}`));
    expect(text).toMatch(new RegExp(`Examples?:\\n  peer ${command}`));
    expect(text.split('\n').filter((line) => line.length > 80)).toEqual([]);
    expect(world.stderr).toEqual([]);
  });

  it('lists every command, and --version prints the version', async () => {
    using world = new CliWorld();
    expect(await world.run(['--help'])).toBe(0);
    for (const command of commands) expect(world.stdout.join('\n')).toMatch(new RegExp(`^  ${command}\\b`, 'm'));
    expect(await world.run(['--version'])).toBe(0);
    const { version } = JSON.parse(readFileSync('package.json', 'utf8')) as { version: string };
    expect(world.stdout.at(-1)).toBe(version);
  });

  it('has one line for each command, and ends with the first steps and the manual', async () => {
    using world = new CliWorld();
    await world.run(['--help']);
    const [list = '', steps = '', manual = ''] = world.stdout.join('\n').split(/^First steps.*|^The manual: /m);
    expect(list.split('\n').filter((line) => line.length > 80 || line.startsWith('   '))).toEqual([]);
    expect(steps.match(/(?<=^ {2}peer )\w+/gm)).toEqual(['doctor', 'run', 'start', 'watch']);
    expect(readFileSync(manual, 'utf8')).toMatch(/^# The issue-mesh manual/);
  });

  it.each(commands)('peer %s --help has at most ten options under one heading', async (command) => {
    using world = new CliWorld();
    await world.run([command, '--help']);
    const groups = world.stdout.join('\n').split('\n\n');
    expect(groups.filter((group) => (group.match(/^ {2}-/gm) ?? []).length > 10)).toEqual([]);
  });

  it('explains each exit code, as the documentation does', async () => {
    using world = new CliWorld();
    await world.run(['--help']);
    const [, inHelp = ''] = world.stdout.join('\n').split('Exit codes:');
    const [, inDocument = ''] = readFileSync('docs/reference/configuration.md', 'utf8').split('## Exit codes');
    for (const code of Object.values(ExitCodes)) {
      expect(inHelp).toMatch(new RegExp(`\\s${code} \\w`));
      expect(inDocument).toContain(`\n| ${code} | `);
    }
  });

  it.each([
    ['ls --help', /^Usage: peer tasks/],
    ['help ps', /^Usage: peer tasks/],
    ['list -h', /^Usage: peer tasks/],
    ['version', /^\d+\.\d+\.\d+/],
    ['-v', /^\d+\.\d+\.\d+/],
  ])('works with the names of other tools: peer %s', async (line, text) => {
    using world = new CliWorld();
    expect(await world.run(line.split(' ')), world.stderr.join('\n')).toBe(0);
    expect(world.stdout.join('\n')).toMatch(text);
  });

  it('goes to stderr with exit code 2 if no command is given', async () => {
    using world = new CliWorld();
    expect(await world.run([])).toBe(2);
    expect(world.stdout).toEqual([]);
    expect(world.stderr.join('\n')).toMatch(/^Usage: peer/);
  });
});

describe('without a running peer', () => {
  it.each([
    ...['status', 'tasks', 'task ab', 'logs ab', 'open ab', 'cancel ab', 'retry ab', 'adopt ab'],
    ...['pause', 'resume', 'status --json'],
  ])('peer %s ends with 4 and the fix', async (line) => {
    using world = new CliWorld();
    expect(await world.run(line.split(' '))).toBe(4);
    expect(world.stdout).toEqual([]);
    expect(world.stderr).toEqual([
      expect.stringMatching(/^peer: no peer is running here[^:]*: start one with `peer start`/),
    ]);
    expect(existsSync(world.home)).toBe(false);
  });

  it.each(['status', 'tasks', 'stop', 'submit --prompt x --repo a/b', 'start', 'init'])(
    'peer %s ends with 2 if PEER_HOME is a file',
    async (line) => {
      using world = new CliWorld();
      writeFileSync(world.home, '');
      expect(await world.run(line.split(' '))).toBe(2);
      expect(world.stderr).toEqual([expect.stringMatching(/^peer: \S+home is not a folder: .*PEER_HOME/)]);
    },
  );

  it('and without a mesh, `peer submit` ends with 4 at once', async () => {
    using world = new CliWorld();
    expect(await world.run(['submit', '--issue', '7', '--repo', 'acme/widgets'])).toBe(4);
    expect(world.stderr).toHaveLength(1);
    expect(world.stderr[0]).toMatch(/`peer start`.*`peer join CODE`/);
  });
});

describe('a mesh', () => {
  it('is created by `peer init`, and another PC joins it with the code from `peer invite`', async () => {
    using one = new CliWorld();
    using other = new CliWorld();
    expect(await one.run(['init', '--name', 'home', '--json'])).toBe(0);
    expect(JSON.parse(one.stdout.pop() ?? '')).toEqual({ mesh: 'home', peer: expect.stringMatching(/^12D3/) });
    expect(await one.run(['init'])).toBe(2);
    expect(await one.run(['invite', '--json'])).toBe(0);
    const { code } = JSON.parse(one.stdout.pop() ?? '') as { code: string };
    expect(await one.run(['invite', '--addresses'])).toBe(4);
    expect(await other.run(['join', code])).toBe(0);
    expect(other.stdout.pop()).toMatch(/joined the mesh home/);
    other.input = `${code}\n`;
    expect(await other.run(['join', '--json'])).toBe(0);
    expect(JSON.parse(other.stdout.pop() ?? '')).toEqual({ mesh: 'home', already: true });
    const keyOf = (world: CliWorld) => JSON.parse(readFileSync(join(world.home, 'mesh.json'), 'utf8')).key as string;
    expect(keyOf(other)).toBe(keyOf(one));
  });
});

it('a list of labels to watch is one label, with a note', async () => {
  using world = new CliWorld();
  await world.run(['watch', '--repo', 'acme/widgets', '--label', 'peer, agent']);
  expect(world.stderr[0]).toBe('note: --label takes a single label, so "peer, agent" is used as one name');
});
