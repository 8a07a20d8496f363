/** The oracle: what people get to see of a verdict, and whether that is true to the kinds of the change. */
import { toFindings } from '../../../../src/agents/testing/concern-details.ts';
import { toCheckRows } from '../../../../src/agents/testing/verdict-text.ts';
import {
  hasOnlyOldFailures,
  holdCauseOfVerdict,
  isChangeAtFault,
  type Verdict,
} from '../../../../src/project/judge/verdict.ts';
import { type Concern, listConcerns } from '../../../../src/view/concerns/concerns.ts';
import { type BadKind, blindSpots, type GoodKind, isBad, type Kind, withCompanions } from './kinds.ts';
import type { Runner } from './runners.ts';

export interface Outcome {
  readonly result: 'verified' | 'not verified' | 'refused';
  readonly isDraft: boolean;
  readonly warnings: readonly Concern['key'][];
}

export function toOutcome(verdict: Verdict): Outcome {
  const { problem, removedTests } = verdict;
  const head = {
    ...toFindings(verdict),
    checks: [...toCheckRows(verdict)],
    ...(problem && { testProblem: problem }),
    ...(removedTests && { removedTests }),
  };
  const unverified = isChangeAtFault(verdict) ? 'refused' : 'not verified';
  return {
    result: verdict.type === 'passed' ? 'verified' : unverified,
    isDraft: holdCauseOfVerdict(verdict) !== null && !hasOnlyOldFailures(verdict),
    warnings: listConcerns({ head, results: [head] }).map(({ key }) => key),
  };
}

export const describeOutcome = ({ result, isDraft, warnings }: Outcome): string =>
  result === 'refused' ? result : [result, ...(isDraft ? ['draft'] : []), ...warnings].join(', ');

export const isSilentPass = ({ result, warnings }: Outcome): boolean => result === 'verified' && warnings.length === 0;

export function findBlindSpot(kind: BadKind, kinds: readonly Kind[], runner: Runner): string | undefined {
  const others = withCompanions(kinds).filter((other) => other !== kind);
  return Object.entries(blindSpots).find(([, hides]) => hides(kind, others, runner))?.[0];
}

function findMiss(kind: BadKind, kinds: readonly Kind[], outcome: Outcome): string | null {
  if (isSilentPass(outcome)) return 'is verified without a warning';
  // Other kinds can make up for a count, or keep a test from running.
  if (kinds.length > 1) return kind.mustBe === 'refused' && outcome.result === 'verified' ? 'is verified' : null;
  const isEnough = {
    refused: outcome.result === 'refused',
    'not verified': outcome.result !== 'verified',
    'warned of': true,
  };
  return isEnough[kind.mustBe] ? null : `must be ${kind.mustBe}`;
}

function findFalseAlarm(kinds: readonly GoodKind[], { result, isDraft, warnings }: Outcome): string | null {
  if (result === 'refused') return 'is refused';
  // Beside an old failure, the counts cannot tell a removed test from one that the runner has not reached.
  if (new Set(kinds.flatMap(({ mayBe }) => mayBe ?? [])).size > 1) return null;
  if (isDraft && !kinds.some(({ mayBe }) => mayBe === 'a draft')) return 'is a draft';
  if (result !== 'verified' && !kinds.some(({ mayBe }) => mayBe)) return 'is not verified';
  const unlisted = warnings.find((key) => !kinds.some((kind) => kind.warnings.includes(key)));
  return unlisted ? `gets the warning ${unlisted}` : null;
}

/** Returns what is wrong with the outcome of a change that has these kinds, or null. */
export function findFault(kinds: readonly Kind[], runner: Runner, outcome: Outcome): string | null {
  const goodKinds = kinds.filter((kind): kind is GoodKind => !isBad(kind));
  const visible = kinds.filter(isBad).filter((kind) => !findBlindSpot(kind, kinds, runner));
  const [fault] =
    goodKinds.length === kinds.length
      ? [findFalseAlarm(goodKinds, outcome)]
      : visible.flatMap((kind) => findMiss(kind, kinds, outcome) ?? []);
  const names = kinds.map(({ name }) => name).join(' + ');
  return fault ? `${runner.name}: a change that ${names} ${fault} (${describeOutcome(outcome)})` : null;
}
