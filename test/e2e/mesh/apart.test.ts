// @module-tag promise (each request gets one agent)
// @module-tag longest

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { describe, expect, it } from 'vitest';
import { GiteaRepository } from '../../support/gitea/repository.ts';
import { lacksGitea, onGitea, useGitea } from '../../support/gitea/server.ts';
import { Mesh, type PeerProcess } from '../../support/mesh.ts';
import { freePort } from '../../support/network/free-port.ts';
import { waitFor } from '../../support/wait.ts';

/** Each run adds its tag and its step to a file. The first runs wait until both PCs work. */
const agentOf = (
  folder: string,
  pc: string,
): string => `prompt=$(cat); tag=$(echo "$prompt" | grep -o 'JOB[0-9A-Z]*' | head -n 1)
case "$prompt" in
  *'Add a farewell'*) step=review ;;
  *'Plan first'*) step=plan ;;
  *Euros*) step=build ;;
  *JOBASK*) step=ask ;;
  *) step=build ;;
esac
echo "$tag $step" >> ${folder}/runs; touch ${folder}/${pc}.works
until [ -e ${folder}/laptop.works ] && [ -e ${folder}/desktop.works ]; do sleep 0.2; done
case $step in
  plan) echo "The plan of the ${pc}." ;;
  ask) echo 'QUESTION: Which currency?' ;;
  *) echo $step >> $tag.txt; echo "Done on the ${pc}." ;;
esac`;

const listComments = async (repository: GiteaRepository, issue: number): Promise<readonly string[]> =>
  (await repository.comments(issue)).map(({ body }) => `#${issue} ${body.slice(0, 200)}`);

const listNewestTasks = async (peer: PeerProcess): Promise<readonly string[]> =>
  (await peer.status()).tasks
    .toSorted((a, b) => a.createdAt.localeCompare(b.createdAt))
    .slice(-6)
    .map(({ createdAt, key, round, status }) => `${peer.name}: ${createdAt} ${key}, round ${round}, ${status}`);

describe.skipIf(lacksGitea)(onGitea('a laptop and a desktop that reach only the forge'), () => {
  const gitea = useGitea();

  it('give each request one agent, and agree when they meet', async () => {
    const repository = await GiteaRepository.create(gitea);
    await using mesh = Mesh.empty();
    const [laptop, desktop] = ['laptop', 'desktop'].map((name) => {
      const args = [
        '--executor',
        'command',
        '--command',
        agentOf(mesh.folder, name),
        '--sandbox',
        'off',
        '--capacity',
        '1',
      ];
      return mesh.add({ name, args, config: {} }, gitea.envOf());
    }) as [PeerProcess, PeerProcess];
    /** The issues on which a person has commented. A wrong answer of the mesh stands there, and in no log. */
    const discussedIssues: number[] = [];
    const describeState = async () => ({
      comments: await Promise.all(discussedIssues.map((issue) => listComments(repository, issue))),
      tasks: await Promise.all(mesh.peers.map(listNewestTasks)),
      logs: mesh.peers.map(({ log }) => log.slice(-3_000)),
    });
    const until = <T>(what: string, condition: () => Promise<T | false | undefined>): Promise<T> =>
      waitFor(what, () => delay(500).then(condition), describeState);
    const restartWith = async (config: () => Promise<object>): Promise<void> => {
      for (const peer of mesh.peers) await peer.end('SIGTERM');
      for (const peer of mesh.peers) writeFileSync(join(peer.home, 'config.json'), JSON.stringify(await config()));
      await Promise.all(mesh.peers.map((peer) => peer.start()));
    };
    const label = async (tag: string, name = 'peer'): Promise<number> => {
      const issue = await repository.openIssue(`Add ${tag}`);
      await repository.label(issue, name);
      return issue;
    };
    const countComments = async (issue: number, text: string): Promise<number> =>
      (await repository.comments(issue)).filter(({ body }) => body.includes(text)).length;
    const untilPulls = (count: number) =>
      until(`${count} pull requests`, async () => (await repository.pulls()).length >= count);
    const listRuns = () => readFileSync(join(mesh.folder, 'runs'), 'utf8').trim().split('\n').sort();

    await mesh.makeWhole();
    await desktop.json(['watch', '--repo', repository.url]);
    await until('the laptop has the watch', async () => (await laptop.cli(['watch'])).stdout.includes(repository.slug));
    // With new ports and without mDNS, neither PC can find the other.
    await restartWith(async () => ({ mdns: false, listen: [`/ip4/127.0.0.1/tcp/${await freePort()}`] }));

    const tags = Array.from({ length: 10 }, (_, index) => `JOB${index}`);
    for (const tag of tags) await label(tag);
    for (const count of [4, 7, 10]) await untilPulls(count);
    const builds = tags.map((tag) => `${tag} build`);
    expect(listRuns()).toEqual(builds);

    const [asking, planning] = [await label('JOBASK'), await label('JOBPLAN', 'peer:plan')];
    const { number } =
      (await repository.pulls()).find(({ head }) => head.ref === 'peer/issue-1') ?? expect.unreachable();
    await repository.review(number, { event: 'REQUEST_CHANGES', body: 'Add a farewell.' });
    await until('the question', async () => (await countComments(asking, 'Which currency?')) > 0);
    await until('the plan', async () => (await countComments(planning, 'The plan of the')) > 0);
    // The forge's times are whole seconds, and an answer must be later than its question.
    await delay(1_000);
    discussedIssues.push(asking, planning);
    await repository.comment(asking, '/peer Euros.');
    await repository.comment(planning, '/peer approve');
    await untilPulls(12);
    await until('the answer to the review', async () => (await countComments(number, 'Done on the')) > 0);
    await delay(1_000);
    await repository.review(number, { event: 'APPROVED' });
    await repository.comment(number, '/peer merge');
    await until('the merge', async () => (await repository.pull(number)).merged);
    for (const peer of mesh.peers) expect((await peer.status()).peers).toHaveLength(1);

    await restartWith(async () => ({}));
    await mesh.connected();
    const resultsOn = async (peer: PeerProcess) =>
      (await peer.status()).tasks.map(({ id, status, costUsd, summary, plan, result }) => ({
        id,
        status,
        costUsd,
        summary,
        plan,
        commit: result?.commit,
      }));
    await until('both show the same', async () => isDeepStrictEqual(await resultsOn(laptop), await resultsOn(desktop)));
    expect(await laptop.json(['cost'])).toEqual(await desktop.json(['cost']));
    expect((await resultsOn(laptop)).map(({ status }) => status)).not.toContain('failed');
    expect(listRuns()).toEqual(
      [...builds, 'JOB0 review', 'JOBASK ask', 'JOBASK build', 'JOBPLAN build', 'JOBPLAN plan'].sort(),
    );
    expect(await repository.pulls()).toHaveLength(12);
    expect([await countComments(planning, 'The plan of the'), await countComments(number, 'Done on the')]).toEqual([
      1, 1,
    ]);
    expect(await repository.fileAt('main', 'JOB0.txt')).toBe('build\nreview\n');
  });
});
