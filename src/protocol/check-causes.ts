/**
 * The one table of causes for which a check has no result. The judge, the move to another PC and every text read it.
 * See docs/internals/checks.md#add-a-cause.
 */
import type { CheckReason } from './checks.ts';

/** Why a check has no result. `subject` names the host, path, program, version or amount, such as `node 24`. */
export type CheckCause = {
  readonly code: CheckReason;
  readonly subject: string;
  /** The step at which the job has failed in an earlier run. */
  readonly step?: string | undefined;
  /** The error of the earlier run because of which a job is skipped. It is for the PC's owner, and never published. */
  readonly error?: string | undefined;
};

/** The causes that only a whole verdict has, and no single check. */
type VerdictCause =
  | 'test-job'
  | 'no-browser'
  | 'browser-libraries'
  | 'awaits-author'
  | 'skipped-tests'
  | 'no-tests'
  | 'no-count'
  | 'unrun-file'
  | 'not-built'
  | 'removed'
  | 'not-comparable';

/** Why a change is not verified, although it breaks no check. A stored one is a `TestProblem`, which has any code. */
export type CheckProblem = { readonly code: CheckReason | VerdictCause; readonly subject: string };

/** The words get a `subject` that is safe to show, and a `pc` such as "the PC that did the work". */
export interface CauseRow {
  /** Whether another PC may do better. Work never moves because of a rule of the sandbox, which it must not escape. */
  readonly mayMove: boolean;
  /** Whether it may pass by itself, so that it says nothing against the test command. */
  readonly isTransient: boolean;
  /** Whether `peer doctor --fix` can help. */
  readonly advice: 'doctor' | 'none';
  /** Set if it is only a possible cause of a failure, so that the PC does not get the blame. */
  readonly isGuess?: true;
  /** Set if people can act on it, so that the check's row is not folded away. */
  readonly isShown?: true;
  /** For a check's row and the API's list of reasons. It is true without the subject. */
  readonly brief: string;
  /** Follows the label of a headline, such as "No test result:". By default, `brief`. */
  problem?(subject: string, pc: string): string;
  /** Says why another PC's test command gave no result "there". */
  wait?(subject: string): string;
  /** Tells the owner what to fix on an unfit PC, if the check's output has no error. */
  error?(subject: string): string;
}

const ofPc = { mayMove: true, isTransient: false, advice: 'doctor' } as const;
const ofEveryPc = { mayMove: false, isTransient: false, advice: 'doctor' } as const;
const ofChange = { ...ofEveryPc, advice: 'none' } as const;
const ofSandbox = { ...ofEveryPc, wait: (subject: string) => `the sandbox blocks ${subject} there` } as const;
const transient = { mayMove: true, isTransient: true, advice: 'none', isShown: true } as const;
const missing = {
  ...ofPc,
  wait: (subject: string) => `${subject} is missing there`,
  error: (subject: string) => `${subject} is missing`,
} as const;

export const causeTable: Readonly<Record<CheckProblem['code'], CauseRow>> = {
  'blocked-host': {
    ...ofSandbox,
    isShown: true,
    brief: 'the sandbox blocks a host',
    problem: (host) => `the sandbox has blocked ${host} during the checks`,
  },
  'local-service': {
    ...ofSandbox,
    brief: 'the sandbox hides a service',
    problem: (address) => `the sandbox has blocked the local service at ${address} during the checks`,
  },
  'hidden-path': {
    ...ofSandbox,
    brief: 'the sandbox hides a file',
    problem: (path) => `the sandbox has hidden ${path} during the checks`,
  },
  'no-route': {
    ...ofSandbox,
    isGuess: true,
    brief: 'the sandbox cannot reach an IP address',
    problem: (command) =>
      `${command} fails without the change too, and connects to an IP address that the sandbox cannot reach`,
    wait: () => 'the sandbox blocks an IP address there',
  },

  'missing-program': {
    ...missing,
    brief: 'a program is missing',
    problem: (command, pc) => `${command} needs a program that is not on ${pc}`,
  },
  'missing-version': {
    ...missing,
    advice: 'none',
    brief: 'a version is missing',
    problem: (version, pc) => `the repository asks for ${version}, which is not on ${pc}`,
  },
  'ci-service': {
    ...ofPc,
    isTransient: true,
    isGuess: true,
    brief: 'a service is missing',
    problem: (service, pc) =>
      `the service ${service} did not run on ${pc}, and tests fail or may have skipped themselves`,
    wait: (service) => `the service ${service} does not run there`,
  },
  'ci-step': {
    ...ofPc,
    isGuess: true,
    brief: 'a preparation step is missing',
    problem: (step, pc) => `the tests fail without the change too, and may need ${step}, which did not run on ${pc}`,
  },
  'fails-on-base': {
    ...ofPc,
    isGuess: true,
    brief: 'it also fails on the base commit',
    problem: (command) => `${command} fails without the change too`,
  },
  'no-sandbox': {
    ...ofPc,
    advice: 'none',
    brief: 'jobs need a sandbox',
    problem: (need, pc) =>
      `the steps of \`.peer/checks.yml\` need a sandbox${/\w/.test(need) ? ` for ${need}` : ''}, and ${pc} runs without one: install or switch on the sandbox there, or set its test command with \`verify\``,
    error: () => 'the PC has no sandbox',
  },
  'too-slow': {
    ...ofPc,
    brief: 'it takes too long',
    problem: (job, pc) => `the job ${job} has timed out on ${pc}: its \`timeout-minutes\` can allow more time`,
    wait: () => 'it takes too long there',
    error: () => 'it takes too long',
  },

  download: {
    ...transient,
    brief: 'a download has failed',
    problem: (command) => `a download has failed in ${command}`,
    wait: () => 'a download did not work there',
    error: () => 'a download has failed',
  },
  'memory-limit': {
    ...transient,
    brief: 'it exceeds the memory limit',
    problem: (limit, pc) =>
      `the checks need more than ${limit} of memory, even without the change, which ${pc} does not give them (see \`agentLimits\`)`,
    wait: () => 'it exceeds the memory limit there',
    error: (limit) => `it needs more than ${limit} of memory`,
  },
  'process-limit': {
    ...transient,
    brief: 'it exceeds the limit of processes',
    problem: (limit, pc) =>
      `the checks need more than ${limit} processes and threads, even without the change, which ${pc} does not allow (see \`agentLimits\`)`,
    wait: () => 'it exceeds the limit of processes there',
    error: (limit) => `it needs more than ${limit} processes and threads`,
  },

  'ci-variable': {
    ...ofEveryPc,
    brief: 'CI provides a variable',
    problem: (name, pc) => `the repository's CI sets ${name}, and ${pc} does not`,
  },
  'missing-variable': {
    ...ofEveryPc,
    brief: 'a variable is not set',
    problem: (name, pc) =>
      `the test command of another PC needs the variable ${name}, which is not set on ${pc} (see \`passEnv\`)`,
    wait: (name) => `the variable ${name} is not set there`,
  },
  secret: { ...ofEveryPc, brief: 'it needs a secret' },
  sudo: { ...ofEveryPc, brief: 'it needs sudo' },
  expression: { ...ofEveryPc, brief: 'it needs a value that only CI knows' },
  action: { ...ofEveryPc, brief: 'it is an action' },
  publishes: { ...ofEveryPc, brief: 'it may publish or deploy something' },
  'other-system': { ...ofEveryPc, brief: 'it needs another system' },
  unreadable: {
    ...ofChange,
    brief: 'the peer does not understand it',
    problem: (file) => `there is a mistake in ${file}`,
  },

  'over-limit': { ...ofChange, isShown: true, brief: 'it exceeds a limit of the peer', problem: (message) => message },
  'own-tests-skipped': {
    ...ofChange,
    brief: 'it skips tests of the change',
    problem: (command) => `${command} skips tests of this change, and the change adds no passing test`,
  },
  // No check has the remaining causes. Whether the work moves depends on the causes of its checks.
  'test-job': {
    ...ofEveryPc,
    brief: 'a job with tests has not passed',
    problem: (job, pc) =>
      `the job ${job} runs tests that the project's own command may leave out, and did not pass on ${pc}`,
  },
  'no-browser': {
    ...ofEveryPc,
    advice: 'none',
    brief: 'a browser is missing',
    problem: (browser, pc) => `the tests need the browser ${browser}, which is not on ${pc}`,
  },
  'browser-libraries': {
    ...ofEveryPc,
    advice: 'none',
    brief: 'the browser lacks system libraries',
    problem: (command, pc) => `the browser lacks system libraries on ${pc}, which ${command} installs`,
  },
  'awaits-author': {
    ...ofEveryPc,
    brief: 'it waits for another PC',
    problem: (command) => `it waits for another PC to run ${command}`,
  },
  'skipped-tests': {
    ...ofEveryPc,
    brief: 'it skips tests',
    problem: (command, pc) => `${command} skips tests on ${pc}, which lacks a file that another PC lends`,
    wait: () => 'it skips tests there, where a lent file is missing',
  },
  'no-tests': { ...ofEveryPc, brief: 'no test has run', problem: (command) => `${command} ran no test` },
  'not-comparable': {
    ...ofEveryPc,
    brief: 'its failures cannot be compared',
    problem: (command) => `${command} fails without the change too, but the failures cannot be compared`,
  },
  'not-built': {
    ...ofEveryPc,
    brief: 'a needed build fails',
    problem: (command) => `${command} fails without the change too, and the tests cannot verify the change without it`,
  },
  'no-count': {
    ...ofChange,
    brief: 'it counts no tests',
    problem: (command) => `${command} no longer shows that any test has run`,
  },
  'unrun-file': { ...ofChange, brief: 'a file has not run', problem: (path) => `the checks did not run ${path}` },
  removed: {
    ...ofChange,
    brief: 'fewer tests have run',
    problem: (command) => `${command} runs fewer tests than without the change`,
  },
};

const rowsByCode: ReadonlyMap<string, CauseRow> = new Map(Object.entries(causeTable));

/** Undefined for no cause, and for one that only a later version knows. */
export const findCauseRow = (code: string | null | undefined): CauseRow | undefined => rowsByCode.get(code ?? '');
