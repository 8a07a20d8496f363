import { describe, expect, it } from 'vitest';
import { distributionOf, histogram } from '../../../scripts/simulate/report/distribution.ts';
import { bytes, clock, duration } from '../../../scripts/simulate/report/format.ts';
import { reportOf } from '../../../scripts/simulate/report/report.ts';
import { summaryOf } from '../../../scripts/simulate/report/summary.ts';
import { exitCodeOf } from '../../../scripts/simulate/report/violations.ts';
import type { RunResult } from '../../sim/result.ts';
import { equalPc } from '../../sim/scenario/pcs.ts';
import { attempt, optionsOf, resultOf, stuck, taskOf, unsafe } from './sample.ts';

const reported = (fields: Partial<RunResult>): string => {
  const result = resultOf(fields);
  return reportOf(summaryOf(optionsOf(), result), result);
};

describe('figures', () => {
  it('for percentiles are values that occurred', () => {
    const figures = distributionOf([4, 1, 3, 2]);
    expect(figures).toEqual({ count: 4, mean: 2.5, p50: 2, p90: 4, p99: 4, max: 4 });
    expect(distributionOf([])).toBeNull();
  });

  it('are counted in buckets from the first to the last that is not empty', () => {
    const lines = histogram([2, 25, 25, 30]);
    expect(lines.map((line) => line.replaceAll(/[█▏▎▍▌▋▊▉ ]+/g, ' '))).toEqual(['≤ 3 ms 1', '≤ 10 ms 0', '≤ 30 ms 3']);
    expect(lines[2]?.match(/█/g)).toHaveLength(40);
    expect(histogram([])).toEqual([]);
  });

  it('are formatted for people', () => {
    expect([0.4, 12.3, 1_234, 119_000, 450_000, 9e6].map(duration)).toEqual([
      ...['0.4 ms', '12 ms', '1.2 s', '119 s', '7.5 min', '2.5 h'],
    ]);
    expect([754_567, 3_723_004].map(clock)).toEqual(['12:34.567', '1:02:03.004']);
    expect([0, 999, 1_240, 3_700_000].map(bytes)).toEqual(['0 B', '999 B', '1.2 kB', '3.7 MB']);
  });
});

describe('the report', () => {
  it('lists how tasks and attempts ended', () => {
    const attempts = [attempt(1, 'ada', 200, 5_000, 'lapsed'), attempt(2, 'bob', 6_000, 60_000)];
    const text = reported({
      tasks: [
        taskOf({ attempts }),
        taskOf({ state: 'cancelled', attempts: [] }),
        taskOf({ state: 'open', attempts: [] }),
      ],
      failoversMs: [1_000],
    });
    expect(text).toContain('1 done, 0 failed, 1 cancelled, 1 open');
    expect(text).toContain('2 more than requested, since people submit some twice or retry them');
    expect(text).toContain('2 attempts, 1 reassignment: 1 done, 1 lapsed');
    expect(text).toMatch(/Submit → start +p50 200 ms/);
    expect(text).toMatch(/Failover +p50 1 s/);
    expect(text).toMatch(/0 violations$/);
  });

  it('starts with the story of a task that has failed over', () => {
    const answer = (peer: string, atMs: number, score: number | null) => ({ peer, atMs, score });
    const lost = {
      ...attempt(1, 'ada', 200, 5_000, 'killed'),
      answers: [
        answer('bob', 100, 0.2),
        answer('ada', 101, 0.9),
        { ...answer('cid', 102, null), declineCause: { code: 'paused' } as const },
      ],
      lapseReason: 'no heartbeat for 3.0 s',
    };
    const next = { ...attempt(2, 'bob', 8_100, 60_000), answers: [answer('bob', 8_000, 0.2)], isResumed: true };
    const leaders = [{ peer: 'cid', fromMs: 150, untilMs: null }];
    const task = taskOf({ submittedMs: 0, endedMs: 60_000, specialty: 'backend', leaders, attempts: [lost, next] });
    const text = reported({
      pcs: ['ada', 'bob', 'cid', 'dan'].map((name) => equalPc(name, 0, [name === 'ada' ? 'backend' : 'general'])),
      tasks: [taskOf({ attempts: [next] }), task],
      faults: [
        { kind: 'sleep', peers: ['dan'], fromMs: 0, untilMs: 6_000 },
        { kind: 'crash', peers: ['ada'], fromMs: 5_000, untilMs: null },
      ],
    });
    expect(
      text
        .split('\n\n')[1]
        ?.split('\n')
        .map((line) => line.slice(17)),
    ).toEqual([
      '0:00.000  somebody submits a task that prefers backend',
      "0:00.150  cid wins the vote for the task's lease, and so leads it",
      '0:00.200  bids, best first: ada (backend), bob (general)',
      expect.stringMatching(/^0:00.200 {2}cid declines: it is paused/),
      '0:00.200  no answer from dan: it is asleep',
      '0:00.200  ada gets the task, and starts its agent',
      '0:05.000  ada crashes',
      '0:08.000  the leader gives up on ada: no heartbeat for 3.0 s',
      '0:08.100  bids, best first: bob (general)',
      '0:08.100  no answer in time from cid, dan',
      '0:08.100  bob gets the task next, and continues the saved work',
      '1:00.000  bob publishes the result, and the task is done',
    ]);
  });

  it('separates failovers that had to wait for a majority from the others', () => {
    const text = reported({ failoversMs: [1_000], headlessFailoversMs: [60_000, 90_000] });
    expect(text).toMatch(/Failover +p50 1 s .* of 1\n/);
    expect(text).toContain('and 2 after a while without a majority of the electors: p50 60 s   p90 90 s');
  });

  it('leaves out what was not measured or did not happen', () => {
    const text = reported({});
    expect(text).not.toMatch(/Traffic|Faults|Events|One task/);
    expect(text).toMatch(/Failover +none/);
  });

  it('lists traffic by peer, by task and when idle', () => {
    const traffic = {
      messages: 1_000,
      bytes: 50_000,
      messagesByPeer: { ada: 600, bob: 400 },
      bytesByPeer: { ada: 30_000, bob: 20_000 },
      taskMessages: 520,
      idleBytesPerPeerPerSecond: 100,
      idleMessagesPerPeerPerSecond: 2,
    };
    const result = resultOf({ traffic });
    const summary = summaryOf(optionsOf(), result);
    expect(summary.traffic?.messagesPerPeerPerTask).toBe(260);
    expect(reportOf(summary, result)).toMatch(/per peer +500 messages +25 kB\n +busiest peer +600 messages +30 kB/);
  });

  it('ends, after a violation, with the last events and the command that reproduces it', () => {
    const text = reported({ violations: [unsafe], lastEvents: ['61000 ada lease won', '61234 bob opened #2'] });
    expect(text).toContain('I3 at 1:01.234: two pull requests for one key');
    expect(text).toContain('  61234 bob opened #2');
    expect(text.split('\n').at(-1)).toBe(
      '  npm run simulate -- --seed 7 --profile rough --peers 2 --tasks 1 --minutes 1',
    );
  });
});

it.each([
  [0, []],
  [1, [unsafe]],
  [4, [stuck]],
  [1, [stuck, unsafe]],
])('a run exits with %i, depending on the kind of violation', (code, violations) => {
  expect(exitCodeOf(violations)).toBe(code);
});
