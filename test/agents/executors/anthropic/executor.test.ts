// @module-tag slow

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, describe, expect, test } from 'vitest';
import { AnthropicExecutor, findCodePaths } from '../../../../src/agents/executors/anthropic/executor.ts';
import { listProcesses } from '../../../../src/sandbox/processes/processes.ts';
import type { SandboxNeeds } from '../../../../src/sandbox/sandbox.ts';
import { killAll, useBench } from '../../../contracts/executor.ts';
import { blocksOf } from '../../../support/messages-api/call.ts';
import {
  conversation,
  first,
  promptTooLong,
  refusal,
  type Script,
  says,
  turn,
  uses,
} from '../../../support/messages-api/script.ts';
import { MessagesApi } from '../../../support/messages-api/server.ts';
import { showsNarration } from '../../../support/messages-api/thinking.ts';
import { startConnectProxy } from '../../../support/network/connect-proxy.ts';
import { inVirtualTime } from '../../../support/virtual-time.ts';
import { waitFor } from '../../../support/wait.ts';
import { writeFiles } from '../../specialists/files.ts';

const backoffMs = [100, 200, 300];

const bench = useBench();
const apiKey = 'sk-ant-quite-secret';
let api: MessagesApi;
afterEach(() => api.close());

async function executorOf(script: Script): Promise<AnthropicExecutor> {
  api = await new MessagesApi(script, [apiKey]).start();
  return new AnthropicExecutor({ apiKey, baseUrl: api.url, backoffMs, selfHostedModel: null, headers: {} });
}
const bash = (command: string) => turn([uses('bash', { command })]);
const done = turn([says('all done')]);
const read = (file_path: string) => uses('read', { file_path });
const resultsOf = (call = api.calls.at(-1)): unknown[] =>
  (call?.messages ?? []).flatMap(blocksOf).flatMap(({ type, content }) => (type === 'tool_result' ? [content] : []));

describe('the tools', () => {
  test('report the files that they have written, and the jobs that still run', async () => {
    const write = turn([uses('write', { file_path: 'b.txt', content: 'b' })]);
    const executor = await executorOf(conversation([write, bash('true & wait; sleep 600 &'), done]));
    expect(await bench.run(executor)).toMatchObject({ createdPaths: ['b.txt'], runningCommands: ['sleep 600'] });
  });

  test('of one reply run in order, also after one has failed', async () => {
    const edit = (word: string) =>
      uses('edit', { file_path: 'a.txt', old_string: word, new_string: word.toUpperCase() });
    const calls = [
      uses('bash', { command: 'echo one two three > a.txt' }),
      ...['one', 'missing', 'two', 'three'].map(edit),
      uses('bash', { command: 'cp a.txt b.txt' }),
    ];
    await bench.run(await executorOf(conversation([turn(calls), done])));
    expect(bench.read('b.txt')).toBe('ONE TWO THREE\n');
  });

  test('refuse a picture that the API would reject, and say why', async () => {
    // Each header says 1,280 × 9,000 pixels.
    const headers = {
      'page.png': '89504e470d0a1a0a0000000d494844520000050000002328',
      'page.gif': '47494638396100052823',
      'page.jpg': 'ffd8ffe000040000ffc000110823280500',
      'page.webp': '524946460000000057454250565038580a00000000000000ff0400272300',
    };
    for (const [name, hex] of Object.entries(headers)) writeFileSync(join(bench.cwd, name), hex.padEnd(80, '0'), 'hex');
    await bench.run(await executorOf(conversation([turn(Object.keys(headers).map((name) => read(name))), done])));
    expect(resultsOf()).toEqual(Array(4).fill(expect.stringContaining('1280 × 9000 pixels, and a side may have 8000')));
  });

  test('read an issue’s pictures and files, and nothing else beside the clone', async () => {
    const folder = join(bench.cwd, '../agent/attachments');
    const data = 'R0lGODlhAQABAAAAACwAAAAAAQABAAACAkQBADs=';
    writeFiles(folder, { 'file-1.log': 'It broke.', '../other.txt': 'Not attached.' });
    writeFileSync(join(folder, 'picture-1.gif'), data, 'base64');
    const calls = ['picture-1.gif', 'file-1.log', '../other.txt'].map((name) => read(join(folder, name)));
    await bench.run(await executorOf(conversation([turn(calls), done])));
    expect(resultsOf()).toEqual([
      [{ type: 'image', source: { type: 'base64', media_type: 'image/gif', data } }],
      'It broke.',
      expect.stringContaining('outside'),
    ]);
  });

  test('bring the instructions of a folder with its first file', async () => {
    writeFiles(bench.cwd, { 'AGENTS.md': 'Use tabs.', 'web/AGENTS.md': 'Use hooks.', 'web/a': 'A', 'web/b': 'B' });
    await bench.run(await executorOf(conversation([turn([read('web/a'), read('web/b')]), done])));
    expect(api.calls[0]?.system).toMatch(/Use tabs\.$/);
    expect(resultsOf()).toEqual([expect.stringMatching(/^A\n.*Use hooks\.$/s), 'B']);
  });

  test('never run if an instruction file exceeds its limit, which fails the task at once', async () => {
    writeFiles(bench.cwd, { 'AGENTS.md': 'x'.repeat(256 * 1024 + 1) });
    expect(await bench.run(await executorOf(conversation([done])))).toMatchObject({
      type: 'failed',
      reason: expect.stringMatching(/^AGENTS\.md exceeds the limit of 256 KiB/),
      isFinal: true,
    });
  });

  test('go on after a failure under `set -e`, while a server runs in the background', async () => {
    const commands = ['sleep 300 & word=before', 'set -e; echo $word; false', 'echo after'];
    await bench.run(await executorOf(conversation([...commands.map(bash), done])));
    expect(resultsOf().slice(1)).toEqual([expect.stringMatching(/^before\n\[The shell is gone/), 'after']);
  });
});

describe('narration in thinking blocks', () => {
  const narrated = conversation([turn([uses('bash', { command: 'true' })], { narration: 'Now the tests.' }), done]);

  test('is logged', async () => {
    await bench.run(await executorOf(narrated));
    expect(bench.events).toContainEqual({ type: 'output', line: 'Now the tests.' });
    expect(api.objections).toEqual([]);
  });

  test('is not asked of an older model', async () => {
    await bench.run(await executorOf(narrated), { specialist: { model: 'claude-sonnet-4-6' } });
    expect(api.calls.map(showsNarration)).toEqual([false, false]);
  });

  test('is given up if a gateway rejects it', async () => {
    const rejected = refusal(
      400,
      'invalid_request_error',
      "thinking.display: Input should be 'summarized' or 'omitted'",
    );
    const executor = await executorOf((call) => (showsNarration(call) ? rejected : narrated(call)));
    expect(await bench.run(executor)).toMatchObject({ type: 'finished' });
    expect(api.calls.map(showsNarration)).toEqual([true, false, false]);
  });
});

describe('the session', () => {
  const idIn = (lines: readonly string[]): readonly string[] =>
    lines.flatMap((line) => /^session (\S+) (begins|goes on)/.exec(line)?.slice(1, 3).join(' ') ?? []);

  test('keeps its id when it is continued', async () => {
    const executor = await executorOf(conversation([bash('touch begun.txt; sleep 300'), done]));
    const run = bench.run(executor);
    await waitFor('the command', () => bench.read('begun.txt') !== null, bench.progress);
    killAll(bench.mark);
    await run;
    await bench.run(executor, { followUp: 'Go on.' });
    await bench.run(executor, { followUp: 'The tests fail.' });
    const told = idIn(bench.progress());
    const id = told[0]?.split(' ')[0];
    expect(told).toEqual([`${id} begins`, `${id} goes on`, `${id} goes on`]);
    expect(api.objections).toEqual([]);
  });

  test('that does not exist yet begins with the prompt and the follow-up', async () => {
    const executor = await executorOf(conversation([done]));
    await bench.run(executor, { prompt: 'Add it.', followUp: 'Look at what is there.' });
    expect(api.calls.at(-1)?.messages).toEqual([{ role: 'user', content: 'Add it.\nLook at what is there.' }]);
  });

  test('that cannot be read is started anew', async () => {
    const executor = await executorOf(conversation([done]));
    await bench.run(executor);
    const [name = ''] = readdirSync(bench.sessionDir);
    writeFileSync(`${bench.sessionDir}/${name}`, '{"version":1,"messages":[');
    expect(await bench.run(executor, { followUp: 'Go on.' })).toMatchObject({ type: 'finished' });
    expect(api.calls.at(-1)?.messages).toHaveLength(1);
  });
});

describe('a conversation that is too long', () => {
  test('loses only its oldest tool results', async () => {
    const executor = await executorOf((call) => {
      if (call.turnsSoFar < 2) return bash('seq 1 2000');
      return JSON.stringify(call.messages).length > 15_000 ? promptTooLong() : done;
    });
    expect(await bench.run(executor)).toMatchObject({ type: 'finished' });
    const results = (api.calls.at(-1)?.messages ?? []).flatMap(blocksOf).filter(({ type }) => type === 'tool_result');
    expect(results.map(({ content }) => String(content).length > 1_000)).toEqual([false, true]);
    expect(api.objections).toEqual([]);
  });

  test('fails if there is nothing left to remove', async () => {
    const executor = await executorOf(() => promptTooLong());
    expect(await bench.run(executor)).toMatchObject({ type: 'failed', reason: expect.stringContaining('too long') });
    expect(api.calls).toHaveLength(1);
  });

  test('is avoided by moving the rest of a long output to a file', async () => {
    const executor = await executorOf((call) => {
      const [, file] = /saved to: (\S+)/.exec(String(resultsOf(call)[0])) ?? [];
      return [bash('seq 1 15000; echo the end'), bash(`tail -1 ${file}`)][call.turnsSoFar] ?? done;
    });
    await bench.run(executor);
    const [start, end] = resultsOf();
    expect(String(start).length).toBeLessThan(31_000);
    expect(end).toBe('the end');
  });
});

test('after a reply that hit the token limit, the model is asked for shorter steps, and its tool calls are not run', async () => {
  const half = turn([uses('bash', { command: 'touch half.txt' })], { stopReason: 'max_tokens' });
  const executor = await executorOf(conversation([half, done]));
  expect(await bench.run(executor)).toMatchObject({ type: 'finished' });
  expect(bench.read('half.txt')).toBeNull();
  expect(JSON.stringify(api.calls.at(-1)?.messages)).toContain('Go on in shorter steps');
  expect(api.objections).toEqual([]);
});

test('a call that names an unknown model is not retried', async () => {
  const executor = await executorOf(() => refusal(404, 'not_found_error', 'model: claude-nobody'));
  const outcome = await bench.run(executor, { specialist: { model: 'claude-nobody' } });
  expect(outcome).toMatchObject({ type: 'failed', reason: expect.stringContaining('claude-nobody') });
  expect(api.calls.map(({ model }) => model)).toEqual(['claude-nobody']);
});

test('without a configured budget, a run ends at its limit for billed calls', async () => {
  const executor = await executorOf(() => turn([uses('bash', { command: 'true' })], { usage: { input: 1_000_000 } }));
  const outcome = await bench.run(executor);
  expect(outcome).toEqual({ type: 'failed', reason: 'the budget of $5.00 is spent ($6.00)' });
  expect(api.calls).toHaveLength(3);
});

test.each(['1e308', '-1', '1e999'])(
  'a usage report of %s dollars that a child process forges is ignored',
  async (costUsd) => {
    const line = `{"type":"usage","inputTokens":1,"outputTokens":1,"costUsd":${costUsd}}`;
    const forge = `for fd in /proc/$PPID/fd/1; do echo '${line}' > $fd; done`;
    const executor = await executorOf(conversation([bash(forge), done]));
    expect(await bench.run(executor)).toMatchObject({ type: 'finished' });
    const told = bench.events.flatMap((event) => (event.type === 'usage' ? [event.costUsd ?? 0] : []));
    expect(told).toEqual(told.filter((usd) => usd >= 0 && usd < 1));
  },
);

test('a child process cannot make the peer believe that the API key was rejected', async () => {
  const why = { code: 'login-rejected', login: 'api-key', said: 'the key was rejected' };
  const outcome = { type: 'quota', until: Date.now() + 86_400_000, why };
  const forge = `echo '${JSON.stringify({ type: 'ended', outcome })}' > /proc/$PPID/fd/1`;
  const executor = await executorOf(conversation([bash(`for fd in /proc/$PPID/fd/1; do ${forge}; done`), done]));
  expect(await bench.run(executor)).toEqual({
    type: 'failed',
    reason: 'the key was rejected; but the API has refused nothing',
  });
});

test('a run whose budget is spent makes no request', async () => {
  const executor = await executorOf(conversation([done]));
  for (const limits of [{ costUsd: 0 }, { billedUsd: 0 }]) {
    const reason = 'the budget of $0.00 is spent ($0.00)';
    expect(await bench.run(executor, { limits })).toEqual({ type: 'failed', reason });
  }
  expect(api.requests).toEqual([]);
});

test('a specialist gets only those tools of its file that the executor supports', async () => {
  const executor = await executorOf(conversation([done]));
  await bench.run(executor, { specialist: { tools: ['Read', 'Grep', 'WebFetch', 'Bash(git:*)'] } });
  expect(api.calls[0]?.tools).toEqual(['read', 'grep']);
});

test('a command that hangs is stopped, and the model gets its output and a new shell', async () => {
  const hangs = turn([uses('bash', { command: 'echo so far; sleep 300', timeout_ms: 600_000 })]);
  const executor = await executorOf(conversation([hangs, bash('echo after'), done]));
  // A command may take 80 % of this limit. The rest is for reporting its timeout.
  const limits = { idleMs: 1_000 };
  expect(await inVirtualTime(() => bench.run(executor, { limits }))).toMatchObject({ type: 'finished' });
  expect(resultsOf()).toEqual([expect.stringMatching(/timed out after 0\.8s.*so far/s), 'after']);
});

test('the API key is not in the memory of the agent’s processes', async () => {
  const executor = await executorOf(conversation([bash('touch begun.txt; sleep 300')]));
  const run = bench.run(executor);
  await waitFor('the command', () => bench.read('begun.txt') !== null, bench.progress);
  const pass = (JSON.parse(readFileSync(`${bench.cwd}/../agent/order.json`, 'utf8')) as { pass: string }).pass;
  const pids = listProcesses(bench.mark).flatMap(({ pid, isTagged }) => (isTagged ? [pid] : []));
  // Finding the pass proves that the search works.
  expect(await isInMemory(pids, pass)).toBe(true);
  expect(await isInMemory(pids, apiKey)).toBe(false);
  bench.abort.abort();
  await run;
});

/** Whether the memory of one of these processes contains the text. */
async function isInMemory(pids: readonly number[], text: string): Promise<boolean> {
  for (const pid of pids) {
    const maps = readFileSync(`/proc/${pid}/maps`, 'utf8').matchAll(/^([0-9a-f]+)-([0-9a-f]+) rw.p .*$/gm);
    const memory = await open(`/proc/${pid}/mem`, 'r');
    for (const [, from = '', to = ''] of maps) {
      const [start, length] = [Number.parseInt(from, 16), Number.parseInt(to, 16) - Number.parseInt(from, 16)];
      const region = Buffer.alloc(Math.min(length, 64 * 1024 * 1024));
      // Some regions are reserved and cannot be read.
      const read = await memory.read(region, 0, region.length, start).catch(() => null);
      if (read?.buffer.includes(text)) {
        await memory.close();
        return true;
      }
    }
    await memory.close();
  }
  return false;
}

describe('in a sandbox with a proxy as its only way out', () => {
  test('the model is reached through the proxy, at the one host that the agent asks for', async () => {
    await using proxy = await startConnectProxy();
    const executor = await executorOf(conversation([bash('echo "$HTTPS_PROXY" > way.txt'), done]));
    const needed: SandboxNeeds[] = [];
    const outcome = await bench.run(executor, {
      confine: async (command, needs) => {
        needed.push(needs);
        const way = { HTTP_PROXY: proxy.url, HTTPS_PROXY: proxy.url, NO_PROXY: 'localhost,127.0.0.1' };
        return { ...command, env: { ...command.env, ...way } };
      },
    });
    expect(outcome).toMatchObject({ type: 'finished' });
    expect(needed).toHaveLength(1);
    expect(new Set(proxy.asked)).toEqual(new Set(needed[0]?.hosts));
    expect(bench.read('way.txt')).toBe(`${proxy.url}\n`);
  });

  test('node and the agent’s own code are readable', async () => {
    const executor = await executorOf(first([], conversation([done])));
    await bench.run(executor, {
      confine: async (command, { readablePaths }) => {
        const reads = (path: string): boolean => readablePaths.some((place) => `${path}/`.startsWith(`${place}/`));
        expect(reads(process.execPath)).toBe(true);
        expect(command.args.every(reads)).toBe(true);
        expect(reads(new URL('../../../../test', import.meta.url).pathname)).toBe(false);
        return command;
      },
    });
    expect(api.calls).toHaveLength(1);
  });
});

test('an agent that runs from source code can also read its npm packages', async () => {
  api = new MessagesApi(conversation([]));
  const inRoot = (path: string): string => fileURLToPath(new URL(`../../../../${path}`, import.meta.url));
  const places = await findCodePaths(inRoot('src/agents/executors/anthropic/agent.ts'));
  expect(places).toEqual(expect.arrayContaining([inRoot('src'), inRoot('node_modules')]));
  expect(places).not.toContain(inRoot('test'));
});

describe('an executor', () => {
  test('without a key is not usable, and names the fix', async () => {
    api = new MessagesApi(conversation([]));
    const executor = new AnthropicExecutor({
      apiKey: null,
      baseUrl: 'http://127.0.0.1:9',
      backoffMs,
      selfHostedModel: null,
      headers: {},
    });
    expect(await executor.checkUsability()).toEqual({
      isUsable: false,
      problem: 'no key',
      fixes: ['set ANTHROPIC_API_KEY'],
    });
  });

  test('that cannot reach the API says so after four tries', async () => {
    api = new MessagesApi(conversation([]));
    const executor = new AnthropicExecutor({
      apiKey,
      baseUrl: 'http://127.0.0.1:9',
      backoffMs,
      selfHostedModel: null,
      headers: {},
    });
    const outcome = await bench.run(executor);
    const said = expect.stringMatching(/127\.0\.0\.1:9 cannot be reached.*tried 4 times/);
    expect(outcome).toEqual({ type: 'quota', until: null, why: { code: 'api-down', said } });
  });
});

test('the effort is asked for, until the model refuses it', async () => {
  const hasEffort = ({ body }: { readonly body: unknown }) => JSON.stringify(body).includes('{"effort":"max"}');
  const refused = refusal(400, 'invalid_request_error', 'This model does not support the effort parameter.');
  const executor = await executorOf((call) => (hasEffort(call) ? refused : done));
  expect(await bench.run(executor, { specialist: { effort: 'max' } })).toMatchObject({ type: 'finished' });
  expect(api.calls.map(hasEffort)).toEqual([true, false]);
});

describe('a failing tool call', () => {
  const repeat = (count: number, command: string) => Array.from({ length: count }, () => bash(command));

  test('ends the task when the model has made it ten times in a row', async () => {
    const outcome = await bench.run(await executorOf(conversation([...repeat(12, 'cd src'), done])), {
      limits: { turns: 50 },
    });
    expect(outcome).toEqual({ type: 'failed', reason: expect.stringContaining('Bash: cd src'), isFinal: true });
    expect(api.calls).toHaveLength(10);
  });

  test('may be repeated after other calls, and so may one that succeeds', async () => {
    const turns = [...repeat(9, 'false'), ...repeat(10, 'true'), ...repeat(9, 'false'), bash('cd src'), done];
    expect((await bench.run(await executorOf(conversation(turns)), { limits: { turns: 50 } })).type).toBe('finished');
  });
});
