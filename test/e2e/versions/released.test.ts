// @module-tag longest

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { StatusJson } from '../../../src/peer/control/schemas/peer.ts';
import type { PeerProcess, TaskJson } from '../../support/mesh.ts';
import { releasedProgram, whyNotReleased } from '../../support/programs/other-programs.ts';
import { latestRelease, releases } from '../../support/programs/releases.ts';
import { waitFor } from '../../support/wait.ts';
import { beginWork, cloneIn } from '../person.ts';
import { Scene, slug } from '../support.ts';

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

  it('latest: PCs with either version continue the work of a killed one, and know the same', async () => {
    await using scene = await startMixed();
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
  });

  it('latest: it continues work that was handed over to this version', async () => {
    await using scene = await startMixed();
    await handsOver(scene, 'new', 'old', issues.fromNew.number, beginWork(cloneIn(scene.mesh.folder, scene)));
  });
});

async function startMixed(): Promise<Scene> {
  const program = releasedProgram(latestRelease);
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
