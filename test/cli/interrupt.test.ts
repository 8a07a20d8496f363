import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { assign, cancel, endAttempt, initialState } from '../../src/protocol/state.ts';
import { wallMs } from '../../src/protocol/values/ids.ts';
import { alpha, FakeService, makeView } from '../peer/control/fake-service.ts';
import { CliRun } from '../support/cli.ts';
import { makeBareRepository } from '../support/git/repository.ts';
import { waitFor } from '../support/wait.ts';
import { CliWorld } from './world.ts';

const assigned = assign(initialState, alpha, wallMs(1));
const failed = endAttempt(assigned, { type: 'failed', reason: 'no way', final: true }, wallMs(2));
const old = makeView('Fix the greeting', { state: failed });
const running = makeView('Fix the greeting', { state: assigned }, { round: 2 });
const short = running.task.id.slice(0, 8);
const goesOn = (id: string) =>
  `peer: task ${id} continues in the background. To see its state, run \`peer task ${id}\`. To cancel it, run \`peer cancel ${id}\`.\n`;

let world: CliWorld;
let service: FakeService;
let child: CliRun;

beforeEach(async () => {
  world = new CliWorld();
  service = new FakeService(old, running);
  service.reply = () => ({ type: 'submitted', task: running.task.id });
  await world.serve(service);
});
afterEach(async () => {
  await child.end();
  await world[Symbol.asyncDispose]();
});

function start(args: readonly string[]): void {
  child = new CliRun(args, { PEER_HOME: world.home }, { cwd: world.folder });
}

const isFollowed = () => waitFor('somebody follows', () => service.listeners.size > 0);

const specialtyLine = 'specialty: backend (label backend)\n';

async function interrupted(): Promise<readonly unknown[]> {
  child.child.kill('SIGINT');
  return [await child.ended(), child.stderr];
}

it.each([
  ['peer submit --follow', ['submit', '--prompt', 'Fix it', '--repo', './r.git', '--follow'], specialtyLine],
  ['peer retry --follow', ['retry', old.task.id, '--follow', '--json'], ''],
])('Ctrl-C ends %s and says that the task continues', async (_, args, before) => {
  makeBareRepository(join(world.folder, 'r.git'), { a: 'a' });
  start(args);
  await isFollowed();
  expect(await interrupted()).toEqual([130, before + goesOn(short)]);
  expect(service.commands.map(({ type }) => type)).toEqual([args[0]]);
});

it('Ctrl-C names the original if the followed task is a duplicate', async () => {
  const winner = makeView('the winner', { state: assigned });
  service.change({ ...running, state: cancel(initialState, 'duplicate', winner.task.id, wallMs(2)) });
  service.change(winner);
  start(['retry', old.task.id, '--follow']);
  const carriedOver = `this task is a duplicate of task ${winner.task.id.slice(0, 8)}`;
  await waitFor('the winner is followed', () => child.stdout.includes(carriedOver));
  expect(await interrupted()).toEqual([130, specialtyLine + goesOn(winner.task.id.slice(0, 8))]);
});
