// @module-tag longest

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import type { StatusJson } from '../../../src/peer/control/schemas/peer.ts';
import type { PeerProcess, TaskJson } from '../../support/mesh.ts';
import { mixedReleases, releasedProgram, whyNotReleased } from '../../support/programs/other-programs.ts';
import { isBefore, latestRelease, type Release, releases } from '../../support/programs/releases.ts';
import { isLongRun, leftToLongRun } from '../../support/vitest/long-run.ts';
import { waitFor } from '../../support/wait.ts';
import { letGo, untilLetGo } from '../held-agents.ts';
import { beginWork, cloneIn } from '../person.ts';
import { Scene, slug } from '../support.ts';
import { commented, labeled, Webhooks } from '../webhooks.ts';

const issues = {
  question: { number: 20, title: 'Which greeting' },
  twoRounds: { number: 21, title: 'In two rounds' },
  design: { number: 22, title: 'Needs a designer' },
  label: { number: 23, title: 'Labelled during the update' },
  fromOld: { number: 24, title: 'On two PCs' },
  fromNew: { number: 25, title: 'On two PCs, the other way round' },
} as const;

/** Its work depends on the issue. What is half done stays as a file in the saved work. */
const agent = `
case "$(cat "$PEER_TASK_FILE")" in
  *'${issues.question.title}'*) grep -q 'The answer is: The short one.' || { echo 'Hi or hello?'; exit 10; } ;;
  *'issue-${issues.twoRounds.number}-2"'*) echo rest > rest.txt ;;
  *'${issues.twoRounds.title}'*) echo half > half.txt; echo 'only half of it'; exit 1 ;;
  *'${issues.fromOld.title}'*) [ -e half.txt ] || { echo half > half.txt; exec sleep 600; }; echo rest > rest.txt ;;
esac
sed -i s/helo/hello/ greeting.txt; echo fixed`;
const bothHalves = ['greeting.txt', 'half.txt', 'rest.txt'];

describe.skipIf(whyNotReleased !== null)(whyNotReleased ?? 'after the released program', () => {
  it.each(releases)(
    '%s: an updated PC has the same identity, tasks, saved work and watches, and goes on',
    async (release) => {
      const args = ['--no-mdns', '--capacity', '4'];
      // So that the mesh is in the state folder, as on a person's PC.
      const start = { name: 'alpha', args, env: { PEER_MESH_KEY: undefined }, program: releasedProgram(release) };
      await using scene = await Scene.start([start], agent);
      for (const issue of Object.values(issues)) scene.github.addIssue(issue);
      const peer = scene.peer('alpha');
      await succeeds(peer, 'watch', '--repo', slug, '--budget-usd', '2');
      await succeeds(peer, 'submit', '7', '20', '21', '--repo', slug);
      await succeeds(peer, 'submit', '22', '--repo', slug, '--requires', 'design');
      const ended = async () => (await tasksOf(peer)).filter(hasEnded);
      await waitFor(
        'three tasks have ended',
        async () => (await ended()).length === 3,
        () => tasksOf(peer),
      );
      const before = await whatLasts(peer);
      const log = await succeeds(peer, 'logs', '7');

      await peer.end('SIGTERM');
      scene.github.label(issues.label.number, 'peer', 'acme');
      writeFileSync(join(peer.home, 'config.json'), JSON.stringify({ specialties: ['design'] }));
      await peer.update();
      // No version stores the head of an open pull request.
      await waitFor('the first poll', async () =>
        (await tasksOf(peer)).some(({ key, result }) => key.endsWith('#7') && result?.pullRequest?.head !== undefined),
      );
      expect(await whatLasts(peer)).toMatchObject(before);
      expect(await succeeds(peer, 'logs', '7')).toBe(log);

      await succeeds(peer, 'answer', '20', 'The short one.');
      await succeeds(peer, 'retry', '21');
      const done = await waitFor(
        'every issue has a result',
        async () => {
          const results = (await tasksOf(peer)).filter(({ state }) => state === 'done');
          return results.length === 5 && results;
        },
        () => tasksOf(peer),
      );
      const retried = done.find(({ key }) => key.endsWith('#21'));
      expect(scene.filesAt(retried?.result?.commit ?? '')).toEqual(bothHalves);
      expect([7, 20, 21, 22, 23].map((issue) => scene.pullsFor(issue))).toEqual([1, 1, 1, 1, 1]);
    },
  );

  it.each(mixedReleases)(
    '%s: PCs with either version continue the work of a killed one, and know the same',
    async (release) => {
      await using scene = await startMixed(release);
      const { peers } = scene.mesh;
      await succeeds(scene.peer('new'), 'submit', '20', '--repo', slug);
      await succeeds(scene.peer('old'), 'submit', '22', '--repo', slug, '--requires', 'design');
      await handsOver(scene, 'old', 'new', issues.fromOld.number);
      await scene.mesh.makeWhole();
      await handsOver(scene, 'new', 'old', issues.fromNew.number);
      await scene.mesh.makeWhole();

      const known = async () => Promise.all(peers.map(async (peer) => (await tasksOf(peer)).map(endOf).toSorted()));
      const all = [
        'acme/widgets#20 failed: Hi or hello?',
        'acme/widgets#22 open',
        'acme/widgets#24 done',
        'acme/widgets#25 done',
      ];
      await waitFor('all know the same', async () => (await known()).every((one) => `${one}` === `${all}`), known);
    },
  );

  it('latest: it continues work that was handed over to this version', async () => {
    await using scene = await startMixed(latestRelease);
    await handsOver(scene, 'new', 'old', issues.fromNew.number, beginWork(cloneIn(scene.mesh.folder, scene)));
  });

  it('366a1b9d: it shares handed-over work with this version, but takes none whose commits it would squash', async ({
    skip,
  }) => {
    skip(!isLongRun, leftToLongRun);
    await using scene = await startMixed('366a1b9d');
    const clone = beginWork(cloneIn(scene.mesh.folder, scene));
    await handsOver(scene, 'new', 'old', issues.fromNew.number, clone);
    await scene.mesh.makeWhole();
    const updated = scene.peer('new');
    await succeeds(updated, 'pause');
    const { code, stdout, stderr } = await updated.cli(['submit', `${issues.fromOld.number}`, '--here'], {
      cwd: clone,
    });
    expect([code, stderr]).toEqual([1, expect.stringContaining('no other PC has your work')]);
    const id = stdout.trim();
    const explain = async () => (await updated.cli(['task', id])).stdout;
    await waitFor('the older PC declines', async () => (await explain()).includes('old has an older version'), explain);
    await succeeds(updated, 'resume');
    const { attempts } = await updated.taskWhere(id, 'it has begun', (task) => task.attempts.length > 0);
    expect(attempts.map(({ worker }) => scene.peer(worker).name)).toEqual(['new']);
  });

  it('366a1b9d: it leads a task that needs a plan and passes the plan on, but never works on it', async ({ skip }) => {
    skip(!isLongRun, leftToLongRun);
    const steps = Array.from({ length: 400 }, (_, index) => `Step ${index} of a long plan.`).join('\n');
    const plans = "if grep -q 'Plan first'; then seq -f 'Step %g of a long plan.' 0 399; else echo x > done.txt; fi";
    const program = releasedProgram('366a1b9d');
    const starts = [{ name: 'old', program }, { name: 'new' }, { name: 'late' }, { name: 'witness', program }];
    await using scene = await Scene.start(starts, plans);
    const [old, updated, late] = [scene.peer('old'), scene.peer('new'), scene.peer('late')];
    await late.end('SIGTERM');
    await succeeds(updated, 'pause');
    const id = (await succeeds(updated, 'submit', '7', '--repo', slug, '--plan')).trim();
    const explain = () => succeeds(updated, 'task', id);
    await waitFor('the older PCs decline', async () => (await explain()).includes('an older version'), explain);
    await succeeds(updated, 'resume');
    const { leader, history } = await old.taskWhere(id, 'it asks', ({ question }) => question != null);
    expect(history.findLast(({ event }) => event === 'ended')?.by ?? leader).not.toBe(updated.id);

    // An answer on the older PC is no approval, whatever it says.
    await succeeds(old, 'answer', id, 'approve');
    const asked = await waitFor('a second plan', async () =>
      (await tasksOf(old)).find(({ round, question }) => round === 2 && question != null),
    );
    await updated.end('SIGTERM');
    await late.start();
    await late.taskWhere(asked.id, 'the plan has come from an older PC', (task) => 'plan' in task);
    expect(await late.json(['task', asked.id])).toMatchObject({ plan: steps });
    expect(Object.keys(scene.branches())).toEqual(['main']);
    const approved = await late.json<{ id: string }>(['answer', asked.id, '--approve']);
    const { attempts } = await old.done(approved.id);
    expect(attempts.map(({ worker }) => scene.peer(worker).name)).toEqual(['late']);
  });

  // Release 479453b2 knows plans.
  it.each(mixedReleases.filter((release) => isBefore(release, '479453b2')))(
    '%s: the work that it starts is replaced if it needs a plan',
    async (release) => {
      const webhooks = await Webhooks.create();
      const [first, second] = webhooks.starts();
      const starts = [
        { ...first, name: 'alpha', program: releasedProgram(release) },
        { ...second, name: 'beta' },
      ];
      await using scene = await Scene.start(
        starts,
        "if grep -q 'Plan first'; then echo Steps; else exec sleep 600; fi",
      );
      const { github } = scene;
      await succeeds(scene.peer('alpha'), 'watch', '--repo', slug);
      const list = () => scene.peer('beta').json<{ status: string; plan?: string }[]>(['tasks']);
      // If the updated PC polls too, both may ask for a plan.
      const whenMorePlansThan = (count: number) =>
        waitFor(
          `there are over ${count} plans, and no other work`,
          async () => {
            const tasks = await list();
            const plans = tasks.filter(({ plan }) => plan === 'Steps');
            return plans.length > count && tasks.every(({ status }) => status !== 'working') && plans.length;
          },
          list,
        );
      for (const label of ['peer:plan', 'peer']) github.label(7, label, 'acme');
      await webhooks.send('alpha', labeled(7, 'acme'));
      const count = await whenMorePlansThan(0);
      github.label(7, 'peer:plan', 'acme', 'unlabeled');
      // GitHub's times have whole seconds.
      await delay(1_000);
      await webhooks.send('alpha', commented(7, github.comment(7, 'acme', '/peer'), 'acme', '/peer'));
      await whenMorePlansThan(count);
      expect(Object.keys(scene.branches())).toEqual(['main']);
    },
  );

  it('words for an agent stay with the updated PCs: another one still follows the task, and says what it cannot do', async () => {
    const starts = [{ name: 'new' }, { name: 'old', program: releasedProgram('f9048fa5') }];
    await using scene = await Scene.start(starts, untilLetGo('cat >> heard.txt; echo fixed'));
    const [updated, old] = [scene.peer('new'), scene.peer('old')];
    await old.end('SIGTERM');
    const id = await scene.submit('new', 7);
    await updated.taskWhere(id, 'an agent works', ({ progress }) => progress?.text === 'working');
    await succeeds(updated, 'retry', '7', 'Take the left one.');
    await old.start();
    const hasJoined = ({ electors }: TaskJson): boolean => electors?.length === 2;
    await updated.taskWhere(id, 'the older PC stores the task, too', hasJoined);
    await old.taskWhere(id, 'the older PC shows the task', ({ state }) => state === 'assigned');
    const refused = await updated.cli(['retry', '7', 'No, the right one.']);
    expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining('runs an older version') });
    await waitFor('it is done', async () => {
      letGo(scene.mesh);
      return (await tasksOf(old)).every(hasEnded);
    });
    const { result } = await old.done(id);
    expect(scene.fileAt(result?.commit ?? '', 'heard.txt').split('Take the left one.')).toHaveLength(2);
    expect(scene.pullsFor(7)).toBe(1);
  });
});

async function startMixed(release: Release): Promise<Scene> {
  const program = releasedProgram(release);
  const args = ['--checkpoint-every', '1s'];
  const starts = [
    { name: 'old', args, program },
    { name: 'new', args },
    // Takes no work: it keeps the majority when one of the others is killed.
    { name: 'witness', args: ['--capacity', '0'], program },
  ];
  const scene = await Scene.start(starts, agent);
  for (const issue of Object.values(issues)) scene.github.addIssue(issue);
  return scene;
}

/** Runs a command, and returns what it printed. */
async function succeeds(peer: PeerProcess, ...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await peer.cli(args);
  expect(code, stderr).toBe(0);
  return stdout;
}

const tasksOf = async (peer: PeerProcess): Promise<readonly TaskJson[]> => (await peer.status()).tasks;

const hasEnded = ({ state }: Pick<TaskJson, 'state'>): boolean => state === 'done' || state === 'failed';

/** What must be the same after an update. Texts for people may change, and a task that waits goes on. */
async function whatLasts(peer: PeerProcess) {
  const { peer: id, mesh, tasks, watches } = await peer.json<StatusJson>(['status']);
  const lasting = tasks.map(({ leader, bids, stalled, waiting, progress, history, ...task }) => {
    const events = history.map(({ event, at, by }) => ({ event, at, by }));
    // The new version may have begun to work on one that waited.
    const { key, round, title, priority, repository, requires, submitter, createdAt, budgetUsd } = task;
    const asked = { key, round, title, priority, repository, requires, submitter, createdAt, budgetUsd };
    return [task.id, hasEnded(task) ? { ...task, events } : asked] as const;
  });
  return {
    id,
    mesh,
    tasks: Object.fromEntries(lasting),
    watches: watches.map(({ poller, here, ...watch }) => watch),
  };
}

const endOf = ({ key, state, question }: TaskJson): string =>
  `${key.replace('github:', '')} ${state}${question == null ? '' : `: ${question}`}`;

async function submitHere(peer: PeerProcess, issue: number, clone: string): Promise<string> {
  const { code, stdout, stderr } = await peer.cli(['submit', String(issue), '--here'], { cwd: clone });
  expect(code, stderr).toBe(0);
  return stdout.trim();
}

/**
 * The first PC does half of an issue and is killed. The second one does the rest. With a clone, the task begins with the
 * work that a person has left there.
 */
async function handsOver(scene: Scene, first: string, second: string, issue: number, clone?: string): Promise<void> {
  await succeeds(scene.peer(second), 'pause');
  const id = await (clone === undefined ? scene.submit(second, issue) : submitHere(scene.peer(second), issue, clone));
  await scene
    .peer(second)
    .taskWhere(id, 'half of it is saved', ({ attempts }) => attempts.some(({ checkpoints }) => checkpoints.length > 0));
  await succeeds(scene.peer(second), 'resume');
  await scene.peer(first).end();
  const { attempts, result } = await scene.done(second, id);
  // More attempts may lapse between these two. On a busy PC, a leader with the released program can lose its lease while it
  // assigns an attempt. The worker is then never told, and the attempt lapses.
  const outcomes = attempts.map(({ worker, outcome }) => [scene.peer(worker).name, outcome]);
  expect([outcomes[0], outcomes.at(-1)]).toEqual([
    [first, 'lapsed'],
    [second, 'done'],
  ]);
  const begun = clone === undefined ? [] : ['lexer.txt', 'parser.txt'];
  expect(scene.filesAt(result?.commit ?? '')).toEqual([...bothHalves, ...begun].toSorted());
  expect(scene.pullsFor(issue)).toBe(1);
}
