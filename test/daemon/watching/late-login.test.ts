import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { noSpecialists } from '../../../src/agents/specialists/specialist.ts';
import { startWatching } from '../../../src/daemon/watching/start-watching.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { watchKeyOf } from '../../../src/protocol/watching/watch.ts';
import { useFolder } from '../../agents/support.ts';
import { CliWorld } from '../../cli/world.ts';
import { name, Setup } from '../../forge/github/setup.ts';
import { FakeService } from '../../peer/control/fake-service.ts';
import { inVirtualTime } from '../../support/virtual-time.ts';
import { waitFor } from '../../support/wait.ts';

const folder = useFolder();

/** A Mac's keychain has the login of `gh`, and opens only when its user logs in. Services start before that. */
test('a PC begins to poll once `gh` has a login, without a restart', async () => {
  await using world = new CliWorld();
  await using setup = await Setup.start();
  const gh = join(folder.path, 'gh');
  writeFileSync(gh, '#!/bin/sh\nexit 1\n');
  chmodSync(gh, 0o755);
  const service = new FakeService();
  service.reply = () => ({ type: 'polls-noted' });
  const watch = { ...name, label: 'peer', bots: [], budgetUsd: null, since: wallMs(0) };
  service.watched = [{ key: watchKeyOf(watch), watch, poller: null, isOurs: false }];
  const { GITHUB_TOKEN: _, ...env } = setup.env();
  await inVirtualTime(async (pass) => {
    const context = world.context({ ...env, PATH: `${folder.path}:/bin` });
    const watching = startWatching(context, service, noSpecialists, () => {});
    pass(1);
    writeFileSync(gh, '#!/bin/sh\necho good-token\n');
    await waitFor('the poll', () => {
      pass(5_000);
      return service.commands.length > 0;
    });
    expect(service.commands).toMatchObject([{ type: 'polls', keys: [watchKeyOf(watch)] }]);
    watching.close();
  });
});
