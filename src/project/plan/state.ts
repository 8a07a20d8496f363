/** What the planner knows, and what it can ask for. */

import type { CheckCause } from '../../protocol/check-causes.ts';
import type { JudgeInput } from '../judge/judge.ts';
import type { Job, Pipeline, TestRun } from '../pipeline.ts';
import type { CheckEdits } from '../read/test-edits.ts';
import type { Results } from '../results.ts';

interface RunBase {
  /** A run is planned only until one with its key has ended, so every plan comes to an end. */
  readonly key: string;
}

/**
 * - On the change: `check` is the usual run, and `retry` rules out a flaky failure while nothing else runs.
 * - On the base commit: `compare` looks for the change's failure, and `count` learns what the tests do there. `time`
 *   learns whether a job that was cut off on the change is usually quick. Nothing else reads its result.
 */
export interface PlannedJob extends RunBase {
  readonly type: 'check' | 'retry' | 'compare' | 'count' | 'time';
  readonly job: Job;
  /** As much of the job as must run. */
  readonly part: Job;
  /** The steps that decide. They and those before them have the full time of a test command. */
  readonly testIds: readonly string[];
  /** The time for the steps after those, without their builds and browser tests. With 0, they do not run. */
  readonly restMs: number;
  /** Set if `part` lacks tests that CI runs before its linter or build. */
  readonly skipsTests?: boolean;
  /** The steps that a retry is for. */
  readonly failedIds?: readonly string[];
  /** By the id of a step that was cut off, the keys of its failed tests. Its retry ends once all have failed again. */
  readonly awaitedFailures?: Readonly<Record<string, readonly string[]>> | undefined;
}

/** Tests on a mix of both commits: the old tests on the new code, or for the proof the new tests on the old code. */
export interface PlannedStrategy extends RunBase {
  readonly type: 'old-tests' | 'proof';
  readonly strategy: readonly TestRun[];
  readonly limitMs: number;
  /** Set if it rules out a flaky failure. Like a `retry`, it runs while nothing else does. */
  readonly isRetry?: true;
  /** The steps that run only the changed test files. */
  readonly narrowIds?: readonly string[];
  /** Set if its checkout then runs the control of the other narrow run, which needs the same code. */
  readonly addsControl?: true;
}

/** The test files of a failed narrow run, alone on the commit that they come from. */
export interface PlannedControl extends Omit<PlannedStrategy, 'type'> {
  readonly type: 'control';
  readonly of: PlannedStrategy['type'];
}

export type Run = PlannedJob | PlannedStrategy | PlannedControl;

export interface EndedRun {
  readonly run: Run;
  readonly results: Results;
  readonly testsMs: number;
  /** Null if no step after the tests has started. */
  readonly restMs: number | null;
  /** Whether it has competed with another run for the cores. */
  readonly hasOverlapped?: boolean;
}

/** What this PC remembers of a job. */
export interface KnownJob {
  /** How long the steps that do not decide took when they last finished. */
  readonly durationMs?: number | undefined;
  /** When a whole allowance was last too short for those steps, unless they have finished since. */
  readonly cutOffAtMs?: number | undefined;
  /** The first task in which that happened. */
  readonly cutOffInTask?: string | undefined;
  readonly whyUnable?: CheckCause | undefined;
  /** Whether its last baseline run has passed. Absent if it needs one. */
  readonly isGreen?: boolean | undefined;
}

/** What is known about the base commit. */
export interface BaseFacts extends Pick<JudgeInput, 'start' | 'counts'> {
  /** By job id. */
  readonly knownJobs: Readonly<Record<string, KnownJob>>;
  /** By step id, how tests have ended on this very commit. After `just-passed`, a failure must come from the change. */
  readonly baseEndings: Readonly<Record<string, 'failed' | 'passed' | 'just-passed'>>;
  readonly nowMs: number;
}

export interface PlanInput extends BaseFacts, Pick<JudgeInput, 'pipeline' | 'changedPaths' | 'failedSuiteIds'> {
  readonly basePipeline: Pipeline;
  /** That of the change without its edits of the tests. Null if it has none, or if they could not be undone. */
  readonly oldTestsPipeline: Pipeline | null;
  readonly edits: CheckEdits;
  /** The test steps that can run only the changed test files. A run on the change ends with that. */
  readonly narrowableIds: readonly string[];
  readonly hadTestFiles: boolean;
  /** Set if the task has its own test command, which is expected to fail before the change. */
  readonly mustPass: boolean;
  readonly history: readonly EndedRun[];
}

/** The input, with the results that its history adds up to. */
export interface PlanState extends PlanInput, JudgeInput {}

export const toKey = (...parts: readonly unknown[]): string => JSON.stringify(parts);

export const findEnded = ({ history }: PlanInput, { key }: Run): EndedRun | undefined =>
  history.find(({ run }) => run.key === key);

export const listEnded = ({ history }: PlanInput, { id }: Job, ...types: readonly PlannedJob['type'][]) =>
  history.flatMap(({ run, ...ended }) =>
    'job' in run && run.job.id === id && types.includes(run.type) ? [{ ...ended, run }] : [],
  );
