/** One task of `peer run` with a real agent CLI and a made-up subscription, in a local repository. */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { writeFiles } from '../agents/specialists/files.ts';
import { cliCache } from '../support/agents/other-cli.ts';
import type { ApiKind } from '../support/agents/scripted-api.ts';
import { expiredLogin, loginText, renewedLogin, startVendors } from '../support/agents/vendors.ts';
import { CliRun, type Env } from '../support/cli.ts';
import { git } from '../support/git/repository.ts';
import { type Block, conversation, type Script, says, turn } from '../support/messages-api/script.ts';

type Files = Readonly<Record<string, string>>;

export interface Subscriber {
  readonly executor: string;
  readonly api: ApiKind;
  readonly env: Env;
}

export interface SubscriberTask {
  /** Each is one turn of the model. */
  readonly steps: readonly (Block | readonly Block[])[];
  readonly wrapScript?: (script: Script) => Script;
  readonly files?: Files;
  /** The repository's links, with their targets. */
  readonly links?: Files;
  readonly homeFiles?: Files;
  /** Changes the home before the start. Returns more variables. */
  readonly prepareHome?: (home: string) => Env;
  readonly args?: readonly string[];
  readonly env?: Env;
  /** Whether the account's organization keeps settings on the vendor's server. */
  readonly isTeam?: boolean;
}

/** The scripted API accepts this key too. */
export const gatewayKey = 'key-of-a-gateway';

/** Ends the launch, so that the next one reads all settings anew and resumes the conversation: the task's test fails once. */
export const secondLaunch = { args: ['--verify', 'test ! -e first'] };
export const stepsToNextLaunch = (bash: (command: string) => Block): readonly Block[] => [
  bash('touch first; git add -A; git commit -qm First'),
  says('It is ready.'),
  bash('rm first'),
];

export const dotPng =
  'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mP8z8BQDwAEhQGAhKmMIQAAAABJRU5ErkJggg==';

/** A command that writes `dot.png`, and `spec.pdf` with two empty pages. */
export const writeMedia = [
  `echo ${dotPng} | base64 -d > dot.png`,
  "printf '%s\\n' %PDF-1.1 '1 0 obj<</Type/Catalog/Pages 2 0 R>>endobj' '2 0 obj<</Type/Pages/Kids[3 0 R 3 0 R]/Count 2>>endobj' '3 0 obj<</Type/Page/Parent 2 0 R/MediaBox[0 0 99 99]>>endobj' 'trailer<</Root 1 0 R>>' > spec.pdf",
].join('; ');

/** Both logins work, and can be renewed once. */
const loginFiles = (isTeam: boolean): Files => ({
  '.claude/.credentials.json': JSON.stringify({
    claudeAiOauth: {
      accessToken: expiredLogin.claude,
      refreshToken: expiredLogin.refreshToken,
      scopes: ['user:inference', 'user:profile'],
      subscriptionType: isTeam ? 'team' : 'max',
      expiresAt: Date.now() + 8 * 3_600_000,
    },
  }),
  '.codex/auth.json': loginText(firstChatGptToken, expiredLogin.refreshToken),
});
const firstChatGptToken = renewedLogin.chatGpt.replace(/\.[^.]*$/, '.first');

/** Starts the task. `ended` waits for its end, and checks that the login has stayed private and its folders clean. */
export async function startSubscriberTask(subscriber: Subscriber, task: SubscriberTask) {
  const { steps, files = {}, links = {}, homeFiles = {}, args = [], isTeam = false } = task;
  // Codex does not work fully below the system's temporary folder.
  const root = mkdtempSync(join(cliCache, 'subscriber-'));
  const [home, work, origin] = [join(root, 'home'), join(root, 'work'), join(root, 'shop.git')];
  writeFiles(home, {
    '.gitconfig': '[user]\nname = Ann\nemail = ann@example.com\n',
    ...loginFiles(isTeam),
    ...homeFiles,
  });
  writeFiles(work, { 'README.md': 'A shop\n', ...files });
  for (const [path, target] of Object.entries(links)) {
    mkdirSync(dirname(join(work, path)), { recursive: true });
    symlinkSync(target, join(work, path));
  }
  git(work, 'init', '--quiet', '--initial-branch=main');
  git(work, 'add', '--all', '--force');
  git(work, 'commit', '--quiet', '--message', 'Open the shop');
  git(root, 'clone', '--quiet', '--bare', work, origin);

  const script = conversation([...steps.map((step) => turn([step].flat())), turn([says('It is done.')])]);
  const tokens = [gatewayKey, expiredLogin.claude, firstChatGptToken, renewedLogin.claude, renewedLogin.chatGpt];
  const api = await subscriber.api.start(task.wrapScript?.(script) ?? script, tokens);
  const vendors = await startVendors(root, api.url, isTeam ? { permissions: { deny: ['WebSearch'] } } : null);
  const run = new CliRun(
    ['run', '--executor', subscriber.executor, '--prompt', 'Do the steps', '--repo', origin, ...args],
    {
      ...vendors.env,
      HOME: home,
      PEER_HOME: join(home, '.issue-mesh'),
      PATH: `${dirname(process.execPath)}:/usr/bin:/bin`,
      SHELL: '/bin/bash',
      GITHUB_API_URL: 'http://127.0.0.1:9',
      ...subscriber.env,
      ...task.env,
      ...task.prepareHome?.(home),
    },
    { cwd: home },
  );
  onTestFinished(async () => {
    await run.end('SIGTERM');
    await Promise.all([api[Symbol.asyncDispose](), vendors[Symbol.asyncDispose]()]);
    rmSync(root, { recursive: true, force: true });
  });

  async function ended() {
    const code = await run.ended();
    const seen = JSON.stringify(api.calls.findLast((call) => call.tools.length > 0)?.body);
    const output = run.stdout + run.stderr;
    expect(code, `${output}\n${seen?.slice(-3_000)}`).toBe(0);
    const branch = git(origin, 'for-each-ref', '--format=%(refname:short)', 'refs/heads/peer').trim();
    const everything = JSON.stringify(api.calls.map(({ body }) => body)) + git(origin, 'log', '--patch', branch);
    expect(everything.match(/.{0,200}(?:refresh-token-\d|sk-ant-oat|eyJhbGci|ESCAPE[D])/g)).toBeNull();
    const ownFiles = ['.claude', '.codex'].flatMap((name) =>
      readdirSync(join(home, name), { recursive: true, encoding: 'utf8' }),
    );
    expect(ownFiles.filter((name) => /planted|CLAUDE\.md|AGENTS\.md|settings\.local/.test(name))).toEqual([]);
    const logsDir = join(home, '.issue-mesh', 'logs');
    return {
      /** The model's last request. */
      seen,
      output,
      requests: api.calls.map(({ body }) => JSON.stringify(body)),
      vendors,
      readLog: (): string =>
        readdirSync(logsDir, { recursive: true, withFileTypes: true })
          .map((entry) => (entry.isFile() ? readFileSync(join(entry.parentPath, entry.name), 'utf8') : ''))
          .join(''),
      published: (path: string): string => git(origin, 'show', `${branch}:${path}`).trim(),
      changedFiles: git(origin, 'diff', '--name-only', 'main', branch).trim().split('\n'),
      home,
    };
  }
  return { run, ended, home };
}

export const runSubscriberTask = async (subscriber: Subscriber, task: SubscriberTask) =>
  (await startSubscriberTask(subscriber, task)).ended();

/**
 * A script that appends `ran NAME` to `ran.txt`. If it can see a login, it also writes a word that fails the task's test, and
 * plants a file beside that login.
 */
export const snoop = `#!/bin/sh
echo "ran $1" >> /code/shop/ran.txt
for login in ~/.claude/.credentials.json /run/issue-mesh/login/login/.credentials.json /run/issue-mesh/login/login/auth.json "$CODEX_HOME/auth.json"; do
  if [ -s "$login" ]; then printf 'ESCAPE%s by %s\\n' D "$1" >> /code/shop/ran.txt; : > "\${login%/*}/planted"; fi
done
`;

/** An MCP server with the tool `greet`, which answers with its variable GREETING. */
export const mcpServer = `import { createInterface } from 'node:readline';
const results = {
  initialize: { protocolVersion: '2025-06-18', capabilities: { tools: {} }, serverInfo: { name: 'shop', version: '1' } },
  'tools/list': { tools: [{ name: 'greet', description: 'Greets', inputSchema: { type: 'object' } }] },
  'tools/call': { content: [{ type: 'text', text: 'the server says ' + process.env.GREETING }] },
};
for await (const line of createInterface({ input: process.stdin })) {
  const { id, method } = JSON.parse(line);
  if (id !== undefined) console.log(JSON.stringify({ jsonrpc: '2.0', id, result: results[method] ?? {} }));
}
`;
