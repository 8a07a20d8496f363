// @module-tag slow

import { describe, expect, test } from 'vitest';
import { type BlobId, type CommitId, wallMs } from '../../../../src/protocol/values/ids.ts';
import { usePc, writes } from '../../pc.ts';
import { jobFor, person, savedWork } from '../../support.ts';

const pc = usePc();

describe('an attempt that another one continues', () => {
  const often = { checkpointIntervalMs: 100 };

  test('saves its progress while it works', async () => {
    const { reports } = pc.start('echo b > b.txt; exec sleep 600', undefined, often);
    const { checkpoint } = await reports.wait('checkpoint');
    expect(checkpoint).toMatchObject({
      attempt: 1,
      number: 1,
      finished: false,
      session: null,
      base: person(pc.origin, 'rev-parse', 'main'),
    });
    expect(checkpoint.commit).not.toBe(checkpoint.base);
  });

  test('saves its progress as soon as the agent commits, however long the interval is', async () => {
    const commits = 'echo b > b.txt; git add .; git commit -qm "Add b"; exec sleep 600';
    const { reports } = pc.start(commits);
    const { checkpoint } = await reports.wait('checkpoint');
    expect(checkpoint).toMatchObject({ attempt: 1, number: 1, finished: false });
  });

  test('saves its progress once more when it is handed over', async () => {
    const first = pc.start('echo b > b.txt; sleep 0.4; echo c > c.txt; echo two; exec sleep 600', undefined, often);
    await first.said('two');
    const checkpoint = await first.handedOver();
    const reads = 'test -e b.txt && test -e c.txt && echo d > d.txt';
    const next = pc.start(reads, { ...jobFor(first.job.task, 2), saved: savedWork(first.job.task, checkpoint) });
    await next.published();
    expect(next.reports.of('afresh')).toEqual([]);
    expect(pc.filesOf(first.job.task)).toEqual(['a.txt', 'b.txt', 'c.txt', 'd.txt']);
  });

  test('passes on its session, and the next attempt saves only what changes', async () => {
    const notes = '"$PEER_SESSION_DIR/notes"';
    const remembers = `echo b > b.txt; echo thought > ${notes}; cat ${notes}; sleep 600`;
    const first = pc.start(remembers);
    await first.said('thought');
    const checkpoint = await first.handedOver();
    expect(checkpoint?.session).toBe('command');
    const reads = `test -e b.txt && sed 's/^/a /' ${notes}; sleep 0.5; echo c > c.txt; sleep 600`;
    const next = pc.start(reads, { ...jobFor(first.job.task, 2), saved: savedWork(first.job.task, checkpoint) }, often);
    await next.said('a thought');
    const saved = await next.reports.wait('checkpoint');
    expect(pc.filesSaved(saved.checkpoint)).toEqual(['a.txt', 'b.txt', 'c.txt']);
  });

  /** I3: a push is judged by its attempt's number, and after a network split an attempt between the two may still push. */
  test('is published without an agent if its work was finished, under the number of the attempt that publishes', async () => {
    const first = pc.start(writes);
    const { commit } = await first.reports.wait('ready');
    const checkpoint = first.reports.lastCheckpoint;
    expect(checkpoint).toMatchObject({ commit, finished: true });
    first.agents.stop(first.job.run, 'superseded');
    await first.reports.wait('stopped');
    const { task } = first.job;
    const job = { ...jobFor(task, 3, { commit, expectedTip: null }), saved: savedWork(task, checkpoint) };
    await pc.start('echo an agent ran; exit 1', job).published();
    expect(pc.filesOf(task)).toEqual(['a.txt', 'b.txt']);
    expect(pc.trailerOf(task, 'Mesh-Attempt')).toBe('3');
  });

  test('is repeated from the beginning if its checkpoint is unavailable', async () => {
    const checkpoint = {
      blob: 'f'.repeat(64) as BlobId,
      bytes: 10,
      base: person(pc.origin, 'rev-parse', 'main') as CommitId,
      commit: 'e'.repeat(40) as CommitId,
      attempt: 1,
      number: 1,
      finished: false,
      session: null,
      at: wallMs(1),
    };
    const job = { ...jobFor(pc.task(), 2), saved: savedWork(pc.task(), checkpoint) };
    const { reports, log } = pc.start(`cat; ${writes}`, job);
    await reports.wait('ready');
    expect(await log()).toContain('Please add b.txt.');
    expect(await log()).not.toContain('You were interrupted');
    expect(reports.of('afresh')).toHaveLength(1);
  });
});
