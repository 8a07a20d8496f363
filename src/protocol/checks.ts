import type { CheckRow } from './result-details.ts';

/**
 * How a check ended. Messages hold a position in this list, so only append to it.
 *
 * - `fails-on-base`: it has the same failures without the change.
 * - `not-comparable`: it fails without the change too, and the outputs do not show whether the change adds a failure.
 * - `removed`: it passes, but runs fewer tests than without the change.
 * - `not-run`: it cannot run on the worker's PC. `ci-only`: it can run on no PC.
 * - `waiting`: it is another PC's test command, which has no result until that PC has run it.
 */
export const CheckResults = [
  'failed',
  'removed',
  'not-comparable',
  'fails-on-base',
  'not-run',
  'no-tests',
  'passed',
  'ci-only',
  'untouched',
  'waiting',
] as const;
export type CheckResult = (typeof CheckResults)[number];

export const leftToCiResults: readonly string[] = ['not-run', 'ci-only', 'untouched'] satisfies CheckResult[];

/**
 * Why a check did not run, why it may fail without the change, or why its pass proves too little. Only append. Each has a row
 * in `check-causes.ts`.
 */
export const CheckReasons = [
  'blocked-host',
  'local-service',
  'hidden-path',
  'missing-program',
  'missing-version',
  'no-route',
  'ci-service',
  'ci-variable',
  'ci-step',
  'fails-on-base',
  'no-sandbox',
  'secret',
  'sudo',
  'expression',
  'action',
  'publishes',
  'other-system',
  'unreadable',
  'too-slow',
  'download',
  'memory-limit',
  'process-limit',
  'missing-variable',
  'over-limit',
  'own-tests-skipped',
] as const;
export type CheckReason = (typeof CheckReasons)[number];

/** What the project's tests do on the starting commit with only the change's test files. */
export const Proofs = ['fails-without', 'passes-without', 'no-new-tests'] as const;
export type Proof = (typeof Proofs)[number];

/** Why a change with new tests has no proof. Only append. */
export const ProofObstacles = [
  'not-verified',
  'only-tests',
  'inseparable',
  'fails-on-base',
  'too-slow',
  'not-run',
  'not-confirmed',
] as const;
export type ProofObstacle = (typeof ProofObstacles)[number];

/** What the starting commit's tests do on a change that edits them. `unknown`: that run had no result. Only append. */
export const OldTestResults = ['pass', 'fail', 'unknown'] as const;
export type OldTestResult = (typeof OldTestResults)[number];

/** Whether a person must approve the head before the mesh merges it. */
export const needsApproval = (oldTests: OldTestResult | undefined): oldTests is 'fail' | 'unknown' =>
  oldTests !== undefined && oldTests !== 'pass';

/** How much of a commit's id a result has room for. */
export const baseDigits = 12;
export const maxCommandLength = 60;
/** The names of old failures together fit into the 2,000 characters of one event. */
export const maxOldFailureNames = 10;
export const maxOldFailureNameLength = 190;

/**
 * Whether a job's `command` has the form `job: step`, which programs written for 0.8.0 expect for these results. A job
 * that has failed or passed keeps its bare name, because merge rules match those rows by name.
 */
export const isNamedWithStep = ({ result, reason }: Pick<CheckRow, 'result' | 'reason'>): boolean =>
  result === 'fails-on-base' || result === 'not-comparable' || (result === 'not-run' && reason === 'too-slow');

export const isRowOf = (row: CheckRow, name: string): boolean =>
  row.command === name || (isNamedWithStep(row) && row.command.startsWith(`${name}: `));

/** The workflow that a repository writes for the mesh. It replaces those of its CI. */
export const checksFile = '.peer/checks.yml';
/** Such a file is reported, and not read: only `checksFile` is protected from an agent's changes. */
export const isMisnamedChecksFile = (path: string): boolean =>
  path !== checksFile && /^\.peer\/checks?\.ya?ml$/i.test(path);
