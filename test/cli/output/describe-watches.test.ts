import { expect, test } from 'vitest';
import { formatLocalTime } from '../../../src/base/console-text.ts';
import { describeWatches } from '../../../src/cli/output/describe-watches.ts';
import type { WatchJson } from '../../../src/peer/control/schemas/watch.ts';
import { alpha, beta } from '../../peer/control/fake-service.ts';

const at = '2026-03-04T05:00:00.000Z';
const now = Date.parse(at) + 30_000;
const watch = (changes: Partial<WatchJson>): WatchJson => ({
  repository: 'acme/widgets',
  label: 'peer',
  since: at,
  bots: [],
  budgetUsd: null,
  poller: null,
  here: null,
  ...changes,
});

test('the list of watches shows who polls, what was refused, and what is left of the quota', () => {
  const refusal = { issue: 7, event: 'comment', by: 'eve', at, reason: 'eve may not write to acme/widgets' } as const;
  const watches = [
    watch({
      budgetUsd: 2,
      onlyFrom: ['ann', 'bob'],
      poller: { peer: alpha, name: 'attic' },
      here: { lastLookAt: at, problem: null, refused: [refusal] },
    }),
    watch({ repository: 'acme/other', label: 'agent', base: 'develop', poller: { peer: beta, name: 'desk' } }),
    watch({
      repository: 'acme/old',
      autoMerge: true,
      here: { lastLookAt: null, problem: 'GitHub refused the token', mergeProblem: 'not allowed', refused: [] },
    }),
  ];
  const unrestricted = 'everybody with write access can start agents on your PCs; to limit that, use --only-from me';
  const rateLimit = { limit: 5_000, remaining: 4_990, resetAt: at };
  expect(describeWatches({ watches, rateLimit }, alpha, now).split('\n')).toEqual([
    'REPOSITORY    LABEL  BUDGET  POLLED BY     LAST POLL',
    'acme/widgets  peer   $2.00   attic (here)  30 s ago',
    'acme/other    agent  -       desk          run `peer watch` on desk',
    'acme/old      peer   -       nobody        -',
    '',
    'acme/widgets: only ann, bob can start agents',
    `acme/other: ${unrestricted}`,
    'acme/other: pull requests go to develop',
    `acme/old: ${unrestricted}`,
    'acme/old: no auto-merge: not allowed',
    '',
    'this PC cannot poll acme/old: GitHub refused the token',
    '',
    'refused acme/widgets#7 (comment, 30 s ago): eve may not write to acme/widgets',
    '',
    `GitHub quota of this PC: 4990 of 5000 requests left until ${formatLocalTime(at)}`,
  ]);
});

test('an empty list of watches says how to start one', () => {
  const empty = describeWatches({ watches: [], rateLimit: null }, alpha, now);
  expect(empty).toBe('No repository is watched. To watch one, run `peer watch --repo owner/name`.');
});
