/** The row of published work. It holds what helps a reviewer to choose, and no advice that every row would repeat. */
import { sanitizeLine } from '../../base/console-text.ts';
import type { Proof } from '../../protocol/checks.ts';
import type { MergeWait } from '../../protocol/merging.ts';
import type { ChangeSize, PullJson } from '../task-json.ts';
import { findMergeWait, findOpeningStep, type Head, isBad, type Work } from '../work.ts';
import { findingText } from './checks/verdict-text.ts';
import type { StatusLabel } from './tone.ts';

type Fact = StatusLabel | false | null | undefined;

const plain = (text: string): StatusLabel => ({ text, tone: 'plain' });
const warn = (text: string): StatusLabel => ({ text, tone: 'warn' });

/** These make a review pointless for now, or need a closer look. So they come early, where no narrow screen cuts them. */
const obstacles: Readonly<Partial<Record<MergeWait, string>>> = {
  stopped: 'stopped',
  draft: 'draft',
  conflict: 'conflict',
  changes: 'changes requested',
  expectations: 'edits existing tests',
  outrun: 'base moves too fast',
  refused: 'merge refused',
  dequeued: 'left the merge queue',
};

const mergeSteps: Readonly<Partial<Record<MergeWait, string>>> = {
  request: 'a request is waiting',
  step: 'an agent is working',
  consent: 'needs a new `/peer merge`',
  rules: 'blocked by branch protection',
  turn: 'waiting for its turn to merge',
  update: 'behind its base branch',
  recheck: 'waiting for a recheck',
  queue: 'in the merge queue',
};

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
  const wait = findMergeWait(work);
  // The mesh itself makes a bad pull request a draft, and the result says why.
  const obstacle = wait === null || (wait === 'draft' && isBad(head)) ? undefined : obstacles[wait];
  const results = steps.flatMap(({ result }) => (result?.commit === head?.commit && result) || []);
  const proof = head?.verdict === 'passed' && results.findLast((result) => result.proof)?.proof;
  const agentReview = results[0]?.secondLook;
  const isOthers = findOpeningStep(work) === null && !published?.result?.branch.startsWith('peer/');
  const facts: readonly Fact[] = [
    size && plain(formatSize(size)),
    obstacle !== undefined && warn(obstacle),
    pull?.checks === 'failed' && { text: 'CI failed', tone: 'act' },
    results.some(({ incomplete }) => incomplete) && warn('incomplete'),
    head && resultOf(head),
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

function listPullFacts({ merge, waitsFor, review, checks, unknownSince }: PullJson): readonly Fact[] {
  if (unknownSince !== undefined) return [];
  const isLeftToPerson = merge === 'person' || merge === 'unprotected';
  const step =
    waitsFor === undefined || isLeftToPerson ? merge && mergeSteps[merge] : `needs ${sanitizeLine(waitsFor)}`;
  return [
    review === 'approved' && plain('approved'),
    (checks === 'running' || checks === 'passed') && plain(`CI ${checks}`),
    step !== undefined && plain(step),
  ];
}
