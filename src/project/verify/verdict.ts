/** The result of the repository's test command for a commit. */
export type Verdict =
  /** `command` null: an earlier attempt ran it, and its commit does not name the command. */
  | { readonly type: 'passed'; readonly command: string | null }
  | {
      readonly type: 'failed';
      readonly command: string | null;
      /** "ended with exit code 1" */
      readonly how: string;
      readonly tail: string;
    }
  /** `reason` null: unknown. `lacks`: the test command that this PC cannot run. */
  | { readonly type: 'not-run'; readonly reason: string | null; readonly lacks?: string };

/** As stored in a commit and in a task's result; null if nothing was run. */
export const isVerified = (verdict: Verdict): boolean | null =>
  verdict.type === 'not-run' ? null : verdict.type === 'passed';

/** The verdict that a commit's trailer tells. It does not name the command. */
export function verdictOf(verified: boolean | null): Verdict {
  if (verified === null) return { type: 'not-run', reason: null };
  if (verified) return { type: 'passed', command: null };
  return { type: 'failed', command: null, how: 'failed in an earlier attempt, whose log has its output', tail: '' };
}
