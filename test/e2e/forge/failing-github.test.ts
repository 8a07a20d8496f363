import type { IncomingMessage, ServerResponse } from 'node:http';
import { request as forward } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { it } from 'vitest';
import { Random } from '../../sim/random.ts';
import { listenLocally } from '../../support/git/git-server.ts';
import { waitFor } from '../../support/wait.ts';
import { Scene, slug, tokenOf } from '../support.ts';

const seed = Number(process.env.CHAOS_SEED ?? 1);
const json = { 'content-type': 'application/json' };

const failures: Readonly<Record<string, (response: ServerResponse) => unknown>> = {
  'a web page': (response) => response.writeHead(200, { 'content-type': 'text/html' }).end('<html>Log in</html>'),
  'cut JSON': (response) => response.writeHead(200, json).end('{"id": 1, "bo'),
  null: (response) => response.writeHead(200, json).end('null'),
  'status 500': (response) => response.writeHead(500, json).end('{"message": "Server Error"}'),
  'a reset': (response) => response.socket?.resetAndDestroy(),
  'no answer': () => {},
};

/** The peer waits 15 s for each answer that never comes. This lets it wait 2 s. */
const impatient = `--import=data:text/javascript,${encodeURIComponent(
  'const { timeout } = AbortSignal; AbortSignal.timeout = (ms) => timeout(ms === 15000 ? 2000 : ms);',
)}`;

const throwingObservers = `--import=${new URL('throwing-observers.ts', import.meta.url)}`;

/**
 * Stands between the peer and GitHub's API. Each request fails the first time that it is made, and now and then later.
 * GitHub has carried out half of those that fail.
 */
function failingProxy(origin: string, fail: (response: ServerResponse) => unknown, random: Random) {
  const failed = new Set<string>();
  const answer = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const { method, url = '', headers } = request;
    const body = await buffer(request);
    const name = `${method} ${url.replace(/\?.*/, '')}`;
    const fails = !failed.has(name) || random.chance(0.05);
    failed.add(name);
    if (fails && random.chance(0.5)) return void fail(response);
    const real = await new Promise<IncomingMessage>((resolve, reject) => {
      forward(`${origin}${url}`, { method, headers, agent: false }, resolve).on('error', reject).end(body);
    });
    const content = await buffer(real);
    if (fails) fail(response);
    else response.writeHead(real.statusCode ?? 500, real.headers).end(content);
  };
  return { failed, answer };
}

it.concurrent.for(Object.entries(failures))(
  'if each request to GitHub gets %s and each observer throws, the peer goes on and opens one pull request',
  async ([way, fail], { expect }) => {
    await using scene = await Scene.start([], '', { tokens: [tokenOf('alpha')] });
    const { serverUrl } = scene.github;
    const { failed, answer } = failingProxy(serverUrl, fail, new Random(seed).fork(way));
    await using proxy = await listenLocally(answer);
    const env = {
      GITHUB_API_URL: `${proxy.origin}/api/v3`,
      GITHUB_SERVER_URL: serverUrl,
      GITHUB_TOKEN: tokenOf('alpha'),
    };
    const args = ['--sandbox', 'off', '--command', 'echo hello > greeting.txt'];
    const peer = scene.mesh.add({ name: 'alpha', args }, { ...env, NODE_OPTIONS: `${impatient} ${throwingObservers}` });
    await peer.start();
    // A command says what has failed, and the person runs it again.
    for (const command of [['watch'], ['submit', '7']]) {
      await waitFor(`\`peer ${command[0]}\` to work`, async () => {
        const { code, stderr } = await peer.cli([...command, '--repo', slug]);
        expect(stderr).not.toMatch(/unexpected|internal error/);
        return code === 0;
      });
    }
    const [task] = (await peer.status()).tasks;
    const { attempts } = await peer.done(task?.id ?? '');
    expect(attempts.filter(({ outcome }) => outcome === 'failed')).toEqual([]);
    const hasComment = () => scene.github.requests.some(({ operation }) => operation === 'issues/create-comment');
    await waitFor('the comment on the issue', hasComment, () => peer.log);
    expect(scene.pullsFor(7)).toBe(1);
    expect([...failed]).toContain(`POST /api/v3/repos/${slug}/pulls`);
    expect(peer.log).toContain('a broken observer');
    expect(peer.events().filter(({ event }) => event === 'fatal')).toEqual([]);
  },
);
