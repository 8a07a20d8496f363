import { expect, test } from 'vitest';
import { newsOf } from '../../../src/daemon/notify/notice.ts';
import { taskJson } from '../../../src/peer/control/json.ts';
import type { Cause } from '../../../src/protocol/causes.ts';
import { assign, endAttempt, initialState } from '../../../src/protocol/state.ts';
import { type PeerId, wallMs } from '../../../src/protocol/values/ids.ts';
import type { PeerJson } from '../../../src/view/peer-json.ts';
import { isSubstitute } from '../../../src/view/text/models/model-text.ts';
import { listQuotas, shortQuotaText } from '../../../src/view/text/models/quota-text.ts';
import { explainWait } from '../../../src/view/text/placement/wait-reason.ts';
import { outcomeText } from '../../../src/view/text/task-text.ts';
import { piecesOfWork } from '../../../src/view/work.ts';
import { formatProgress } from '../../../src/watch/report/progress-text.ts';
import { makeView } from '../../peer/control/fake-service.ts';

test.each<[Cause, advice: string]>([
  [{ code: 'model-limit', family: 'opus', said: 'private' }, '--model sonnet`'],
  [{ code: 'model-limit', family: 'fable', said: 'private', needsCredits: true }, '--model sonnet`'],
  [{ code: 'model-limit', family: 'opus', said: 'private' }, '`peer config set model sonnet`'],
  [{ code: 'usage-limit', said: 'private' }, '`peer resume`'],
  [{ code: 'api-down', said: 'private' }, '`peer resume`'],
  [{ code: 'off-hours' }, '`peer resume`'],
  [{ code: 'daily-budget', budgetUsd: 7 }, '`peer config set dailyBudgetUsd AMOUNT`'],
  [{ code: 'mesh-budget', budgetUsd: 7, spentUsd: 7 }, '`peer config set meshDailyBudgetUsd AMOUNT`'],
])('a wait for %j has its end and advice, reveals nothing on the issue, and alerts nobody', (why, advice) => {
  const declined = [
    { why, until: wallMs(Date.parse('2026-01-02T22:00Z')), count: 1, names: ['private'] },
    { why: { code: 'no-model', model: 'opus' } as const, until: null, count: 1, names: ['laptop'] },
  ];
  const task = taskJson(makeView('x', { state: initialState, stalled: { type: 'declined', declined } }));
  const work = piecesOfWork([task])[0] ?? expect.unreachable();
  const comment = formatProgress(work, null);
  expect(explainWait(task)).toMatch(/\((?:until|next try at) /);
  expect(comment).toContain('is waiting until 2026-01-02 22:00 UTC, because');
  for (const text of [explainWait(task), comment]) expect(text).toContain(advice);
  expect(comment).not.toMatch(/private|\$7/);
  expect(newsOf(work)).toBeNull();
});

test('with several causes, the advice to raise a budget comes last, even if the budget is renewed first', () => {
  const group = (why: Cause, until: string) => ({ why, until: wallMs(Date.parse(until)), count: 1, names: ['a'] });
  const declined = [
    group({ code: 'daily-budget', budgetUsd: 7 }, '2026-01-03T00:00Z'),
    group({ code: 'model-limit', family: 'opus', said: '' }, '2026-01-06T09:00Z'),
  ];
  const task = taskJson(makeView('x', { state: initialState, stalled: { type: 'declined', declined } }));
  const comment = formatProgress(piecesOfWork([task])[0] ?? expect.unreachable(), null);
  expect(comment).toContain(
    'is waiting until 2026-01-03 00:00 UTC, because the usage limit for `opus` is reached, and',
  );
  for (const text of [explainWait(task), comment]) expect(text).toMatch(/--model sonnet.*dailyBudgetUsd/);
});

test.each([
  ['opus', 'gpt-6-sol', true],
  ['opus', 'claude-sonnet-5-6', true],
  ['opus', 'qwen3-coder', true],
  ['opus', 'claude-opus-5-6[1m]', false],
  ['opus', 'team-opus', false],
  ['best', 'claude-fable-5-2', false],
  ['qwen3', 'qwen3:latest', false],
  [undefined, 'gpt-6-sol', false],
])('for a task that asks for %s, %s is a substitute: %s', (asked, used, expected) => {
  expect(isSubstitute(asked, used)).toBe(expected);
});

test('a quota is shown with its age until its reset, and a family’s limit is not that of the subscription', () => {
  const reading = { agent: 'claude-code', family: null, readAt: '2027-01-02T20:00Z', resetsAt: '2027-01-07T09:00Z' };
  const quotas = [
    { ...reading, minutes: 10_080, usedPercent: 100, family: 'opus' },
    { ...reading, minutes: 10_080, usedPercent: 50 },
    { ...reading, minutes: 300, usedPercent: 62, resetsAt: '2027-01-02T23:00Z' },
  ];
  const peer = { executor: 'claude-code', quotas } as PeerJson;
  const [evening, night] = [Date.parse('2027-01-02T20:12Z'), Date.parse('2027-01-02T23:00Z')];
  expect(listQuotas(peer, evening)).toMatchObject([
    {
      age: expect.stringMatching(/^as of 12 ?m.* ago$/),
      windows: [
        { name: '5-hour limit', text: '38% left until 23:00' },
        { name: 'weekly limit' },
        { name: 'weekly opus limit' },
      ],
    },
  ]);
  expect([shortQuotaText(peer, evening), shortQuotaText(peer, night)]).toEqual(['38% left', '50% left']);
});

test.each<[Cause, string]>([
  [{ code: 'api-down', said: '529' }, 'met an outage'],
  [{ code: 'login-rejected', login: 'plan', said: '401' }, 'could not log in'],
  [{ code: 'usage-limit', said: '429' }, 'reached a limit'],
])('an attempt that has stopped for %j %s', (why, words) => {
  const assigned = assign(initialState, 'peerdesktop' as PeerId, wallMs(1));
  const task = taskJson(
    makeView('x', { state: endAttempt(assigned, { type: 'quota', until: null, why }, wallMs(2), null) }),
  );
  expect(task.attempts.map((attempt) => outcomeText(attempt, task))).toEqual([words]);
});
