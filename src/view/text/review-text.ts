/** The row of published work. It holds what helps a reviewer to choose, and no advice that every row would repeat. */

import { sanitizeLine } from '../../base/console-text.ts';
import { inlineCode } from '../../base/lines.ts';
import { findCauseRow } from '../../protocol/check-causes.ts';
import type { Proof } from '../../protocol/checks.ts';
import type { NotableChanges } from '../../protocol/result-details.ts';
import type { Concern } from '../concerns/concerns.ts';
import { type Head, isBad, removesTests } from '../concerns/head.ts';
import type { MergeReasonType } from '../merge-reason.ts';
import type { ChangeSize, PullJson } from '../task-json.ts';
import { findMergeReason, findOpeningStep, isMerging, type Work } from '../work.ts';
import { lowerLabelOf } from './checks/headline.ts';
import { headlineOfHead, isHeldAsDraft, verdictToneOf } from './checks/verdict-text.ts';
import { rowOf } from './merge/merge-table.ts';
import { polledReasonOf, toLowerLabel } from './merge/merge-text.ts';
import type { StatusLabel, Tone } from './tone.ts';

type Fact = StatusLabel | false | null | undefined;

const plain = (text: string): StatusLabel => ({ text, tone: 'plain' });
const warn = (text: string): StatusLabel => ({ text, tone: 'warn' });

export const proofs: Readonly<Record<Proof, StatusLabel>> = {
  'fails-without': { text: 'new tests cover the change', tone: 'good' },
  'passes-without': warn('new tests miss the change'),
  'no-new-tests': plain('no new tests'),
};

/** The words for a concern in a row, where neither the verdict nor the merge's reason has them. */
export const concernLabels: Readonly<Partial<Record<Concern['key'], StatusLabel>>> = {
  'work-left-out': warn('incomplete'),
  // One correct change in four updates a test.
  'edited-tests': { text: 'changes tests', tone: 'note' },
  'lint-settings': { text: 'changes lint settings', tone: 'note' },
};

/** As in `+1,204 −37`. */
export const formatSize = ({ additions, deletions }: ChangeSize): string =>
  `+${additions.toLocaleString('en-US')} −${deletions.toLocaleString('en-US')}`;

/** Returns the size of the whole change: the forge's count for a pull request, or the worker's for a plain branch. */
export const sizeOf = ({ pull, published }: Work): ChangeSize | undefined => pull?.size ?? published?.result?.size;

/** A recheck adds a result for the same commit, which may say less than the first. */
const listHeadResults = ({ steps, head }: Work) =>
  steps.flatMap(({ result }) => (result?.commit === head?.commit && result) || []);

export const proofOf = (work: Work): Proof | null =>
  (work.head?.verdict === 'passed' && listHeadResults(work).findLast(({ proof }) => proof)?.proof) || null;

/** After a person's push, those of the mesh's last commit are the best that is known. */
export const notableChangesOf = (work: Work): NotableChanges | undefined =>
  (listHeadResults(work).findLast(({ details }) => details?.notableChanges) ?? work.published?.result)?.details
    ?.notableChanges;

const notableNouns = [
  ['dependencies', 'dependencies'],
  ['migrations', 'migrations'],
  ['instructions', 'agent instructions'],
] as const;

export const listNotableChanges = (changes: NotableChanges = {}) =>
  notableNouns.flatMap(([kind, noun]) => (changes[kind] ? [{ noun, ...changes[kind] }] : []));

/** As in `next to merge` and `number 2 in line`. Null unless the work is merging, and the poller has sent its place. */
export function placeInLineText(work: Work): string | null {
  const place = work.pull?.placeInLine;
  if (place === undefined || !isMerging(work)) return null;
  return place === 1 ? 'next to merge' : `number ${place} in line`;
}

/** A narrow screen drops the last facts. So problems come first, then notable changes, and then what most rows say. */
export function listReviewFacts(work: Work): readonly StatusLabel[] {
  const { pull, head, published } = work;
  const size = sizeOf(work);
  const wait = findMergeReason(work);
  const row = wait === null || isHeldAsDraft(work) ? null : rowOf(wait);
  const results = listHeadResults(work);
  const proof = proofOf(work);
  const agentReview = results[0]?.secondLook;
  const isOthers = findOpeningStep(work) === null && !published?.result?.branch.startsWith('peer/');
  const candidates: readonly Fact[] = [
    row?.inRow === 'first' && warn(row.brief ?? toLowerLabel(row)),
    pull?.checks === 'failed' && { text: 'CI failed', tone: 'act' },
    // Removed tests are changed tests too.
    ...work.concerns.map(({ key }) => !(key === 'edited-tests' && head && removesTests(head)) && concernLabels[key]),
    ...listNotableChanges(notableChangesOf(work)).map(({ noun }): Fact => ({ text: `changes ${noun}`, tone: 'note' })),
    size && plain(formatSize(size)),
    ...(head ? listResultFacts(head, work, row?.wire === 'conflict') : []),
    proof && proofs[proof],
    ...(pull === null ? [plain(`branch ${published?.result?.branch}`)] : listPullFacts(pull)),
    agentReview && plain(agentReview.remarks === null ? 'not reviewed' : `reviewed by ${agentReview.by}`),
    pull !== null && isOthers && plain('not opened by the mesh'),
  ];
  return candidates.filter((fact) => !!fact).sort((a, b) => toneRanks[a.tone] - toneRanks[b.tone]);
}

const toneRanks: Readonly<Record<Tone, number>> = { act: 0, warn: 1, note: 2, good: 3, plain: 3, quiet: 3 };

/** Whether the fact sets its row apart from the others. */
export const isSpecial = ({ tone }: StatusLabel): boolean => toneRanks[tone] < toneRanks.plain;

function listResultFacts(head: Head, work: Work, hasConflict: boolean): readonly Fact[] {
  if (head.verdict !== 'passed' || isBad(head)) {
    const headline = headlineOfHead(head);
    const tone = verdictToneOf(work);
    return [
      { text: lowerLabelOf(headline), tone },
      { text: headline.fact, tone },
      head.wait && removesTests(head) && plain('removes tests'),
    ];
  }
  // A job for another system or version is missing from every result. A failed download, for example, is news.
  const unrun = head.checkedBy?.result?.checks?.find(
    ({ result, reason }) => result === 'not-run' && findCauseRow(reason)?.isShown,
  );
  if (!head.isOld)
    return [unrun && warn(`${inlineCode(unrun.command, 40)} not run`), { text: 'verified', tone: 'good' }];
  // A conflict already says that the base branch has moved.
  return [!isMerging(work) && !hasConflict && plain('base moved')];
}

function listPullFacts(pull: PullJson): readonly Fact[] {
  const { waitsFor, review, checks, unknownSince } = pull;
  if (unknownSince !== undefined) return [];
  const reason = polledReasonOf(pull);
  const isSaidByPlace = reason === 'other-pull-first' && pull.placeInLine !== undefined;
  // Without `--auto-merge`, an approving review merges nothing.
  const lacksCommand = reason === 'not-approved' || reason === 'unapproved-old-result';
  return [
    review === 'approved' && plain(lacksCommand ? 'approved, needs `/peer merge`' : 'approved'),
    (checks === 'running' || checks === 'passed') && plain(`CI ${checks}`),
    !isSaidByPlace && reasonFactOf(reason, waitsFor),
  ];
}

function reasonFactOf(type: MergeReasonType | null, waitsFor: string | undefined): Fact {
  const row = type && rowOf(type);
  if (row === null || row.isReady || (row.inRow === 'first' && (row.needs || row.brief))) return null;
  if (row.brief !== undefined) return plain(row.brief);
  // With a row that has no `needs`, `waitsFor` names a requirement that comes afterwards.
  const isUpToForge = ['ci', 'forge', 'rules'].includes(row.wire);
  if (waitsFor !== undefined && !row.phrase && (row.needs || !isUpToForge))
    return plain(`needs ${sanitizeLine(waitsFor)}`);
  return row.inRow === 'last' && plain(toLowerLabel(row));
}
