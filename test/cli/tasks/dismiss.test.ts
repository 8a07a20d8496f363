import { afterEach, beforeEach, expect, it } from 'vitest';
import { initialState } from '../../../src/protocol/state.ts';
import type { CommitId } from '../../../src/protocol/values/ids.ts';
import { endedAs, FakeService, makeView } from '../../peer/control/fake-service.ts';
import { CliWorld } from '../world.ts';

const pullRequest = { number: 12, url: 'https://github.com/acme/widgets/pull/12', state: 'open' } as const;
const result = { branch: 'peer/x', commit: 'a'.repeat(40) as CommitId, pullRequest: null };
const asks = { type: 'failed', reason: 'it asks', final: true, question: 'Is it fine already?' } as const;
const failed = makeView('Nothing to do', { state: endedAs(asks) });
const open = makeView('Still open', { state: initialState });
const published = makeView('Published', { state: endedAs({ type: 'done', result: { ...result, pullRequest } }) });
const endedWith = (state: 'merged' | 'closed') => ({
  ...published,
  state: endedAs({ type: 'done', result: { ...result, pullRequest: { ...pullRequest, state } } }),
});
const inFolder = makeView('In a folder', { state: endedAs({ type: 'done', result }) });

let world: CliWorld;
let service: FakeService;

beforeEach(async () => {
  world = new CliWorld();
  service = new FakeService(failed, open, published, inFolder);
  service.reply = (command) => {
    if (command.type === 'resolve') service.change({ ...failed, resolution: command.resolution });
    return { type: 'resolved' };
  };
  await world.serve(service);
});
afterEach(() => world[Symbol.asyncDispose]());

const idOf = ({ task }: typeof failed): string => task.id.slice(0, 8);

it('a task with a question that needs no answer can be dismissed', async () => {
  const id = idOf(failed);
  expect(await world.run(['task', id])).toBe(0);
  expect(world.stdout.pop()).toContain(`To give up on the task, run \`peer dismiss ${id}\`.`);
  expect(await world.run(['dismiss', id])).toBe(0);
  expect(world.stdout.pop()).toBe(`dismissed ${id} (Nothing to do)`);
  expect(service.commands).toMatchObject([
    { type: 'resolve', task: failed.task.id, resolution: { state: 'dismissed', by: 'alpha' } },
  ]);
  await world.run(['status']);
  expect(world.stdout.at(-1)).not.toContain('peer answer');
  expect(world.stdout.pop()).toMatch(new RegExp(`\nEnded 3\n${id}  Nothing to do  dismissed · `));
});

it('`peer tasks` does not call it failed any more', async () => {
  await world.run(['dismiss', idOf(failed)]);
  await world.run(['tasks']);
  expect(world.stdout.pop()).toMatch(new RegExp(`^${idOf(failed)}  dismissed  `, 'm'));
});

it.each([
  [open, 'it has not ended: `peer cancel` ends it'],
  [published, 'it has an open pull request: merge or close that'],
  [endedWith('merged'), 'its work was merged, and needs nobody'],
  [endedWith('closed'), 'its work was turned down, and needs nobody'],
  [inFolder, 'its result is the branch peer/x: merge or delete that'],
])('a task that ends in another way says so', async (view, why) => {
  service.change(view);
  expect(await world.run(['dismiss', idOf(view)])).toBe(2);
  expect(world.stderr.pop()).toContain(why);
  expect(service.commands).toEqual([]);
});

it('`peer cancel` of a failed task names the command', async () => {
  service.reply = () => ({ type: 'ended' });
  expect(await world.run(['cancel', idOf(failed)])).toBe(1);
  expect(world.stderr.pop()).toContain(`To remove it from "Needs you", run \`peer dismiss ${idOf(failed)}\`.`);
});

it('is said in JSON, too', async () => {
  await world.run(['dismiss', idOf(failed), '--json']);
  expect(JSON.parse(world.stdout.pop() ?? '')).toEqual({
    id: failed.task.id,
    title: 'Nothing to do',
    result: 'dismissed',
  });
  await world.run(['task', idOf(failed), '--json']);
  expect(JSON.parse(world.stdout.pop() ?? '')).toMatchObject({ dismissed: true, question: null });
});
