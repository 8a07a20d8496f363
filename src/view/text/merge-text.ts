import { sanitizeLine } from '../../base/console-text.ts';
import type { MergeWait } from '../../protocol/merging.ts';
import type { PullJson } from '../task-json.ts';

/** Who must act before a pull request is merged. */
export type Actor = 'you' | 'CI' | 'the mesh';

const waits: Readonly<Record<MergeWait, readonly [Actor, string]>> = {
  stopped: ['you', 'the work was stopped, and `/peer` resumes it'],
  request: ['the mesh', 'an agent must answer a request first'],
  step: ['the mesh', 'an agent is at work'],
  fix: ['you', 'fix its checks, or ask for that with `/peer`'],
  draft: ['you', 'fix the draft, or mark it as ready for review'],
  conflict: ['you', 'resolve its conflict, unless an agent does'],
  changes: ['you', 'a reviewer has requested changes, and must approve it'],
  consent: ['you', 'it needs a `/peer merge` after the last request or question'],
  expectations: ['you', 'read its changes to old tests, then merge it or comment `/peer merge`'],
  ci: ['CI', 'not all checks have finished'],
  review: ['you', 'its base branch requires an approval'],
  rules: ['you', 'a rule of its base branch is not met'],
  unprotected: ['you', 'merge it, or comment `/peer merge`'],
  person: ['you', 'merge it, or comment `/peer merge`'],
  turn: ['the mesh', 'another pull request is merged first'],
  update: ['the mesh', 'it updates the branch from its base'],
  recheck: ['the mesh', 'it runs the checks on the newest base'],
  outrun: ['you', 'its base branch moves faster than the checks, so pause the pushes or merge it yourself'],
  forge: ['the mesh', 'GitHub or Gitea is still checking it'],
  refused: ['you', 'the server refuses the merge, so merge it yourself'],
  queue: ['CI', 'it is in the merge queue'],
  dequeued: ['you', 'it has left the merge queue, and `/peer merge` adds it again'],
};

/** With another wait, `waitsFor` is about what comes afterwards. */
const waitsWithNeeds: readonly MergeWait[] = ['consent', 'ci', 'rules', 'person', 'update', 'recheck'];

/** Says in one sentence, without its subject, who must act and what the merge waits for. `needs` is `waitsFor`. */
export function describeMergeWait(wait: MergeWait, needs: string | undefined, isCiRed: boolean) {
  const say = (actor: Actor, detail: string) => ({ actor, text: `waits for ${actor}: ${detail}` });
  if (needs !== undefined && wait === 'refused') return say('you', `the server refuses the merge (${needs})`);
  if (needs !== undefined && waitsWithNeeds.includes(wait)) return say('you', `it needs ${needs}`);
  return wait === 'ci' && isCiRed ? say('you', 'CI fails, so fix it or run it again') : say(...waits[wait]);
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
