// @module-tag longest

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { describe, expect, it } from 'vitest';
import { GiteaRepository } from '../../support/gitea/repository.ts';
import { lacksGitea, onGitea, useGitea } from '../../support/gitea/server.ts';
import { Mesh, type PeerProcess } from '../../support/mesh.ts';
import { releasedProgram, whyNotReleased } from '../../support/programs/other-programs.ts';
import { latestRelease } from '../../support/programs/releases.ts';
import { waitFor } from '../../support/wait.ts';

const names = ['first', 'second', 'third', 'fourth', 'fifth'];
const tags = Array.from({ length: 10 }, (_, index) => `JOB${index}`);

describe.skipIf(lacksGitea)(onGitea('five PCs that are shut down with a queue'), () => {
  const gitea = useGitea();

  it.for([
    ['all of this version', []],
    ['two of them of the latest release', ['third', 'fifth']],
  ] as const)('leave it to the one that went off first: %s', async ([, olderNames], { skip }) => {
    skip(olderNames.length > 0 && whyNotReleased !== null, whyNotReleased ?? '');
    const repository = await GiteaRepository.create(gitea);
    await using mesh = Mesh.empty();
    const runsFile = join(mesh.folder, 'runs');
    writeFileSync(runsFile, '');
    const agent = `tag=$(grep -o 'JOB[0-9]' | head -n 1); echo $tag >> ${runsFile}; echo done > $tag.txt; echo Done.`;
    const args = ['--executor', 'command', '--command', agent, '--sandbox', 'off'];
    for (const name of names) {
      const isOlder = olderNames.some((older) => older === name);
      const program = isOlder && { program: releasedProgram(latestRelease) };
      mesh.add({ name, args, config: { capacity: 0 }, ...program }, gitea.envOf());
    }
    const first = mesh.peer('first');
    // Several PCs poll a new watch until they agree on its poller, so the first issue may get a duplicate task.
    const tasksOn = async (peer: PeerProcess) =>
      (await peer.status()).tasks.filter(({ duplicateOf }) => duplicateOf === null);
    const until = (what: string, condition: () => Promise<boolean>) =>
      waitFor(
        what,
        () => delay(1_000).then(condition),
        async () => ({
          tasks: (await tasksOn(first)).map(({ title, state, electors }) => [title, state, electors.length].join()),
          logs: mesh.peers.map(({ log }) => log.slice(-3_000)),
        }),
      );
    const listRuns = () => readFileSync(runsFile, 'utf8').split('\n').filter(Boolean).sort();

    await mesh.makeWhole();
    await first.json(['watch', '--repo', repository.url]);
    for (const tag of tags) await repository.label(await repository.openIssue(`Add ${tag}`), 'peer');
    await until('all five store ten tasks', async () => {
      const stored = await Promise.all(mesh.peers.map(tasksOn));
      return stored.every((tasks) => tasks.filter(({ electors }) => electors.length === 5).length === tags.length);
    });
    for (const peer of mesh.peers) {
      await peer.end('SIGTERM');
      writeFileSync(join(peer.home, 'config.json'), JSON.stringify({ capacity: 1 }));
    }

    await first.start();
    const cancelled = (await tasksOn(first)).find(({ title }) => title === 'Add JOB9') ?? expect.unreachable();
    expect((await first.cli(['cancel', cancelled.id])).stderr).toContain('keeps the request, also across a restart');
    await first.end('SIGTERM');
    await first.start();
    const statesOn = async (peer: PeerProcess) =>
      (await tasksOn(peer)).map(({ id, state, result }) => ({ id, state, commit: result?.commit }));
    for (const count of [3, 6, 10])
      await until(`${count} tasks have ended`, async () => {
        const states = await statesOn(first);
        return states.filter(({ state }) => state === 'done' || state === 'cancelled').length >= count;
      });

    await mesh.makeWhole();
    const states = await statesOn(first);
    await until('all PCs agree', async () =>
      (await Promise.all(mesh.peers.map(statesOn))).every((other) => isDeepStrictEqual(other, states)),
    );
    expect(states.filter(({ state }) => state !== 'done')).toMatchObject([{ id: cancelled.id, state: 'cancelled' }]);
    expect(listRuns()).toEqual(tags.slice(0, -1));
    expect((await repository.pulls()).map(({ title }) => /JOB\d/.exec(title)?.[0]).sort()).toEqual(tags.slice(0, -1));
  });
});
