// @module-tag slow

import { expect, test } from 'vitest';
import { type Executor, turnLimitOutcome } from '../../../../src/agents/executors/executor.ts';
import { asModel, usePc } from '../../pc.ts';
import { jobFor, savedWork } from '../../support.ts';

const pc = usePc();

test('the turn limit ends the task at once, and a retry has its files and its conversation', async () => {
  const model = asModel('echo npm test; echo npm test; echo half > b.txt; touch "$PEER_SESSION_DIR/id"');
  const looping: Executor = {
    ...model,
    run: (context, onEvent) => model.run(context, onEvent).then(() => turnLimitOutcome(context.limits.turns)),
  };
  const job = jobFor(pc.task());
  const { reports } = pc.start(looping, job);
  expect(await reports.wait('failed')).toMatchObject({ final: true, reason: expect.stringContaining('300 turns') });
  expect(reports.of('details').at(-1)?.details.lastActions).toEqual([{ text: 'npm test', count: 2 }]);

  const retry = { ...jobFor(pc.task({ round: 2 })), saved: savedWork(job.task, reports.lastCheckpoint) };
  await pc.start(asModel('test -f "$PEER_SESSION_DIR/id" && echo rest >> b.txt'), retry).published();
  expect(pc.fileOf(retry.task, 'b.txt')).toBe('half\nrest');
});
