// @module-tag slow

/** `NOTHING TO DO:` discards work only as an answer to a person. */
import { expect, test } from 'vitest';
import type { TaskBody } from '../../../../src/protocol/record.ts';
import { usePc } from '../../pc.ts';
import { jobFor, savedWork } from '../../support.ts';

const pc = usePc();

/** Goes on from saved work with a new file. */
async function resume(body: Partial<TaskBody>, firstRun = 'echo b > b.txt') {
  const first = pc.start(`${firstRun}; touch "$PEER_SESSION_DIR/id"; echo working; sleep 60`);
  await first.said('working');
  const saved = savedWork(first.job.task, await first.handedOver());
  return pc.start('echo NOTHING TO DO: All is there.', { ...jobFor(pc.task(body)), saved }).answered();
}

test('saved work is published if the next agent finds it complete', async () => {
  expect((await resume({})).commit).not.toBeNull();
});

test("saved work is discarded on a person's word", async () => {
  const answers = [{ question: '', answer: 'Drop it.' }];
  expect(await resume({ answers })).toMatchObject({ commit: null, nothingToDo: true });
});

test('an interrupted agent that has changed nothing can still give an answer', async () => {
  expect(await resume({}, ':')).toMatchObject({ commit: null, nothingToDo: true });
});
