import { setTimeout as delay } from 'node:timers/promises';
import { piecesOfWork, type Work } from '../../src/view/work.ts';
import type { TaskJson } from '../../test/support/mesh.ts';
import { waitFor } from '../../test/support/wait.ts';
import type { DemoMesh } from './mesh.ts';
import { featureIssue } from './sample.ts';
import { kill, nameOf, type Say } from './solve.ts';

/** One issue becomes parts on several peers, one of which is killed. Returns the task of each part. */
export async function solveInParts({ mesh, github, slug }: DemoMesh, say: Say): Promise<readonly TaskJson[]> {
  const here = mesh.peer('devops-pc');
  const number = Math.max(...[...github.issues(), ...github.pulls()].map((one) => one.number)) + 1;
  const until = <T>(what: string, find: (parent: Work) => T | null | undefined | false): Promise<T> =>
    waitFor(what, async () => {
      await delay(100);
      const parent = piecesOfWork((await here.status()).tasks).find(({ origin }) => origin.key.endsWith(`#${number}`));
      return parent && find(parent);
    });
  const partOf = (parent: Work, index: number) => parent.parts?.[index]?.work;

  say(`\n── Issue #${number}: ${featureIssue.title} ──`);
  github.addIssue({ ...featureIssue, number });
  await here.json(['watch', '--repo', slug]);
  await here.json(['submit', '--issue', String(number), '--repo', slug]);
  const { id, parts } = await until('the plan', ({ current }) => current.parts !== undefined && current);
  say('its agent proposes three parts, and a person approves them:');
  for (const { number: position, title, specialties, after } of parts?.list ?? [])
    say(`  ${position}. ${title} [${specialties}]${after.length > 0 ? `, after part ${after}` : ''}`);
  await here.json(['answer', id, '--approve']);

  const start = async (index: number): Promise<TaskJson> => {
    const task = await until(
      'a worker',
      (parent) => partOf(parent, index)?.current.worker && partOf(parent, index)?.current,
    );
    say(`  part ${index + 1} is issue #${task.key.split('#')[1]}, and ${nameOf(mesh, task.worker)} works on it`);
    return task;
  };
  const merge = async (index: number): Promise<TaskJson> => {
    const task = await until('the pull request', (parent) => partOf(parent, index)?.published);
    github.mergePull(task.result?.pullRequest?.number ?? 0);
    say(
      `  part ${index + 1} is done by ${nameOf(mesh, task.worker)}, and a person merges #${task.result?.pullRequest?.number}`,
    );
    return task;
  };
  const running = [await start(0), await start(1)];
  // The demo would also survive the death of the poller, but take longer.
  const spared = [here.id, (await here.status()).watches[0]?.poller?.peer];
  const victim = running.findLast(({ worker }) => !spared.includes(worker ?? '')) ?? running[0];
  if (victim !== undefined) await kill(say, mesh, here, victim);
  const done = [await merge(0), await merge(1)];
  await start(2);
  done.push(await merge(2));
  await waitFor(
    'the issue to be closed',
    () => github.issues().find((one) => one.number === number)?.state === 'closed',
  );
  say(`  a last agent finds nothing missing, and the mesh closes #${number}`);
  return done;
}
