import { oneLine } from '../../base/lines.ts';
import { maxSubjectBytes, type Obstacle, type TestProblem } from '../../protocol/causes.ts';

/** The outcome of one suite. */
export interface SuiteReport {
  readonly name: string;
  readonly folder: string;
  readonly result: 'passed' | 'failed' | 'fails-on-base' | 'not-comparable' | 'no-tests' | 'obstructed' | 'untouched';
}

/** The result of the repository's tests for a commit. `suites` is absent if an earlier attempt ran them. */
export type Verdict = {
  readonly suites?: readonly SuiteReport[];
} /* `command` is null if it is unknown or if several commands ran. */ & (
  | { readonly type: 'passed'; readonly command: string | null }
  | {
      readonly type: 'failed';
      readonly command: string | null;
      /** Describes the exit, such as "ended with exit code 1". */
      readonly how: string;
      readonly tail: string;
      /** Set if the tests also fail on the base commit, so the agent is not at fault. */
      readonly onBase?: 'fails-on-base' | 'not-comparable';
      /** The failures that the change added, if the base commit already had other failures. */
      readonly added?: readonly string[];
    }
  /** `reason` is null if it is unknown or if `obstacle` explains it. */
  | { readonly type: 'not-run'; readonly reason: string | null; readonly obstacle?: Obstacle; readonly tail?: string }
);

/** Converts a verdict to the flag stored in a commit and in a task's result. Null means that no tests ran. */
export const isVerified = (verdict: Verdict): boolean | null =>
  verdict.type === 'not-run' ? null : verdict.type === 'passed';

/** Rebuilds a verdict from the flag in a commit trailer, which does not record the command. */
export function verdictFromTrailer(verified: boolean | null): Verdict {
  if (verified === null) return { type: 'not-run', reason: null };
  if (verified) return { type: 'passed', command: null };
  return { type: 'failed', command: null, how: 'failed in an earlier attempt, whose log has its output', tail: '' };
}

/** Returns why the tests did not pass, or null if they passed or the change is at fault. */
export function toTestProblem(verdict: Verdict): TestProblem | null {
  if (verdict.type === 'not-run') return verdict.obstacle ?? null;
  if (verdict.type === 'passed' || verdict.onBase === undefined) return null;
  return { code: verdict.onBase, subject: toProblemSubject(verdict.command ?? '') };
}

/** Truncates a command name to fit `maxSubjectBytes`, assuming up to four bytes per character. */
export const toProblemSubject = (command: string): string => oneLine(command, maxSubjectBytes / 4);
