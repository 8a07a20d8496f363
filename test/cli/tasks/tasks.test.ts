import { afterEach, beforeEach, expect, it } from 'vitest';
import { endedAs, FakeService, makeView } from '../../peer/control/fake-service.ts';
import { CliWorld } from '../world.ts';

const failure = { type: 'failed', reason: 'no', final: true } as const;
let world: CliWorld;

beforeEach(async () => {
  world = new CliWorld();
  const asks = makeView('Asks', { state: endedAs({ ...failure, question: 'Which?' }) });
  await world.serve(new FakeService(makeView('Waits'), makeView('Fails', { state: endedAs(failure) }), asks));
});
afterEach(() => world[Symbol.asyncDispose]());

it.each([
  ['--status waiting', ['Waits']],
  ['--status failed,needs-answer', ['Fails', 'Asks']],
  ['--status failed --status waiting', ['Waits', 'Fails']],
  ['--status asks', ['Asks']],
  ['--status merged', []],
])('`peer tasks %s` lists only those tasks', async (flags, titles) => {
  await world.run(['tasks', '--json', ...flags.split(' ')]);
  expect(JSON.parse(world.stdout.join()).map(({ title }: { title: string }) => title)).toEqual(titles);
});

it('it says so if no task has the status', async () => {
  await world.run(['tasks', '--status', 'merged,closed']);
  expect(world.stdout).toEqual(['no task has the status merged or closed']);
});

it('it names the statuses after an unknown one', async () => {
  await world.run(['tasks', '--status', 'finished']);
  expect(world.stderr.join()).toContain('expected one of waiting, working, needs-answer');
});
