/** What the merge of an open pull request waits for. `view/text/merge-text.ts` says each in words. */
export const MergeWaits = [
  'stopped',
  'request',
  'step',
  'fix',
  'draft',
  'conflict',
  'changes',
  'consent',
  'expectations',
  'ci',
  'review',
  'rules',
  'unprotected',
  'person',
  'turn',
  'update',
  'recheck',
  'outrun',
  'forge',
  'refused',
  'queue',
  'dequeued',
] as const;
export type MergeWait = (typeof MergeWaits)[number];

/** Why a commit must not be merged: the `change` fails, the checks fail on the `base` too, or tests were `removed`. */
export type HoldCause = 'change' | 'base' | 'removed';

interface Findings {
  readonly verified?: boolean | null;
  readonly testProblem?: { readonly code: string } | null;
  readonly checks?: readonly { readonly result: string }[];
}

export function findHoldCause({ verified, testProblem, checks = [] }: Findings): HoldCause | null {
  if (verified === false && !testProblem) return 'change';
  if (testProblem?.code === 'removed' || checks.some(({ result }) => result === 'removed')) return 'removed';
  return verified === false ? 'base' : null;
}
