import { sanitizeLine } from '../../base/console-text.ts';
import type { MergeWait } from '../../protocol/merging.ts';
import type { PullJson } from '../task-json.ts';

/** Who must act before a pull request is merged. */
export type Actor = 'you' | 'CI' | 'the mesh';

const waits: Readonly<Record<MergeWait, readonly [Actor, string]>> = {
  stopped: ['you', 'comment `/peer` to resume the stopped work'],
  request: ['the mesh', 'an agent must answer a request first'],
  step: ['the mesh', 'an agent is working on the pull request'],
  fix: ['you', 'fix the failing checks, or comment `/peer` to ask an agent for a fix'],
  draft: ['you', 'fix the draft, or mark it as ready for review'],
  conflict: ['you', 'resolve the merge conflict, unless an agent resolves it first'],
  changes: ['you', 'the reviewer who requested changes must approve the pull request'],
  consent: ['you', 'the pull request needs a `/peer merge` after the latest request or question'],
  expectations: ['you', 'review the edits to existing tests, then merge the pull request or comment `/peer merge`'],
  ci: ['CI', 'not all checks have finished'],
  review: ['you', 'the base branch requires an approving review'],
  rules: ['you', 'a branch protection rule is not met'],
  unprotected: ['you', 'merge the pull request, or comment `/peer merge`'],
  person: ['you', 'merge the pull request, or comment `/peer merge`'],
  turn: ['the mesh', 'another pull request will be merged first'],
  update: ['the mesh', 'the branch is being updated from the base branch'],
  recheck: ['the mesh', 'the checks are running again with the latest base branch'],
  outrun: [
    'you',
    'the base branch changes before the checks can finish, so pause pushes to that branch or merge the pull request yourself',
  ],
  forge: ['the mesh', 'GitHub or Gitea is still checking whether the pull request can be merged'],
  refused: ['you', 'the server refused the merge, so merge the pull request yourself'],
  queue: ['CI', 'the pull request is in the merge queue'],
  dequeued: ['you', 'the pull request left the merge queue, so comment `/peer merge` to add it again'],
};

/** With another wait, `waitsFor` is about what comes afterwards. */
const waitsWithNeeds: readonly MergeWait[] = ['consent', 'ci', 'rules', 'person', 'update', 'recheck'];

/** Says in one sentence, without its subject, who must act and what the merge waits for. `needs` is `waitsFor`. */
export function describeMergeWait(wait: MergeWait, needs: string | undefined, isCiRed: boolean) {
  const say = (actor: Actor, detail: string) => ({ actor, text: `waits for ${actor}: ${detail}` });
  if (needs !== undefined && wait === 'refused') return say('you', `the server refused the merge (${needs})`);
  if (needs !== undefined && waitsWithNeeds.includes(wait)) return say('you', `the pull request needs ${needs}`);
  return wait === 'ci' && isCiRed ? say('you', 'CI failed, so fix the failure or rerun the job') : say(...waits[wait]);
}

/** Returns null if nothing is known to wait, as in a repository that nobody watches. */
export function mergeWaitText({ merge, stopped, waitsFor, checks }: PullJson): string | null {
  const isLeftToPerson = merge === 'person' || merge === 'unprotected';
  const waitsForCi = isLeftToPerson && (checks === 'running' || checks === 'failed');
  const wait = stopped ? 'stopped' : waitsForCi ? 'ci' : (merge ?? (waitsFor === undefined ? null : 'rules'));
  const needs = waitsFor === undefined || waitsForCi ? undefined : sanitizeLine(waitsFor);
  return wait && describeMergeWait(wait, needs, checks === 'failed').text;
}

const waitLabels: Readonly<Partial<Record<MergeWait, string>>> = {
  stopped: 'Stopped',
  draft: 'Draft',
  conflict: 'Conflict',
  changes: 'Changes requested',
  consent: 'On hold',
  expectations: 'Needs approval',
  review: 'Needs approval',
  ci: 'Checks pending',
  recheck: 'Checks pending',
  update: 'Behind base',
  forge: 'Pending',
  turn: 'Queued',
  queue: 'Queued',
};

export const mergeWaitLabel = (wait: MergeWait): string => waitLabels[wait] ?? 'Not ready';
