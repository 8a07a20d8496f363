/** The row of published work. It holds what helps a reviewer to choose, and no advice that every row would repeat. */
import { sanitizeLine } from '../../base/console-text.ts';
import type { Proof } from '../../protocol/checks.ts';
import type { MergeReasonType } from '../merge-reason.ts';
import type { ChangeSize, PullJson } from '../task-json.ts';
import { findMergeReason, findOpeningStep, type Head, isBad, type Work } from '../work.ts';
import { findingText } from './checks/verdict-text.ts';
import { rowOf } from './merge/merge-table.ts';
import { polledReasonOf } from './merge/merge-text.ts';
import type { StatusLabel } from './tone.ts';

type Fact = StatusLabel | false | null | undefined;

const plain = (text: string): StatusLabel => ({ text, tone: 'plain' });
const warn = (text: string): StatusLabel => ({ text, tone: 'warn' });

const proofs: Readonly<Record<Proof, StatusLabel>> = {
  'fails-without': { text: 'new tests fail without it', tone: 'good' },
  'passes-without': warn('new tests pass without it'),
  'no-new-tests': plain('no new tests'),
};

/** As in `+1,204 −37`. */
export const formatSize = ({ additions, deletions }: ChangeSize): string =>
  `+${additions.toLocaleString('en-US')} −${deletions.toLocaleString('en-US')}`;

/** Returns the size of the whole change: the forge's count for a pull request, or the worker's for a plain branch. */
export const sizeOf = ({ pull, published }: Work): ChangeSize | undefined => pull?.size ?? published?.result?.size;

/** Most important first, such as `+12 −3`, `verified` and `new tests fail without it`. */
export function listReviewFacts(work: Work): readonly StatusLabel[] {
  const { pull, head, published, steps } = work;
  const size = sizeOf(work);
  const wait = findMergeReason(work);
  // The mesh itself makes a bad pull request a draft, and the result says why.
  const row = wait === null || (wait === 'draft' && isBad(head)) ? null : rowOf(wait);
  const results = steps.flatMap(({ result }) => (result?.commit === head?.commit && result) || []);
  const proof = head?.verdict === 'passed' && results.findLast((result) => result.proof)?.proof;
  const agentReview = results[0]?.secondLook;
  const isOthers = findOpeningStep(work) === null && !published?.result?.branch.startsWith('peer/');
  const sizeFact = size && plain(formatSize(size));
  // A narrow screen drops the last facts. Whoever must fix the work needs the reason more than the size.
  const needsFix = work.waitsFor === 'fix';
  const facts: readonly Fact[] = [
    !needsFix && sizeFact,
    row?.inRow === 'first' && warn(row.label.toLowerCase()),
    pull?.checks === 'failed' && { text: 'CI failed', tone: 'act' },
    results.some(({ incomplete }) => incomplete) && warn('incomplete'),
    head && resultOf(head),
    needsFix && sizeFact,
    proof && proofs[proof],
    ...(pull === null ? [plain(`branch ${published?.result?.branch}`)] : listPullFacts(pull)),
    agentReview && plain(agentReview.remarks === null ? 'not reviewed' : `reviewed by ${agentReview.by}`),
    pull !== null && isOthers && plain('not opened by the mesh'),
  ];
  return facts.flatMap((fact) => fact || []);
}

const resultOf = (head: Head): StatusLabel =>
  head.verdict === 'passed' && !isBad(head)
    ? { text: 'verified', tone: 'good' }
    : { text: findingText(head), tone: isBad(head) ? 'act' : 'warn' };

function listPullFacts(pull: PullJson): readonly Fact[] {
  const { waitsFor, review, checks, unknownSince } = pull;
  if (unknownSince !== undefined) return [];
  return [
    review === 'approved' && plain('approved'),
    (checks === 'running' || checks === 'passed') && plain(`CI ${checks}`),
    reasonFactOf(polledReasonOf(pull), waitsFor),
  ];
}

function reasonFactOf(type: MergeReasonType | null, waitsFor: string | undefined): Fact {
  const row = type && rowOf(type);
  if (row === null || row.isReady || (row.inRow === 'first' && row.needs)) return null;
  if (row.brief !== undefined) return plain(row.brief);
  // With a row that has no `needs`, `waitsFor` names a requirement that comes afterwards.
  const isUpToForge = ['ci', 'forge', 'rules'].includes(row.wire);
  if (waitsFor !== undefined && !row.phrase && (row.needs || !isUpToForge))
    return plain(`needs ${sanitizeLine(waitsFor)}`);
  return row.inRow === 'last' && plain(row.label.toLowerCase());
}
