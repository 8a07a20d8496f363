/**
 * A change can make tests pass by editing them. So the starting commit's tests and test command run on the rest of the
 * change. If they fail, the tests now expect something else. That is often right, so a person decides.
 */
import { mayHoldTests } from '../../../ecosystems/table.ts';
import type { OldTestsReport, Verdict } from '../../judge/verdict.ts';
import { type CheckEdits, listPaths, type TestEdit } from '../../read/test-edits.ts';
import type { Deadline } from '../../run/shell/shell.ts';
import type { CheckRun } from '../check.ts';
import { hasLostCount, judge } from '../judge.ts';
import { isOwnFailure } from '../proof.ts';
import { runTests, type TestedView } from '../run-checks.ts';
import type { Revision, StartingCommit } from '../starting-commit.ts';

export interface OldTestsRequest {
  readonly changedPaths: readonly string[];
  readonly edits: CheckEdits;
  /** The suites in which an earlier commit of this attempt has failed a test. */
  readonly failedSuiteIds: Set<string>;
  /** Returns the change without these edits. */
  readonly withoutEdits: (edits: readonly TestEdit[]) => Promise<Revision>;
}

type Outcome = Omit<OldTestsReport, 'paths'>;
const noFailure: Outcome = { result: 'pass', failureLines: [] };
const noResult: Outcome = { result: 'unknown', failureLines: [] };

/** `view` holds the runs of the change. Returns null if the change leaves the old tests as they are. */
export async function askOldTests(
  request: OldTestsRequest,
  view: TestedView,
  start: StartingCommit,
  deadline: Deadline,
): Promise<OldTestsReport | null> {
  const suites = view.runs.filter(({ check }) => check.kind === 'test');
  const hadTests =
    start.revision.tree.paths.some(mayHoldTests) || suites.some(({ check }) => start.recall(check.id)?.hasPassed);
  if (!hadTests) return null;
  const altered = listPaths(request.edits.tests, 'altered');
  const extended = listPaths(request.edits.tests, 'extended');
  const paths = [...altered, ...extended];
  const skipsMore = sumGains(suites, start, 'skipped') > 0;
  // One more line, such as `return`, can switch a test off. Only counts show that the lines are new tests.
  const hasOnlyGrown = sumGains(suites, start, 'passed') > 0 && request.failedSuiteIds.size === 0;
  const isSilent = suites.some((run) => hasLostCount(run, start.runs.get(run.check.id)));
  if (altered.length === 0 && (extended.length === 0 || hasOnlyGrown) && !skipsMore && !isSilent) return null;
  if (request.edits.tests.length === 0 || suites.length === 0) return { ...noResult, paths };
  const outcome = await runOldTests(request, view, start, deadline).catch(() => {
    deadline.signal.throwIfAborted();
    return noResult;
  });
  return { ...(isSilent && outcome.result === 'pass' ? noResult : outcome), paths };
}

/** An unknown count gives NaN, which is not a gain. */
function sumGains(suites: readonly CheckRun[], start: StartingCommit, key: 'passed' | 'skipped'): number {
  const gains = suites.map(({ check, tests }) => (tests?.[key] ?? NaN) - (start.recall(check.id)?.tests?.[key] ?? NaN));
  return gains.reduce((sum, gain) => sum + gain, 0);
}

async function runOldTests(
  { changedPaths, edits, withoutEdits }: OldTestsRequest,
  view: TestedView,
  start: StartingCommit,
  deadline: Deadline,
): Promise<Outcome> {
  const revision = await withoutEdits(edits.tests);
  const request = { changedPaths, findings: start.findings, deadline };
  const { runs } = await revision.withCheckout(deadline, (checkout) => runTests(checkout, request));
  const hasOldFolder = ({ check }: CheckRun) => start.revision.tree.subtree(check.command.folder).paths.length > 0;
  const suites = runs.filter((run) => run.check.kind === 'test' && run.type !== 'no-tests' && hasOldFolder(run));
  const outcomes = suites.map((run) => judgeOldRun(run, view));
  if (outcomes.some(({ result }) => result === 'fail'))
    return { result: 'fail', failureLines: outcomes.flatMap(({ failureLines }) => failureLines) };
  // The sources themselves may make old tests skip.
  const isWhole = suites.length > 0 && !(sumGains(suites, start, 'skipped') > 0);
  return isWhole && outcomes.every(({ result }) => result === 'pass') ? noFailure : noResult;
}

/** A test that fails in its edited form too has not been bent. */
function judgeOldRun(run: CheckRun, { plan, runs }: TestedView): Outcome {
  if (run.type !== 'failed') return run.type === 'lacks-program' ? noResult : noFailure;
  if (!isOwnFailure(run)) return noResult;
  const { result, failure } = judge(run, { plan, baseRuns: new Map(runs.map((one) => [one.check.id, one])) });
  if (result !== 'failed') return result === 'fails-on-base' && run.tests?.passed ? noFailure : noResult;
  const lines = [...run.failure.summary.failureLines.values()].flatMap((equalLines) => equalLines.slice(0, 1));
  return { result: 'fail', failureLines: failure?.newFailures ?? lines };
}

/** What is known of the edits where no check runs. */
export function describeUncheckedEdits({ tests, lintSettings }: CheckEdits): Partial<Verdict> {
  const paths = listPaths(tests, 'altered').filter(mayHoldTests);
  return { lintSettings, ...(paths.length > 0 && { oldTests: { ...noResult, paths } }) };
}
