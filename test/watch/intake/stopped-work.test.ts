import { expect, test } from 'vitest';
import { shortTaskId } from '../../../src/protocol/values/short-ids.ts';
import { issueKey } from '../../../src/protocol/values/task-key.ts';
import { WatchedWorld } from './watched-world.ts';

test('the record of a stop names the command that gets the saved work, if there is any', async () => {
  await using world = await WatchedWorld.start();
  for (const issue of [1, 2]) world.github.label(issue, 'peer', 'anna');
  const watcher = world.watcher('alpha');
  await world.clock.pass(60_000);
  const task = world.save(issueKey({ owner: 'acme', name: 'widgets' }, 1));
  for (const issue of [1, 2]) world.github.label(issue, 'peer', 'anna', 'unlabeled');
  await world.clock.pass(120_000);
  watcher.close();
  const [withWork, without] = [1, 2].map((issue) => world.github.comments(issue).at(-1)?.body);
  expect(withWork).toContain(`\`peer checkout ${shortTaskId(task)}\``);
  expect(without).toMatch(/removed the label\. To start an agent again, comment `\/peer`\.$/m);
});
