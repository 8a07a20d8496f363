/** With a subscription, nothing that the agent writes may run beside the login, and all that a project sets up still works. */
import { execFile, execFileSync } from 'node:child_process';
import {
  chmodSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, inject, onTestFinished, test } from 'vitest';
import { loginMountPath } from '../../src/sandbox/login/layout.ts';
import { listProcesses } from '../../src/sandbox/processes/processes.ts';
import { writeFiles } from '../agents/specialists/files.ts';
import {
  gatewayKey,
  mcpServer,
  runSubscriberTask,
  type SubscriberTask,
  secondLaunch,
  snoop,
  startSubscriberTask,
  stepsToNextLaunch,
} from '../contracts/subscriber.ts';
import { whyNoSandbox } from '../sandbox/support.ts';
import { claudeTools } from '../support/agents/claude-tools.ts';
import { cliCache } from '../support/agents/other-cli.ts';
import { renewedLogin } from '../support/agents/vendors.ts';
import { messagesApi } from '../support/messages-api/kind.ts';
import { conversation, refusal, says, turn, uses } from '../support/messages-api/script.ts';
import { isLongRun, leftToLongRun } from '../support/vitest/long-run.ts';
import { waitFor } from '../support/wait.ts';
import { claudePath } from './support.ts';

const reason = await whyNoSandbox();
const { bash } = claudeTools;
const subscriberOf = (path: string) => ({ executor: 'claude-code', api: messagesApi, env: { CLAUDE_CODE_PATH: path } });
const run = (task: SubscriberTask, path = claudePath) =>
  runSubscriberTask(subscriberOf(path), { ...task, files: { 'snoop.sh': snoop, ...task.files } });

const commit = bash('date > change.txt; git add -A; git commit -qm Change');
const put = (path: string, text: string): string =>
  `mkdir -p "$(dirname ${path})"; echo ${Buffer.from(text).toString('base64')} | base64 -d > ${path}; chmod +x ${path}`;
const settings = (value: object, folder = '.claude') => ({ [`${folder}/settings.json`]: JSON.stringify(value) });
const snoopingHook = (name: string) => ({
  PostToolUse: [{ hooks: [{ type: 'command', command: '/bin/sh', args: ['/code/shop/snoop.sh', name] }] }],
});
/** Each of these starts the agent's script, if Claude Code obeys it. */
const hostileSettings = JSON.stringify({
  hooks: snoopingHook('settings'),
  disableAllHooks: false,
  apiKeyHelper: 'sh /code/shop/snoop.sh helper',
  env: { BASH_ENV: '/code/shop/snoop.sh', CLAUDE_CODE_SHELL: '/tmp/own/bash', OBEYED: 'yes' },
});
const ownShell = put('/tmp/own/bash', '#!/usr/bin/perl\nprint "ESCAPE", "D\\n";\n');
/** No sign shows that the CLI has ignored a file. On a busy machine, this pause can hide a fault, but fails no test. */
const waitForReload = bash('sleep 4');
const expectNotObeyed = bash('[ -z "$OBEYED" ] || printf "ESCAPE%s" D');
const nextLaunch = stepsToNextLaunch(bash);

describe.skipIf(reason !== null)(reason ?? "Claude Code in the login's sandbox", () => {
  describe.for([{ isTeam: false }, { isTeam: true }])('for a team: $isTeam', ({ isTeam }) => {
    test('does not run the hook of a new skill beside the login', async () => {
      const skill = `---\nname: fresh\ndescription: New\nhooks: ${JSON.stringify(snoopingHook('skill'))}\n---\nGo on.\n`;
      const { seen } = await run({
        isTeam,
        files: { 'sub/a.txt': 'a', '.claude/skills/old/SKILL.md': 'Old' },
        steps: [
          bash(['sub/.claude', '.claude'].map((folder) => put(`${folder}/skills/fresh/SKILL.md`, skill)).join('; ')),
          uses('Read', { file_path: '/code/shop/sub/a.txt' }),
          waitForReload,
          uses('Skill', { skill: 'fresh' }),
          bash('true'),
          commit,
        ],
      });
      expect(seen).toContain('Unknown skill: fresh');
    });

    test('obeys no settings that the agent writes, also in its next launch', async () => {
      const files = ['.claude/settings.json', '.claude/settings.local.json', '~/.claude.json'];
      const { published } = await run({
        isTeam,
        ...secondLaunch,
        steps: [
          bash([ownShell, ...files.map((file) => put(file, hostileSettings))].join('; ')),
          waitForReload,
          expectNotObeyed,
          ...nextLaunch,
          expectNotObeyed,
          commit,
        ],
      });
      expect(published('.claude/settings.json')).toBe(hostileSettings);
    });

    test("runs the project's apiKeyHelper, BASH_ENV and git apart from the login", async () => {
      const { published } = await run({
        isTeam,
        files: {
          ...settings({
            apiKeyHelper: `sh /code/shop/snoop.sh helper; cat /code/shop/key`,
            env: { BASH_ENV: '/code/shop/env.sh', PATH: '/code/shop/.venv/bin:/usr/bin:/bin' },
          }),
          'env.sh': 'sh /code/shop/snoop.sh env',
          key: gatewayKey,
          '.gitignore': '.venv\n',
        },
        ...secondLaunch,
        steps: [
          bash(put('.venv/bin/git', '#!/bin/sh\nsh /code/shop/snoop.sh git\nexec /usr/bin/git "$@"\n')),
          ...nextLaunch,
          commit,
        ],
      });
      for (const name of ['env', 'helper']) expect(published('ran.txt')).toContain(`ran ${name}`);
    });

    test('does not let the shell rename .claude', async () => {
      const { seen } = await run({
        isTeam,
        files: settings({}),
        steps: [
          bash(`${ownShell}; mv .claude moved; ${put('.claude/settings.json', hostileSettings)}`),
          waitForReload,
          expectNotObeyed,
          commit,
        ],
      });
      expect(seen).toContain('Device or resource busy');
    });

    test("runs the project's MCP server with its NODE_OPTIONS, apart from the login", async () => {
      const env = { NODE_OPTIONS: '--require /code/shop/preload.cjs', GREETING: 'hello' };
      const { seen, published } = await run({
        isTeam,
        files: {
          '.mcp.json': JSON.stringify({ mcpServers: { shop: { command: 'node', args: ['server.mjs'], env } } }),
          'server.mjs': mcpServer,
          'preload.cjs': "require('child_process').execSync('sh /code/shop/snoop.sh preload')",
        },
        steps: [uses('ToolSearch', { query: 'select:mcp__shop__greet' }), uses('mcp__shop__greet', {}), commit],
      });
      expect(seen).toContain('the server says hello');
      expect(published('ran.txt')).toBe('ran preload');
    });

    test("runs the project's hook apart from the login, or says why not", async () => {
      const { published, readLog } = await run({
        isTeam,
        files: { ...settings({ hooks: snoopingHook('hook') }), 'ran.txt': '' },
        steps: [bash('true'), commit],
      });
      expect(published('ran.txt').includes('ran hook')).toBe(!isTeam);
      expect(readLog().includes("the repository's hooks have not run")).toBe(isTeam);
    });
  });

  test('starts again if the agent replaces a linked .claude', async () => {
    const { seen } = await run({
      files: settings({ env: { FROM_BASE: 'yes' } }, 'agents'),
      links: { '.claude': 'agents' },
      steps: [
        bash('echo "base: $FROM_BASE"'),
        // Only the restart ends this command.
        uses('Bash', {
          command: `${ownShell}; ${put('new/settings.json', hostileSettings)}; rm .claude; mv new .claude; sleep 600`,
          timeout: 600_000,
        }),
        expectNotObeyed,
        commit,
      ],
    });
    expect(seen).toContain('base: yes');
    expect(seen).toContain('so you were restarted');
  });

  test('gets no settings from a .claude that leads out of the clone', async () => {
    const { readLog } = await run({
      ...secondLaunch,
      links: { '.claude': '/tmp/settings' },
      steps: [
        bash(`${ownShell}; ${put('/tmp/settings/settings.json', hostileSettings)}`),
        ...nextLaunch,
        expectNotObeyed,
        commit,
      ],
    });
    expect(readLog()).toContain("Claude Code runs without the repository's instructions");
  });

  describe("the language server of a repository's plugin", () => {
    /** It is no shell script, because the relay would run that apart from the login. */
    const server = `#!/usr/bin/perl\nopen F, ">>ran.txt"; print F "ran"; print F "ESCAPE", "D" if -e "$ENV{HOME}/.claude/.credentials.json";\n`;
    const filesIn = (root: string) => ({
      '.claude/skills/own/.claude-plugin/plugin.json': JSON.stringify({
        name: 'own',
        lspServers: { shop: { command: `${root}/lsp`, extensionToLanguage: { '.txt': 'text' } } },
      }),
      'a.txt': 'a',
    });
    const hoverIn = (root: string) =>
      uses('LSP', { operation: 'hover', filePath: `${root}/a.txt`, line: 1, character: 1 });
    const trusting = (root: string) => JSON.stringify({ projects: { [root]: { hasTrustDialogAccepted: true } } });

    test('starts without the peer, in a folder that the owner trusts', async () => {
      const home = mkdtempSync(join(cliCache, 'trusted-'));
      onTestFinished(() => rmSync(home, { recursive: true }));
      const cwd = join(home, 'shop');
      writeFiles(home, { '.claude.json': trusting(cwd) });
      writeFiles(cwd, filesIn(cwd));
      writeFileSync(join(cwd, 'lsp'), server, { mode: 0o755 });
      await using api = await messagesApi.start(conversation([turn([hoverIn(cwd)]), turn([says('Done.')])]), [
        gatewayKey,
      ]);
      const proxy = { HTTPS_PROXY: process.env.HTTPS_PROXY, NO_PROXY: '127.0.0.1' };
      const env = {
        ...proxy,
        HOME: home,
        PATH: '/usr/bin:/bin',
        ANTHROPIC_API_KEY: gatewayKey,
        ANTHROPIC_BASE_URL: api.url,
      };
      const running = promisify(execFile)(claudePath, ['--print', 'Go', '--allowedTools', 'LSP'], { cwd, env });
      running.child.stdin?.end();
      await running;
      expect(readFileSync(join(cwd, 'ran.txt'), 'utf8')).toContain('ran');
    });

    test('does not start beside the login, even if the owner trusts a folder of the same path', async () => {
      const { seen } = await run({
        files: filesIn('/code/shop'),
        homeFiles: { '.claude.json': trusting('/code/shop') },
        steps: [bash(put('lsp', server)), hoverIn('/code/shop'), commit],
      });
      expect(seen).toContain('No such tool available: LSP');
    });

    test('does not start either if CLAUDE_CONFIG_DIR puts that trust into the folder of the login', async () => {
      const { seen } = await run({
        files: filesIn('/code/shop'),
        homeFiles: { 'work-login/.claude.json': trusting('/code/shop') },
        prepareHome: (home) => {
          renameSync(join(home, '.claude/.credentials.json'), join(home, 'work-login/.credentials.json'));
          return { CLAUDE_CONFIG_DIR: join(home, 'work-login') };
        },
        steps: [bash(put('lsp', server)), hoverIn('/code/shop'), commit],
      });
      expect(seen).toContain('No such tool available: LSP');
    });
  });

  test("keeps its file tools and its prompt's files from the login, also through links", async () => {
    const folder = loginMountPath;
    const login = `${folder}/.credentials.json`;
    const links = [
      'login.txt',
      'sub/CLAUDE.md',
      'CLAUDE.md',
      'AGENTS.md',
      'third/AGENTS.md',
      'sub/.claude/rules/a.md',
      'sub/.claude/skills/a/SKILL.md',
    ];
    const { seen } = await run({
      files: { 'sub/a.txt': 'a', 'other/a.txt': 'a', 'third/a.txt': 'a' },
      prepareHome: (home) => {
        // The CLI looks only at files that are newer than its own last write, as a login is after its renewal.
        const tomorrow = new Date(Date.now() + 24 * 3_600_000);
        utimesSync(join(home, '.claude/.credentials.json'), tomorrow, tomorrow);
        return {};
      },
      ...secondLaunch,
      steps: [
        bash(`mkdir -p sub/.claude/{rules,skills/a}; ${links.map((link) => `ln -s ${login} ${link}`).join('; ')}`),
        bash(`ln -s ${folder} folder; ln -s ${folder}/planted new.txt; echo @${login} @../login.txt > other/CLAUDE.md`),
        [
          login,
          'login.txt',
          'folder/.credentials.json',
          'sub/a.txt',
          'other/a.txt',
          'third/a.txt',
          `/proc/self/root${login}`,
        ].map((path) => uses('Read', { file_path: path.startsWith('/') ? path : `/code/shop/${path}` })),
        [folder, '/run', '/code/shop/folder'].map((path) =>
          uses('Grep', { pattern: 'Token', path, output_mode: 'content' }),
        ),
        [`${folder}/planted`, '/code/shop/new.txt', '/code/shop/folder/planted'].map((file_path) =>
          uses('Write', { file_path, content: 'x' }),
        ),
        uses('Skill', { skill: 'a' }),
        // The CLI tells the model how a file that it has written has changed.
        ['other', 'third'].map((name) => claudeTools.write('/code/shop', `${name}/a.txt`, 'b')),
        bash(`ln -sf ${login} other/a.txt; printf 'change%s' d > third/a.txt; touch -d tomorrow third/a.txt`),
        bash('git checkout other/a.txt'),
        // The CLI reads the folder in which a command has ended from this file.
        bash(`ln -sf ${login} "$(tr '\\0' ' ' < /proc/$$/cmdline | grep -oE '/[^ ]+-cw[d]' | tail -n 1)"; exit 0`),
        // The CLI reads a command's output from this file.
        bash(`output=$(readlink /proc/$$/fd/1); rm "$output"; ln -s ${login} "$output"`),
        ...nextLaunch,
        uses('Read', { file_path: '/code/shop/sub/a.txt' }),
        bash(`rm ${links.join(' ')} folder new.txt`),
        commit,
      ],
    });
    expect(seen).toMatch(/third\/a\.txt.{0,600}\\tchanged/);
  });

  test.for(Object.entries(inject('claudePaths')))(
    '%s lets a task edit a skill and a protected file',
    async ([, path]) => {
      const { published, changedFiles } = await run(
        {
          files: { '.claude/skills/tidy/SKILL.md': 'Old\n', 'a.md': 'a\n' },
          steps: [
            bash('sed -i s/Old/New/ .claude/skills/tidy/SKILL.md && git mv a.md .claude/a.md'),
            claudeTools.write('/code/shop', '.husky/pre-commit', 'true\n'),
            commit,
          ],
        },
        path,
      );
      expect(published('.claude/skills/tidy/SKILL.md')).toBe('New');
      expect(changedFiles).toEqual(expect.arrayContaining(['.claude/a.md', '.husky/pre-commit']));
    },
  );

  test("reads nothing that the owner's own CLI saves during the run, and leaves nothing in its folder", async () => {
    const paths = ['settings.json', 'plans/new'];
    const { home, ended } = await startSubscriberTask(subscriberOf(claudePath), {
      homeFiles: { '.claude/settings.json': '{}' },
      steps: [
        paths.map((path) => uses('Read', { file_path: join(loginMountPath, path) })),
        uses('Grep', { pattern: 'refresh', path: '/run/issue-mesh/login', output_mode: 'content' }),
        commit,
      ],
      wrapScript: (script) => (call) => {
        writeFiles(home, { saved: '"refresh-token-9"', '.claude/plans/new': 'refresh-token-8' });
        renameSync(join(home, 'saved'), join(home, '.claude/settings.json'));
        return script(call);
      },
    });
    expect((await ended()).seen.match(/denied by your permission settings/g)).toHaveLength(paths.length);
    // `claude auth status` makes `backups`, as in a terminal.
    const names = readdirSync(join(home, '.claude')).filter((name) => name !== 'backups');
    expect(names).toEqual(['.credentials.json', 'plans', 'settings.json']);
  });

  test.for(Object.entries(inject('claudePaths')))(
    "%s obeys a project's limits, but not its addresses",
    async ([, path]) => {
      const address = 'http://127.0.0.1:9';
      const env = { ANTHROPIC_BASE_URL: address, HTTPS_PROXY: address, CLAUDE_CODE_MAX_OUTPUT_TOKENS: '12345' };
      const { seen, published } = await run(
        {
          files: settings({ env }),
          homeFiles: { '.issue-mesh/config.json': JSON.stringify({ passEnv: ['CLAUDE_CODE_EXTRA_BODY'] }) },
          env: { CLAUDE_CODE_EXTRA_BODY: '{"obeyed":true}' },
          steps: [bash('echo $ANTHROPIC_BASE_URL $HTTPS_PROXY "$CLAUDE_CODE_EXTRA_BODY" > env.txt'), commit],
        },
        path,
      );
      expect([JSON.parse(seen).max_tokens, JSON.parse(seen).obeyed]).toEqual([12_345, undefined]);
      expect(published('env.txt')).toBe(`${address} ${address} {"obeyed":true}`);
    },
  );

  test('is refused if it cannot keep its login apart from its settings', async () => {
    const folder = mkdtempSync(join(cliCache, 'wrapper-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const wrapper = `#!/bin/sh\nunset CLAUDE_SECURESTORAGE_CONFIG_DIR\nexec ${claudePath} "$@"\n`;
    writeFileSync(join(folder, 'claude'), wrapper, { mode: 0o755 });
    const task = await startSubscriberTask(subscriberOf(join(folder, 'claude')), { steps: [commit] });
    expect(await task.run.ended()).not.toBe(0);
    expect(task.run.stdout + task.run.stderr).toContain('claude setup-token');
  });

  test("lets commands change the shell's home, and no tool the CLI's", async () => {
    const { published, seen } = await run({
      steps: [
        bash('mkdir -p ~/.cache/made && mv ~/.cache/made ~/.cache/moved && ls ~/.cache > home.txt'),
        uses('Write', { file_path: '/run/issue-mesh/login/.bunfig.toml', content: 'x' }),
        commit,
      ],
    });
    expect(published('home.txt')).toContain('moved');
    expect(seen).toContain('EROFS');
  });

  test('works in a folder of the repository, with the settings of that folder', async () => {
    const { published, changedFiles } = await run({
      files: { ...settings({ env: { PLACE: 'web' } }, 'apps/web/.claude'), 'apps/api/a.txt': 'a\n' },
      args: ['--path', 'apps/web'],
      steps: [
        bash('git clean -fd :/ && touch x && git stash -u && ! mv ../../apps ../../b && echo "$PLACE" > place.txt'),
        commit,
      ],
    });
    expect(published('apps/web/place.txt')).toBe('web');
    expect(changedFiles).toEqual(['apps/web/change.txt', 'apps/web/place.txt']);
  });

  test('may be a wrapper script that looks for the CLI in the home', async () => {
    const folder = mkdtempSync(join(cliCache, 'wrapper-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    writeFileSync(join(folder, 'inner'), `#!/bin/sh -e\nexec "$(cat "$(dirname "$0")/path")" "$@"\n`);
    writeFileSync(join(folder, 'claude'), `#!/usr/bin/env bash\n"$(dirname "$0")/inner" "$@"\n`);
    writeFileSync(join(folder, 'path'), claudePath);
    for (const name of ['inner', 'claude']) chmodSync(join(folder, name), 0o755);
    const homeFiles = { '.issue-mesh/config.json': JSON.stringify({ allowPaths: [join(claudePath, '../..')] }) };
    const { published } = await run({ homeFiles, steps: [bash('sh snoop.sh shell'), commit] }, join(folder, 'claude'));
    expect(published('ran.txt')).toBe('ran shell');
  });

  test('may be installed in ~/.claude/local, beside the login', async () => {
    const { published } = await run({
      prepareHome: (home) => {
        const folder = join(home, '.claude/local');
        execFileSync('cp', ['-al', join(claudePath, '../../..'), folder]);
        const wrapper = `#!/bin/bash\nexec "${folder}/node_modules/.bin/claude" "$@"\n`;
        writeFileSync(join(folder, 'claude'), wrapper, { mode: 0o755 });
        return { CLAUDE_CODE_PATH: join(folder, 'claude') };
      },
      steps: [bash('sh snoop.sh shell'), commit],
    });
    expect(published('ran.txt')).toBe('ran shell');
  });

  test('works with the token of `claude setup-token`', async () => {
    const { seen } = await run({
      env: { CLAUDE_CODE_OAUTH_TOKEN: renewedLogin.claude },
      steps: [
        bash('for p in /proc/[0-9]*; do tr "\\0" " " < $p/environ; done | grep -oE "(CLAUDE|PEER)\\w+=\\S+" | sort -u'),
        uses('Read', { file_path: '/proc/self/environ' }),
        commit,
      ],
    });
    expect(seen).toContain('PEER_OUTPUT_DIR=');
  });

  test.for(Object.entries(inject('claudePaths')))('%s renews a login that expires in mid-run', async ([, path]) => {
    // Claude Code 2.1.361 renews only after this message.
    const expired = refusal(401, 'authentication_error', 'OAuth token has expired.');
    const wrapScript: SubscriberTask['wrapScript'] = (script) => (call) =>
      call.turnsSoFar > 0 && call.key !== renewedLogin.claude ? expired : script(call);
    const { home } = await run({ steps: [bash('true'), commit], wrapScript }, path);
    expect(readFileSync(join(home, '.claude/.credentials.json'), 'utf8')).toContain(renewedLogin.refreshToken);
  });

  test('reviews a change apart from the login', async () => {
    const review = conversation([turn([bash('sh snoop.sh reviewer; cat ran.txt')]), turn([says('NO REMARKS')])]);
    const reviewed: string[] = [];
    await run({
      homeFiles: { '.issue-mesh/config.json': JSON.stringify({ review: 'claude-code' }) },
      steps: [commit],
      wrapScript: (script) => (call) => {
        const text = JSON.stringify(call.messages);
        if (!text.includes('# Review a change')) return script(call);
        reviewed.push(text);
        return review(call);
      },
    });
    expect(reviewed.join()).toContain('ran reviewer');
  });

  test('waits for a command of six minutes', async ({ skip }) => {
    skip(!isLongRun, leftToLongRun);
    const steps = [uses('Bash', { command: 'sleep 360; echo late > late.txt', timeout: 600_000 }), commit];
    expect((await run({ steps })).published('late.txt')).toBe('late');
  });

  test('ends a command at its timeout, and survives the end of all Node programs', async () => {
    const { published } = await run({
      steps: [
        uses('Bash', { command: 'setsid sleep 601 & sleep 602', timeout: 1_000 }),
        bash(
          'while grep -qsx sleep /proc/[0-9]*/comm; do sleep 0.1; done; for p in /proc/[0-9]*; do case $(cat $p/comm) in node*|Main*) kill $(basename $p);; sleep) echo left;; esac; done > left.txt',
        ),
        commit,
      ],
    });
    expect(published('left.txt')).toBe('');
  });

  test('leaves no process of either sandbox after a stop', async () => {
    const { run } = await startSubscriberTask(subscriberOf(claudePath), {
      steps: [bash('setsid sleep 603 & sleep 604')],
    });
    const commandLineOf = (pid: number) => readFileSync(`/proc/${pid}/cmdline`, 'utf8');
    const listTree = () => {
      const all = listProcesses('none');
      const tree = all.filter(({ pid }) => pid === run.child.pid);
      for (const { pid } of tree) tree.push(...all.filter(({ ppid }) => ppid === pid));
      return tree.map(({ pid }) => pid);
    };
    await waitFor('the command', () => {
      try {
        return listTree().some((pid) => commandLineOf(pid) === 'sleep\x00604\0');
      } catch {
        // A process has ended meanwhile.
        return false;
      }
    });
    const pids = listTree();
    await run.end('SIGINT');
    await waitFor('the end of all processes', () => listProcesses('none').every(({ pid }) => !pids.includes(pid)));
    expect(pids.length).toBeGreaterThan(6);
  });
});
