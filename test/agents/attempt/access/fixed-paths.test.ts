// @module-tag slow

import { join } from 'node:path';
import { expect, test } from 'vitest';
import { sandboxesFor, whyNoSandbox } from '../../../sandbox/support.ts';
import { usePc } from '../../pc.ts';
import { jobFor, savedWork } from '../../support.ts';

const pc = usePc();
const reason = await whyNoSandbox();

test.skipIf(reason !== null)(
  reason ?? 'the paths that an agent has learned in a sandbox work on another PC',
  async () => {
    const writes =
      'for dir in "$PEER_SESSION_DIR" "$PEER_OUTPUT_DIR"; do echo kept > $dir/a; echo $dir/a >> paths.txt; done';
    const task = pc.task();
    const first = pc.start(`${writes}; echo waiting; sleep 60`, jobFor(task), {
      sandboxes: await sandboxesFor(pc.home),
    });
    await first.said('waiting');
    const job = { ...jobFor(task, 2), saved: savedWork(task, await first.handedOver()) };
    const home = join(pc.folder, 'other');
    await pc.start('xargs cat < paths.txt > b.txt', job, { home, sandboxes: await sandboxesFor(home) }).published();
    expect(pc.fileOf(task, 'b.txt')).toBe('kept\nkept');
  },
);
