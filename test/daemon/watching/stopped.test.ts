import { expect, test } from 'vitest';
import { formatLocalTime } from '../../../src/base/console-text.ts';
import { describeStatus } from '../../../src/cli/output/describe-status.ts';
import { stubControlDeps } from '../../../src/peer/control/app.ts';
import { statusJson } from '../../../src/peer/control/status-json.ts';
import { noWatchService } from '../../../src/peer/control/watches.ts';
import { type Watch, watchKeyOf } from '../../../src/protocol/watching/watch.ts';
import { CliWorld } from '../../cli/world.ts';
import { beta, FakeService } from '../../peer/control/fake-service.ts';
import { WatchedWorld } from '../../watch/intake/watched-world.ts';

test('a pause for the quota stands under "Needs you" and in `peer doctor`, with its end, unless another PC polls', async () => {
  await using watched = await WatchedWorld.start();
  const watch = watched.watches[0] as Watch;
  const key = watchKeyOf(watch);
  const watcher = watched.watcher('alpha');
  const end = formatLocalTime(new Date(watched.clock.now() + 3_600_000).toISOString());
  await watched.clock.pass(1_000);
  watched.github.rateLimits.use('mesh-bot', 3_500);
  await watched.clock.pass(30_000);
  const here = { lastLookAt: null, refused: [], problem: watcher.status(key)?.problem ?? null };
  watcher.close();
  const watching = { ...noWatchService, localStatus: () => here };
  const text = `no PC watches acme/widgets: the mesh leaves the rest of GitHub’s rate limit for your own use: polling resumes at ${end}`;

  const service = new FakeService();
  service.watched = [{ key, watch, poller: null, isOurs: false }];
  expect(describeStatus(statusJson(service, watching), 0)).toContain(`Needs you 1\n  ${text}`);
  await using world = new CliWorld();
  await world.serve(service, { ...stubControlDeps, watchService: watching });
  await world.run(['doctor']);
  expect(world.stdout.join('\n')).toContain(text);
  service.watched = [{ key, watch, poller: { peer: beta, name: 'beta' }, isOurs: false }];
  expect(statusJson(service, watching).problems).toEqual([]);
});
