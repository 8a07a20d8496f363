/** The merge label lets a bot's dependency update merge without a person's review, so extra conditions apply. */

import type { RelatedUpdate } from '../../../../forge/updates/history.ts';
import { classifyResult, isBuiltWithoutTests } from '../../../../protocol/watching/merging.ts';
import type { MergeReason } from '../../../../view/merge-reason.ts';
import type { Rule } from '../../facts/fact.ts';
import { facts } from '../../facts/table.ts';
import type { PlanInput } from '../input.ts';
import { isVerdictCurrent } from '../recheck.ts';
import type { ApprovalState } from './approval.ts';

export function* findLabelObstacle(input: PlanInput & { approval(): Rule<ApprovalState> }): Rule<MergeReason | null> {
  const state = yield* input.approval();
  if (state.type !== 'given' || state.approval.type !== 'label') return null;
  return (yield* findVetoOrRevert(input)) ?? findMissingEvidence(input);
}

/** Blocks an update that the bot labelled itself, if a person has refused or reverted a related update before. */
function* findVetoOrRevert({ mergeLabel }: PlanInput): Rule<MergeReason | null> {
  const related = mergeLabel?.by?.isBot ? yield* facts.relatedUpdates() : [];
  if (related === 'retry') return { type: 'forge-pending' };
  if (related === 'not-comparable') return { type: 'update-not-compared' };
  const reverted = related.find(({ isReverted }) => isReverted);
  return reverted ? { type: 'update-reverted', pull: reverted.number } : yield* findVeto(related);
}

/**
 * If a person removes the merge label from an update, each dependency in that update is vetoed. The veto ends when a
 * person approves an update of that dependency.
 */
function* findVeto(related: readonly RelatedUpdate[]): Rule<MergeReason | null> {
  const decisions = yield* facts.decisionsOn(related);
  const dependenciesOf = (pull: number) => related.find(({ number }) => number === pull)?.sharedDependencies ?? [];
  const isApprovedAfter = (vetoAt: number, dependency: string): boolean =>
    decisions.some(
      ({ type, pull, at }) => type === 'approval' && at > vetoAt && dependenciesOf(pull).includes(dependency),
    );
  const veto = decisions.find(
    ({ type, pull, at }) => type === 'veto' && dependenciesOf(pull).some((one) => !isApprovedAfter(at, one)),
  );
  return veto ? { type: 'update-vetoed', pull: veto.pull } : null;
}

function findMissingEvidence({ work, baseTip }: PlanInput): MergeReason | null {
  const result = work?.head?.checkedBy?.result;
  if (!result || result.verified || isBuiltWithoutTests(result)) return null;
  // An outdated test result does not block, as a recheck may pass. Without tests, a recheck cannot help, so block now.
  const lacksTests = classifyResult(result) === 'no-tests';
  return isVerdictCurrent(work, baseTip) || lacksTests ? { type: 'update-unverified' } : null;
}
