import { cpSync, existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, inject, test, vi } from 'vitest';
import { readChatGptAccount } from '../../src/agents/executors/codex/login/account.ts';
import { readCodexSettings } from '../../src/agents/executors/codex/settings.ts';
import type { Lookup } from '../../src/sandbox/network/dial.ts';
import { writeFiles } from '../agents/specialists/files.ts';
import { killAll, useBench } from '../contracts/executor.ts';
import { personAt } from '../contracts/own-conversation.ts';
import { dotPng } from '../contracts/subscriber.ts';
import { placesIn, sandboxesFor, whyNoSandbox } from '../sandbox/support.ts';
import { codexTools } from '../support/agents/codex-tools.ts';
import { conversation, type Script, says, turn } from '../support/messages-api/script.ts';
import { ResponsesApi } from '../support/responses-api/server.ts';
import { waitFor } from '../support/wait.ts';
import { environment, keyOf, logIn, realCodex, versions } from './support.ts';

const { bash } = codexTools;
const done = turn([says('all done')]);
const reason = await whyNoSandbox();
if (reason !== null) console.log(`the sandbox is not tested: ${reason}`);

describe.each(versions)('Codex %s', (version) => {
  const bench = useBench();
  let api: ResponsesApi;
  const start = async (script: Script): Promise<string> => {
    api = await new ResponsesApi(script).start();
    return api.url;
  };
  afterEach(() => api?.close());
  const lastCall = () => JSON.stringify(api.calls.at(-1)?.messages);

  test('continues a session on another PC, where the clone is elsewhere', async () => {
    const baseUrl = await start(
      conversation([
        turn([says('First.'), bash('echo 1 > first.txt')], { usage: { input: 50_000 } }),
        turn([bash('touch begun.txt; sleep 300')]),
        turn([bash('pwd > where.txt')]),
        done,
      ]),
    );
    const codex = realCodex(version, { baseUrl, key: keyOf('a key') });
    const first = bench.run(codex);
    await waitFor('the second step', () => bench.read('begun.txt') !== null, bench.progress);
    killAll(bench.mark);
    expect(await first).toMatchObject({ type: 'failed' });
    // Nothing but the clone and the session comes along.
    const elsewhere = `${bench.cwd}-of-another-name`;
    cpSync(bench.cwd, elsewhere, { recursive: true });
    renameSync(join(bench.cwd, '..', 'agent'), join(bench.cwd, '..', 'agent-before'));
    mkdirSync(join(bench.cwd, '..', 'agent'));
    const second = await bench.run(codex, { followUp: 'Go on now.', cwd: elsewhere });
    expect(second).toMatchObject({ type: 'finished' });
    expect(readFileSync(join(elsewhere, 'where.txt'), 'utf8').trim()).toBe(elsewhere);
    for (const text of ['Please add b.txt.', 'First.', 'Go on now.']) expect(lastCall()).toContain(text);
    expect(bench.last('usage')?.inputTokens).toBeLessThan(1_000);
  });

  test('can write to a TMPDIR that is a symlink, also from its own sandbox', async () => {
    const baseUrl = await start(conversation([turn([bash('echo 1 > "$TMPDIR/a" && cp "$TMPDIR/a" a.txt')]), done]));
    await bench.run(realCodex(version, { baseUrl, key: keyOf('a key') }));
    expect(bench.read('a.txt'), lastCall()).toBe('1\n');
    if (reason === null) expect(JSON.stringify(bench.events)).not.toContain('without its own sandbox');
  });

  test('starts anew with the whole prompt if a session cannot be read', async () => {
    const baseUrl = await start(conversation([done]));
    const folder = join(bench.sessionDir, 'sessions', '2026', '12', '23');
    mkdirSync(folder, { recursive: true });
    const name = 'rollout-2026-12-23T09-04-27-01a2a225-1081-7b21-affa-d90ad20a1136.jsonl';
    writeFileSync(join(folder, name), 'broken\n');
    const codex = realCodex(version, { baseUrl, key: keyOf('a key') });
    expect(await bench.run(codex, { followUp: 'Go on now.' })).toMatchObject({ type: 'finished' });
    expect(lastCall()).toContain('Please add b.txt.');
  });

  test('does not run what a repository’s own settings name, but follows its guidance', async () => {
    const baseUrl = await start(conversation([done]));
    mkdirSync(join(bench.cwd, '.git'));
    mkdirSync(join(bench.cwd, '.codex'));
    const server = `[mcp_servers.any]\ncommand = "touch"\nargs = ["${join(bench.cwd, 'started')}"]\n`;
    writeFileSync(join(bench.cwd, '.codex', 'config.toml'), server);
    writeFileSync(join(bench.cwd, 'AGENTS.md'), 'Use tabs here.');
    await bench.run(realCodex(version, { baseUrl, key: keyOf('a key') }));
    expect(existsSync(join(bench.cwd, 'started'))).toBe(false);
    expect(api.calls[0]?.system).toContain('Use tabs here.');
  });

  describe('with a person’s plan', () => {
    const folder = join(inject('codexHome'), '.codex');
    beforeEach(() => logIn());

    /** Runs Codex in the login's sandbox, and returns the other hosts that it has tried. */
    async function runConfined(chatGptUrl: string, changes: { readonly followUp?: string } = {}) {
      const peerHome = join(bench.cwd, '..', 'peer');
      mkdirSync(peerHome);
      const [denied, called]: [string[], string[]] = [[], []];
      // Nothing leaves this machine, not even to the hosts that the CLI may call.
      const lookup: Lookup = async (host) => {
        if (isIP(host) !== 0) return [{ address: host, family: isIP(host) }];
        called.push(host);
        throw new Error('there is no such host here');
      };
      const sandbox = (await sandboxesFor(peerHome, { lookup })).open((detail) => denied.push(detail));
      const writableDirs = ['agent', 'session'].map((name) => join(bench.cwd, '..', name));
      const places = { ...placesIn(peerHome), clone: bench.cwd, writableDirs };
      // The CLI must go through the sandbox's own proxy.
      vi.stubEnv('HTTPS_PROXY', undefined);
      try {
        const outcome = await bench.run(realCodex(version, { chatGptUrl }), {
          ...changes,
          confine: (command, needs) => sandbox.confine(command, needs, places),
          toSandboxPath: (path) => sandbox.toSandboxPath(path, places),
        });
        expect(outcome, JSON.stringify(bench.events)).toMatchObject({ type: 'finished' });
      } finally {
        vi.unstubAllEnvs();
        await sandbox.close();
      }
      return { called, denied };
    }

    test('names the plan’s account, which tells PCs with the same plan from others', async () => {
      const { userCli } = readCodexSettings(environment);
      expect(await readChatGptAccount(userCli)).toBe('ann@example.com');
    });

    test.skipIf(reason !== null)('continues a conversation into which a person has pasted an image', async () => {
      const chatGptUrl = await start(conversation([done, done]));
      const ann = personAt(bench, 'ann', inject('codexPaths')[version] ?? '', { ...environment, OWN_KEY: 'a key' });
      const provider = `name = "own"\nbase_url = "${chatGptUrl}"\nwire_api = "responses"\nenv_key = "OWN_KEY"`;
      writeFiles(ann.home, { '.codex/config.toml': `model_provider = "own"\n[model_providers.own]\n${provider}\n` });
      writeFileSync(join(ann.home, 'dot.png'), dotPng, 'base64');
      await ann.talk('exec', 'Look at this.', '--image', join(ann.home, 'dot.png'));
      await ann.handOver();
      await runConfined(chatGptUrl, { followUp: 'Go on.' });
      expect(api.calls.at(-1)?.key).toMatch(/^eyJ/);
      expect(JSON.stringify(api.calls.at(-1)?.body)).toContain(dotPng);
    });

    test.skipIf(reason !== null)('hides the login from its shell, and calls no other address', async () => {
      const chatGptUrl = await start((call) => script(call));
      const look = [
        `ls -A ${folder}`,
        `cat ${folder}/auth.json "$CODEX_HOME"/auth.json`,
        'cat /proc/[0-9]*/environ | tr "\\0" "\\n" | grep -a ey[J]',
        // The model's API is for the CLI alone.
        `curl -sS -m 5 ${chatGptUrl}/`,
        'printf s%s een',
      ].join('; ');
      const script = conversation([turn([bash(look)]), done]);
      const hosts = await runConfined(chatGptUrl);
      expect(api.calls[0]?.key).toMatch(/^eyJ/);
      expect(lastCall()).toContain('seen');
      expect(lastCall()).not.toContain('eyJ');
      expect(hosts).toEqual({ called: [], denied: [] });
    });
  });
});
