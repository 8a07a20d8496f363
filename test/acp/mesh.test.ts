import { existsSync, readFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { describe, expect, inject, test } from 'vitest';
import type { CostsJson } from '../../src/view/costs.ts';
import { useFolder } from '../agents/support.ts';
import { clonesOf } from '../e2e/held-agents.ts';
import { Scene } from '../e2e/support.ts';
import type { ScriptedApi } from '../support/agents/scripted-api.ts';
import { outcomesOf, type TaskJson } from '../support/mesh.ts';
import { messagesApi } from '../support/messages-api/kind.ts';
import { conversation, says, turn, uses } from '../support/messages-api/script.ts';
import { waitFor } from '../support/wait.ts';

const home = useFolder();
const paths = inject('acpPaths');
const [key, model] = ['sk-ant-of-the-agent', 'claude-sonnet-4-5'];

/**
 * The commands are those of docs/guides/agents.md. The other variables lead the agents to the scripted API
 * alone.
 */
const agents = {
  opencode: (url: string) => ({
    command: 'OPENCODE_DB="$PEER_SESSION_DIR/opencode.db" opencode acp',
    keyVariable: 'ANTHROPIC_API_KEY',
    env: {
      OPENCODE_CONFIG_CONTENT: JSON.stringify({
        model: `anthropic/${model}`,
        provider: {
          anthropic: { options: { baseURL: `${url}/v1` }, models: { [model]: { cost: { input: 0, output: 10 } } } },
        },
      }),
      ...Object.fromEntries(
        ['AUTOUPDATE', 'MODELS_FETCH', 'DEFAULT_PLUGINS', 'LSP_DOWNLOAD'].map((name) => [
          `OPENCODE_DISABLE_${name}`,
          'true',
        ]),
      ),
    },
  }),
  copilot: (url: string) => ({
    command: 'COPILOT_HOME="$PEER_SESSION_DIR" copilot --acp --stdio',
    keyVariable: 'COPILOT_PROVIDER_API_KEY',
    env: {
      COPILOT_OFFLINE: 'true',
      COPILOT_AUTO_UPDATE: 'false',
      COPILOT_PROVIDER_TYPE: 'anthropic',
      COPILOT_PROVIDER_BASE_URL: url,
      COPILOT_MODEL: model,
    },
  }),
};

function start(
  name: keyof typeof agents,
  { url }: ScriptedApi,
  pcs: readonly string[] = ['alpha'],
  variables: Readonly<Record<string, string>> = {},
): Promise<Scene> {
  const { command, keyVariable, env } = agents[name](url);
  const settings = Object.entries({ ...env, ...variables }).map(([variable, value]) => `${variable}='${value}'`);
  const config = { sandbox: 'require', passEnv: [keyVariable], allowHosts: [new URL(url).host] };
  const own = { [keyVariable]: key, HOME: home.path, PATH: [dirname(paths[name]), process.env.PATH].join(delimiter) };
  const starts = pcs.map((pc) => ({ name: pc, config, env: own, args: ['--checkpoint-every', '1s'] }));
  return Scene.start(starts, ['--executor', 'acp', '--command', [...settings, command].join(' ')]);
}

const bash = (command: string) => uses('bash', { command, description: 'Works' });
const talk = (api: ScriptedApi) => api.calls.filter(({ tools }) => tools.length > 0);
const logOf = (scene: Scene, id: string, { number, worker }: TaskJson['attempts'][number]): string =>
  readFileSync(join(scene.peer(worker).home, 'logs', id, `${number}.log`), 'utf8');

describe.each(['opencode', 'copilot'] as const)('%s', (name) => {
  test('opens a pull request from the sandbox', async () => {
    const usage = { input: 0, output: 20_000 };
    const script = conversation([
      turn([bash('pwd > greeting.txt')], { usage }),
      turn([says('It says where.\n[end of turn]')], { usage }),
    ]);
    await using api = await messagesApi.start(script, [key]);
    await using scene = await start(name, api);
    const done = await scene.done('alpha', await scene.submit('alpha'));
    expect(scene.fileAt(done.result?.commit ?? '', 'greeting.txt')).toBe('/code/widgets\n');
    expect(scene.github.pulls()).toMatchObject([{ body: expect.stringContaining('It says where.') }]);
    expect(scene.github.pulls()[0]?.body).not.toContain('end of turn');
    const { costs } = await scene.peer('alpha').json<CostsJson>(['cost']);
    expect(costs).toMatchObject([{ agent: 'acp', costUsd: name === 'opencode' ? 0.4 : null }]);
  });

  test('with a rejected key has neither succeeded nor asked, and leaves the task to others', async () => {
    await using api = await messagesApi.start(conversation([]), ['another key']);
    await using scene = await start(name, api);
    const task = await scene.task(
      'alpha',
      await scene.submit('alpha'),
      'an end',
      ({ attempts }) => attempts[0]?.endedAt != null,
    );
    expect(task.attempts).toMatchObject([{ outcome: 'quota', reason: expect.stringContaining('login') }]);
  });

  // Copilot continues its session too, but this API then refuses the thinking in it, and the work begins a new one.
  test.runIf(name === 'opencode')('continues its session on another PC if its own is killed', async () => {
    await using api = await messagesApi.start(
      conversation([
        turn([says('Half of it first.'), bash('echo half > half.txt')]),
        turn([bash('while :; do date +%N > clock.txt; sleep 0.2; done')]),
        turn([bash('rm clock.txt; echo rest > rest.txt')]),
        turn([says('Both halves are there.')]),
      ]),
    );
    await using scene = await start(name, api, ['alpha', 'beta', 'gamma']);
    const id = await scene.submit('alpha');
    const worker = scene.peer((await scene.task('alpha', id, 'a worker', (task) => task.worker !== null)).worker ?? '');
    await waitFor('the command', () => clonesOf(worker).some((clone) => existsSync(join(clone, 'clock.txt'))));
    const begunAtMs = Date.now();
    await scene.task('alpha', id, 'a checkpoint from within the command', ({ attempts }) =>
      attempts.some(({ checkpoints }) => checkpoints.filter(({ at }) => Date.parse(at) > begunAtMs).length > 1),
    );
    await worker.end('SIGKILL');
    const done = await scene.done(scene.mesh.peers.find((peer) => peer !== worker)?.name ?? '', id);
    expect([done.attempts[0]?.outcome, ...outcomesOf(done)]).toEqual(['lapsed', 'done']);
    expect(scene.filesAt(done.result?.commit ?? '')).toEqual(['greeting.txt', 'half.txt', 'rest.txt']);
    const [first, second] = done.attempts.map((attempt) => logOf(scene, id, attempt).match(/^session .+$/gm));
    expect(second).toEqual(first);
    expect(talk(api).filter(({ turnsSoFar }) => turnsSoFar === 0)).toHaveLength(1);
  });
});

test('docs/guides/agents.md names the host that opencode asks for its models, and the program that it searches with', async () => {
  const page = readFileSync(join(import.meta.dirname, '../../docs/guides/agents.md'), 'utf8');
  const script = conversation([
    turn([uses('grep', { pattern: 'hello' }), bash('pwd > greeting.txt')]),
    turn([says('Done.\n[end of turn]')]),
  ]);
  await using api = await messagesApi.start(script, [key]);
  await using scene = await start('opencode', api, ['alpha'], { OPENCODE_DISABLE_MODELS_FETCH: 'false' });
  const id = await scene.submit('alpha');
  const log = (await scene.done('alpha', id)).attempts.map((attempt) => logOf(scene, id, attempt)).join('\n');
  const blockedHosts = [...log.matchAll(/config set allowHosts '?([^\s']+)/g)].map(([, host]) => host);
  // Without ripgrep, opencode tries to download it from GitHub. npm's registry is blocked where it has a private address.
  const dependsOnPc = (host = ''): boolean => ['github.com', 'registry.npmjs.org:443'].includes(host);
  expect([...new Set(blockedHosts)].filter((host) => !dependsOnPc(host))).toEqual(['models.opencode.ai']);
  expect(page).toMatch(/^peer config set allowHosts \S*models\.opencode\.ai/m);
  expect(page).toContain('install ripgrep');
  expect(talk(api)).toHaveLength(2);
});
