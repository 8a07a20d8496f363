import { setTimeout as delay } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { rankByHash } from '../../../src/election/electorate.ts';
import type { PeerId } from '../../../src/protocol/values/ids.ts';
import { watchKeyOf } from '../../../src/protocol/watching/watch.ts';
import type { PeerProcess } from '../../support/mesh.ts';
import { releasedProgram, whyNotReleased } from '../../support/programs/other-programs.ts';
import { isLongRun, leftToLongRun } from '../../support/vitest/long-run.ts';
import { waitFor } from '../../support/wait.ts';
import { Scene, slug } from '../support.ts';

const plan = '## Part 1: Add a\nWrite a.txt.\n\n## Part 2: Add b\nAfter: 1\nWrite b.txt.';

/** A part's text begins with its own words. Whoever gets the parent before its parts does the whole plan. */
const agent = `cat > /dev/null
case "$(cat "$PEER_TASK_FILE")" in
  *'"plan": "wanted"'*) echo '${plan}' ;;
  *'"title": "Add a"'*) echo a >> a.txt ;;
  *'"title": "Add b"'*) echo b >> b.txt ;;
  *'built in parts'*) echo 'NOTHING TO DO: All is there.' ;;
  *) echo a >> a.txt; echo b >> b.txt ;;
esac`;

const listTasks = async (peer: PeerProcess): Promise<string> => (await peer.cli(['tasks'])).stdout;

/** Two PCs, of which one is updated, and a plan with parts for issue 7. The released program does all the work. */
async function withPlan(scene: Scene, poller: 'old' | 'new') {
  const [first] = scene.mesh.peers;
  await first?.json(['watch', '--repo', slug]);
  const ids = scene.mesh.peers.map(({ id }) => id as PeerId);
  const [pollerId] = rankByHash(ids, watchKeyOf({ owner: 'acme', name: 'widgets' }));
  const updated = scene.mesh.peers.find(({ id }) => (id === pollerId) === (poller === 'new'));
  if (updated === undefined) throw new Error('there are two PCs');
  await updated.update();
  await scene.mesh.connected();
  await updated.json(['pause']);
  for (const peer of scene.mesh.peers)
    await waitFor('the poller', async () => (await peer.status()).watches[0]?.poller?.peer === pollerId);
  scene.github.label(7, 'peer:plan', 'acme');
  scene.github.label(7, 'peer', 'acme');
  const hasPlan = () => scene.github.comments(7).some(({ body }) => body.includes('`/peer approve`'));
  await waitFor('the plan', hasPlan, () => listTasks(updated));
  // GitHub's times have whole seconds.
  await delay(1_000);
  return updated;
}

describe.skipIf(whyNotReleased !== null)(whyNotReleased ?? 'parts beside the released program', () => {
  const start = (): Promise<Scene> => {
    // The last release that does not know parts.
    const program = releasedProgram('2f178904');
    return Scene.start(
      ['alpha', 'beta'].map((name) => ({ name, program })),
      agent,
    );
  };

  it.for([
    ['new', 'a comment', 'in parts'],
    ['old', 'the terminal', 'in parts'],
    ['old', 'a comment', 'whole'],
  ] as const)(
    'if the %s PC polls, an approval by %s builds the plan once, %s',
    async ([poller, way, how], { skip }) => {
      skip(!isLongRun, leftToLongRun);
      await using scene = await start();
      const { github } = scene;
      const updated = await withPlan(scene, poller);
      if (way === 'a comment') github.comment(7, 'acme', '/peer approve');
      else await updated.json(['answer', '7', '--approve']);

      const pullCount = how === 'whole' ? 1 : 2;
      for (let index = 0; index < pullCount; index += 1) {
        const pull = await waitFor(
          'a pull request',
          () => github.pulls()[index],
          () => listTasks(updated),
        );
        github.mergePull(pull.number);
        const main = scene.branches().main ?? '';
        expect(scene.fileAt(main, 'a.txt')).toBe('a\n');
      }
      const isClosed = () => github.issues().find(({ number }) => number === 7)?.state === 'closed';
      await waitFor('the issue is closed', isClosed, () => listTasks(updated));
      expect(scene.fileAt(scene.branches().main ?? '', 'b.txt')).toBe('b\n');
      expect(github.pulls()).toHaveLength(pullCount);
      const parts = github.issues().filter(({ number }) => number > 8);
      expect(parts.map(({ title }) => title)).toEqual(how === 'whole' ? [] : ['Add a', 'Add b']);
      const worked = (await updated.status()).tasks.filter(({ attempts }) => attempts.length > 0);
      // The plan, and then the whole of it, or two parts and the last agent.
      expect(worked).toHaveLength(how === 'whole' ? 2 : 4);
    },
  );

  it('if the old PC polls, a /peer on the parent does not build the plan a second time', async ({ skip }) => {
    skip(!isLongRun, leftToLongRun);
    await using scene = await start();
    const { github } = scene;
    const updated = await withPlan(scene, 'old');
    const until = <T>(what: string, find: () => T | undefined | false) => waitFor(what, find, () => listTasks(updated));
    await updated.json(['answer', '7', '--approve']);
    const first = await until('the first pull request', () => github.pulls()[0]);
    // Only the plan before it now tells the old PC that this is no ordinary issue.
    github.label(7, 'peer:plan', 'acme', 'unlabeled');
    github.comment(7, 'acme', '/peer');
    await until('the answer', () => github.comments(7).some(({ body }) => body.includes('continues with the parts')));
    github.mergePull(first.number);
    github.mergePull((await until('the second pull request', () => github.pulls()[1])).number);
    await until('the issue is closed', () => github.issues().find(({ number }) => number === 7)?.state === 'closed');
    expect(github.pulls().map(({ head }) => head)).toEqual(['peer/issue-9', 'peer/issue-10']);
  });
});
