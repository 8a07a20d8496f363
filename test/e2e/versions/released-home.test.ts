// @module-tag promise (what people have stored opens)
// @module-tag longest

import { existsSync, globSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { WatchJson } from '../../../src/peer/control/schemas/watch.ts';
import { whyNoSandbox } from '../../sandbox/support.ts';
import { git, makeBareRepository } from '../../support/git/repository.ts';
import { lacksGitea, onGitea, useGitea } from '../../support/gitea/server.ts';
import { Mesh, outcomesOf, type PeerProcess, type TaskJson } from '../../support/mesh.ts';
import { conversation, familyLimit, says, turn, usageLimit, uses } from '../../support/messages-api/script.ts';
import { MessagesApi } from '../../support/messages-api/server.ts';
import { freePort } from '../../support/network/free-port.ts';
import { releasedProgram, whyNotReleased } from '../../support/programs/other-programs.ts';
import { packAs } from '../../support/programs/packages.ts';
import { latestRelease, releases } from '../../support/programs/releases.ts';
import { isLongRun, leftToLongRun } from '../../support/vitest/long-run.ts';
import { waitFor } from '../../support/wait.ts';
import { AuthorScene } from '../mesh/absent-author.ts';
import { beginWork, cloneIn, commitSchedules, inClone } from '../person.ts';
import { Scene, slug } from '../support.ts';

/** CI updates from the latest release. The long run adds the older ones. */
const whyNotOlder = whyNotReleased ?? (isLongRun ? null : leftToLongRun);

/** Release 92942b66 was the first with members and costs. */
const updatingReleases = isLongRun ? releases.slice(1) : [latestRelease];

it.skipIf(whyNotReleased !== null).each(updatingReleases)(
  whyNotReleased ?? 'release %s updates itself to this version, and members, costs and dismissals remain',
  async (release) => {
    const usage = { input: 100_000 };
    await using api = await new MessagesApi(
      conversation([turn([uses('bash', { command: 'echo 2 > a' })], { usage }), turn([says('Done.')])]),
    ).start();
    await using mesh = Mesh.empty();
    const env = { PEER_MESH_KEY: undefined, ANTHROPIC_BASE_URL: api.url, ANTHROPIC_API_KEY: 'sk-ant-released' };
    const args = ['--listen', '/ip4/127.0.0.1/tcp/0', '--no-mdns', '--executor', 'anthropic'];
    const add = (name: string) => mesh.add({ name, args, env, program: releasedProgram(release) });
    const [alpha, beta] = [add('alpha'), add('beta')];
    await alpha.json(['init', '--name', 'home']);
    await alpha.start();

    const bare = makeBareRepository(join(mesh.folder, 'r.git'), { a: '1\n' });
    const submit = async (prompt: string) =>
      (await alpha.json<{ id: string }>(['submit', '--prompt', prompt, '--repo', bare])).id;
    await alpha.done(await submit('Write 2'));
    api.script = conversation([turn([says('It is right already.')], { usage })]);
    const needless = await submit('Write 1');
    await alpha.taskWhere(needless, 'it has failed', ({ state }) => state === 'failed');
    await alpha.json(['dismiss', needless]);

    await beta.json(['join', (await alpha.json<{ code: string }>(['invite'])).code]);
    await mesh.makeWhole();
    await alpha.json(['remove', 'beta']);
    await beta.ended();

    const before = await remembered(alpha, needless);
    expect(before).toMatchObject({ members: { alpha: 'here', beta: 'removed' }, isDismissed: true });
    expect(before.costs[0]?.costUsd).toBeGreaterThan(0);

    await alpha.json(['update', await packAs(mesh.folder, '9.0.0')]);
    expect(await remembered(alpha, needless)).toEqual(before);
    await alpha.end('SIGTERM');
    await alpha.start();
    expect((await alpha.status()).peers).toMatchObject([{ name: 'alpha', version: '9.0.0' }]);
    expect(await remembered(alpha, needless)).toEqual(before);
  },
);

it("release 0.2.0's watch keeps its other repository, its limit and its queue after an update", async ({ skip }) => {
  if (whyNotOlder !== null) skip(whyNotOlder);
  const start = { name: 'alpha', program: releasedProgram('0.2.0') };
  await using scene = await Scene.start([start], 'cp ../api/rate.txt seen.txt', {
    others: { api: { 'rate.txt': '19\n' } },
  });
  const { github } = scene;
  const alpha = scene.peer('alpha');
  await alpha.json(['watch', '--repo', slug, '--with', 'acme/api', '--max-open', '1']);
  const isQueued = () => github.comments(8).some(({ body }) => body.includes('slot'));
  for (const issue of [7, 8]) github.label(issue, 'peer', 'acme');
  await waitFor('one issue has a pull request, and one waits', () => scene.pullsFor(7) === 1 && isQueued());

  await alpha.update();
  expect(await alpha.json(['watch'])).toMatchObject({
    watches: [{ maxOpen: 1, with: [{ repository: 'acme/api' }] }],
  });
  await waitFor(
    'the queue is known',
    async () => (await alpha.json<{ queues?: unknown[] }>(['status'])).queues?.length === 1,
  );
  expect(scene.pullsFor(8)).toBe(0);
  await alpha.json(['watch', '--repo', slug, '--max-open', '2']);
  await waitFor('the second issue has its pull request', () => scene.pullsFor(8) === 1);
  expect(scene.fileAt('peer/issue-8', 'seen.txt')).toBe('19\n');
});

it("release 0.3.0's waiting task goes on after an update, and its watch keeps --only-from", async ({ skip }) => {
  if (whyNotOlder !== null) skip(whyNotOlder);
  const start = { name: 'alpha', program: releasedProgram('0.3.0') };
  await using scene = await Scene.start([start], 'echo hello > greeting.txt', {
    people: { 'mesh-bot': 'write', ann: 'write', bob: 'write' },
  });
  const alpha = scene.peer('alpha');
  await alpha.json(['watch', '--repo', slug, '--only-from', 'ann']);
  await alpha.json(['pause']);
  const { id } = await alpha.json<{ id: string }>([
    'submit',
    '--prompt',
    'Greet',
    '--repo',
    slug,
    '--priority',
    'high',
  ]);

  await alpha.update();
  expect(await alpha.task(id)).toMatchObject({ title: 'Greet', priority: 'high', result: null });
  expect(await alpha.json(['watch'])).toMatchObject({ watches: [{ onlyFrom: ['ann'] }] });
  await alpha.json(['resume']);
  const { result } = await alpha.done(id);
  expect(scene.fileAt(result?.commit ?? '', 'greeting.txt')).toBe('hello\n');

  scene.github.label(7, 'peer', 'bob');
  scene.github.label(8, 'peer', 'ann');
  await waitFor("ann's issue has a pull request", () => scene.pullsFor(8) === 1);
  expect((await alpha.status()).tasks).toHaveLength(2);
});

it("release 0.5.0's saved progress and discarded costs remain after an update", async ({ skip }) => {
  if (whyNotOlder !== null) skip(whyNotOlder);
  const edit = turn([uses('bash', { command: 'echo run >> runs.txt' })], { usage: { input: 100_000 } });
  await using api = await new MessagesApi(conversation([edit, turn([says('Added a line.')])])).start();
  const env = { ANTHROPIC_BASE_URL: api.url, ANTHROPIC_API_KEY: 'sk-ant-released' };
  const starts = ['alpha', 'beta', 'gamma'].map((name) => ({ name, env, program: releasedProgram('0.5.0') }));
  await using scene = await Scene.start(starts, ['--executor', 'anthropic', '--sandbox', 'off']);
  const [alpha, beta, gamma] = [scene.peer('alpha'), scene.peer('beta'), scene.peer('gamma')];
  for (const peer of [beta, gamma]) await peer.json(['pause']);
  const [checking, updated] = [join(scene.mesh.folder, 'checking'), join(scene.mesh.folder, 'updated')];
  const verify = `if [ -e runs.txt ] && [ ! -e ${updated} ]; then touch ${checking}; sleep 600; fi`;
  const { id } = await alpha.json<{ id: string }>(['submit', '7', '--repo', slug, '--verify', verify]);
  await waitFor('the checks run', () => existsSync(checking));
  await beta.taskWhere(id, 'the turn is saved', ({ attempts }) => attempts.some((one) => one.checkpoints.length > 0));
  const requestCount = api.requests.length;

  // Without a majority, no leader records the attempt's end. So alpha keeps the cost in the task's history.
  await Promise.all([beta.end('SIGKILL'), gamma.end('SIGKILL')]);
  await alpha.end('SIGTERM');
  writeFileSync(updated, '');
  await Promise.all([alpha.update(), beta.update()]);

  const task = await alpha.done(id);
  expect(task).toMatchObject({ summary: 'Added a line.', result: { verified: true } });
  expect(api.requests).toHaveLength(requestCount);
  expect(task.history.map(({ event }) => event)).toContain('discarded');
  const { costs } = await remembered(alpha, id);
  // The 100,000 tokens count once.
  expect(task.costUsd).toBeCloseTo(0.2);
  expect(costs.reduce((sum, { costUsd }) => sum + costUsd, 0)).toBeCloseTo(0.2);
});

/** Asks once about a client. Otherwise adds its issue's name to routes.txt, or keeps both sides of a conflict there. */
const asksOrAddsRoute = `prompt=$(cat)
if grep -q '^<<<<<<<' routes.txt; then sed -i '/^[<=>]/d' routes.txt; git add routes.txt
elif [ -e begun.txt ]; then echo "$prompt" > told.txt; cp node_modules/stamp stamp.txt
elif grep -q 'a client' "$PEER_TASK_FILE"; then cp node_modules/stamp begun.txt; echo 'Which client?'; exit 10
else grep -oE 'route[0-9]' "$PEER_TASK_FILE" | head -n 1 >> routes.txt; fi; echo Done.`;

it("release 0.6.0's conversation and line of pull requests go on after an update", async ({ skip }) => {
  const whyNot = whyNotOlder ?? (await whyNoSandbox());
  if (whyNot !== null) skip(whyNot);
  const issues = ['Add route1', 'Add route2', 'Add route3', 'Add a client'].map((title, i) => ({
    number: i + 1,
    title,
  }));
  const start = { name: 'alpha', program: releasedProgram('0.6.0') };
  // A label must be later than the watch, and an approval later than its commit.
  let aheadMs = 0;
  await using scene = await Scene.start([start], asksOrAddsRoute, {
    issues,
    isOnFreePlan: true,
    people: { 'mesh-bot': 'write', ann: 'write' },
    now: () => Date.now() + aheadMs,
  });
  const { github } = scene;
  const alpha = scene.peer('alpha');
  // Install scripts run again whenever the commit changes. Only a new install loses this stamp.
  addStampingInstall(scene, 'test -e node_modules/stamp || ');
  scene.push('main', 'routes.txt', 'home\n');
  scene.push('main', 'Makefile', 'test:\n\tgrep -q home routes.txt\n');
  await alpha.json(['watch', '--repo', slug]);
  aheadMs += 2_000;
  github.comment(4, 'ann', 'It must retry twice.');
  for (const { number } of issues) github.label(number, 'peer', 'ann');
  const tasks = async () => (await alpha.status()).tasks;
  const hasEnded = ({ state }: TaskJson) => state === 'done' || state === 'failed';
  await waitFor('three results and a question', async () => (await tasks()).filter(hasEnded).length === 4, tasks);

  await alpha.json(['pause']);
  const pullOf = (issue: number) => github.pulls().find(({ head }) => head === `peer/issue-${issue}`);
  // A poll that is under way could miss the first approval, and still read the later ones.
  await alpha.end('SIGTERM');
  for (const issue of [1, 3, 2]) {
    aheadMs += 2_000;
    github.comment(pullOf(issue)?.number ?? 0, 'ann', '/peer merge');
  }
  await alpha.start();
  await waitFor('a repair waits', async () => (await tasks()).some(({ key }) => key.includes(':conflict:')), tasks);

  await alpha.update();
  await alpha.json(['resume']);
  const { id } = await alpha.json<{ id: string }>(['answer', '4', 'The new one.']);
  const commit = (await alpha.done(id)).result?.commit ?? '';
  expect(scene.fileAt(commit, 'told.txt')).toMatch(/It must retry twice.*Which client\?.*The new one/s);
  expectNewInstall(scene, commit);
  for (const issue of [3, 2]) await waitFor(`the merge for #${issue}`, () => pullOf(issue)?.state === 'merged', tasks);
  const added = git(scene.bare, 'log', '--first-parent', '--reverse', '-p', 'main', '--', 'routes.txt');
  expect(added.match(/^\+route\d/gm)).toEqual(['+route1', '+route3', '+route2']);
});

/** Its first round on a client fails with saved work. A later round goes on if it is told to. */
const failsOrAddsRoute = `prompt=$(cat)
if ! grep -q 'a client' "$PEER_TASK_FILE"; then echo route >> routes.txt
elif [ -z "\${prompt##*Use the new client*}" ]; then echo "$prompt" > told.txt; cp node_modules/stamp stamp.txt
else cp node_modules/stamp begun.txt; exit 1; fi; echo Done.`;

it("release 0.7.0's withdrawn round and approval go on after an update", async ({ skip }) => {
  const whyNot = whyNotOlder ?? (await whyNoSandbox());
  if (whyNot !== null) skip(whyNot);
  const issues = ['Add a route', 'Add a client'].map((title, i) => ({ number: i + 1, title }));
  // A label must be later than the watch, and an approval later than its commit.
  let aheadMs = 0;
  await using scene = await Scene.start([{ name: 'alpha', program: releasedProgram('0.7.0') }], failsOrAddsRoute, {
    issues,
    isOnFreePlan: true,
    people: { 'mesh-bot': 'write', ann: 'write' },
    now: () => Date.now() + aheadMs,
  });
  const { github } = scene;
  const alpha = scene.peer('alpha');
  addStampingInstall(scene, 'test -e node_modules/stamp || ');
  scene.push('main', 'routes.txt', 'home\n');
  scene.push('main', 'Makefile', 'test:\n\tgrep -q home routes.txt\n');
  await alpha.json(['watch', '--repo', slug]);
  aheadMs += 2_000;
  for (const { number } of issues) github.label(number, 'peer', 'ann');
  const tasks = async () => (await alpha.status()).tasks;
  const inState = async (wanted: string) => (await tasks()).filter(({ state }) => state === wanted);
  const { result } = await waitFor('the result', async () => (await inState('done'))[0], tasks);
  const failed = await waitFor('the failure', async () => (await inState('failed'))[0], tasks);

  // The released program reads a comment only at its start or every 30 s.
  const restartAfter = async (act: () => void) => {
    await alpha.end('SIGTERM');
    aheadMs += 2_000;
    act();
    await alpha.start();
  };
  const [head, pull] = [result?.commit ?? '', result?.pullRequest?.number ?? 0];
  const runCi = (conclusion: 'success' | null) =>
    github.discussion().check(head, [{ name: 'lint', log: null, conclusion }]);
  await alpha.json(['pause']);
  let request = 0;
  await restartAfter(() => {
    runCi(null);
    github.comment(pull, 'ann', '/peer merge');
    request = github.comment(2, 'ann', '/peer retry Drop the client.');
  });
  const round = await waitFor('the next round', async () =>
    (await tasks()).find(({ id, key }) => id !== failed.id && key.includes('#2')),
  );
  await restartAfter(() => github.removeComment(request));
  const withdrawn = await alpha.taskWhere(round.id, 'it is withdrawn', ({ state }) => state === 'failed');
  const pullState = () => github.pulls().find(({ number }) => number === pull)?.state;
  expect(pullState()).toBe('open');

  await alpha.update();
  expect(await alpha.task(round.id)).toMatchObject({ state: 'failed', status: withdrawn.status });
  await alpha.json(['resume']);
  aheadMs += 2_000;
  github.comment(2, 'ann', '/peer Use the new client.');
  runCi('success');
  const client = await waitFor(
    'the result for the client',
    async () => (await inState('done')).find(({ key }) => key.includes('#2')),
    tasks,
  );
  const commit = client.result?.commit ?? '';
  expect(scene.fileAt(commit, 'told.txt')).not.toContain('Drop the client');
  expectNewInstall(scene, commit);
  await waitFor('the approved pull request is merged', () => pullState() === 'merged', tasks);
});

it("release 0.8.0's pending cancel, takeover and usage limit remain after an update", async ({ skip }) => {
  if (whyNotOlder !== null) skip(whyNotOlder);
  const work = conversation([turn([uses('bash', { command: 'echo hello > greeting.txt' })]), turn([says('Done.')])]);
  const limit = usageLimit(Math.ceil(Date.now() / 1_000) + 3_600);
  await using api = await new MessagesApi((call) => (call.turnsSoFar === 0 ? work(call) : limit)).start();
  const env = { ANTHROPIC_BASE_URL: api.url, ANTHROPIC_API_KEY: 'sk-ant-released' };
  const starts = ['alpha', 'beta', 'gamma'].map((name) => ({
    name,
    env,
    program: releasedProgram('0.8.0'),
    config: { capacity: name === 'alpha' ? 1 : 0 },
  }));
  await using scene = await Scene.start(starts, ['--executor', 'anthropic']);
  const alpha = scene.peer('alpha');
  const takenOver = await scene.submit('alpha', 7);
  await alpha.taskWhere(takenOver, 'the limit has stopped it', (task) => outcomesOf(task).includes('quota'));
  const cancelled = await scene.submit('alpha', 8);
  for (const name of ['beta', 'gamma']) await scene.peer(name).end('SIGKILL');
  expect((await alpha.cli(['cancel', cancelled])).stderr).toContain('keeps the request');
  await alpha.json(['adopt', takenOver, '--yes']);
  const stored = async () => ({
    limitEnd: (await alpha.status()).peers.find(({ name }) => name === 'alpha')?.agents[0]?.until,
    electors: (await alpha.task(takenOver)).electors.map(({ name }) => name),
    cancelPending: (await alpha.task(cancelled)).cancelPending,
  });
  const before = await stored();
  expect(before).toEqual({ limitEnd: expect.anything(), electors: ['alpha'], cancelPending: true });

  await alpha.update();
  expect(await stored()).toEqual(before);
  api.script = () => turn([says('Done.')]);
  await alpha.json(['resume']);
  const { result } = await alpha.done(takenOver);
  expect(scene.fileAt(result?.commit ?? '', 'greeting.txt')).toBe('hello\n');
  await scene.peer('beta').start();
  await alpha.taskWhere(cancelled, 'the cancel has applied', ({ state }) => state === 'cancelled');
  expect([scene.pullsFor(7), scene.pullsFor(8)]).toEqual([1, 0]);
});

it("release 0.9.0's renamed watch, model limit and request in a claim remain after an update", async ({ skip }) => {
  if (whyNotReleased !== null) skip(whyNotReleased);
  const write = (text: string) =>
    conversation([turn([uses('bash', { command: `echo ${text} > greeting.txt` })]), turn([says('Done.')])]);
  await using api = await new MessagesApi(write('hello')).start();
  const env = { ANTHROPIC_BASE_URL: api.url, ANTHROPIC_API_KEY: 'sk-ant-released' };
  const starts = ['alpha', 'beta'].map((name) => ({
    name,
    env,
    program: releasedProgram('0.9.0'),
    config: { capacity: name === 'alpha' ? 1 : 0, model: 'opus', verify: { [slug]: 'grep -q hello greeting.txt' } },
  }));
  await using scene = await Scene.start(starts, ['--executor', 'anthropic']);
  const { github } = scene;
  const [alpha, beta] = [scene.peer('alpha'), scene.peer('beta')];
  await alpha.json(['watch', '--repo', slug]);
  const first = await alpha.done(await scene.submit('alpha', 7));
  const listWatches = async (peer: PeerProcess) => (await peer.json<{ watches: WatchJson[] }>(['watch'])).watches;
  const rename = async (from: string, to: string, peer: PeerProcess) => {
    github.rename(from, to);
    github.label(8, to, 'mesh-bot', 'labeled', to);
    await waitFor('the watch follows', async () => `${(await listWatches(peer)).map((one) => one.repository)}` === to);
  };
  await rename(slug, 'acme/gadgets', beta);

  await beta.end('SIGKILL');
  await waitFor('beta is missed', async () => (await alpha.status()).peers.length === 1);
  api.script = () => familyLimit(Math.ceil(Date.now() / 1_000) + 3_600);
  const answer = await alpha.cli(['answer', first.id, 'Greet everybody.']);
  expect(answer).toMatchObject({ code: 0, stderr: expect.not.stringContaining('without your request') });
  const request = answer.stdout.trim();
  const isLimited = ({ waiting }: TaskJson) =>
    waiting?.type === 'declined' && waiting.declined.some(({ why }) => why.code === 'model-limit');
  await alpha.taskWhere(request, 'it waits for its model', isLimited);
  await alpha.end('SIGKILL');

  // Only the claim tells beta of the request.
  await beta.update();
  expect(await listWatches(beta)).toMatchObject([{ repository: 'acme/gadgets', formerly: slug }]);
  const why = async () => (await beta.cli(['task', 'acme/gadgets#7'])).stdout;
  await waitFor('beta knows who has the request', async () => /^why .*alpha/m.test(await why()), why);
  await beta.end('SIGTERM');

  const calls = api.calls.length;
  await alpha.update();
  await rename('acme/gadgets', 'acme/tools', alpha);
  expect(await listWatches(alpha)).toMatchObject([{ formerly: 'acme/gadgets', earlier: [slug] }]);
  await alpha.taskWhere(request, 'it still waits for its model', isLimited);
  expect(api.calls).toHaveLength(calls);
  api.script = () => {
    api.script = () => turn([says('Done.')]);
    return turn([uses('bash', { command: 'echo hello all > greeting.txt' })]);
  };
  await alpha.json(['resume']);
  const { result } = await alpha.done(request);
  expect(result).toMatchObject({ verified: true, pullRequest: { number: first.result?.pullRequest?.number } });
  expect(scene.fileAt(result?.commit ?? '', 'greeting.txt')).toBe('hello all\n');
  expect((await alpha.cli(['submit', '7', '--repo', 'acme/tools'])).stdout.trim()).not.toBe('');
  expect((await alpha.status()).tasks).toHaveLength(2);
});

it("release 0.10.0's copy of another PC's settings applies after an update, while that PC is off", async ({ skip }) => {
  if (whyNotReleased !== null) skip(whyNotReleased);
  const verify = { [slug]: 'grep -q hello greeting.txt' };
  const starts = ['alpha', 'beta'].map((name) => ({
    name,
    program: releasedProgram('0.10.0'),
    config: name === 'alpha' ? { capacity: 0, verify, planReservePercent: 20 } : { maxFixes: 0 },
  }));
  const agent = 'if grep -q polite; then echo hello; else echo go away; fi > greeting.txt';
  await using scene = await Scene.start(starts, agent);
  const [alpha, beta] = [scene.peer('alpha'), scene.peer('beta')];
  const listSettings = async () => (await beta.cli(['config'])).stdout;
  await waitFor('beta has the settings', async () => (await listSettings()).includes(verify[slug]), listSettings);
  await alpha.end('SIGTERM');

  await beta.update();
  expect(await listSettings()).toMatch(/planReservePercent.*20.*alpha/);
  const isVerified = async (prompt: string) => {
    const { id } = await beta.json<TaskJson>(['submit', '--prompt', prompt, '--repo', slug]);
    return (await beta.done(id)).result?.verified;
  };
  expect([await isVerified('Be polite'), await isVerified('Be rude')]).toEqual([true, false]);
});

describe.skipIf(lacksGitea || whyNotReleased !== null)(
  whyNotReleased ?? onGitea('a release that borrows test commands'),
  () => {
    const gitea = useGitea();

    it.for(['0.10.0', '0.11.0'] as const)(
      '%s has drafts that wait for another PC, and after an update only the one that passes there is merged',
      async (release, { skip }) => {
        if (release === '0.10.0' && whyNotOlder !== null) skip(whyNotOlder);
        const pcs = ['desktop', 'laptop'].map((name) => ({ name, program: releasedProgram(release) }));
        await using scene = await AuthorScene.start(gitea, pcs);
        const [desktop, laptop] = [scene.mesh.peer('desktop'), scene.mesh.peer('laptop')];
        await desktop.end('SIGTERM');
        const [feature, bug] = [await scene.workOn('feature1', 'laptop'), await scene.workOn('bug1', 'laptop')];

        await laptop.update();
        for (const { task } of [feature, bug])
          expect((await laptop.task(task.id)).result?.awaitedCommands).toEqual(
            task.result?.awaitedCommands ?? [expect.any(Number)],
          );
        await laptop.json(['watch', '--repo', scene.repository.slug]);
        for (const change of [feature, bug]) {
          expect(await scene.approve(change)).toContain('waits for');
          // The description is the one that the release has written.
          expect(await scene.stateOf(change)).toBe(`draft, Not verified${release === '0.10.0' ? '' : ': it waits'}`);
        }

        await desktop.update();
        await scene.reaches(feature, 'merged, Verified');
        await scene.reaches(bug, 'draft, Not ready');
      },
    );
  },
);

it("release 0.12.0's open objection blocks the merge after an update, until its PC has passed the change", async ({
  skip,
}) => {
  if (whyNotReleased !== null) skip(whyNotReleased);
  const starts = ['desktop', 'laptop'].map((name) => ({
    name,
    program: releasedProgram('0.12.0'),
    env: name === 'desktop' ? { STRICT: 'only-on-the-desktop' } : {},
    config: { maxFixes: 0, passEnv: ['STRICT'] },
  }));
  await using scene = await Scene.start(starts, 'echo go away > greeting.txt', { requiredChecks: ['lint'] });
  const [{ github }, desktop, laptop] = [scene, scene.peer('desktop'), scene.peer('laptop')];
  scene.push('main', 'Makefile', 'test:\n\ttest -z "$$STRICT" || grep -q hel greeting.txt\n\t@echo "ok 1 - greets"\n');
  await laptop.json(['pause']);
  const rejected = await laptop.done(await scene.submit('desktop', 7));
  expect(rejected).toMatchObject({ worker: desktop.id, result: { verified: false } });
  await desktop.end('SIGTERM');
  await laptop.json(['resume']);
  const pull = () => github.pulls()[0] ?? expect.unreachable();
  const head = scene.push(pull().head, 'greeting.txt', 'hello\n');
  await laptop.json(['watch', '--repo', slug, '--auto-merge']);
  const tasks = async () => (await laptop.status()).tasks;
  const listTesters = async () =>
    (await tasks()).flatMap(({ result, worker }) => (result?.verified && result.commit === head ? worker : []));
  await waitFor(
    'the fix has passed on the laptop',
    async () => (await listTesters()).some((id) => id === laptop.id),
    tasks,
  );

  await laptop.update();
  github.discussion().check(head, [{ name: 'lint', log: null, conclusion: 'success' }]);
  await laptop.taskWhere(rejected.id, 'only the objection blocks the merge', ({ result }) => {
    const { checks, mergeReason } = result?.pullRequest ?? {};
    return checks === 'passed' && mergeReason === 'open-objection';
  });
  expect(pull().state).toBe('open');

  await desktop.update();
  await waitFor('the merge', () => pull().state === 'merged', tasks);
  expect(await listTesters()).toContain(desktop.id);
});

const plansInParts = `cat > /dev/null
case "$(cat "$PEER_TASK_FILE")" in
  *'"plan": "wanted"'*'Fix it again'* | *'Fix it again'*'"plan": "wanted"'*) echo 'Write c.txt.' ;;
  *'"plan": "wanted"'*) printf '## Part 1: Add a\\nWrite it.\\n\\n## Part 2: Add b\\nAfter: 1\\nWrite it.\\n' ;;
  *'"title": "Add a"'*) echo a >> a.txt ;;
  *'"title": "Add b"'*) echo b >> b.txt ;;
  *'Fix it again'*) echo c >> c.txt ;;
  *'Pick a client'*) echo 'Which client?'; exit 10 ;;
  *) echo 'NOTHING TO DO: All is there.' ;;
esac`;

it("release 0.13.0's waiting plan, dismissal and issue in parts go on after an update", async ({ skip }) => {
  if (whyNotReleased !== null) skip(whyNotReleased);
  await using scene = await Scene.start([{ name: 'alpha', program: releasedProgram('0.13.0') }], plansInParts);
  const [{ github }, alpha] = [scene, scene.peer('alpha')];
  const listTasks = async () => (await alpha.cli(['tasks'])).stdout;
  const submit = async (...args: readonly string[]) => {
    const { id } = await alpha.json<TaskJson>(['submit', ...args, '--repo', slug]);
    await alpha.taskWhere(id, 'it waits for a person', ({ status }) => status === 'needs-answer');
    return id;
  };
  const waitForPull = (title: string) => {
    const branch = () => `peer/issue-${github.issues().find((issue) => issue.title === title)?.number}`;
    return waitFor(title, () => github.pulls().find(({ head }) => head === branch()), listTasks);
  };
  await alpha.json(['watch', '--repo', slug]);
  await submit('7', '--plan');
  const planned = await submit('8', '--plan');
  const dismissed = await submit('--prompt', 'Pick a client');
  await alpha.json(['dismiss', dismissed]);
  await alpha.json(['answer', '7', '--approve']);
  const first = await waitForPull('Add a');
  await waitFor('its task has ended', async () => (await alpha.status()).tasks.some(({ result }) => result !== null));

  await alpha.update();
  expect(await alpha.task(dismissed)).toMatchObject({ dismissed: true });
  expect(await alpha.task(planned)).toMatchObject({ status: 'needs-answer', plan: 'Write c.txt.' });
  const { result } = await alpha.done((await alpha.json<TaskJson>(['answer', '8', '--approve'])).id);
  expect(scene.fileAt(result?.commit ?? '', 'c.txt')).toBe('c\n');
  github.mergePull(first.number);
  github.mergePull((await waitForPull('Add b')).number);
  const isClosed = () => github.issues().find(({ number }) => number === 7)?.state === 'closed';
  await waitFor('the parent issue is closed', isClosed, listTasks);
  expect(['a.txt', 'b.txt'].map((file) => scene.fileAt('main', file))).toEqual(['a\n', 'b\n']);
  expect([github.issues().length, github.pulls().length, github.violations()]).toEqual([4, 3, []]);
});

const skipsATest = `cat > /dev/null
case "$(cat "$PEER_TASK_FILE")" in
  *'Pick a client'*) echo 'Which client?'; exit 10 ;;
  *'Write a parser'*) if [ -e parser.txt ]; then echo rest >> parser.txt; else echo half > parser.txt; sleep 600; fi ;;
  *) echo hello > greeting.txt ;;
esac`;

it("release 0.14.0's cancelled task, dismissal and result with skipped tests remain after an update", async ({
  skip,
}) => {
  if (whyNotReleased !== null) skip(whyNotReleased);
  await using scene = await Scene.start([{ name: 'alpha', program: releasedProgram('0.14.0') }], skipsATest);
  const alpha = scene.peer('alpha');
  const submit = async (prompt: string) =>
    (await alpha.json<TaskJson>(['submit', '--prompt', prompt, '--repo', slug])).id;
  const tests = "const test = require('node:test');\ntest('greets', () => {});\ntest.skip('waves', () => {});\n";
  scene.push('main', 'greeting.test.js', tests);
  scene.push('main', 'Makefile', 'test:\n\tnode --test\n');
  const tested = await alpha.done(await submit('Greet'));
  const dismissed = await submit('Pick a client');
  await alpha.taskWhere(dismissed, 'it asks', ({ status }) => status === 'needs-answer');
  await alpha.json(['dismiss', dismissed]);
  const cancelled = await submit('Write a parser');
  const hasBegun = () => globSync('**/parser.txt', { cwd: alpha.home }).length > 0;
  await waitFor('the agent has begun', hasBegun);
  await alpha.json(['cancel', cancelled]);
  const readDiff = async () => (await alpha.cli(['diff', cancelled])).stdout;
  await waitFor('its work is saved', async () => (await readDiff()).includes('+half'));

  await alpha.update();
  expect((await alpha.task(tested.id)).result).toMatchObject({ verified: true, commit: tested.result?.commit });
  expect((await alpha.cli(['task', tested.id])).stdout).toMatch(/\b1 (test )?skipped/);
  expect(await alpha.task(dismissed)).toMatchObject({ dismissed: true });
  expect(await alpha.task(cancelled)).toMatchObject({ status: 'cancelled' });
  expect(await readDiff()).toContain('+half');
});

const dayMs = 24 * 3_600_000;

const asksOnce = `
grep -q 'The answer is' || { echo half >> parser.txt; echo 'Which client?'; exit 10; }
echo rest >> parser.txt`;

it('work that a person has handed over to release 366a1b9d goes on after an update', async ({ skip }) => {
  if (whyNotOlder !== null) skip(whyNotOlder);
  const program = releasedProgram('366a1b9d');
  await using scene = await Scene.start([{ name: 'alpha', program }], asksOnce);
  const alpha = scene.peer('alpha');
  const clone = beginWork(cloneIn(scene.mesh.folder, scene));
  // It exits with 1, because no other PC has a copy.
  const handOver = async (issue: string) =>
    (await alpha.cli(['submit', issue, '--here'], { cwd: clone })).stdout.trim();
  const asking = await handOver('7');
  await alpha.taskWhere(asking, 'it asks', ({ status }) => status === 'needs-answer');
  await alpha.json(['pause']);
  const untouched = await handOver('8');

  await alpha.update();
  for (const [issue, parser] of [
    ['7', 'begun\nhalf\n'],
    ['8', 'begun\n'],
  ] as const) {
    const other = cloneIn(scene.mesh.folder, scene, `clone-${issue}`);
    await inClone(alpha, other)('checkout', issue);
    const texts = ['lexer.txt', 'parser.txt'].map((file) => readFileSync(join(other, file), 'utf8'));
    expect(texts).toEqual(['committed\n', parser]);
  }
  await alpha.json(['resume']);
  await alpha.taskWhere(untouched, 'it asks', ({ status }) => status === 'needs-answer');
  for (const issue of ['7', '8']) {
    const { result } = await alpha.done((await inClone(alpha, clone)('answer', issue, 'The new one.')).stdout.trim());
    const texts = ['lexer.txt', 'parser.txt'].map((file) => scene.fileAt(result?.commit ?? '', file));
    expect(texts).toEqual(['committed\n', 'begun\nhalf\nrest\n']);
  }
});

const whyNoCache = whyNotOlder ?? (await whyNoSandbox());

it("release 366a1b9d's cache gives way to a base after an update", async ({ skip }) => {
  if (whyNoCache !== null) skip(whyNoCache);
  const start = { name: 'alpha', program: releasedProgram('366a1b9d') };
  await using scene = await Scene.start([start], 'cp node_modules/stamp stamp.txt');
  addStampingInstall(scene);
  const stampOf = async (issue: number): Promise<string> => {
    const { result } = await scene.done('alpha', await scene.submit('alpha', issue));
    return scene.fileAt(result?.commit ?? '', 'stamp.txt');
  };
  const installed = await stampOf(7);
  expect(installed).toMatch(/^[\da-f-]{36}\n$/);
  const kept = (): readonly string[] => readdirSync(join(scene.peer('alpha').home, 'downloads'));
  const [cache = ''] = kept();
  await scene.peer('alpha').update();
  expect(await stampOf(8)).not.toBe(installed);
  await waitFor('only the base is left', () => kept().length === 1 && !kept().includes(cache), kept);
});

const plansFirst = `
case "$(cat)" in
  *'Plan first'*) echo 'Copy the stamp.' ;;
  *) cp node_modules/stamp stamp.txt ;;
esac`;

it("release 479453b2's waiting plan, schedule and sign-in go on after an update", async ({ skip }) => {
  if (whyNoCache !== null) skip(whyNoCache);
  const page = `http://127.0.0.1:${await freePort()}`;
  const start = { name: 'alpha', args: ['--http', new URL(page).host], program: releasedProgram('479453b2') };
  // The watch and the schedule begin days ago, so that one slot is due.
  let lagMs = 10 * dayMs;
  await using scene = await Scene.start([start], plansFirst, { now: () => Date.now() - lagMs });
  const alpha = scene.peer('alpha');
  addStampingInstall(scene);
  const clone = cloneIn(scene.mesh.folder, scene);
  const hour = new Date(Date.now() - dayMs / 2).getUTCHours();
  commitSchedules(clone, Date.now() - 5 * dayMs, { 'stamp.md': `---\ncron: 0 ${hour} * * *\n---\nCopy the stamp\n` });
  git(clone, 'push', '--quiet', scene.bare, 'HEAD:main');
  await alpha.json(['watch', '--repo', slug]);
  lagMs = 0;
  const scheduled = await waitFor('the schedule has run', async () =>
    (await alpha.status()).tasks.find(({ result }) => result !== null),
  );
  const { id: planned } = await alpha.json<{ id: string }>(['submit', '7', '--repo', slug, '--plan']);
  await alpha.taskWhere(planned, 'the plan waits', ({ status }) => status === 'needs-answer');
  const { url } = await alpha.json<{ url: string }>(['status', '--link', '--write']);
  const body = new URLSearchParams({ code: /[\w-]+$/.exec(url)?.[0] ?? '' });
  const signIn = await fetch(`${page}/sign-in`, { method: 'POST', body, headers: { origin: page } });
  const { key } = (await signIn.json()) as { key: string };

  await alpha.update();
  expect(await alpha.task(planned)).toMatchObject({ status: 'needs-answer', plan: 'Copy the stamp.' });
  const approval = await fetch(`${page}/api/tasks/${planned}/retry`, {
    method: 'POST',
    body: JSON.stringify({ approve: true }),
    headers: { origin: page, authorization: `Bearer ${key}`, 'content-type': 'application/json' },
  });
  const reply = (await approval.json()) as { task: string };
  expect(approval.ok, JSON.stringify(reply)).toBe(true);
  const { result } = await alpha.done(reply.task);
  const [stamp, earlierStamp] = [result, scheduled.result].map((one) => scene.fileAt(one?.commit ?? '', 'stamp.txt'));
  // An older warm checkout does not say which of its files are third-party code, so the project is installed again.
  expect(stamp).toMatch(/^[\w-]{36}\n$/);
  expect(stamp).not.toBe(earlierStamp);
  const watches = async () => (await alpha.cli(['watch'])).stdout;
  const rests = `is paused while #${scheduled.result?.pullRequest?.number} is open`;
  await waitFor('the schedule is known', async () => (await watches()).includes(rests), watches);
  expect((await alpha.status()).tasks.filter(({ key }) => key === scheduled.key)).toHaveLength(1);
});

/** Each install leaves another stamp. */
function addStampingInstall(scene: Scene, guard = ''): void {
  const postinstall = `mkdir -p node_modules; ${guard}node -p "crypto.randomUUID()" > node_modules/stamp`;
  scene.push('main', '.gitignore', 'node_modules\n');
  scene.push('main', '.npmrc', 'offline=true\n');
  scene.push('main', 'package.json', JSON.stringify({ scripts: { postinstall }, dependencies: { own: 'file:.' } }));
}

/** A warm checkout from before 0.12.0 does not say which install scripts npm has run, so it is installed again. */
function expectNewInstall(scene: Scene, commit: string): void {
  const stamps = ['begun.txt', 'stamp.txt'].map((file) => scene.fileAt(commit, file));
  for (const stamp of stamps) expect(stamp).toMatch(/^[\w-]{36}\n$/);
  expect(stamps[1]).not.toBe(stamps[0]);
}

async function remembered(peer: PeerProcess, dismissed: string) {
  const { members } = await peer.json<{ members: { name: string; state: string }[] }>(['members']);
  const { costs } = await peer.json<{ costs: { costUsd: number }[] }>(['cost']);
  return {
    members: Object.fromEntries(members.map(({ name, state }) => [name, state])),
    costs,
    isDismissed: (await peer.task(dismissed)).dismissed,
  };
}
