// @module-tag longest

import { writeFileSync } from 'node:fs';
import { chromium } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { isRecheck } from '../../../src/protocol/values/task-key.ts';
import { lacksGitea, onGitea, useGitea } from '../../support/gitea/server.ts';
import type { PeerProcess, TaskJson } from '../../support/mesh.ts';
import { browserIn } from '../../support/system/browser.ts';
import { TerminalRun } from '../../support/system/terminal.ts';
import { patientMs, waitFor } from '../../support/wait.ts';
import { AuthorScene, type Change } from './absent-author.ts';

const waiting = 'draft, Not tested yet: it waits';
const browserPath = browserIn(process.env.PATH);

/** Returns the text of the web page's list, and that of one result. */
async function readPage(peer: PeerProcess, executablePath: string, title: string): Promise<readonly string[]> {
  const args = ['--disable-background-networking', '--disable-component-update', '--disable-sync', '--no-first-run'];
  await using browser = await chromium.launch({ executablePath, args });
  const page = await browser.newPage();
  page.setDefaultTimeout(patientMs);
  await page.goto((await peer.json<{ url: string }>(['status', '--link'])).url);
  await page.getByRole('button', { name: 'Sign in' }).click();
  await page.getByRole('link', { name: title }).click();
  await page.getByRole('main').getByText('gave no result').waitFor();
  return [await page.getByRole('navigation').innerText(), await page.getByRole('main').innerText()];
}

describe.skipIf(lacksGitea)(onGitea('work for a test command whose PC is off'), () => {
  const gitea = useGitea();

  async function startNight(...names: readonly string[]): Promise<AuthorScene> {
    const scene = await AuthorScene.start(
      gitea,
      ['desktop', ...names].map((name) => ({ name })),
    );
    await scene.mesh.peer('desktop').end('SIGTERM');
    return scene;
  }

  it('gets its result when that PC comes on, and only the approved correct changes merge', async () => {
    await using scene = await startNight('laptop', 'tower');
    const { mesh, repository } = scene;
    const laptop = mesh.peer('laptop');
    const [features, bugs]: [Change[], Change[]] = [[], []];
    for (const number of [1, 2, 3, 4]) {
      const [feature, bug] = await Promise.all([
        scene.workOn(`feature${number}`, 'laptop'),
        scene.workOn(`bug${number}`, 'tower'),
      ]);
      features.push(feature);
      bugs.push(bug);
    }
    const statesOf = (changes: readonly Change[]) => Promise.all(changes.map((change) => scene.stateOf(change)));
    expect(await statesOf([...features, ...bugs])).toEqual(Array(8).fill(waiting));
    await laptop.json(['watch', '--repo', repository.slug]);

    const [first = expect.unreachable(), ...approved] = [...features.slice(0, 2), ...bugs.slice(0, 2)];
    const person = { ...laptop.env, ...gitea.envOf(gitea.bob), GIT_PAGER: 'cat' };
    await using terminal = new TerminalRun(`merge '${repository.slug}#${first.pull}'`, person, 'echo "exit=$?"');
    await waitFor(
      'the question',
      () => terminal.output.includes('[m]erge'),
      () => terminal.lines,
    );
    terminal.press('m');
    await terminal.ended();
    for (const answer of await Promise.all(approved.map((change) => scene.approve(change))))
      expect(answer).toContain('The merge waits for another PC');
    const [status, report] = [await laptop.cli(['status']), await laptop.cli(['task', first.task.id])];
    expect(status.stdout.match(/waits for desktop/g)).toHaveLength(8);
    const page = browserPath === null ? [] : await readPage(laptop, browserPath, 'Add feature3');
    for (const text of [terminal.output, status.stdout, report.stdout, ...page]) {
      expect(text).toContain('waits for desktop');
      expect(text).not.toMatch(/fail|not ready/i);
    }
    expect((await laptop.status()).tasks).toHaveLength(8);

    await mesh.makeWhole();

    for (const [index, feature] of features.entries())
      await scene.reaches(feature, index < 2 ? 'merged, Verified' : 'ready, Verified');
    for (const bug of bugs) await scene.reaches(bug, 'draft, Not ready');
    const agentTasksOf = async (change: Change) =>
      (await scene.workOf(change)).steps.filter((step) => !isRecheck(step));
    for (const feature of features) expect(await agentTasksOf(feature)).toHaveLength(1);
    for (const bug of bugs) await scene.until('the repair', async () => (await agentTasksOf(bug)).length === 2);
    expect(await statesOf(bugs)).toEqual(Array(4).fill('draft, Not ready'));
    const reserved = (await laptop.status()).tasks.filter(({ author }) => author);
    expect(new Set(reserved.map(({ worker }) => worker))).toEqual(new Set([mesh.peer('desktop').id]));
    // A merge moves the base branch, so one commit may get a second recheck.
    const pairs = reserved.map(({ result }) => [result?.commit, result?.base]);
    expect([new Set(pairs.map(([commit]) => commit)).size, new Set(pairs.map(String)).size]).toEqual([8, pairs.length]);
  });

  it('is not merged after one recheck if the command fails there too, whatever was approved before', async () => {
    await using scene = await startNight('laptop');
    const change = await scene.workOn('feature1', 'laptop');
    await scene.mesh.peer('laptop').json(['watch', '--repo', scene.repository.slug]);
    await scene.approve(change);
    writeFileSync(scene.lentFile, "echo '1..1'; echo 'not ok 1 - orders'; exit 1\n");

    await scene.mesh.makeWhole();

    await scene.until('the warning', async () =>
      (await scene.repository.comments(change.pull)).some(({ body }) => body.includes('with and without this change')),
    );
    await scene.reaches(change, 'ready, No new failures');
    expect((await scene.workOf(change)).steps.map(isRecheck)).toEqual([false, true]);
  });

  it('is tested by any PC once its author is removed, and a person then decides', async () => {
    await using scene = await startNight('laptop');
    const laptop = scene.mesh.peer('laptop');
    const change = await scene.workOn('feature1', 'laptop');
    await laptop.json(['watch', '--repo', scene.repository.slug]);
    await scene.approve(change);

    await laptop.json(['remove', 'desktop']);

    await scene.until('the warning', async () =>
      (await scene.repository.comments(change.pull)).some(({ body }) => body.includes('To accept this warning')),
    );
    expect(await scene.stateOf(change)).toBe('draft, Not tested yet');
    await scene.repository.comment(change.pull, '/peer merge');
    await scene.reaches(change, 'merged, Not tested yet');
  });

  it('becomes ready at a `/peer retry` after its author has corrected a typo', async () => {
    await using scene = await AuthorScene.start(gitea, [{ name: 'desktop' }]);
    const [desktop, { slug }] = [scene.mesh.peer('desktop'), scene.repository];
    const setCommand = (command: string) => desktop.json(['config', 'set', 'verify', command, '--repo', slug]);
    await setCommand('sh odrer.sh');
    const change = await scene.workOn('feature1', 'desktop');
    expect(await scene.stateOf(change)).toBe('draft, Checks already fail');
    await desktop.json(['watch', '--repo', slug]);
    await setCommand('sh order.sh');

    await scene.repository.comment(change.pull, '/peer retry');

    await scene.reaches(change, 'ready, Verified');
    expect((await scene.repository.pull(change.pull)).body).not.toContain('fails without the change too');
  });

  it('is retried on that PC if it is on, and otherwise on any PC, without an agent', async () => {
    await using scene = await startNight('laptop');
    const [laptop, desktop] = [scene.mesh.peer('laptop'), scene.mesh.peer('desktop')];
    const [first, second] = [await scene.workOn('feature1', 'laptop'), await scene.workOn('feature2', 'laptop')];
    const retry = async ({ task }: Change) => laptop.done((await laptop.json<TaskJson>(['retry', task.id])).id);
    expect(await retry(first)).toMatchObject({ worker: laptop.id, attempts: [{ noTurn: true }] });
    expect(await scene.stateOf(first)).toBe(waiting);

    await scene.mesh.makeWhole();
    const { stdout, stderr } = await laptop.cli(['retry', first.task.id, '--json']);
    expect(stderr).toContain(`desktop tests pull request #${first.pull}. An agent starts only if`);
    expect(await laptop.done((JSON.parse(stdout) as TaskJson).id)).toMatchObject({
      worker: desktop.id,
      attempts: [{ noTurn: true }],
    });
    await desktop.json(['config', 'set', 'verify', 'test -e order.sh', '--repo', scene.repository.slug]);
    expect((await retry(second)).attempts.at(-1)).toMatchObject({ noTurn: true });

    // The command that the second change has waited for never ran, so a person decides.
    expect([await scene.stateOf(first), await scene.stateOf(second)]).toEqual([
      'ready, Verified',
      'draft, Not tested yet',
    ]);
  });
});
