// @module-tag slow

import { beforeEach, describe, expect, test } from 'vitest';
import { savedWork } from '../../../agents/support.ts';
import { sandboxesFor, whyNoSandbox } from '../../../sandbox/support.ts';
import { useSetup } from './support.ts';

const reason = await whyNoSandbox();
if (reason !== null) console.log(`the setup in a sandbox is not tested: ${reason}`);

describe.skipIf(reason !== null)('the setup in a sandbox', () => {
  const { pc, start } = useSetup();
  const cached = '~/.npm/_cacache/x';
  /** Says what an earlier task has downloaded, and downloads what `a.txt` names. */
  const install = `echo "found $(cat ${cached} || echo nothing)"; mkdir -p ~/.npm/_cacache; cp a.txt ${cached}`;
  beforeEach(() => void pc.personPushes({ 'a.txt': 'first\n' }));
  const prepared = async (what: string, executor: string, more: Parameters<typeof start>[0] = {}) =>
    start({
      setup: { commands: { [pc.origin]: install } },
      body: { title: what },
      executor,
      options: { sandboxes: await sandboxesFor(pc.home), freeBytes: async () => 100 * 1024 ** 3 },
      ...more,
    });

  test('keeps what it downloads for the next task, and nothing that an agent puts there', async () => {
    const first = await prepared('first', `cat ${cached} > b.txt; echo bad > ${cached}`);
    await first.published();
    expect(pc.fileOf(first.job.task, 'b.txt')).toBe('first');
    expect(await first.log()).toMatch(/\nfound nothing\n/);
    const second = await prepared('second', 'echo c > c.txt');
    await second.published();
    expect(await second.log()).toMatch(/\nfound first\n/);
  });

  test('of an attempt that continues other work is not kept, because that could have changed what runs', async () => {
    const first = await prepared('first', 'echo poison > a.txt; echo ready; sleep 60');
    await first.said('ready');
    const saved = savedWork(first.job.task, await first.handedOver());
    const next = await prepared('poison', 'echo c > c.txt', { body: { title: 'first' }, job: { attempt: 2, saved } });
    await next.published();
    expect(await next.log()).toMatch(/\nfound first\n/);
    const last = await prepared('last', 'echo d > d.txt');
    await last.published();
    expect(await last.log()).toMatch(/\nfound first\n/);
  });

  test('sees only its clone, as its tests do', async () => {
    const look = `ls ${pc.home}; cat ${pc.folder}/origin.git/HEAD; pwd`;
    const { published, log } = await prepared('look', 'echo b > b.txt', {
      setup: { commands: { [pc.origin]: look } },
    });
    await published();
    expect(await log()).toMatch(/\n\/code\/origin\n/);
    expect(await log()).not.toContain('refs/heads/main');
    expect(await log()).not.toMatch(/^(store|logs|downloads)$/m);
  });
});
