/**
 * Records what the real CLI writes: `node test/claude-code/record.ts /path/to/claude [SCENE…]`. The transcripts are what the ordinary
 * tests judge, so a change in them is read before it is kept.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildClaudeArgs, buildClaudeEnv, formatUserMessage } from '../../src/agents/executors/claude-code/command.ts';
import { claudeTools } from '../support/agents/claude-tools.ts';
import {
  badKey,
  conversation,
  creditsRequired,
  cutStream,
  first,
  noCredit,
  overloaded,
  rateLimited,
  type Script,
  says,
  throttled,
  turn,
  usageLimit,
  uses,
} from '../support/messages-api/script.ts';
import { MessagesApi } from '../support/messages-api/server.ts';

interface Scene {
  readonly script: (cwd: string) => Script;
  readonly isPlan?: boolean;
  readonly tools?: readonly string[];
  readonly turns?: number;
  readonly costUsd?: number;
  readonly resume?: boolean;
  readonly model?: string;
  /** Whether the CLI's calls end at a proxy that answers 502, as the sandbox's does without a network. */
  readonly hasDeadProxy?: boolean;
}

const { bash, write } = claudeTools;
const done = turn([says('All done.\nTwo files were written.')], { usage: { input: 1_200, output: 50 } });
const again: Script = () => turn([says('Again.'), bash('echo again')], { usage: { input: 100_000, output: 100 } });
const always =
  (reply: ReturnType<typeof badKey>): Script =>
  () =>
    reply;

const scenes: Readonly<Record<string, Scene>> = {
  finished: {
    script: (cwd) =>
      conversation([
        turn([says('I shall write it.'), write(cwd, 'b.txt', 'b\n')], {
          usage: { input: 1_000, output: 100, cacheWrite: 300, cacheRead: 200 },
        }),
        turn([bash('cat b.txt')]),
        done,
      ]),
  },
  subagent: {
    script: () => {
      const ask = uses('Task', {
        description: 'Look around',
        prompt: 'Look around.',
        subagent_type: 'general-purpose',
      });
      const turns = [turn([ask]), turn([says('I have looked.')]), done];
      return () => turns.shift() ?? done;
    },
  },
  denied: { tools: ['Read', 'Bash(ls *)'], script: () => conversation([turn([bash('make forbidden.txt')]), done]) },
  'no-such-tool': { tools: ['Read'], script: () => conversation([turn([bash('touch forbidden.txt')]), done]) },
  'bad-key': { script: () => always(badKey()) },
  'no-credit': { script: () => always(noCredit()) },
  'rate-limited': { script: () => always(rateLimited(3_600)) },
  'plan-limit': { isPlan: true, script: () => always(usageLimit(1_800_000_000)) },
  'credits-required': { isPlan: true, model: 'fable', script: () => always(creditsRequired(1_800_000_000)) },
  'credits-required-in-window': {
    isPlan: true,
    model: 'fable',
    script: () =>
      always(
        creditsRequired(1_800_000_000, {
          'anthropic-ratelimit-unified-status': 'rejected',
          'anthropic-ratelimit-unified-representative-claim': 'seven_day_overage_included',
        }),
      ),
  },
  throttled: { isPlan: true, script: () => always(throttled()) },
  'dead-proxy': { isPlan: true, hasDeadProxy: true, script: () => conversation([done]) },
  overloaded: { script: () => always(overloaded()) },
  'cut-once': { script: () => first([cutStream()], conversation([done])) },
  'max-turns': { turns: 2, script: () => again },
  budget: { costUsd: 0.015, script: () => again },
  'no-conversation': { resume: true, script: () => conversation([done]) },
};

const recorded = fileURLToPath(new URL('../fixtures/claude-code/', import.meta.url));
const [claude, ...wanted] = process.argv.slice(2);
if (claude === undefined) throw new Error('which claude? node test/claude-code/record.ts /path/to/claude');
mkdirSync(recorded, { recursive: true });
for (const [name, scene] of Object.entries(scenes)) {
  if (wanted.length > 0 && !wanted.includes(name)) continue;
  const { lines, code } = await play(claude, scene);
  writeFileSync(join(recorded, `${name}.jsonl`), `${lines.join('\n')}\n`);
  process.stdout.write(`${name}: ${lines.length} lines, exit code ${code}\n`);
}

async function play(file: string, scene: Scene) {
  const root = mkdtempSync(join(tmpdir(), 'record-'));
  const [cwd, configDir, tmp] = ['clone', 'config', 'tmp'].map((one) => join(root, one)) as [string, string, string];
  for (const folder of [cwd, configDir, tmp]) mkdirSync(folder);
  const api = await new MessagesApi(scene.script(cwd)).start();
  const start = { id: '11111111-2222-4333-8444-555555555555', isResumed: scene.resume ?? false, text: '' };
  const args = buildClaudeArgs(start, {
    supports: () => true,
    model: scene.model ?? 'haiku',
    tools: scene.tools ?? null,
    disallowedTools: [],
    systemPromptFile: null,
    maxTurns: scene.turns ?? 20,
    maxCostUsd: scene.costUsd ?? null,
    settings: {},
    extraOptions: [],
  });
  const login = scene.isPlan === true ? 'CLAUDE_CODE_OAUTH_TOKEN' : 'ANTHROPIC_API_KEY';
  const access = { env: { CLAUDE_CONFIG_DIR: configDir, ANTHROPIC_BASE_URL: api.url, [login]: 'a key' } };
  const env = buildClaudeEnv({ tmp, access, retries: 1, limits: { idleMs: 60_000 } });
  await using proxy = createServer().on('connect', (_, socket) =>
    socket.on('error', () => {}).end('HTTP/1.1 502 Bad Gateway\r\n\r\n'),
  );
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const { port } = proxy.address() as AddressInfo;
  const proxyEnv = scene.hasDeadProxy && {
    HTTPS_PROXY: `http://127.0.0.1:${port}`,
    NO_PROXY: '',
    no_proxy: '',
    https_proxy: `http://127.0.0.1:${port}`,
    ANTHROPIC_BASE_URL: 'https://api.invalid',
  };
  const child = spawn(file, args, {
    cwd,
    env: { ...env, ...proxyEnv, HOME: root },
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  child.stdin.end(formatUserMessage(start.id, 'Please add b.txt.'));
  const chunks: Buffer[] = [];
  child.stdout.on('data', (chunk: Buffer) => chunks.push(chunk));
  const code = await new Promise((resolve) => child.once('close', resolve));
  await api.close();
  rmSync(root, { recursive: true, force: true });
  const text = Buffer.concat(chunks).toString('utf8').replaceAll(cwd, '/clone').replaceAll(root, '/root-of-it');
  return { lines: text.trim().split('\n').map(shorter), code };
}

/** What differs from run to run, and lists that nobody reads. */
function shorter(line: string): string {
  const bulk =
    /^(?:uuid|timestamp|request_id|session_id|slash_commands|terminal_slash_commands|agents|skills|plugins|capabilities|subagent_stats|.*_ms|tool_result_meta|memory_paths|messaging_socket_path|api_message_id|begun_message_ids|.*_text|prompt)$/;
  return JSON.stringify(JSON.parse(line, (name, value) => (bulk.test(name) ? undefined : value)));
}
