/** The web page on a phone, behind a TLS proxy, with a connection and PCs that come and go. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { pipeline } from 'node:stream';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { TaskJson } from '../../../src/view/task-json.ts';
import { makeBareRepository } from '../../support/git/repository.ts';
import { Mesh, type PeerProcess } from '../../support/mesh.ts';
import { issueCertificate } from '../../support/system/certificate.ts';
import { morningStatus } from '../../view/morning.ts';
import { launchBrowser, phone, program, signIn } from './browser.ts';

const agent = `case "$(cat)" in
  *'Shout it'*) echo SHOUTED >> greet.js; echo 'How loud?'; exit 10 ;;
  *'Make a package'*) echo 'I will add __init__.py and **one** test of 60*60*24 to src/**/*.js and test/**/*.js.' ;;
  *'Print much'*) yes "$(printf '%0999d' 0)" | head -n 200; echo 'The last line'; sleep 300 ;;
  *) echo Hello > greet.js; echo new > added.txt; rm old.txt; echo 'It greets.' ;;
esac`;

let browser: Browser;
let mesh: Mesh;
let peer: PeerProcess;
let repo: string;
let proxy: Server;
let isReachable = true;

async function start(): Promise<void> {
  mesh = Mesh.empty();
  repo = makeBareRepository(`${mesh.folder}/shop.git`, { 'greet.js': 'nothing\n', 'old.txt': 'outdated words\n' });
  writeFileSync(`${mesh.folder}/agent.sh`, agent);
  let peerUrl = '';
  proxy = createServer(issueCertificate(mesh.folder, ['localhost']), (incoming, response) => {
    if (!isReachable) return void response.writeHead(502).end();
    const forwarded = request(peerUrl + incoming.url, { method: incoming.method, headers: incoming.headers }, (reply) =>
      pipeline(reply, response.writeHead(reply.statusCode ?? 502, reply.headers), () => {}),
    );
    incoming.pipe(forwarded.on('error', () => response.destroy()));
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const config = { pageUrl: `https://localhost:${(proxy.address() as AddressInfo).port}` };
  const args = ['--sandbox', 'off', '--command', `sh ${mesh.folder}/agent.sh`];
  peer = mesh.add({ name: 'desktop', args: [...args, '--http', '127.0.0.1:0'], config });
  mesh.add({ name: 'laptop', args: [...args, '--specialties', 'printing'] });
  [browser] = await Promise.all([launchBrowser(), mesh.makeWhole()]);
  peerUrl = /http:\/\/127\.0\.0\.1:\d+/.exec(JSON.stringify(peer.events()))?.[0] ?? expect.unreachable();
}

async function stop(): Promise<void> {
  proxy?.close().closeAllConnections();
  await Promise.all([browser?.close(), mesh?.[Symbol.asyncDispose]()]);
}

async function openPage(): Promise<Page> {
  const context = await browser.newContext({ viewport: phone, ignoreHTTPSErrors: true });
  onTestFinished(() => context.close());
  return signIn(context, (await peer.json<{ url: string }>(['status', '--link', '--write'])).url);
}

const submit = async (prompt: string, ...flags: readonly string[]): Promise<string> =>
  (await peer.json<{ id: string }>(['submit', '--prompt', prompt, '--repo', repo, ...flags])).id;

const show = (page: Page, path: string) => page.goto(new URL(`/#${path}`, page.url()).href);
const tap = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();

describe.skipIf(program === null)('the page on a phone, in Chromium if it is on the PATH', () => {
  beforeAll(start);
  afterAll(stop);

  it('keeps the whole form, and starts one task although a reply is lost', async () => {
    const page = await openPage();
    expect(page.url()).toMatch(/^https:/);
    await show(page, '/new');
    await page.getByLabel('Repository').fill(repo);
    await page.getByLabel('What should the agent do?').fill('Make a package');
    await page.getByLabel('Plan first').check();
    await page.reload();
    await page.route(/\/api\/tasks\?/, (route) => route.fetch().then(() => route.abort()), { times: 1 });
    await tap(page, 'Start task');
    await page.getByText('no connection to the PC').waitFor();
    await tap(page, 'Start task');
    await page.getByText('This task was already submitted.').waitFor();
    await page.getByRole('button', { name: 'Approve plan' }).waitFor();
    expect(await page.locator('.prose').first().innerText()).toBe(
      'I will add __init__.py and one test of 60*60*24 to src/**/*.js and test/**/*.js.',
    );
    expect(await peer.json<TaskJson[]>(['tasks'])).toHaveLength(1);

    await page.getByLabel('Or correct the plan').fill('   ');
    await tap(page, 'Send correction');
    await page.getByText('Enter a text first.').waitFor();

    // The person moves on before the reply arrives.
    const { promise: slowForge, resolve: answer } = Promise.withResolvers<void>();
    await page.route(/\/retry\?/, (route) =>
      slowForge.then(() => route.fulfill({ json: { type: 'noted', task: 'a' } })),
    );
    await tap(page, 'Approve plan');
    const back = page.getByRole('link', { name: 'All work' });
    expect((await back.boundingBox())?.height).toBeGreaterThanOrEqual(44);
    await back.click();
    answer();
    await (await page.waitForResponse(/\/retry\?/)).finished();
    await page.getByRole('link', { name: 'Make a package' }).waitFor();
    expect(new URL(page.url()).hash).toBe('#/');
  });

  it('says that the task of an issue has ended, and starts it again', async () => {
    const page = await openPage();
    const [view = expect.unreachable()] = morningStatus(Date.now()).tasks;
    const bodies: object[] = [];
    await page.route(/\/api\/tasks\?/, (route) => {
      const isFirst = bodies.push(route.request().postDataJSON()) === 1;
      const ended = { ...view, state: 'cancelled', status: 'cancelled', result: null };
      return route.fulfill({
        json: { type: isFirst ? 'existing' : 'submitted', task: view.id, ended: true, view: ended },
      });
    });
    await show(page, '/new');
    await page.getByLabel('Repository').fill('acme/shop');
    await page.getByLabel('Or the number of an issue').fill('7');
    await tap(page, 'Start task');
    await page.getByText('has already ended (cancelled)').waitFor();
    await tap(page, 'Start again');
    await page.waitForURL(/#\/tasks\//);
    expect(bodies).toMatchObject([{ again: false }, { issue: '7', again: true }]);
  });

  it('labels unpublished work, drops it after a dismissal, and recovers from a lost connection', async () => {
    const [page, id] = await Promise.all([openPage(), submit('Greet', '--verify', 'grep -q Hello greet.js')]);
    await peer.done(id);
    await page.getByLabel('Filter').fill('ready');
    await page.getByRole('link', { name: 'Greet' }).click();
    const main = page.getByRole('main');
    await main.getByText('+Hello').waitFor();
    expect(await main.locator('details details summary').allInnerTexts()).toEqual(
      expect.arrayContaining(['added.txt new +1 −0', 'old.txt deleted +0 −1']),
    );
    await page.getByLabel('Request more changes').fill('Shout it');
    await page.route(/\/retry\?/, (route) => route.fetch().then(() => route.abort()), { times: 1 });
    await tap(page, 'Send request');
    await page.getByText('no connection to the PC').waitFor();
    // The text is still there, and must not answer the question that it has led to.
    await tap(page, 'Send answer');
    await expect.poll(() => page.getByLabel('Your answer').inputValue()).toBe('');
    expect((await peer.json<TaskJson[]>(['tasks'])).filter(({ continues }) => continues)).toHaveLength(1);
    // A reload closes the fold.
    await page.reload();
    await main.getByText('Changes, with unpublished work').click();
    await main.getByText('+SHOUTED').waitFor();
    expect(await peer.cli(['diff', id])).toMatchObject({ stderr: expect.stringContaining('not published') });
    await tap(page, 'Dismiss');
    const changes = main.getByText('Changes', { exact: true });
    await changes.waitFor();
    await main.getByText('+SHOUTED').waitFor({ state: 'detached' });
    expect((await peer.cli(['diff', id])).stdout).toMatch(/^\+Hello\n(?!\+SHOUTED)/m);

    await page.setViewportSize({ ...phone, height: 300 });
    await page.evaluate('scrollTo(0, document.body.scrollHeight)');
    isReachable = false;
    proxy.closeAllConnections();
    expect((await page.getByRole('alert').boundingBox())?.y).toBe(0);
    const facts = await main.locator('.facts').innerText();
    await page.clock.setFixedTime(Date.now() + 3_600_000);
    await changes.click();
    await main.getByText('+Hello').waitFor({ state: 'detached' });
    await changes.click();
    await page.waitForResponse(/\/events\?/);
    expect(await main.locator('.facts').innerText()).toBe(facts);
    isReachable = true;
    await main.getByText('+Hello').waitFor();
    expect(await page.getByRole('alert').count()).toBe(0);
  });

  it('gives no count for a file that is cut off', async () => {
    const [page, id] = await Promise.all([openPage(), submit('Greet at length')]);
    const diff = 'diff --git a/big.js b/big.js\n--- a/big.js\n+++ b/big.js\n@@ -0,0 +1,9000 @@\n+one\n';
    await page.route(/\/diff\?/, (route) => route.fulfill({ json: { diff, truncated: true } }));
    await peer.done(id);
    await show(page, `/tasks/${id}`);
    expect(await page.locator('summary', { hasText: 'big.js' }).innerText()).toBe('big.js cut off');
  });

  // This test stops a PC, so it comes last.
  it('says that a log is cut, and names the PC that does not answer', async () => {
    const [page, id] = await Promise.all([openPage(), submit('Print much', '--requires', 'printing')]);
    await show(page, `/tasks/${id}`);
    await page.getByText('This is the end of a long log.').waitFor();
    await mesh.peer('laptop').end('SIGKILL');
    await page.getByText('the log is on laptop, which did not answer').waitFor();
  });
});
