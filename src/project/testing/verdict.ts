import { oneLine } from '../../base/lines.ts';
import { maxSubjectBytes, type Obstacle, type TestProblem } from '../../protocol/causes.ts';

/** What became of one suite. */
export interface SuiteReport {
  readonly name: string;
  readonly folder: string;
  readonly result: 'passed' | 'failed' | 'fails-on-base' | 'not-comparable' | 'no-tests' | 'obstructed' | 'untouched';
}

/** The result of the repository's tests for a commit. `suites` is absent if an earlier attempt ran them. */
export type Verdict = {
  readonly suites?: readonly SuiteReport[];
} /** `command` null: unknown, or there are several. */ & (
  | { readonly type: 'passed'; readonly command: string | null }
  | {
      readonly type: 'failed';
      readonly command: string | null;
      /** "ended with exit code 1" */
      readonly how: string;
      readonly tail: string;
      /** The base fails too, so the agent is not to blame. */
      readonly onBase?: 'fails-on-base' | 'not-comparable';
      /** The base has other failures. These are the new ones. */
      readonly added?: readonly string[];
    }
  /** `reason` null: unknown, or the obstacle is the reason. */
  | { readonly type: 'not-run'; readonly reason: string | null; readonly obstacle?: Obstacle; readonly tail?: string }
);

/** As stored in a commit and in a task's result; null if nothing was run. */
export const isVerified = (verdict: Verdict): boolean | null =>
  verdict.type === 'not-run' ? null : verdict.type === 'passed';

/** The verdict that a commit's trailer tells. It does not name the command. */
export function verdictOf(verified: boolean | null): Verdict {
  if (verified === null) return { type: 'not-run', reason: null };
  if (verified) return { type: 'passed', command: null };
  return { type: 'failed', command: null, how: 'failed in an earlier attempt, whose log has its output', tail: '' };
}

/** Why the tests did not pass, unless the change is to blame. */
export function problemOf(verdict: Verdict): TestProblem | null {
  if (verdict.type === 'not-run') return verdict.obstacle ?? null;
  if (verdict.type === 'passed' || verdict.onBase === undefined) return null;
  return { code: verdict.onBase, subject: subjectOf(verdict.command ?? '') };
}

/** A character takes at most four bytes. */
export const subjectOf = (command: string): string => oneLine(command, maxSubjectBytes / 4);
