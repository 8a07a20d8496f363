import { expect, it } from 'vitest';
import type { Checkpoint } from '../../../../src/protocol/checkpoint.ts';
import { type BlobId, wallMs } from '../../../../src/protocol/values/ids.ts';
import type { Observation, ObservationOf } from '../../observers/observation.ts';
import { commits, recorded, starts, task } from '../histories.ts';
import { Judge } from '../oracles.ts';

const at = 6 * 60_000;
const blob = 'b'.repeat(64) as BlobId;
const checkpoint: Checkpoint = {
  attempt: 1,
  number: 1,
  at: wallMs(1),
  blob,
  bytes: 1,
  commit: commits[0],
  base: commits[0],
  finished: false,
  session: null,
};
const answer = { ...task, body: { ...task.body, savedWork: { task: task.id, checkpoint, holders: [] } } };
const start = starts('laptop', 1) as ObservationOf<'agent-started'>;

/** The desktop has the saved work, and the laptop, which is away, starts from nothing. */
const history: readonly Observation[] = [
  { at: 0, peer: 'desktop', type: 'checkpoint-kept', task: task.id, blob },
  recorded(answer),
  { at: 1, type: 'cut', id: 1, kind: 'away', peers: ['laptop'], others: ['desktop', 'server'] },
  { ...start, at, job: { ...start.job, task: answer } },
  { at, peer: 'laptop', type: 'spent', run: start.job.run, usd: 1, wallMs: at, day: 1, dailyUsd: null },
];

it.each([
  [['desktop'], true],
  [['laptop'], true],
  [['server'], false],
])('I34 binds the holder of the saved work if %j has the model: %s', (pcsWithModel, isViolated) => {
  const judge = new Judge();
  const hasModel = (peer: string): boolean => pcsWithModel.includes(peer);
  const abilities = { hasModel, ableSince: () => 0, withinHoursSince: () => 0 };
  judge.watchClaims({ members: ['laptop', 'desktop', 'server'], abilities });
  for (const observation of history) judge.see(observation);
  expect(judge.findings.some(({ invariant }) => invariant === 'I34')).toBe(isViolated);
});
