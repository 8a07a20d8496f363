import { oneLine } from '../../base/lines.ts';
import type { Obstacle } from '../../protocol/causes.ts';
import type { SuiteResult } from '../checkout.ts';
import { compareFailures } from '../shell/failures.ts';
import type { CommandFailure, CommandStage } from '../shell/shell.ts';
import type { TestPlan } from './plan.ts';
import { type SuiteReport, toProblemSubject, type Verdict } from './verdict.ts';

/** The shell's exit code for an unknown command. */
export const commandNotFoundCode = 127;

const stages: readonly CommandStage[] = ['install', 'build', 'test'];

export interface VerdictInput {
  readonly plan: Pick<TestPlan, 'untouched' | 'untested'>;
  readonly results: readonly SuiteResult[];
  /** Failures on the base commit, by suite id. A suite that did not fail there has no entry. */
  readonly base: ReadonlyMap<string, CommandFailure>;
  /** See `Checkout.suspectedObstacle`. */
  readonly suspect: Obstacle | null;
}

interface SuiteVerdict {
  readonly report: SuiteReport;
  readonly verdict: Verdict;
}

/** The first result in this list that any suite has decides the verdict. A suite without tests proves nothing. */
const resultPriority: readonly SuiteReport['result'][] = [
  'failed',
  'not-comparable',
  'fails-on-base',
  'obstructed',
  'passed',
  'no-tests',
];

/** Combines the suite results into a verdict. A change is verified only if every affected suite ran and passed. */
export function computeVerdict({ plan, results, base, suspect }: VerdictInput): Verdict {
  const suiteVerdicts = results.map((result) => computeSuiteVerdict(result, base.get(result.id), suspect));
  const untouched = plan.untouched.map(({ name, folder }): SuiteReport => ({ name, folder, result: 'untouched' }));
  const suites = [...suiteVerdicts.map(({ report }) => report), ...untouched];
  const [decisive] = resultPriority.flatMap((result) => suiteVerdicts.filter(({ report }) => report.result === result));
  if (decisive === undefined)
    return { type: 'not-run', reason: 'no test command was given, and none was found in the repository', suites };
  if (decisive.verdict.type !== 'passed') return { ...decisive.verdict, suites };
  const [untestedPath] = [...plan.untested, ...findUntestedSources(results)];
  if (untestedPath !== undefined)
    return {
      type: 'not-run',
      reason: `no tests were found for \`${oneLine(untestedPath, 200).replaceAll('`', "'")}\``,
      suites,
    };
  return { type: 'passed', command: suiteVerdicts.length === 1 ? decisive.report.name : null, suites };
}

/** Returns the changed source files of projects that turned out to have no tests. */
const findUntestedSources = (results: readonly SuiteResult[]): readonly string[] =>
  results.flatMap(({ project, source }) =>
    source !== undefined && results.every((result) => result.project !== project || result.type === 'no-tests')
      ? [source]
      : [],
  );

function computeSuiteVerdict(
  result: SuiteResult,
  baseFailure: CommandFailure | undefined,
  suspect: Obstacle | null,
): SuiteVerdict {
  const { name, folder } = result.suite;
  const toSuiteVerdict = (outcome: SuiteReport['result'], verdict: Verdict): SuiteVerdict => ({
    report: { name, folder, result: outcome },
    verdict,
  });
  const missingExecutable: Obstacle = { code: 'missing-program', subject: toProblemSubject(name) };
  if (result.type === 'passed') return toSuiteVerdict('passed', { type: 'passed', command: name });
  if (result.type === 'no-tests') return toSuiteVerdict('no-tests', { type: 'not-run', reason: 'there are no tests' });
  if (result.type !== 'failed')
    return toSuiteVerdict('obstructed', { type: 'not-run', reason: null, obstacle: missingExecutable });

  const { failure } = result;
  const { command, exitDescription, tail, stage } = failure;
  const obstructed = (obstacle: Obstacle): SuiteVerdict =>
    toSuiteVerdict('obstructed', { type: 'not-run', reason: null, obstacle, tail });
  const failed = { type: 'failed', command, how: exitDescription, tail } as const;
  // Do not blame the change: it may legitimately need a dependency from a blocked host.
  if (stage === 'install' && failure.obstacle?.code === 'blocked-host') return obstructed(failure.obstacle);
  if (baseFailure === undefined || stages.indexOf(stage) < stages.indexOf(baseFailure.stage))
    return toSuiteVerdict('failed', failed);
  const comparison =
    stage === baseFailure.stage
      ? compareFailures(failure.failures, baseFailure.failures)
      : ({ type: 'unclear' } as const);
  if (comparison.type === 'worse') return toSuiteVerdict('failed', { ...failed, added: comparison.added });
  const isNotFound = failure.code === commandNotFoundCode && baseFailure.code === commandNotFoundCode;
  const obstacle =
    failure.obstacle ??
    baseFailure.obstacle ??
    baseFailure.suspectedObstacle ??
    (isNotFound ? missingExecutable : suspect);
  if (obstacle !== null) return obstructed(obstacle);
  const onBase = comparison.type === 'same' ? 'fails-on-base' : 'not-comparable';
  return toSuiteVerdict(onBase, { ...failed, onBase });
}
