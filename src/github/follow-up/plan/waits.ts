import { clip } from '../../../base/lines.ts';
import { summaryText } from '../../text/summary.ts';
import type { PullCheck, Wait } from '../open-pull.ts';
import { ask, namesOf, type PlanInput, type Question } from './state.ts';

/** A check that nothing has reported for this long will not come by itself. */
const silentMs = 10 * 60_000;
/** GitHub does not say when a conversation is resolved. Each question costs rate limit, so ask often only if one is open. */
const conversationsMs = { open: 60_000, none: 5 * 60_000 };

/** What `waitsOf` still has to know. */
export function askForWaits(view: PlanInput): Question | null {
  const { askedReviewers, decision, head } = view.pull;
  const owners = ask(view, 'owners', `${askedReviewers} ${decision} ${head}`, Number.POSITIVE_INFINITY);
  if (mayNeedOwners(view) && owners !== null) return owners;
  return askForConversations(view, conversationsMs[openConversations(view) > 0 ? 'open' : 'none']);
}

export const askForConversations = (view: PlanInput, maxAgeMs: number): Question | null =>
  view.pull.comments.length === 0 ? null : ask(view, 'conversations', `${view.pull.comments.length}`, maxAgeMs);

/** GitHub itself asks the owners of changed files for a review, but not while the pull request is a draft. */
const mayNeedOwners = ({ pull }: PlanInput): boolean => pull.askedReviewers > 0 && !pull.isDraft;

/** 0 if the base takes a pull request with open conversations. */
export function openConversations({ pull, rules, memory }: PlanInput): number {
  const found = pull.comments.length === 0 ? null : memory.answers.conversations?.value;
  return rules.areConversationsResolved || found?.mustBeResolved ? (found?.openCount ?? 0) : 0;
}

/** What people must do before the pull request can be merged. */
export function waitsOf(view: PlanInput): readonly Wait[] {
  const { pull, rules, memory, seesAllChecks } = view;
  if (pull.isEmpty) return [{ on: 'somebody to close it', text: emptyText(pull.base) }];
  const owners = (mayNeedOwners(view) && memory.answers.owners?.value) || [];
  const open = openConversations(view);
  const conversations = open === 1 ? 'a conversation' : `${open} conversations`;
  const waiting = pull.checks.filter(({ name, state }) => rules.checks.has(name) && isForPeople(state));
  const mayCome = isHeadNew(view) || pull.checks.some(({ state }) => state === 'running');
  const missing = mayCome || !seesAllChecks ? [] : missingIn(pull.checks, view);
  return [
    ...waiting.map((check) => ({ on: check.name, text: waitingText(check) })),
    ...missing.map((name) => ({ on: name, text: missingText(name) })),
    ...(owners.length === 0 ? [] : [{ on: `a review by ${owners.join(' or ')}`, text: null }]),
    ...(open === 0 ? [] : [{ on: `${conversations} to be resolved`, text: null }]),
  ];
}

/** Whether services may still begin to report on the newest commit. */
export const isHeadNew = ({ memory, now }: PlanInput): boolean => now - (memory.head?.since ?? now) < silentMs;

/** The required checks that nobody has reported, for example because their workflow leaves out the changed files. */
export const missingIn = (checks: readonly PullCheck[], { rules }: PlanInput): readonly string[] =>
  [...rules.checks].filter((name) => !checks.some((check) => check.name === name));

const isForPeople = (state: PullCheck['state']): boolean => state === 'waiting' || state === 'stopped';

const waitingText = ({ name, says }: PullCheck): string =>
  `${namesOf([name])} is required, and waits for a person.${says === '' ? '' : ` It says:\n\n${summaryText(clip(says, 500))}`}`;

const missingText = (name: string): string =>
  `${namesOf([name])} is required, but nothing has reported it. Perhaps its workflow waits for an approval, leaves out the changed files, or has a mistake.`;

const emptyText = (base: string): string =>
  `This pull request changes nothing any more. If ${namesOf([base])} has its change by now, close it and its issue.`;
