import { oneLine } from '../../base/lines.ts';
import type { Obstacle } from '../../protocol/causes.ts';
import type { SuiteResult } from '../checkout.ts';
import { compareFailures } from '../shell/failures.ts';
import type { Failure, Stage } from '../shell/shell.ts';
import type { TestPlan } from './plan.ts';
import { type SuiteReport, subjectOf, type Verdict } from './verdict.ts';

/** The shell's exit code for an unknown command. */
export const notFound = 127;

const stages: readonly Stage[] = ['install', 'build', 'test'];

export interface Evidence {
  readonly plan: Pick<TestPlan, 'untouched' | 'untested'>;
  readonly results: readonly SuiteResult[];
  /** By the id of a suite: how it fails without the change. Absent if it does not. */
  readonly base: ReadonlyMap<string, Failure>;
  /** See `Checkout.suspect`. */
  readonly suspect: Obstacle | null;
}

interface Judged {
  readonly report: SuiteReport;
  readonly verdict: Verdict;
}

/** The first of these that applies to a suite decides the verdict. A suite without tests proves nothing either way. */
const priority: readonly SuiteReport['result'][] = [
  'failed',
  'not-comparable',
  'fails-on-base',
  'obstructed',
  'passed',
  'no-tests',
];

/** A change is verified only if every suite that it touches has run and passed. */
export function judge({ plan, results, base, suspect }: Evidence): Verdict {
  const judged = results.map((result) => judgeSuite(result, base.get(result.id), suspect));
  const untouched = plan.untouched.map(({ name, folder }): SuiteReport => ({ name, folder, result: 'untouched' }));
  const suites = [...judged.map(({ report }) => report), ...untouched];
  const [first] = priority.flatMap((result) => judged.filter(({ report }) => report.result === result));
  if (first === undefined)
    return { type: 'not-run', reason: 'no test command was given, and none was found in the repository', suites };
  if (first.verdict.type !== 'passed') return { ...first.verdict, suites };
  const [path] = [...plan.untested, ...untestedSources(results)];
  if (path !== undefined)
    return {
      type: 'not-run',
      reason: `no tests were found for \`${oneLine(path, 200).replaceAll('`', "'")}\``,
      suites,
    };
  return { type: 'passed', command: judged.length === 1 ? first.report.name : null, suites };
}

/** The changed sources of projects that have turned out to have no tests. */
const untestedSources = (results: readonly SuiteResult[]): readonly string[] =>
  results.flatMap(({ project, source }) =>
    source !== undefined && results.every((one) => one.project !== project || one.type === 'no-tests') ? [source] : [],
  );

function judgeSuite(result: SuiteResult, base: Failure | undefined, suspect: Obstacle | null): Judged {
  const { name, folder } = result.suite;
  const as = (what: SuiteReport['result'], verdict: Verdict): Judged => ({
    report: { name, folder, result: what },
    verdict,
  });
  const lacksProgram: Obstacle = { code: 'missing-program', subject: subjectOf(name) };
  if (result.type === 'passed') return as('passed', { type: 'passed', command: name });
  if (result.type === 'no-tests') return as('no-tests', { type: 'not-run', reason: 'there are no tests' });
  if (result.type !== 'failed') return as('obstructed', { type: 'not-run', reason: null, obstacle: lacksProgram });

  const { failure } = result;
  const { command, how, tail, stage } = failure;
  const obstructed = (obstacle: Obstacle): Judged =>
    as('obstructed', { type: 'not-run', reason: null, obstacle, tail });
  const failed = { type: 'failed', command, how, tail } as const;
  // The change may rightly need a dependency from a blocked host.
  if (stage === 'install' && failure.obstacle?.code === 'blocked-host') return obstructed(failure.obstacle);
  if (base === undefined || stages.indexOf(stage) < stages.indexOf(base.stage)) return as('failed', failed);
  const compared =
    stage === base.stage ? compareFailures(failure.failures, base.failures) : ({ type: 'unclear' } as const);
  if (compared.type === 'worse') return as('failed', { ...failed, added: compared.added });
  const isNotFound = failure.code === notFound && base.code === notFound;
  const obstacle = failure.obstacle ?? base.obstacle ?? base.suspect ?? (isNotFound ? lacksProgram : suspect);
  if (obstacle !== null) return obstructed(obstacle);
  const onBase = compared.type === 'same' ? 'fails-on-base' : 'not-comparable';
  return as(onBase, { ...failed, onBase });
}
