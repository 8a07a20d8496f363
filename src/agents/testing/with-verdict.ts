import { clipMiddle } from '../../base/lines.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import { oldFailuresOf, type Verdict } from '../../project/judge/verdict.ts';
import {
  baseDigits,
  CheckResults,
  leftToCiResults,
  maxCommandLength,
  maxPackedChecks,
  maxTestNameLength,
  OldTestResults,
  ProofObstacles,
  Proofs,
  packCheck,
} from '../../protocol/checks.ts';
import type { TaskResult } from '../../protocol/state.ts';
import { maxOldFailureNameLength, maxOldFailureNames, type OldFailures } from '../../protocol/task/old-failures.ts';
import { encodeCbor } from '../../protocol/values/cbor.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { type AttemptResult, cannotTestCause } from '../attempt-result.ts';
import { listHostsToAllow, nameCheck } from './verdict-text.ts';

/**
 * Adds the checks, and the reason why they did not pass, to an attempt's result. If the tests need an executable that
 * this PC lacks, also sets `cannotTest`, so that this PC leaves similar tasks to other PCs.
 */
export function withVerdict(attemptResult: AttemptResult, verdict: Verdict): AttemptResult {
  if (attemptResult.type !== 'done') return attemptResult;
  const { problem, checks, failures, proof, oldTests, base, hasEmptyDatabase } = verdict;
  const oldFailures = oldFailuresOf(verdict);
  const { whyNoProof, removedTests, untestedPaths: [untested] = [] } = verdict;
  const blocked =
    problem?.code !== 'blocked-host' && listHostsToAllow(verdict).find((host) => secrets.redact(host) === host);
  const { forkPoint, size, ...required } = {
    ...attemptResult.result,
    ...(problem !== null && { testProblem: problem }),
    ...(removedTests && { removed: removedTests }),
    ...(verdict.isUpdateBuilt && { built: verdict.isUpdateBuilt }),
    ...(base && { base: base.commit.slice(0, baseDigits) }),
    ...(oldTests && { oldTests: OldTestResults.indexOf(oldTests.result) }),
  };
  const complete = {
    ...required,
    ...(forkPoint !== undefined && { forkPoint }),
    ...(size && { size }),
    ...(hasEmptyDatabase && { emptyDb: hasEmptyDatabase }),
    ...(proof !== undefined && { proof: Proofs.indexOf(proof) }),
    ...(whyNoProof && { noProof: ProofObstacles.indexOf(whyNoProof) }),
    ...(untested && { untested: clipMiddle(secrets.redact(untested), maxCommandLength) }),
    ...(problem && blocked && { blocked }),
  };
  const result = withChecks(complete, checks) ?? (fits(complete) ? complete : shortenProblem(required));
  const cannotTest = problem?.code === 'missing-program' && { cannotTest: cannotTestCause(problem.subject) };
  return {
    ...attemptResult,
    result: withFailedTests(result, failures),
    ...cannotTest,
    ...(oldFailures && { oldFailures: toSharedForm(oldFailures) }),
  };
}

function toSharedForm({ passed, failed, names, omittedNames, firstError }: OldFailures): OldFailures {
  // The counts come from the output of the repository's code.
  const toCount = (count: number | null) => (count !== null && count >= 0 && count < 2 ** 31 ? count : null);
  const shared = names.slice(0, maxOldFailureNames);
  return {
    passed: toCount(passed),
    failed: toCount(failed),
    names: shared.map((name) => clipMiddle(secrets.redact(name), maxOldFailureNameLength)),
    omittedNames: omittedNames + names.length - shared.length,
    firstError: firstError && clipMiddle(secrets.redact(firstError), Limits.line),
  };
}

/** Every release passes on and stores a result whose newer fields have at most `Limits.unknownFields` bytes. */
const fits = ({ branch: _, commit: __, pullRequest: ___, ...newerFields }: TaskResult): boolean =>
  encodeCbor(newerFields).length <= Limits.unknownFields;

/** The other required fields decide about merging. The subject is only shown. */
function shortenProblem(result: TaskResult): TaskResult {
  const { testProblem } = result;
  if (fits(result) || testProblem === undefined || testProblem.subject.length < 2) return result;
  const subject = `${[...testProblem.subject].slice(0, -2).join('')}…`;
  return shortenProblem({ ...result, testProblem: { ...testProblem, subject } });
}

/** Nothing is decided by them, so they get only the room that is left. */
function withFailedTests(result: TaskResult, failures: Verdict['failures']): TaskResult {
  const { count, name } = failures.find(({ failedTests }) => failedTests)?.failedTests ?? {};
  if (count === undefined || !Number.isSafeInteger(count)) return result;
  const names = name ? [maxTestNameLength, 60, 30].map((length) => clipMiddle(secrets.redact(name), length)) : [];
  const choices = [...names.map((name) => ({ count, name })), { count }];
  return choices.map((failedTests) => ({ ...result, failedTests })).find(fits) ?? result;
}

/** What has run comes before what is left to CI. */
const resultOrder = CheckResults.toSorted(
  (a, b) => Number(leftToCiResults.includes(a)) - Number(leftToCiResults.includes(b)),
);

/** Shortens the commands, and then leaves out the checks that matter least, until the result fits. */
function withChecks(result: TaskResult, checks: Verdict['checks']): TaskResult | undefined {
  const sorted = checks.toSorted((a, b) => resultOrder.indexOf(a.result) - resultOrder.indexOf(b.result));
  for (let count = Math.min(sorted.length, maxPackedChecks); count > 0; count -= 1) {
    const listCounts = (key: 'passedCount' | 'skippedCount'): number[] => {
      const counts = sorted.slice(0, count).map((check) => check[key] ?? 0);
      return counts.slice(0, counts.findLastIndex((one) => one > 0) + 1);
    };
    const [testCounts, skips] = [listCounts('passedCount'), listCounts('skippedCount')];
    for (const maxLength of [maxCommandLength, 40, 24]) {
      const packed = sorted
        .slice(0, count)
        .map((one) => packCheck(clipMiddle(nameCheck(one), maxLength), one.result, one.cause?.code));
      const candidate = {
        ...result,
        checks: packed,
        ...(testCounts.length > 0 && { testCounts }),
        ...(skips.length > 0 && { skips }),
        ...(count < sorted.length && { omittedChecks: sorted.length - count }),
      };
      if (fits(candidate)) return candidate;
    }
  }
  return undefined;
}
