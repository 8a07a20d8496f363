import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { makeBareRepository } from '../../../test/support/git/repository.ts';
import { Mesh } from '../../../test/support/mesh.ts';
import { type Figure, figure } from '../figures.ts';

/** The steps sleep, so that the figures show what is repeated, and depend little on the machine. */
export async function repeatedWork(suiteSeconds: number): Promise<readonly Figure[]> {
  const figures = await breakingChange(suiteSeconds);
  return [...figures, figure('load of the machine meanwhile', loadavg()[1] ?? Number.NaN, '')];
}

/** A PC with a sandbox. Steps and agents run `report(name)`, and `events` has those names with their times. */
async function startPc() {
  const events: { readonly name: string; readonly atMs: number }[] = [];
  const server = createServer((request, response) => {
    events.push({ name: request.url?.slice(1) ?? '', atMs: performance.now() });
    response.end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const host = `localhost:${(server.address() as AddressInfo).port}`;
  const report = (name: string): string => `curl -s http://${host}/${name}`;
  const agent = `grep -q -e Break -e 'not ready' || { date +%s%N >> notes.c; exit; }
    if grep -q bad a.c; then ${report('told')}; echo fixed > a.c; else echo bad > a.c; ${report('broken')}; fi`;
  const args = ['--no-mdns', '--no-notify', '--sandbox', 'require', '--command', agent];
  const mesh = await Mesh.start([{ name: 'solo', args, config: { allowHosts: [host] } }]);
  const peer = mesh.peer('solo');
  return {
    events,
    report,
    createRepository: (files: Readonly<Record<string, string>>) =>
      makeBareRepository(join(mesh.folder, 'r.git'), files),
    async runTask(repository: string, prompt: string): Promise<void> {
      const { id } = await peer.json<{ id: string }>(['submit', '--prompt', prompt, '--repo', repository]);
      const { result } = await peer.done(id);
      if (result?.verified !== true) throw new Error(`the task is not verified: ${JSON.stringify(result)}`);
    },
    async [Symbol.asyncDispose](): Promise<void> {
      await mesh[Symbol.asyncDispose]();
      server.close();
    },
  };
}

/** The first task warms the checkout. The agent of the second breaks a test. */
async function breakingChange(suiteSeconds: number): Promise<readonly Figure[]> {
  await using pc = await startPc();
  const repository = pc.createRepository({
    Makefile: 'test:\n\t@sh test.sh\n',
    'test.sh': `sleep ${suiteSeconds}; ${pc.report('suite')}; if grep -q bad a.c; then echo not ok 1; exit 1; fi; echo ok 1`,
    'a.c': 'good',
  });
  await pc.runTask(repository, 'Add a note');
  await pc.runTask(repository, 'Break it');
  const timeOf = (event: string): number => pc.events.find(({ name }) => name === event)?.atMs ?? Number.NaN;
  const [brokenAt, toldAt] = [timeOf('broken'), timeOf('told')];
  const runs = pc.events.filter(({ name, atMs }) => name === 'suite' && atMs > brokenAt && atMs < toldAt);
  return [
    figure(
      `a suite of ${suiteSeconds} s: break to feedback`,
      (toldAt - brokenAt) / 1_000,
      's',
      (22 * suiteSeconds) / 10 + 3,
    ),
    figure(`a suite of ${suiteSeconds} s: runs until then`, runs.length, '', 2),
  ];
}
