/** The work of one night: 15 pull requests, of which six are special. */
import { createHash } from 'node:crypto';
import type { StatusJson } from '../../src/peer/control/schemas/peer.ts';
import { statusJson } from '../../src/peer/control/status-json.ts';
import { createVerdict, type Verdict } from '../../src/project/judge/verdict.ts';
import { findNotableChanges } from '../../src/project/read/notable-changes.ts';
import { baseDigits } from '../../src/protocol/checks.ts';
import type { CommitId } from '../../src/protocol/values/ids.ts';
import type { PullJson } from '../../src/view/task-json.ts';
import { FakeService } from '../peer/control/fake-service.ts';
import { failureWith, finishedWith } from './results.ts';
import { commit } from './steps.ts';

const lint = { name: 'npm run lint', folder: '', result: 'passed' } as const;
const tests = { ...lint, name: 'npm test', passedCount: 212 };
const failing: Partial<Verdict> = {
  type: 'failed',
  checks: [{ ...lint, name: 'npm test', result: 'failed' }, lint],
  failures: [failureWith({ count: 2, name: 'Cart › rounds the total' })],
  proof: undefined,
};
const inLine = (placeInLine: number): Partial<PullJson> =>
  placeInLine === 1
    ? { placeInLine, merge: 'ci', mergeReason: 'checks-running', checks: 'running' }
    : { placeInLine, merge: 'turn', mergeReason: 'other-pull-first' };

const results: readonly (readonly [title: string, verdict?: Partial<Verdict>, pull?: Partial<PullJson>])[] = [
  ['Show the delivery date on the order page'],
  ['Let customers save several addresses', {}, inLine(2)],
  ['Export the monthly invoices as PDF', { notableChanges: findNotableChanges(['package.json', 'src/pdf.js']) ?? {} }],
  ['Keep the search text after going back'],
  ['Sort the wish list by price'],
  ['Apply vouchers before the tax is added', failing, { merge: 'draft', mergeReason: 'draft', checks: null }],
  ['Translate the footer into German', { proof: 'no-new-tests' }],
  ['Hide sold-out mugs from the start page', {}, inLine(1)],
  ['Send a receipt when a refund has been paid out'],
  [
    'Accept postcodes with a space',
    { base: { branch: 'main', commit: commit(8) } },
    { mergeReason: 'unapproved-old-result' },
  ],
  ['Give the product photos a description'],
  ['Limit a gift message to 200 characters'],
  ['Remember the chosen currency', {}, inLine(3)],
  ['Show the stock of each size in the product list'],
  ['Link the logo to the start page', { proof: 'no-new-tests' }],
];

export function morningStatus(nowMs: number): StatusJson {
  const base = { branch: 'main', commit: commit(9) };
  const tasks = results.map(([title, verdict, pull], index) =>
    finishedWith(
      { ...createVerdict('passed', { checks: [tests, lint], proof: 'fails-without', base }), ...verdict },
      {
        issue: index + 1,
        title,
        summary: 'The shop now does what the issue asks for. I kept the public functions as they were.',
        endedAtMs: nowMs - (22 - index) * 1_200_000,
        costUsd: 0.4 + ((index * 37) % 90) / 100,
        published: { commit: createHash('sha1').update(title).digest('hex') as CommitId },
        pull: {
          base: base.commit.slice(0, baseDigits),
          size: { additions: 12 + ((index * 53) % 170), deletions: (index * 7) % 31 },
          checks: 'passed',
          merge: 'person',
          mergeReason: 'not-approved',
          ...pull,
        },
      },
    ),
  );
  const status = statusJson(new FakeService());
  const peers = status.peers.map((peer) => ({ ...peer, connected: true, unavailable: null, executor: 'claude-code' }));
  return { ...status, peers, tasks };
}
