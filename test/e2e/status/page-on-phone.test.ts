/** The web page on a phone, behind a TLS proxy, with a connection and PCs that come and go. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { pipeline } from 'node:stream';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { StatusJson } from '../../../src/peer/control/schemas/peer.ts';
import type { PeerJson } from '../../../src/view/peer-json.ts';
import type { TaskJson } from '../../../src/view/task-json.ts';
import { makeBareRepository } from '../../support/git/repository.ts';
import { Mesh, type PeerProcess } from '../../support/mesh.ts';
import { issueCertificate } from '../../support/system/certificate.ts';
import { morningStatus } from '../../view/morning.ts';
import { followUp, pushed, step } from '../../view/steps.ts';
import { launchBrowser, phone, program, signIn } from './browser.ts';

const agent = `case "$(cat)" in
  *'Shout it'*) echo SHOUTED >> greet.js; echo 'How loud?'; exit 10 ;;
  *'Make a package'*) echo 'I will add __init__.py and **one** test of 60*60*24 to src/**/*.js and test/**/*.js.' ;;
  *'Work long'*) echo HALF > greet.js; echo 'Half done'; sleep 300 ;;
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
const asks = { state: 'failed', question: 'May I go on?' } as const;

/** Opens the first of these tasks, which stand in for the mesh's own. */
async function openTask(tasks: readonly TaskJson[]): Promise<Page> {
  const page = await openPage();
  await page.route(/\/api\/cluster\/status\?/, async (route) =>
    route.fulfill({ json: { ...(await (await route.fetch()).json()), tasks } }),
  );
  await show(page, `/tasks/${tasks[0]?.id}`);
  await page.reload();
  return page;
}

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
    await page.getByText('The PC did not answer. Try again.').waitFor();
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

  it.each([
    ['has already ended (cancelled)', { state: 'cancelled', status: 'cancelled', result: null }],
    ['Answer the question', { state: 'failed', status: 'needs-answer', question: 'Which?', result: null }],
    ['Starting again opens a second one', { status: 'in-review' }],
  ])('says "%s" before it starts an issue again', async (text, end) => {
    const page = await openPage();
    const [view = expect.unreachable()] = morningStatus(Date.now()).tasks;
    const bodies: object[] = [];
    await page.route(/\/api\/tasks\?/, (route) => {
      const isFirst = bodies.push(route.request().postDataJSON()) === 1;
      const ended = { ...view, ...end };
      return route.fulfill({
        json: { type: isFirst ? 'existing' : 'submitted', task: view.id, ended: true, view: ended },
      });
    });
    await show(page, '/new');
    await page.getByLabel('Repository').fill('acme/shop');
    await page.getByLabel('Or the number of an issue').fill('7');
    await tap(page, 'Start task');
    await page.getByText(text).waitFor();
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
    await page.getByText('The PC did not answer. Try again.').waitFor();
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

  it('no longer says "no connection" once the connection is back', async () => {
    const page = await openPage();
    await show(page, '/new');
    await page.getByLabel('Repository').fill(repo);
    await page.getByLabel('What should the agent do?').fill('Greet');
    await page.route(/\/api\//, (route) => route.abort());
    proxy.closeAllConnections();
    await page.getByRole('alert').waitFor();
    await tap(page, 'Start task');
    await page.locator('.outcome.act').waitFor();
    await page.unrouteAll();
    await page.getByRole('alert').waitFor({ state: 'detached' });
    expect(await page.locator('body').innerText()).not.toMatch(/no connection/i);
  });

  it('does not take the same answer to a new question for a repetition', async () => {
    const tasks = [step('Greet', 1, asks)];
    const page = await openTask(tasks);
    const requestIds: string[] = [];
    await page.route(/\/retry\?/, (route) => {
      requestIds.push(route.request().postDataJSON().requestId);
      return route.abort();
    });
    const answer = async (): Promise<void> => {
      for (const text of ['', 'Yes.']) await page.getByLabel('Your answer').fill(text);
      await tap(page, 'Send answer');
    };
    await answer();
    await page.getByText('The PC did not answer. Try again.').waitFor();
    tasks.push(step('Greet again', 2, { ...asks, round: 2, question: 'Loudly?' }));
    await page.evaluate('document.dispatchEvent(new Event("visibilitychange"))');
    await page.locator('main').getByText('Loudly?').waitFor();
    await answer();
    await expect.poll(() => new Set(requestIds).size).toBe(2);
  });

  it('shows a refused approval beside its button', async () => {
    const plan = step('Plan it', 1, { ...asks, plan: '- One more point\n'.repeat(40) });
    const page = await openTask([plan]);
    await page.route(/\/retry\?/, (route) =>
      route.fulfill({ json: { type: 'refused', reason: 'It has a new plan.' } }),
    );
    await page.getByRole('button', { name: 'Approve plan' }).evaluate((button) => button.scrollIntoView(false));
    await tap(page, 'Approve plan');
    const refusal = page.getByText('It has a new plan.');
    await expect.poll(() => refusal.evaluate((text) => text.getBoundingClientRect().bottom)).toBeLessThan(phone.height);
    // A second tap must not find this button.
    expect((await page.getByRole('button', { name: 'Dismiss' }).boundingBox())?.y).toBeGreaterThan(phone.height);
  });

  it('does not take the second tap on "Approve plan" for "Cancel task"', async () => {
    const tasks = [step('Plan it', 1, { ...asks, plan: 'Greet.' })];
    const page = await openTask(tasks);
    const dialogs: string[] = [];
    page.on('dialog', (dialog) => void dialog.dismiss().then(() => dialogs.push(dialog.message())));
    await page.getByRole('button', { name: 'Dismiss' }).click({ trial: true });
    // No time passes for the page's styles between the two taps.
    const session = await page.context().newCDPSession(page);
    await session.send('Animation.setPlaybackRate', { playbackRate: 0 });
    tasks[0] = step('Plan it', 1);
    await page.evaluate('document.dispatchEvent(new Event("visibilitychange"))');
    const cancel = page.getByRole('button', { name: 'Cancel task' });
    await cancel.click({ force: true });
    await session.send('Animation.setPlaybackRate', { playbackRate: 1 });
    expect(dialogs).toEqual([]);
    await cancel.click();
    await expect.poll(() => dialogs).toEqual([expect.stringContaining('Cancel this task?')]);
  });

  it('shows a reply without code above the description, and only there', async () => {
    const { result } = pushed(1, true);
    const reply = { state: 'done', result: { ...result, verified: null }, summary: 'Cents are right.' } as const;
    const page = await openTask([
      step('Round prices', 1, { ...pushed(1, true), summary: 'It rounds.' }),
      followUp('review:1', 2, reply),
    ]);
    const cards = page.getByRole('region', { name: 'Description' }).locator('.prose');
    await cards.first().waitFor();
    expect(await cards.allInnerTexts()).toEqual(['Cents are right.', 'It rounds.']);
    await page.locator('summary:has(.step)').last().click();
    await page.getByText('No PC has started it.').waitFor();
    expect(await page.getByText('Cents are right.').count()).toBe(1);
  });

  it('shows the saved work of a cancelled task, and continues it with Retry', async () => {
    const [page, id] = await Promise.all([openPage(), submit('Work long')]);
    await show(page, `/tasks/${id}`);
    await page.getByRole('region', { name: 'Log' }).getByText('Half done').waitFor();
    await peer.cancel(id);
    await page.getByText(/The work is saved until.*peer checkout/).waitFor();
    await page.getByText('Unpublished work').click();
    await page.getByText('+HALF').waitFor();
    await tap(page, 'Retry');
    await page
      .getByRole('region', { name: 'Log' })
      .getByText(`at task ${id.slice(0, 8)} has saved`)
      .waitFor();
    await peer.cancel((await peer.json<TaskJson>(['task', id])).retriedAs ?? expect.unreachable());
  });

  const refusal = { json: { type: 'refused', reason: 'Not so.' } };
  const conflict = { status: 409, json: { error: { message: 'Not so.' } } };
  it.each([
    ['Send answer', asks, refusal],
    ['Approve plan', { ...asks, plan: 'Greet.' }, refusal],
    ['Retry', { state: 'failed' }, refusal],
    ['Dismiss', { state: 'failed' }, conflict],
    ['Cancel task', {}, conflict],
    ['Start task', null, { json: { type: 'existing', task: 'a'.repeat(64), ended: true } }],
  ] as const)('ignores the second half of a double tap on a refused "%s"', async (name, fields, reply) => {
    const page = await openTask([step('Greet', 1, fields ?? {})]);
    page.on('dialog', (dialog) => void dialog.accept());
    let requestCount = 0;
    await page.route(/\/(?:retry|dismiss|cancel|tasks)\?/, (route) => {
      requestCount += 1;
      return route.fulfill(reply);
    });
    if (fields === null) {
      await show(page, '/new');
      await page.getByLabel('Repository').fill('acme/shop');
      await page.getByLabel('Or the number of an issue').fill('7');
    } else await page.locator('main textarea').fill('Yes');
    const button = (await page.getByRole('button', { name }).elementHandle()) ?? expect.unreachable();
    // The second tap comes with the refusal, however slow this machine is.
    const textAfterSecondTap = await button.evaluate(async (element) => {
      const outcome = element.closest('form')?.querySelector('.outcome');
      const tick = () => new Promise((resolve) => setTimeout(resolve));
      element.click();
      while (!/Not so|already ended/.test(outcome?.textContent ?? '')) await tick();
      element.click();
      await Promise.resolve();
      return outcome?.textContent;
    });
    expect(textAfterSecondTap).toMatch(/Not so|already ended/);
    await button.waitForElementState('enabled');
    expect(requestCount).toBe(1);
    await button.click();
    await expect.poll(() => requestCount).toBe(2);
  });

  it('says who pays on each PC', async () => {
    const page = await openPage();
    await page.route(/\/api\/(?:cluster\/status|peers)\?/, async (route) => {
      const status: StatusJson = await (await route.fetch()).json();
      const agentsOf = ({ name, agents }: PeerJson) =>
        agents.map((agent) => ({ ...agent, paidBy: name === 'desktop' ? 'subscription' : 'api-key' }));
      await route.fulfill({ json: { ...status, peers: status.peers.map((pc) => ({ ...pc, agents: agentsOf(pc) })) } });
    });
    await page.reload();
    await page.locator('p.card', { hasText: /^desktop.*Paid by subscription/ }).waitFor();
    await page.locator('p.card', { hasText: /^laptop.*Paid by API key/ }).waitFor();
    await page.unrouteAll({ behavior: 'ignoreErrors' });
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
  it('says that a log is cut, and names the PC that does not answer and that the task needs', async () => {
    const [page, id] = await Promise.all([openPage(), submit('Print much', '--requires', 'printing')]);
    await show(page, `/tasks/${id}`);
    await page.getByText('This is the end of a long log.').waitFor();
    await mesh.peer('laptop').end('SIGKILL');
    await page.getByText('the log is on laptop, which did not answer').waitFor();
    await page.locator('main > p', { hasText: 'Start the peer on laptop, which offers printing.' }).waitFor();
    expect(await page.locator('nav a', { hasText: 'Print much' }).textContent()).toContain('needs laptop');
  });
});
