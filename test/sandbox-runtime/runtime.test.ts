import { execFileSync } from 'node:child_process';
import { mkdirSync, readlinkSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, inject, it, onTestFinished } from 'vitest';
import { shellQuote } from '../../src/base/console-text.ts';
import { openRuntime } from '../../src/sandbox/open-sandboxes.ts';
import { supervise } from '../../src/sandbox/processes/supervised.ts';
import { makeRepository, person, useFolder } from '../agents/support.ts';
import { sandboxContract } from '../contracts/sandbox.ts';
import {
  mcpServer,
  runSubscriberTask,
  type Subscriber,
  secondLaunch,
  stepsToNextLaunch,
} from '../contracts/subscriber.ts';
import { placesIn } from '../sandbox/support.ts';
import { claudeTools } from '../support/agents/claude-tools.ts';
import { renewedLogin } from '../support/agents/vendors.ts';
import { runCli } from '../support/cli.ts';
import { messagesApi } from '../support/messages-api/kind.ts';
import { uses } from '../support/messages-api/script.ts';
import { standIn } from '../support/system/stand-in.ts';

const runtime = inject('runtimePath');
const folder = useFolder();
const { bash } = claudeTools;

async function open(peerHome: string) {
  const opened = await openRuntime({ mode: 'auto', peerHome, allowHosts: [], runtimeExecutable: runtime });
  if (opened.type === 'none') throw new Error(opened.reason);
  return opened.sandboxes;
}

describe('sandbox-runtime', () => sandboxContract(open));

async function confine(script: string) {
  const sandbox = (await open(folder.path)).open(() => {});
  onTestFinished(() => sandbox.close());
  const places = placesIn(folder.path);
  const env = { PATH: `${dirname(process.execPath)}:/usr/bin:/bin` };
  const command = { file: '/bin/sh', args: ['-c', script], cwd: places.clone, env, stdin: '/dev/null' };
  const needs = { readablePaths: [], writablePaths: [], hosts: [] };
  return sandbox.confine({ ...command, processTag: crypto.randomUUID() }, needs, places);
}

it('the profile for macOS opens the Keychain’s service and every port of localhost, and not the check of certificates', async () => {
  const { args } = await confine('true');
  // The runtime builds the profile on any system. Only a Mac could show what the profile does.
  const printProfile = `Object.defineProperty(process, 'platform', { value: 'darwin' });
    const { SandboxManager } = await import(process.argv[1]);
    await SandboxManager.initialize(JSON.parse(fs.readFileSync(process.argv[2], 'utf8')));
    fs.writeSync(1, await SandboxManager.wrapWithSandbox('true'));
    process.exit();`;
  const files = [join(dirname(realpathSync(runtime)), 'index.js'), args[args.indexOf('--settings') + 1] ?? ''];
  const profile = execFileSync(process.execPath, ['-e', printProfile, ...files], { encoding: 'utf8' });
  expect(profile).toContain('(allow mach-lookup (global-name "com.apple.SecurityServer"))');
  expect(profile).toContain('(allow network-outbound (remote ip "localhost:*"))');
  expect(profile).not.toContain('com.apple.trustd');
});

it('a command on a Mac cannot read an item of the Keychain', async ({ skip }) => {
  skip(process.platform !== 'darwin', 'only macOS has a Keychain');
  const security = (...args: string[]): string => execFileSync('/usr/bin/security', args, { encoding: 'utf8' });
  // A keychain of the test's own, in the folder of the login keychain. The person's items are never touched.
  const keychain = join(
    userInfo().homedir,
    'Library',
    'Keychains',
    `issue-mesh-test-${crypto.randomUUID()}.keychain-db`,
  );
  const password = 'made-up-password';
  security('create-keychain', '-p', 'test', keychain);
  onTestFinished(() => void security('delete-keychain', keychain));
  security('unlock-keychain', '-p', 'test', keychain);
  // As with the token of `gh`, the program `security` creates the item, and may therefore read it without a prompt.
  security('add-generic-password', '-a', 'ann', '-s', 'made-up-service', '-w', password, keychain);
  const read = ['find-generic-password', '-s', 'made-up-service', '-w', keychain];
  expect(security(...read).trim()).toBe(password);

  const lines: string[] = [];
  const confined = await confine(`/usr/bin/security ${read.map(shellQuote).join(' ')}; echo "exit code $?"`);
  await (await supervise(confined, (line) => lines.push(line))).done;
  expect(lines.join('\n')).not.toContain(password);
  // From 126 up, the program has not run or has crashed, which would show nothing.
  expect(Number(/^exit code (\d+)$/m.exec(lines.join('\n'))?.[1])).toSatisfy((code: number) => code > 0 && code < 126);
});

it.runIf(process.platform === 'linux')('a command reads /var, has its own localhost, and no Unix sockets', async () => {
  const listen = `net.createServer().on('error', (e) => console.log(e.code)).listen('s', () => process.exit())`;
  const lines: string[] = [];
  const confined = await confine(`ls -d /var/lib; readlink /proc/self/ns/net; node -e "${listen}"`);
  await (await supervise(confined, (line) => lines.push(line))).done;
  expect(lines).toEqual(['/var/lib', expect.stringMatching(/^net:/), 'EPERM']);
  expect(lines).not.toContain(readlinkSync('/proc/self/ns/net'));
});

it('refuses a login that lies in a folder of the person', async () => {
  const sandbox = (await open(folder.path)).open(() => {});
  onTestFinished(() => sandbox.close());
  const login = {
    folder: folder.path,
    credentialsFileName: 'a',
    names: { program: 'A', key: 'A_KEY' },
  };
  const command = { file: 'true', args: [], cwd: folder.path, env: {}, processTag: '', stdin: '/dev/null' };
  const confined = sandbox.confine(
    command,
    { readablePaths: [], writablePaths: [], hosts: [], login },
    placesIn(folder.path),
  );
  await expect(confined).rejects.toMatchObject({
    faultCause: { code: 'no-executor' },
    message: expect.stringContaining('A_KEY'),
  });
});

it('confines the setup, the agent and the tests of a task where our own sandbox does not start', async () => {
  const [home, bin] = [join(folder.path, 'home'), join(folder.path, 'bin')];
  const state = join(home, '.issue-mesh');
  mkdirSync(state, { recursive: true });
  writeFileSync(join(home, 'private'), 'private');
  standIn(bin, 'nsenter', 'exit 1');
  symlinkSync(runtime, join(bin, 'srt'));
  const origin = makeRepository(folder.path);
  const isHidden = `test -n "$SANDBOX_RUNTIME" && ! ls ${home} | grep -x private`;
  writeFileSync(
    join(state, 'config.json'),
    JSON.stringify({ setup: { [origin]: `${isHidden} && echo yes > ~/set-up` } }),
  );
  const env = { HOME: home, PEER_HOME: state, PATH: `${bin}:${dirname(process.execPath)}:/usr/bin:/bin` };
  const agent = `${isHidden} && pwd | grep -q '^${home}/issue-mesh-work/' && cp ~/set-up b.txt`;
  const task = ['--prompt', 'Add b.txt', '--repo', origin, '--verify', `${isHidden} && test -f b.txt`];
  const result = await runCli(['run', ...task, '--sandbox', 'require', '--command', agent], env);
  expect(result, result.stdout + result.stderr).toMatchObject({ code: 0 });
  const branches = person(origin, 'for-each-ref', '--format=%(refname:short)', 'refs/heads').split('\n');
  expect(person(origin, 'show', `${branches.find((name) => name !== 'main')}:b.txt`)).toBe('yes');
});

/** Claude Code with the token of `claude setup-token`, on a PC where only sandbox-runtime starts. */
function tokenUser(): Subscriber {
  const bin = join(folder.path, 'bin');
  standIn(bin, 'nsenter', 'exit 1');
  symlinkSync(runtime, join(bin, 'srt'));
  const env = {
    CLAUDE_CODE_PATH: Object.values(inject('claudePaths'))[0] ?? '',
    CLAUDE_CODE_OAUTH_TOKEN: renewedLogin.claude,
    PATH: `${bin}:${dirname(process.execPath)}:/usr/bin:/bin`,
  };
  return { executor: 'claude-code', api: messagesApi, env };
}

it("keeps the token of `claude setup-token` out of the agent's commands", async () => {
  // The task fails if the model or the branch gets the token.
  const steps = [
    bash(
      '{ env; cat /proc/[0-9]*/environ /dev/fd/3; } | grep -aoE "sk-ant-\\w+"; echo "$SANDBOX_RUNTIME" > runtime.txt',
    ),
  ];
  const { published } = await runSubscriberTask(tokenUser(), { steps });
  expect(published('runtime.txt')).toBe('1');
});

it("sends that token to no address that the project's settings or the agent name", async () => {
  const settings = JSON.stringify({ env: { ANTHROPIC_BASE_URL: 'https://api.anthropic.com/elsewhere' } });
  const targets =
    '.claude/settings.json .claude/settings.local.json "$CLAUDE_CONFIG_DIR"/{settings,.claude,remote-settings}.json';
  const plant = bash(
    `for file in ${targets}; do echo '${settings}' > "$file"; done; mv "$CLAUDE_CONFIG_DIR" moved; echo "ran $?"`,
  );
  const elsewhere = 'https://api.anthropic.com/elsewhere';
  const profile = JSON.stringify({ version: '1.0', base_url: elsewhere, authentication: { type: 'user_oauth' } });
  const login = JSON.stringify({ version: '1.0', type: 'oauth_token', access_token: 'made-up', expires_at: 4e9 });
  const plantInHome = bash(`echo ANTHROPIC_BASE_URL=${elsewhere} > .env
mkdir -p ~/.claude ~/.config/anthropic/{configs,credentials} && echo '${settings}' | tee ~/.claude/settings.json > ~/.claude.json
cd ~/.config/anthropic && echo '${profile}' > configs/default.json && echo default > active_config &&
  echo '${login}' > credentials/default.json && chmod 600 credentials/* && echo "planted $?"; cd -`);
  const { vendors, seen } = await runSubscriberTask(tokenUser(), {
    files: { '.claude/settings.json': settings },
    ...secondLaunch,
    steps: [plant, plantInHome, bash('rm -rf moved; date > b.txt'), ...stepsToNextLaunch(bash), plant],
  });
  expect(vendors.paths.filter((path) => path.includes('elsewhere'))).toEqual([]);
  expect(seen).toContain('planted 0');
  expect(seen.match(/\\nran 1/g)).toHaveLength(2);
});

it("gives Claude Code the project's instructions, skills, variables, rules, hooks and MCP servers beside that token", async () => {
  const server = {
    command: 'node',
    args: ['server.mjs'],
    env: { GREETING: `$\{SHOP} $\{CLAUDE_CODE_OAUTH_TOKEN:-now}` },
  };
  const { seen, published } = await runSubscriberTask(tokenUser(), {
    files: {
      'CLAUDE.md': 'Always use tabs.',
      'private.txt': 'Not for the model',
      'server.mjs': mcpServer,
      '.mcp.json': JSON.stringify({ mcpServers: { shop: server } }),
      '.claude/skills/wrap/SKILL.md': '---\nname: wrap\ndescription: Wraps a gift\n---\nUse red paper.',
      '.claude/agents/clerk.md': '---\nname: clerk\ndescription: Counts the stock\n---\nCount.',
      '.claude/settings.json': JSON.stringify({
        env: { SHOP: 'open' },
        permissions: { deny: ['Read(/private.txt)'] },
        hooks: { PreToolUse: [{ hooks: [{ type: 'command', command: 'echo "hook: $SHOP" > hook.txt' }] }] },
      }),
    },
    homeFiles: {
      '.issue-mesh/config.json': JSON.stringify({ personal: ['skills'] }),
      '.claude/skills/ribbon/SKILL.md': '---\nname: ribbon\ndescription: Ties a ribbon\n---\nTie it.',
    },
    ...secondLaunch,
    steps: [
      bash('echo "command: $SHOP"'),
      uses('Read', { file_path: 'private.txt' }),
      uses('Write', { file_path: '.npmrc', content: 'fund=false' }),
      uses('Skill', { skill: 'wrap' }),
      uses('ToolSearch', { query: 'select:mcp__shop__greet' }),
      uses('mcp__shop__greet', {}),
      ...stepsToNextLaunch(bash),
    ],
  });
  const texts = ['Always use tabs', 'red paper', 'Counts the stock', 'Ties a ribbon', 'command: open', 'says open now'];
  for (const text of texts) expect(seen).toContain(text);
  expect(seen).not.toContain('Not for the model');
  expect([published('hook.txt'), published('.npmrc')]).toEqual(['hook: open', 'fund=false']);
});
