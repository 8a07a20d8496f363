/**
 * Decides when to install a project again although nothing has changed. An install can end with exit code 0 and still be
 * incomplete, as npm 10.8 does while the registry is down, and the warm checkout would keep that install for good.
 */
import { lacksProgram } from '../judge/step.ts';
import { type Comparison, findStep, type StepResult } from '../results.ts';

/** The last reinstall that has not helped, and how long to wait after it. */
export interface ReinstallBackoff {
  readonly atMs: number;
  readonly pauseMs: number;
}

const firstPauseMs = 60 * 60_000;
const maxPauseMs = 24 * firstPauseMs;

function lacksProgramOrModule(step: StepResult | undefined): boolean {
  if (step?.type !== 'failed' || step.failure.stage === 'install') return false;
  const { missingProgram, lacksModule = false } = step.failure.summary;
  // No package manager installs Docker.
  return missingProgram !== 'docker' && (lacksModule || Boolean(missingProgram) || lacksProgram(step.failure));
}

type Runs = Pick<Comparison, 'change' | 'start'>;

/** Returns the results of the jobs in which a step lacks a program or a module, with and without the change. */
export const listLackingJobs = ({ change, start }: Runs) =>
  Object.values(change).filter(({ steps }) =>
    steps.some((step) => lacksProgramOrModule(step) && lacksProgramOrModule(findStep(start, step.id))),
  );

export function shouldReinstall(runs: Runs, backoff: ReinstallBackoff | undefined, nowMs: number): boolean {
  const isPaused = backoff !== undefined && Math.abs(nowMs - backoff.atMs) < backoff.pauseMs;
  return !isPaused && listLackingJobs(runs).some(({ hasEarlierInstall }) => hasEarlierInstall);
}

export const extendBackoff = (backoff: ReinstallBackoff | undefined, nowMs: number): ReinstallBackoff => ({
  atMs: nowMs,
  pauseMs: backoff === undefined ? firstPauseMs : Math.min(2 * backoff.pauseMs, maxPauseMs),
});
