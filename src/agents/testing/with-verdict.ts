/**
 * Packs a verdict into a result, of which older peers pass on only 256 bytes. Names are shortened first. Then checks are
 * left out, and last the other fields that are only shown. What a rule decides on always stays. People still see
 * everything, because the full form travels beside the result.
 */

import { isDeepStrictEqual } from 'node:util';
import { clip, clipMiddle } from '../../base/lines.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import {
  type CheckReport,
  failedTestsOf,
  listWaitingChecks,
  oldFailuresOf,
  shownCountsOf,
  shownResultOfCheck,
  type Verdict,
} from '../../project/judge/verdict.ts';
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
  unpackChecks,
} from '../../protocol/checks.ts';
import type { ResultDetails } from '../../protocol/result-details.ts';
import type { TaskResult } from '../../protocol/state.ts';
import { maxOldFailureNameLength, maxOldFailureNames, type OldFailures } from '../../protocol/task/old-failures.ts';
import { maxAwaitedCommands } from '../../protocol/task/test-commands.ts';
import { encodeCbor } from '../../protocol/values/cbor.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { type AttemptResult, cannotTestCause } from '../attempt-result.ts';
import { collectConcernDetails, toDetailedError, toDetailedName, toSettingsNotes } from './concern-details.ts';
import { listHostsToAllow, nameCheck, toCheckRows } from './verdict-text.ts';

/**
 * Adds the checks, and the reason why they did not pass, to an attempt's result. If the tests need an executable that
 * this PC lacks, also sets `cannotTest`, so that this PC leaves similar tasks to other PCs.
 */
export function withVerdict(attemptResult: AttemptResult, verdict: Verdict): AttemptResult {
  if (attemptResult.type !== 'done') return attemptResult;
  const { problem } = verdict;
  const sorted = { ...verdict, checks: verdict.checks.toSorted(byResult) };
  const result = packToFit(attemptResult.result, sorted);
  const resultDetails = collectDetails(result, sorted);
  const oldFailures = oldFailuresOf(verdict);
  const cannotTest = problem?.code === 'missing-program' && { cannotTest: cannotTestCause(problem.subject) };
  return {
    ...attemptResult,
    result,
    ...(Object.keys(resultDetails).length > 0 && { resultDetails }),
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
    firstError: firstError && clip(secrets.redact(firstError), Limits.line),
  };
}

/** Every release passes on and stores a result whose newer fields have at most `Limits.unknownFields` bytes. */
const fits = ({ branch: _, commit: __, pullRequest: ___, ...newerFields }: TaskResult): boolean =>
  encodeCbor(newerFields).length <= Limits.unknownFields;

/** What has run comes before what is left to CI. */
const resultOrder = CheckResults.toSorted(
  (a, b) => Number(leftToCiResults.includes(a)) - Number(leftToCiResults.includes(b)),
);

const byResult = (a: CheckReport, b: CheckReport): number =>
  resultOrder.indexOf(shownResultOfCheck(a)) - resultOrder.indexOf(shownResultOfCheck(b));

/** How much of a verdict a result gets. */
interface Room {
  readonly checks: readonly CheckReport[];
  /** For the names of checks, tests and files. */
  readonly nameLength: number;
  /** For the subject of the problem, which people may have to copy, and for the reviewer's name. */
  readonly subjectLength: number;
  readonly hasExtras: boolean;
}

function packToFit(published: TaskResult, verdict: Verdict): TaskResult {
  const deciding = listDecidingChecks(verdict);
  for (const room of shrinkingRooms(verdict.checks, deciding)) {
    const result = pack(published, verdict, room);
    if (fits(result)) return result;
  }
  return pack(published, verdict, { checks: deciding, nameLength: 0, subjectLength: 1, hasExtras: false });
}

/** The merge rules ask whether any check has one of these results, also together with the problem as its reason. */
function listDecidingChecks({ checks, problem, isUpdateBuilt }: Verdict): readonly CheckReport[] {
  const results = [
    'failed',
    'removed',
    'not-comparable',
    'fails-on-base',
    ...(isUpdateBuilt ? ['not-run', 'waiting'] : []),
  ];
  return results.flatMap((result) => {
    const alike = checks.filter((check) => check.result === result);
    return alike.find(({ cause }) => problem !== null && cause?.code === problem.code) ?? alike.slice(0, 1);
  });
}

function* shrinkingRooms(all: readonly CheckReport[], deciding: readonly CheckReport[]): Generator<Room> {
  const byImportance = [...new Set([...deciding, ...all])].slice(0, maxPackedChecks);
  for (let count = byImportance.length; count >= deciding.length; count -= 1) {
    const kept = new Set(byImportance.slice(0, count));
    const checks = all.filter((check) => kept.has(check));
    for (const nameLength of [maxTestNameLength, maxCommandLength, 40, 24])
      yield { checks, nameLength, subjectLength: Number.POSITIVE_INFINITY, hasExtras: true };
  }
  for (const hasExtras of [true, false])
    for (const subjectLength of [120, 80, 40, 24, 12])
      yield { checks: deciding, nameLength: Math.min(subjectLength, 24), subjectLength, hasExtras };
}

const toName = (text: string, maxLength: number): string =>
  maxLength === 0 ? '' : clipMiddle(secrets.redact(text), maxLength);

function pack({ forkPoint, size, secondLook, ...published }: TaskResult, verdict: Verdict, room: Room): TaskResult {
  const { problem, proof, whyNoProof, oldTests, base, removedTests, untestedPaths: [untested] = [] } = verdict;
  const { checks, nameLength, subjectLength } = room;
  const commandLength = Math.min(nameLength, maxCommandLength);
  const failedTests = failedTestsOf(verdict);
  const testName = toName(failedTests?.name ?? '', nameLength);
  const awaits = listWaitingChecks(verdict)
    .slice(0, maxAwaitedCommands)
    .map(({ id }) => id);
  const essentials = {
    ...published,
    ...(awaits.length > 0 && { awaits }),
    ...(problem && { testProblem: { code: problem.code, subject: clip(problem.subject, subjectLength) } }),
    ...(removedTests && { removed: removedTests }),
    ...(verdict.isUpdateBuilt && { built: verdict.isUpdateBuilt }),
    ...(verdict.entryInRelease && { inRelease: true as const }),
    ...(base && { base: base.commit.slice(0, baseDigits) }),
    ...(oldTests && { oldTests: OldTestResults.indexOf(oldTests.result) }),
    ...(failedTests && { failedTests: { count: failedTests.count, ...(testName && { name: testName }) } }),
    ...(verdict.checks.length > 0 && {
      checks: checks.map((check) =>
        packCheck(toName(nameCheck(check), commandLength), shownResultOfCheck(check), check.cause?.code),
      ),
    }),
    ...(checks.length < verdict.checks.length && { omittedChecks: verdict.checks.length - checks.length }),
    ...(proof && { proof: Proofs.indexOf(proof) }),
    ...(whyNoProof && { noProof: ProofObstacles.indexOf(whyNoProof) }),
    ...(verdict.hasEmptyDatabase && { emptyDb: verdict.hasEmptyDatabase }),
    ...(secondLook && { secondLook: { ...secondLook, by: clip(secondLook.by, subjectLength) } }),
  };
  if (!room.hasExtras) return essentials;
  const testCounts = listCounts(checks, 'passed');
  const skips = listCounts(checks, 'skipped');
  const blocked =
    problem &&
    problem.code !== 'blocked-host' &&
    listHostsToAllow(verdict).find((host) => secrets.redact(host) === host);
  return {
    ...essentials,
    ...(forkPoint && { forkPoint }),
    ...(size && { size }),
    ...(testCounts.length > 0 && { testCounts }),
    ...(skips.length > 0 && { skips }),
    ...(untested && { untested: toName(untested, commandLength) }),
    ...(blocked && { blocked }),
  };
}

function listCounts(checks: readonly CheckReport[], key: 'passed' | 'skipped'): number[] {
  const counts = checks.map((check) => shownCountsOf(check)[key]);
  return counts.slice(0, counts.findLastIndex((count) => count > 0) + 1);
}

/** Together with the agent's message, the details must fit into `Limits.historyEventsPerSummary` events. */
const maxDetailedChecks = 100;

/** Returns what `result` lacks. */
function collectDetails(result: TaskResult, verdict: Verdict): ResultDetails {
  const { problem, notableChanges, changedFiles, untestedPaths: [untested] = [] } = verdict;
  const checks = toCheckRows(verdict)
    .slice(0, maxDetailedChecks)
    .map((check) => ({
      ...check,
      command: toDetailedName(check.command),
      ...(check.step && { step: toName(check.step, maxCommandLength) }),
      ...(check.missingProgram && { missingProgram: toDetailedName(check.missingProgram) }),
    }));
  const { count = 0, name } = failedTestsOf(verdict) ?? {};
  const changes = Object.entries(notableChanges ?? {}).map(([kind, paths]) => [
    kind,
    { ...paths, first: toDetailedName(paths.first) },
  ]);
  const settings = toSettingsNotes(verdict);
  return {
    ...collectConcernDetails(verdict),
    ...(settings && { settings }),
    ...(notableChanges && { notableChanges: Object.fromEntries(changes) }),
    ...(changedFiles && { changedFiles: { ...changedFiles, paths: changedFiles.paths.map(toDetailedName) } }),
    ...(verdict.proofError && { proofError: toDetailedError(verdict.proofError) }),
    ...(verdict.lastWords && { lastWords: verdict.lastWords }),
    ...(!isDeepStrictEqual(checks, unpackChecks(result)) && {
      checks,
      omittedChecks: verdict.checks.length - checks.length,
    }),
    ...(name && name !== result.failedTests?.name && { failedTests: { count, name: toDetailedName(name) } }),
    ...(problem && problem.subject !== result.testProblem?.subject && { testProblem: problem }),
    ...(untested && untested !== result.untested && { untestedFile: toDetailedName(untested) }),
  };
}
