import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import axe from 'axe-core';
import * as fc from 'fast-check';
import type { Browser, BrowserContext, Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createVerdict, hasOnlyOldFailures, isChangeAtFault } from '../../../src/project/judge/verdict.ts';
import type { CommitId } from '../../../src/protocol/values/ids.ts';
import type { TaskJson } from '../../../src/view/task-json.ts';
import { makeBareRepository } from '../../support/git/repository.ts';
import { Mesh, type PeerProcess } from '../../support/mesh.ts';
import { waitFor } from '../../support/wait.ts';
import { morningStatus } from '../../view/morning.ts';
import { answer, healthyStatus, listNoticeExamples, waitsForAnswer } from '../../view/notices.ts';
import { finishedWith, listMissingFacts, verdicts } from '../../view/results.ts';
import { launchBrowser, phone, program, signIn } from './browser.ts';

const desktop = { width: 1_280, height: 800 };
const hostile = '<img src=x onerror="document.title=1"> & <b>bold</b> [a](https://example.org)';

const plan = `## What I will change
1. Read the name from \`USER\` in \`greet.js\`.
2. Fall back to **world** if it is empty.

## How I will check it
- a new test for each case`;

const agent = `prompt=$(cat)
case "$prompt" in
  *'Use Hello'*|*'plan is approved'*) printf 'export const greet = (name) => {\\n  return "Hello, " + name;\\n};\\n' > greet.js; echo 'It now says **Hello** before the name.' ;;
  *'Show a picture'*) echo Hello > greet.js; cd "$PEER_OUTPUT_DIR"; cp "$0.png" a.png; echo '![After](a.png) ![Far](https://example.org/a.png)' > pull-request.md ;;
  *'by name'*) echo '${plan}' ;;
  *'Nest deeply'*) cat "$0.plan" ;;
  *'Print much'*) yes "$(printf '%0999d' 0)" | head -n 5000; echo 'The last line'; sleep 300 ;;
  *'Fix the build'*) echo 'Which compiler?'; test -e "$0.retried" && exit 10; exit 1 ;;
  *'Fix the greeting'*) echo 'Should it say Hello or Hi? ${hostile}'; exit 10 ;;
  *) for step in $(seq 600); do echo "reading file $step"; sleep 0.5; done ;;
esac`;

let browser: Browser;
let mesh: Mesh;
/** Serves the page. The other PC does the work. */
let peer: PeerProcess;
let repo: string;

async function start(): Promise<void> {
  mesh = Mesh.empty();
  repo = makeBareRepository(`${mesh.folder}/shop.git`, {
    'greet.js': 'export const greet = (name) => {\n  return name;\n};\n',
  });
  writeFileSync(`${mesh.folder}/agent.sh`, agent);
  const common = ['--sandbox', 'off', '--command', `sh ${mesh.folder}/agent.sh`, '--capacity', '2'];
  const notify = `echo "$PEER_PAGE" >> ${mesh.folder}/notified`;
  peer = mesh.add({ name: 'desktop', args: [...common, '--http', '127.0.0.1:0'], config: { notify } });
  mesh.add({ name: 'laptop', args: common });
  [browser] = await Promise.all([launchBrowser(), mesh.makeWhole()]);
}

const linkOf = async (...flags: readonly string[]): Promise<string> =>
  (await peer.json<{ url: string }>(['status', '--link', ...flags])).url;

const submit = async (prompt: string, ...flags: readonly string[]): Promise<string> =>
  (
    await peer.json<{ id: string }>([
      'submit',
      '--prompt',
      prompt,
      '--repo',
      repo,
      '--verify',
      'grep -q Hello greet.js',
      ...flags,
    ])
  ).id;

/** Shows these tasks in place of the mesh's own, which has no forge. */
async function signInWith(
  context: BrowserContext,
  tasks: readonly TaskJson[],
  ...flags: readonly string[]
): Promise<Page> {
  await context.route(/\/api\/cluster\/status\?/, async (route) =>
    route.fulfill({ json: { ...(await (await route.fetch()).json()), tasks } }),
  );
  return signIn(context, await linkOf(...flags));
}

/** Reaches an element with the Tab key alone. */
async function tabTo(element: Locator): Promise<void> {
  const focused = element.and(element.page().locator(':focus'));
  await element.waitFor();
  for (let presses = 0; presses < 40 && (await focused.count()) === 0; presses += 1)
    await element.page().keyboard.press('Tab');
  expect(await focused.count(), `Tab reaches ${element}`).toBe(1);
}

async function press(page: Page, role: 'button' | 'link', name: string | RegExp): Promise<void> {
  await tabTo(page.getByRole(role, { name }).first());
  await page.keyboard.press('Enter');
}

async function type(page: Page, label: string, text: string): Promise<void> {
  await tabTo(page.getByLabel(label));
  await page.keyboard.insertText(text);
}

/** Checks the view in both themes. SCREENSHOTS names a folder for its pictures. */
async function inspect(page: Page, name: string): Promise<void> {
  const width = page.viewportSize()?.width ?? 0;
  expect(await page.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(width);
  const outsideLog = await page.locator('nav, main > :not(:has(.log))').allInnerTexts();
  expect(outsideLog.join()).not.toMatch(/`|peer (?:answer|retry|cancel|dismiss)/);
  await page.evaluate(`if (!window.axe) { ${axe.source} }`);
  for (const colorScheme of ['dark', 'light'] as const) {
    await page.emulateMedia({ colorScheme });
    // The themes differ only in their colours.
    const options = { resultTypes: ['violations'], ...(colorScheme === 'dark' && { runOnly: ['color-contrast'] }) };
    const { violations } = await page.evaluate<axe.AxeResults>(`axe.run(${JSON.stringify(options)})`);
    const serious = violations.filter(({ impact }) => impact === 'serious' || impact === 'critical');
    expect(serious.map(({ id, nodes }) => `${name}, ${colorScheme}: ${id} ${nodes[0]?.html}`)).toEqual([]);
    const folder = process.env.SCREENSHOTS;
    if (folder !== undefined) await page.screenshot({ path: `${folder}/${name}-${width}-${colorScheme}.png` });
  }
}

/** Leads to the same page, until all connections that exist then fall silent without an end, as on a phone that sleeps. */
async function forwarded(link: string) {
  const { port } = new URL(link);
  const sockets = new Set<Socket>();
  const server = createServer((near) => {
    const far = connect(Number(port), '127.0.0.1');
    for (const socket of [near, far]) sockets.add(socket.on('error', () => {}));
    near.pipe(far).pipe(near);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    link: link.replace(port, `${(server.address() as AddressInfo).port}`),
    silence: () => {
      for (const socket of sockets) socket.unpipe().pause();
    },
    [Symbol.dispose]: () => {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}

describe.skipIf(program === null)('the page, in Chromium if it is on the PATH', () => {
  beforeAll(start);
  afterAll(() => Promise.all([browser?.close(), mesh?.[Symbol.asyncDispose]()]));

  // The first five tests need a mesh in which no task changes.
  it('shows 15 results without scrolling, and leads through them by keyboard', async () => {
    await using context = await browser.newContext({ viewport: { width: 1_440, height: 900 } });
    await context.route('https://forge.test/**', (route) => route.fulfill({ body: 'A pull request' }));
    const page = await signInWith(context, morningStatus(Date.now()).tasks);
    const rows = page.getByRole('navigation').getByRole('link');
    const opened = (name: string) => page.getByRole('main').getByRole('heading', { name }).waitFor();
    expect(await rows.count()).toBe(15);
    expect(await rows.last().evaluate((row) => row.getBoundingClientRect().bottom)).toBeLessThan(900);
    await inspect(page, 'results');

    await page.keyboard.type('jjk\n');
    await opened('Apply vouchers');
    await page.getByRole('link', { name: 'Next result' }).click();
    await opened('Link the logo');
    await page.keyboard.press('j');
    await opened('Show the stock');
    await page.keyboard.press('Escape');
    await opened('PCs');

    await page.keyboard.type('/base moved\n');
    expect(await rows.allInnerTexts()).toEqual([expect.stringMatching(/^Accept postcodes(?!.*verified).*Ready/s)]);
    const [tab] = await Promise.all([context.waitForEvent('page'), page.keyboard.press('o')]);
    await tab.waitForURL('https://forge.test/acme/shop/pull/110');
  });

  it('opens a result with its description, its checks and its source, without scrolling', async () => {
    await using context = await browser.newContext({ viewport: { width: 1_440, height: 900 } });
    const text = `## Why\n\n${'The order page did not say when a parcel arrives. '.repeat(6)}\n\n## What changes\n\n${'- One more point\n'.repeat(20)}`;
    const diff =
      'diff --git a/order.js b/order.js\n--- a/order.js\n+++ b/order.js\n@@ -1,4 +1,4 @@\n a\n b\n c\n-old();\n+showDate();\n';
    await context.route(/\/diff\b/, (route) =>
      route.fulfill({ json: { diff, truncated: false, description: { text, pictures: {} } } }),
    );
    const page = await signInWith(context, morningStatus(Date.now()).tasks);
    const main = page.getByRole('main');
    await page.getByRole('link', { name: 'Show the delivery date' }).click();
    for (const shown of ['+showDate();', 'when a parcel arrives', 'its checks pass · 212 tests'])
      expect(await main.getByText(shown).evaluate((element) => element.getBoundingClientRect().bottom)).toBeLessThan(
        900,
      );
    expect(await main.innerText()).not.toContain('what the issue asks for');
    await inspect(page, 'result');

    await page.getByRole('link', { name: 'Sort the wish list' }).click();
    await page.setViewportSize(phone);
    await main.getByText('+showDate();').waitFor();
    await page.evaluate('scrollTo(0, document.body.scrollHeight)');
    const { y = -1 } = (await main.getByRole('link', { name: 'Next result' }).last().boundingBox()) ?? {};
    expect(y).toBeGreaterThan(phone.height / 2);
  });

  it('shows the diff of a new head without a reload', async () => {
    await using context = await browser.newContext({ viewport: desktop });
    const pull = { head: 'a'.repeat(40) as CommitId };
    const task = finishedWith(createVerdict('passed'), { pull });
    const tasks = [task];
    await context.route(/\/diff\b/, (route) =>
      route.fulfill({ json: { diff: `--- a/a\n+++ b/a\n@@ -0,0 +1 @@\n+at ${pull.head}\n`, truncated: false } }),
    );
    const page = await signInWith(context, tasks);
    await page.getByRole('navigation').getByRole('link').click();
    await page.getByText(`+at ${pull.head}`).waitFor();
    pull.head = 'b'.repeat(40) as CommitId;
    tasks[0] = { ...finishedWith(createVerdict('passed'), { pull }), id: task.id };
    // The page then asks for the status again, and stays connected.
    await page.evaluate('document.dispatchEvent(new Event("visibilitychange"))');
    await page.getByText(`+at ${pull.head}`).waitFor();
  });

  it('names the conflict of a pull request once on its card', async () => {
    await using context = await browser.newContext({ viewport: desktop });
    const pull = { base: 'another', merge: 'conflict', mergeReason: 'repair-waits' } as const;
    const page = await signInWith(context, [finishedWith(createVerdict('passed'), { pull })]);
    const card = await page.getByRole('navigation').getByRole('link').innerText();
    expect(card.match(/conflict|outdated|older base|in line/gi)).toEqual(['in line', 'Conflict']);
  });

  it('does not call an unverified draft ready, or offer a retry in place of a permission', async () => {
    await using context = await browser.newContext({ viewport: desktop });
    const removal = createVerdict('not-run', { removedTests: 1, problem: { code: 'removed', subject: 'npm test' } });
    const draft = finishedWith(removal, {
      issue: 1,
      title: 'Remove it',
      pull: { merge: 'draft', mergeReason: 'draft' },
    });
    const other = finishedWith(createVerdict('passed'), { issue: 2, title: 'Add a workflow' });
    const attempts = other.attempts.map((attempt) => ({ ...attempt, onlyWorkflows: true as const }));
    const withheld: TaskJson = { ...other, state: 'failed', status: 'failed', result: null, attempts };
    const page = await signInWith(context, [draft, withheld], '--write');
    expect(await page.getByRole('link', { name: 'Remove it' }).innerText()).toContain('Removes tests');
    await page.getByRole('link', { name: 'Remove it' }).click();
    await page.getByRole('heading', { name: 'Remove it' }).waitFor();
    expect(await page.getByRole('main').innerText()).not.toContain('must be ready for review');
    await page.getByRole('link', { name: 'Add a workflow' }).click();
    await page.getByLabel('Or ask the agent for a change').waitFor();
    expect(await page.getByRole('main').locator('button.primary').count()).toBe(0);
  });

  it('shows the checks, the failing tests and the proof of generated results', async () => {
    await using context = await browser.newContext({ viewport: phone });
    const results = (await fc.sample(verdicts, { numRuns: 10, seed: 1 })).map((verdict, index) => ({
      verdict,
      task: finishedWith(verdict, { issue: index + 1 }),
    }));
    const page = await signInWith(
      context,
      results.map(({ task }) => task),
    );
    const checks = page.getByRole('region', { name: 'Checks' });
    for (const { verdict, task } of results) {
      await page.goto(new URL(`/#/tasks/${task.id}`, page.url()).href);
      await page.getByRole('heading', { name: task.title, exact: true }).waitFor();
      for (const fold of await checks.locator('details').all()) {
        await fold.locator('summary').click();
        await fold.locator('p').first().waitFor();
      }
      const text = await checks.innerText();
      expect(listMissingFacts(verdict, text)).toEqual([]);
      // The headline of old failures counts them, and their command has a row.
      const isCounted = hasOnlyOldFailures(verdict) && verdict.oldFailures?.failed;
      const hasCause = verdict.type !== 'passed' && !isChangeAtFault(verdict) && !isCounted;
      if (hasCause) expect(text).toContain(verdict.problem?.subject ?? verdict.untestedPaths?.[0] ?? '');
    }
  });

  it.each([phone, desktop])('steers the mesh by keyboard at $width pixels', async (viewport) => {
    await using context = await browser.newContext({ viewport });
    const [link, asking] = await Promise.all([linkOf('--write'), submit('Fix the greeting')]);
    const page = await signIn(context, link);
    const errors: string[] = [];
    page.on('pageerror', ({ message }) => errors.push(message));
    const main = page.getByRole('main');
    const startTask = async (prompt: string, isPlanFirst: boolean): Promise<void> => {
      await press(page, 'link', 'New task');
      await type(page, 'Repository', repo);
      await type(page, 'What should the agent do?', prompt);
      if (isPlanFirst) {
        await tabTo(page.getByLabel('Plan first'));
        await page.keyboard.press('Space');
        await inspect(page, 'new');
      }
      await press(page, 'button', 'Start task');
      await main.getByRole('heading', { name: prompt }).waitFor();
    };

    await startTask('Greet people by name', true);
    await main.getByRole('listitem').first().waitFor();
    expect(await main.locator('ol').evaluate((list) => list.start)).toBe(1);
    await inspect(page, 'plan');
    const planUrl = page.url();

    await startTask('Speed up the checkout', false);
    const log = main.getByRole('region', { name: 'Log' });
    await log.getByText('reading file 1').waitFor();
    await type(page, 'A note for the agent', 'Mind the');
    const lastLine = Number(/(\d+)\s*$/.exec(await log.innerText())?.[1]);
    await log.getByText(`reading file ${lastLine + 3}`).waitFor();
    await page.keyboard.type(' cache');
    expect(await page.getByLabel('A note for the agent').inputValue()).toBe('Mind the cache');
    await inspect(page, 'working');

    await press(page, 'link', viewport === phone ? 'All work' : await page.innerText('h1'));
    await page.getByRole('link', { name: 'Should it say' }).waitFor();
    expect(await page.getByRole('heading', { level: 2 }).first().innerText()).toBe('Needs you 2');
    await inspect(page, 'list');
    await page.goBack();
    expect(await page.getByLabel('A note for the agent').inputValue()).toBe('Mind the cache');
    page.once('dialog', (dialog) => dialog.accept());
    await press(page, 'button', 'Cancel task');
    await main.getByText('Cancelled', { exact: true }).waitFor();

    // The notification leads to the question.
    const notified = (): readonly string[] => readFileSync(`${mesh.folder}/notified`, 'utf8').split('\n');
    await page.goto(await waitFor('the notification', () => notified().find((url) => url.endsWith(asking))));
    await main.getByText(hostile).waitFor();
    expect(await page.locator('img, b, a[href^=http]').count()).toBe(0);
    await inspect(page, 'question');
    await type(page, 'Your answer', 'Use Hello');
    await press(page, 'button', 'Send answer');
    await main.locator('.add', { hasText: 'return "Hello, " + name;' }).waitFor();
    expect(await main.locator('.del').innerText()).toBe('-  return name;');
    await main.getByText('its checks pass').click();
    expect(await main.locator('.check').innerText()).toMatch(/^grep -q Hello greet.js\s+passes$/);
    await inspect(page, 'diff');
    await main.locator('.typed', { hasText: 'Use Hello' }).waitFor();
    expect(await main.locator('.typed').allInnerTexts()).toEqual(['Fix the greeting', 'Use Hello']);

    await page.goto(planUrl);
    await press(page, 'button', 'Approve plan');
    await main.locator('.add').waitFor();
    expect(errors).toEqual([]);
  });

  it('retries and dismisses a task that has failed', async () => {
    await using context = await browser.newContext({ viewport: phone });
    const [link, id] = await Promise.all([linkOf('--write'), submit('Fix the build')]);
    const page = await signIn(context, link);
    await page.goto(new URL(`/#/tasks/${id}`, link).href);
    await page.getByRole('button', { name: 'Dismiss' }).waitFor();
    await inspect(page, 'failed');
    writeFileSync(`${mesh.folder}/agent.sh.retried`, '');
    await page.getByRole('button', { name: 'Retry', exact: true }).click();
    await page.getByRole('heading', { name: 'The agent asks' }).waitFor();
    await page.getByRole('button', { name: 'Dismiss' }).click();
    await page.getByRole('main').getByText('Dismissed', { exact: true }).waitFor();
  });

  it("shows each PC's specialties and slots, and the specialty and priority of a waiting task", async () => {
    await using context = await browser.newContext({ viewport: desktop });
    const [link, id] = await Promise.all([linkOf(), submit('Train it', '--requires', 'gpu', '--priority', 'high')]);
    const page = await signIn(context, link);
    await page.getByRole('link', { name: /Train it.*offer gpu.*high priority/ }).waitFor();
    const card = page.locator('p.card', { hasText: 'laptop' });
    expect(await card.locator('.facts').innerText()).toMatch(/^general\s+\d of 2 slots in use$/);
    await peer.cancel(id);
  });

  it("gives each task a line of its own on a PC's card", async () => {
    await using context = await browser.newContext({ viewport: desktop });
    // Two PCs share three tasks, so one PC has two.
    const ids = await Promise.all(['Read A', 'Read B', 'Read C'].map((prompt) => submit(prompt)));
    const page = await signIn(context, await linkOf());
    await page.locator('p.card', { hasText: /Read \w.*Read \w/ }).waitFor();
    for (const title of ['Read A', 'Read B', 'Read C'])
      await page.locator('p.card').getByText(title, { exact: true }).waitFor();
    for (const id of ids) await peer.cancel(id);
  });

  it('only reads with a plain link, which works once, and not after `peer status --sign-out`', async () => {
    await using context = await browser.newContext({ viewport: phone });
    const [link, id] = await Promise.all([linkOf(), submit('Fix the greeting, too')]);
    const page = await signIn(context, link);
    await page.getByRole('link', { name: /greeting, too.*Should it say/ }).click();
    await page.getByRole('heading', { name: 'The agent asks' }).waitFor();
    expect(await page.locator('button, textarea, [href="#/new"]').count()).toBe(0);
    const headers = `{ authorization: 'Bearer ' + localStorage.getItem('key') }`;
    const dismiss = `fetch('/api/tasks/${id}/dismiss', { method: 'POST', headers: ${headers} })`;
    expect(await page.evaluate(`${dismiss}.then(({ status }) => status)`)).toBe(403);
    // The browser would send a cookie to every other port too.
    expect(await context.cookies()).toEqual([]);

    await using other = await browser.newContext();
    const late = await other.newPage();
    await late.goto(link);
    await late.getByRole('button').click();
    await late.getByText('this link was used before').waitFor();

    await peer.json(['status', '--sign-out']);
    await peer.json(['dismiss', id]);
    await page.getByText('peer status --link').waitFor();
  });

  it.each([
    ['emphasis', `${'*a **b '.repeat(1_100)}WALRUS${' b** a*'.repeat(1_100)}`],
    ['lists', `${'- '.repeat(30)}WALRUS`],
  ])('shows all of a plan with deeply nested %s', async (kind, text) => {
    await using context = await browser.newContext();
    writeFileSync(`${mesh.folder}/agent.sh.plan`, text);
    const [link, id] = await Promise.all([linkOf(), submit(`Nest deeply: ${kind}`, '--plan')]);
    const page = await signIn(context, link);
    await page.goto(new URL(`/#/tasks/${id}`, link).href);
    await page.locator('.prose', { hasText: 'WALRUS' }).waitFor();
  });

  it('reads only the end of a long log', async () => {
    await using context = await browser.newContext();
    const [link, id] = await Promise.all([linkOf(), submit('Print much')]);
    const page = await signIn(context, link);
    const openLog = async (): Promise<void> => {
      await page.goto(new URL(`/#/tasks/${id}`, link).href);
      await page.getByRole('region', { name: 'Log' }).getByText('The last line').waitFor();
    };
    await openLog();
    await page.goto('about:blank');
    const offsets: number[] = [];
    page.on('request', (request) => offsets.push(Number(/offset=(\d+)/.exec(request.url())?.[1] ?? Infinity)));
    await openLog();
    expect(Math.min(...offsets)).toBeGreaterThan(4_800_000);
    await peer.json(['cancel', id]);
  });

  it('shows the mesh as it is now on a phone that has slept', async () => {
    using night = await forwarded(await linkOf());
    await using context = await browser.newContext({ viewport: phone });
    await context.clock.install();
    const page = await signIn(context, night.link);
    night.silence();
    await submit('Fix the greeting at night');
    await page.clock.fastForward('08:00:00');
    await page.getByText('Fix the greeting at night').first().waitFor();
    expect(await page.getByRole('alert').count()).toBe(0);
  });

  // This test stops a PC, so it comes last.
  it('shows in the morning what is new, what it does, and which PC is missing', async () => {
    await using context = await browser.newContext({ viewport: phone });
    const [link, id] = await Promise.all([
      linkOf(),
      submit('Fix the greeting overnight'),
      submit('Fix the greeting by day'),
    ]);
    const page = await signIn(context, link);
    const rows = page.getByRole('navigation').getByRole('link', { name: 'overnight' });
    const unchanged = page.getByRole('navigation').getByRole('link', { name: 'by day' });
    for (const row of [rows, unchanged]) await row.getByText('Question', { exact: true }).waitFor();
    await page.goto('about:blank');
    await peer.done((await peer.json<{ id: string }>(['answer', id, 'Use Hello'])).id);
    await mesh.peer('laptop').end('SIGTERM');

    // The agents of this mesh report no cost.
    await page.route(/\/api\/(?:cluster\/status|peers)\?/, async (route) => {
      const status = await (await route.fetch()).json();
      await route.fulfill({ json: { ...status, spend: { ...status.spend, meshUsd: 1.25 } } });
    });
    await page.goto(new URL('/', link).href);
    await page.getByText('off or out of reach: laptop').waitFor();
    expect(await page.getByRole('banner').innerText()).toContain('$1.25 today');
    expect(await rows.allInnerTexts()).toEqual([expect.stringMatching(/^New.*Ready/s)]);
    expect(await unchanged.locator('.new').count()).toBe(0);
    expect(await page.locator('nav details a:visible').count()).toBe(0);
    await inspect(page, 'morning');
    await rows.click();
    await page.getByRole('main').getByText('It now says Hello before the name.').waitFor();
    expect(await page.locator('main summary:has(.step)').allInnerTexts()).toEqual([
      expect.stringContaining('answered'),
      expect.stringContaining('done'),
    ]);
    expect(await page.locator('nav a', { hasText: 'overnight' }).locator('.new').count()).toBe(0);
    await page.unrouteAll({ behavior: 'ignoreErrors' });
  });

  it('shows every kind of notice, folds the less important ones, and asks to close an answered blocker', async () => {
    await using context = await browser.newContext({ viewport: phone });
    const examples = listNoticeExamples(Date.now());
    let change = {};
    await context.route(/\/api\/(?:cluster\/status|peers)\?/, (route) =>
      route.fulfill({ json: { ...healthyStatus(), ...change } }),
    );
    const page = await signIn(context, await linkOf());
    const show = async (next: object, text: string): Promise<void> => {
      change = next;
      await page.reload();
      await page.getByRole('navigation').getByText(text).waitFor();
    };
    for (const [text, example] of Object.values(examples)) await show(example, text);

    const kinds = ['no-sandbox', 'versions', 'lost', 'claim'] as const;
    const tasks = [answer, ...morningStatus(Date.now()).tasks];
    await show(Object.assign({ tasks }, waitsForAnswer, ...kinds.map((kind) => examples[kind][1])), '2 more notices');
    expect(await page.locator('.notice:visible').count()).toBe(3);
    expect(await page.getByRole('link', { name: 'Round to cents' }).innerText()).toContain(
      'close it to unblock others',
    );
    await inspect(page, 'notices');
  });

  it('shows the pictures of a description, and loads no other', async () => {
    await using context = await browser.newContext({ viewport: phone });
    const page = await signIn(context, await linkOf());
    await page.screenshot({ path: `${mesh.folder}/agent.sh.png` });
    await submit('Show a picture');
    await page.getByRole('link', { name: 'Show a picture' }).click();
    const picture = page.getByRole('img', { name: 'After' });
    expect(await picture.evaluate((image) => image.decode().then(() => image.naturalWidth))).toBe(phone.width);
    expect(await page.locator('img').count()).toBe(1);
    await inspect(page, 'picture');
  });
});
