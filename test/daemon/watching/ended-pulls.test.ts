import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { importLegacyEndedPulls } from '../../../src/daemon/watching/ended-pulls.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import type { PullRequestStatus, WatchKey } from '../../../src/protocol/watching/watch.ts';
import { FakeService } from '../../peer/control/fake-service.ts';

const pull = (number: number, state: PullRequestStatus['state']): PullRequestStatus => ({
  repository: 'acme/widgets' as WatchKey,
  number,
  state,
  checks: null,
  review: null,
  isStopped: false,
  at: wallMs(number),
});

test('the merges that an older version has kept in a file are not lost', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'pulls-'));
  try {
    await writeFile(join(folder, 'pulls.json'), JSON.stringify([pull(2, 'merged')]));
    const service = new FakeService();
    await importLegacyEndedPulls(service, join(folder, 'pulls.json'));
    expect(service.commands).toEqual([{ type: 'pulls', pulls: [pull(2, 'merged')] }]);
  } finally {
    await rm(folder, { recursive: true });
  }
});
