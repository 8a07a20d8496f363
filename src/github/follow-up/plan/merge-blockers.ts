import { clip } from '../../../base/lines.ts';
import { sanitizeSummary } from '../../text/summary.ts';
import type { MergeBlocker, PullCheck } from '../open-pull.ts';
import { formatCodeSpans, type PlanInput, type PullQuery, queryIfStale } from './state.ts';

/** A required check that has not reported within this time is assumed never to report. */
const checkReportTimeoutMs = 10 * 60_000;
/**
 * Poll intervals for review threads. GitHub gives no signal when a thread is resolved. Each query counts against the
 * rate limit, so poll often only while a thread is open.
 */
const threadPollIntervalMs = { open: 60_000, none: 5 * 60_000 };

/** Returns the next query that `findMergeBlockers` needs, or null. */
export function queryMergeBlockers(input: PlanInput): PullQuery | null {
  const { pendingReviewerCount, decision, head } = input.pull;
  const ownersQuery = queryIfStale(
    input,
    'owners',
    `${pendingReviewerCount} ${decision} ${head}`,
    Number.POSITIVE_INFINITY,
  );
  if (mayNeedOwners(input) && ownersQuery !== null) return ownersQuery;
  return queryConversations(input, threadPollIntervalMs[countBlockingThreads(input) > 0 ? 'open' : 'none']);
}

export const queryConversations = (input: PlanInput, maxAgeMs: number): PullQuery | null =>
  input.pull.comments.length === 0
    ? null
    : queryIfStale(input, 'conversations', `${input.pull.comments.length}`, maxAgeMs);

/** GitHub requests reviews from code owners automatically, except on a draft. */
const mayNeedOwners = ({ pull }: PlanInput): boolean => pull.pendingReviewerCount > 0 && !pull.isDraft;

/** Counts the unresolved threads that block the merge. Returns 0 if the base does not require resolved threads. */
export function countBlockingThreads({ pull, rules, memory }: PlanInput): number {
  const conversations = pull.comments.length === 0 ? null : memory.answers.conversations?.value;
  return rules.requiresResolvedThreads || conversations?.mustBeResolved ? (conversations?.openCount ?? 0) : 0;
}

/** Lists the actions that users must take before the pull request can be merged. */
export function findMergeBlockers(input: PlanInput): readonly MergeBlocker[] {
  const { pull, rules, memory, canReadAllChecks } = input;
  if (pull.isEmpty) return [{ on: 'somebody to close it', text: emptyText(pull.base) }];
  const owners = (mayNeedOwners(input) && memory.answers.owners?.value) || [];
  const openCount = countBlockingThreads(input);
  const conversations = openCount === 1 ? 'a conversation' : `${openCount} conversations`;
  const waiting = pull.checks.filter(({ name, state }) => rules.checks.has(name) && needsUserAction(state));
  const mayStillReport = isHeadNew(input) || pull.checks.some(({ state }) => state === 'running');
  const missing = mayStillReport || !canReadAllChecks ? [] : findMissingChecks(pull.checks, input);
  return [
    ...waiting.map((check) => ({ on: check.name, text: waitingText(check) })),
    ...missing.map((name) => ({ on: name, text: missingText(name) })),
    ...(owners.length === 0 ? [] : [{ on: `a review by ${owners.join(' or ')}`, text: null }]),
    ...(openCount === 0 ? [] : [{ on: `${conversations} to be resolved`, text: null }]),
  ];
}

/** Whether the head commit is so new that more checks may still appear. */
export const isHeadNew = ({ memory, now }: PlanInput): boolean =>
  now - (memory.head?.since ?? now) < checkReportTimeoutMs;

/**
 * Returns the required checks that have not reported, for example because their workflow's path filter skips the
 * changed files.
 */
export const findMissingChecks = (checks: readonly PullCheck[], { rules }: PlanInput): readonly string[] =>
  [...rules.checks].filter((name) => !checks.some((check) => check.name === name));

const needsUserAction = (state: PullCheck['state']): boolean => state === 'waiting' || state === 'stopped';

const waitingText = ({ name, outputText }: PullCheck): string =>
  `${formatCodeSpans([name])} is required, and waits for a person.${outputText === '' ? '' : ` It says:\n\n${sanitizeSummary(clip(outputText, 500))}`}`;

const missingText = (name: string): string =>
  `${formatCodeSpans([name])} is required, but nothing has reported it. Perhaps its workflow waits for an approval, leaves out the changed files, or has a mistake.`;

const emptyText = (base: string): string =>
  `This pull request changes nothing any more. If ${formatCodeSpans([base])} has its change by now, close it and its issue.`;
