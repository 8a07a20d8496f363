// @module-tag slow
// @module-tag promise (agents get no keys)

import { mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { assert, describe, expect, it, onTestFinished, vi } from 'vitest';
import { shellQuote } from '../../src/base/console-text.ts';
import { relayShell } from '../../src/sandbox/login/layout.ts';
import { planLoginSandbox, type SandboxContents, shareWithLogin } from '../../src/sandbox/login/login-sandbox.ts';
import { supervise } from '../../src/sandbox/processes/supervised.ts';
import type { OwnSandboxNeeds } from '../../src/sandbox/sandbox.ts';
import { writeFiles } from '../agents/specialists/files.ts';
import { alive, useFolder } from '../agents/support.ts';
import { waitFor } from '../support/wait.ts';
import { loginIn, placesIn, sandboxesFor, whyNoSandbox, writeCli } from './support.ts';

const reason = await whyNoSandbox();

/** Returns the line with which a CLI runs a command of the agent. */
const relayed = (command: string): string => `${relayShell} ${shellQuote(command)}`;

describe.skipIf(reason !== null)(reason ?? "the login's sandbox", () => {
  const folder = useFolder();
  const at = (path: string): string => join(folder.path, 'user', path);
  const places = () => placesIn(join(folder.path, 'peer'));

  /** Runs the lines as the agent's CLI. */
  async function start(script: readonly string[], changes: Partial<OwnSandboxNeeds> = {}, cliFolder = folder.path) {
    mkdirSync(at('.agent'), { recursive: true });
    const sandbox = (await sandboxesFor(join(folder.path, 'peer'))).open(() => {});
    onTestFinished(() => sandbox.close());
    const cli = writeCli(cliFolder, script.join('\n'));
    const processTag = `login.${crypto.randomUUID()}`;
    const env = {
      PATH: `${dirname(process.execPath)}:/usr/bin:/bin`,
      TOKEN: 'a token',
      LISTED: 'listed',
      OTHER: 'other',
    };
    const command = { ...cli, cwd: places().clone, env, processTag, stdin: '/dev/null' };
    const readablePaths = [cliFolder === folder.path ? cli.file : cliFolder];
    const needs = { readablePaths, writablePaths: [], hosts: [], login: loginIn(at('.agent'), changes) };
    const lines: string[] = [];
    const running = await supervise(await sandbox.confine(command, needs, places()), (line) => lines.push(line));
    return { running, lines, processTag };
  }

  async function say(script: readonly string[], changes: Partial<OwnSandboxNeeds> = {}, cliFolder?: string) {
    const { running, lines, processTag } = await start(script, changes, cliFolder);
    await running.done;
    expect(alive(processTag)).toBe(0);
    return lines;
  }

  it('lets the CLI use and renew a login that its programs cannot see', async () => {
    writeFiles(at('.agent'), {
      'login.json': 'a login\n',
      'settings.json': 'private\n',
      'history/a.json': 'private\n',
    });
    const countTokens = 'cat /proc/[0-9]*/environ | grep -ac "a toke[n]"';
    expect(
      await say([
        'cat ~/login/*.json ~/login/history/* 2>/dev/null; echo "$TOKEN"',
        'echo new > ~/login/next; mv ~/login/next ~/login/login.json',
        relayed(`cat /run/issue-mesh/login/login/* ~/.agent/* 2>/dev/null; ${countTokens}`),
      ]),
    ).toEqual(['a login', 'a token', '0']);
    expect(readFileSync(at('.agent/login.json'), 'utf8')).toBe('new\n');
  });

  it('relays the shells and git, also by their usual paths', async () => {
    const look = shellQuote('echo "[$TOKEN] $HOME"');
    const programs = ['sh -c', '/bin/sh -c', 'bash -c', '/bin/bash -c'];
    expect(await say([...programs.map((program) => `${program} ${look}`), `git -c alias.a=!${look} a`])).toEqual(
      Array(5).fill(`[] ${homedir()}`),
    );
  });

  it('passes on the folder, the arguments, the streams and the exit code', async () => {
    const script = 'pwd; printf "[%s]" "$@"; echo; wc -c; echo problem >&2; exit 3';
    expect(
      await say([
        `mkdir sub; cd sub; head -c 3000000 /dev/zero | sh -c '${script}' sh 'a b' '' '$x' 2>/tmp/errors; echo $?`,
        'cat /tmp/errors',
        `${relayed('head -c 3000000 /dev/zero')} | wc -c`,
        `${relayed('kill $$')}; echo $?`,
      ]),
    ).toEqual(['/code/widgets/sub', '[a b][][$x]', '3000000', '3', 'problem', '3000000', '143']);
  });

  it('passes on variables without obeying them', async () => {
    writeFiles(places().clone, { 'a.cjs': 'console.log("node", process.env.TOKEN)', 'a.sh': 'echo "bash [$TOKEN]"' });
    const lines = await say([
      'NODE_OPTIONS="--require ./a.cjs" sh -c "node -e 0"',
      'BASH_ENV=./a.sh bash -c :',
      `ISSUE_MESH_RELAYED_LD_LIBRARY_PATH='a\nb=c' sh -c 'echo "$LD_LIBRARY_PATH"'`,
    ]);
    expect(lines).toEqual(['node undefined', 'bash []', 'a', 'b=c']);
  });

  it('gives the CLI only the variables that it is to obey, and its programs all of them', async () => {
    const show = 'echo "[$LISTED] [$OTHER]"';
    const lines = await say([show, relayed(show)], { obeysVariable: (name) => name === 'LISTED' });
    expect(lines).toEqual(['[listed] []', '[listed] [other]']);
  });

  it("gets a mount of the agent's sandbox only if the mount is shared with it", async () => {
    const { clone, stateDir } = places();
    mkdirSync(stateDir);
    const mountAt = (path: string) => ({ type: 'read-only', path, source: clone }) as const;
    const command = { ...writeCli(clone, ''), cwd: clone, env: {}, processTag: 'none', stdin: '/dev/null' };
    const { ownSandbox, ...login } = loginIn(null);
    assert(ownSandbox);
    const plan = await planLoginSandbox({
      command,
      login: { ...login, ...ownSandbox },
      mounts: [
        ...shareWithLogin([mountAt('/new/shared')]),
        mountAt('/new/other'),
        { type: 'masked', path: '/new/hidden' },
      ],
      paths: places(),
      userHome: at(''),
      vendorProxyEnv: {},
    });
    const newPathsOf = ({ mounts }: SandboxContents) =>
      mounts.flatMap(({ path }) => /^\/new\/(.*)/.exec(path)?.[1] ?? []);
    expect([plan.agent, plan.login].map(newPathsOf)).toEqual([
      ['shared', 'other', 'hidden'],
      ['shared', 'hidden'],
    ]);
  });

  it('ends a program with its caller, but leaves what a finished one has started in the background', async () => {
    const waitUntil = (condition: string) => `until ${condition}; do sleep 0.05; done`;
    const lines = await say([
      `${relayed('sleep 600 & echo $! > kept')} | cat`,
      `${relayed('setsid sleep 600 & echo $! > ended; wait')} & ${waitUntil('[ -s ended ]')}; kill -9 $!`,
      relayed(`${waitUntil('! [ -e /proc/$(cat ended) ]')}; cat /proc/$(cat kept)/comm`),
    ]);
    expect(lines).toEqual(['sleep']);
  });

  it('ends with the sandbox of its programs', async () => {
    const lines = await say(['echo started', relayed('kill -9 $PPID'), 'sleep 600', 'echo survived']);
    expect([lines.includes('started'), lines.includes('survived')]).toEqual([true, false]);
  });

  it('leaves no process of either sandbox when it is killed', async () => {
    const { running, lines, processTag } = await start([relayed('setsid sleep 600 & echo started; wait')]);
    await waitFor('the command', () => lines.includes('started'));
    await running.kill();
    expect(alive(processTag)).toBe(0);
  });

  it('has the clone and /tmp only for a CLI with file tools', async () => {
    const script = [relayed('echo clone > a; echo tmp > /tmp/a'), 'cat a /tmp/a 2>/dev/null'];
    expect([await say(script), await say(script, { hasFileTools: false })]).toEqual([['clone', 'tmp'], []]);
  });

  it('keeps a pinned folder in its place, and still lets files move into it', async () => {
    const { clone } = places();
    writeFiles(clone, { 'pinned/a': '', b: '' });
    const move = `node -e 'fs.renameSync("b", "pinned/b")' && ! mv pinned moved 2>/dev/null && ls pinned`;
    expect(await say([relayed(move)], { pinnedFolders: [join(clone, 'pinned')] })).toEqual(['a', 'b']);
  });

  it('can add a file to /etc, and keeps the others', async () => {
    writeFiles(folder.path, { added: 'added\n' });
    const cliMounts = [
      { type: 'read-only', path: '/etc/new/a', source: join(folder.path, 'added'), isAdded: true },
    ] as const;
    const script = ['cat /etc/new/a /etc/resolv.conf /etc/shadow 2>/dev/null', relayed('ls /etc/new 2>/dev/null')];
    expect(await say(script, { cliMounts })).toEqual(['added', 'nameserver 127.0.0.1']);
  });

  describe('the folder of the login', () => {
    const readLogin = 'find -L ~/login -maxdepth 2 -name "*.json" -exec cat {} + 2>/dev/null';

    it('may have links, which lead to nothing private', async () => {
      writeFiles(at(''), {
        '.agent/login.json': 'a login\n',
        'dotfiles/a.json': 'private\n',
        'dotfiles/skills/a.json': 'private\n',
      });
      symlinkSync(at('dotfiles/a.json'), at('.agent/rules.json'));
      for (const name of ['skills', 'gone']) symlinkSync(`../dotfiles/${name}`, at(`.agent/${name}`));
      symlinkSync('loop', at('.agent/loop'));
      symlinkSync('/', at('.agent/root'));
      const throughRoot = `cat ~/login/root${at('dotfiles/a.json')} 2>/dev/null`;
      expect(await say([readLogin, throughRoot])).toEqual(['a login']);
    });

    it('may be a link', async () => {
      writeFiles(at('dotfiles/agent'), { 'login.json': 'a login\n', 'history.json': 'private\n' });
      symlinkSync('dotfiles/agent', at('.agent'));
      expect(await say([readLogin])).toEqual(['a login']);
    });

    it('may hold the CLI and its tools, which the shell can use', async () => {
      writeFiles(at('.agent'), { 'login.json': 'a login\n', 'local/a': 'a tool\n', 'other/a': 'private\n' });
      vi.stubEnv('HOME', at(''));
      onTestFinished(() => void vi.unstubAllEnvs());
      const read = 'cat ~/login/login.json ~/.agent/login.json ~/.agent/*/a 2>/dev/null';
      expect(await say([read, relayed(read)], {}, at('.agent/local'))).toEqual(['a login', 'a tool', 'a tool']);
    });

    it("may have a link into the user's home as its login, which the agent cannot move into view", async () => {
      writeFiles(at(''), { 'keys/login.json': 'a login\n', '.agent/a': '' });
      vi.stubEnv('HOME', at(''));
      onTestFinished(() => void vi.unstubAllEnvs());
      symlinkSync(at('keys/login.json'), at('.agent/login.json'));
      const look = `cat ${at('moved/login.json')} 2>/dev/null`;
      expect(await say([relayed('mv ~/keys ~/moved 2>/dev/null'), look, relayed(look), readLogin])).toEqual([
        'a login',
      ]);
    });
  });
});
