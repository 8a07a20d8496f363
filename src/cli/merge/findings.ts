/**
 * `/peer merge` accepts all that stands on a pull request by then. So `peer merge` prints all of that right above its
 * question, and asks again if more has appeared meanwhile. This file is pure.
 */

import { formatLocalTime, limitList, sanitizeName } from '../../base/console-text.ts';
import { inlineCode, oneLine } from '../../base/lines.ts';
import type { PullCheck } from '../../forge/reviews.ts';
import { visibleText } from '../../forge/text/issue-text.ts';
import { parsePullMarker } from '../../forge/text/pull-marker.ts';
import { listWarningsOf } from '../../forge/text/warning.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import { parseIssueKey } from '../../protocol/values/task-key.ts';
import { hasConcern } from '../../view/concerns/concerns.ts';
import { hasRunChecks, settingsNotesOf } from '../../view/concerns/head.ts';
import { listLateNotes, listUnsettledSteps, type UnsettledStep } from '../../view/concerns/unsettled-steps.ts';
import { endTypeOf } from '../../view/end-type.ts';
import { workTitleOf } from '../../view/follow-ups.ts';
import type { MergeReasonType } from '../../view/merge-reason.ts';
import { awaitedPcsText, objectingPcsText } from '../../view/text/checks/wait-text.ts';
import { rowOf } from '../../view/text/merge/merge-table.ts';
import { describeWait, polledReasonOf } from '../../view/text/merge/merge-text.ts';
import { isEnded } from '../../view/text/task-text.ts';
import { isMerging, isRequested, type Work } from '../../view/work.ts';
import { type Command, commandOfEvent, parseCommand } from '../../watch/commands/command.ts';
import { isOnlyCommand } from '../../watch/commands/syntax/grammar.ts';
import { idOfPost, type Post } from '../../watch/conversation/posts.ts';
import { groupWarnings, type KeyedWarning } from '../../watch/follow-up/plan/merge/acceptance.ts';
import { mayOverrule, toObjectionWarning } from '../../watch/follow-up/plan/merge/accepted-objections.ts';
import { isFailing, listEvidentWarnings } from '../../watch/follow-up/plan/merge/ci.ts';
import { explain } from '../../watch/follow-up/plan/merge/comments.ts';
import { findBotVerdict, toRemovedCommitWarning } from '../../watch/follow-up/plan/merge/forge-warnings.ts';
import { toIgnoredRequestWarning } from '../../watch/follow-up/plan/merge/result-warnings.ts';
import type { Overlap } from './overlaps.ts';
import type { PullState } from './pull-state.ts';

/** The work and its pull request at one moment. `label` is that of the watch, and `login` that of the reviewer. */
export interface ReviewState extends PullState {
  readonly work: Work;
  readonly overlaps: readonly Overlap[];
  readonly login: string;
  readonly label: string;
  readonly nowMs: number;
}

export interface Finding {
  /** `finding` is a bot's. `open` is what a step has left unsettled. */
  readonly label: 'comment' | 'stop' | 'open' | 'finding' | 'CI' | 'note' | 'warning' | 'waits';
  readonly text: string;
  /** What somebody has written. */
  readonly quote?: string;
  /** Tells it from the others, and from its own earlier versions. By default, the text does. */
  readonly id?: string;
  /** Set if it may appear or change without being news. */
  readonly isPassing?: true;
  /** Set for a warning that `/peer merge` accepts only after the mesh has listed it. */
  readonly needsSecondApproval?: true;
}

/** People's words come first, so that long ones cannot push a warning off the screen. */
export function listFindings(state: ReviewState): readonly Finding[] {
  const all = [
    ...listPostsOfNote(state).map((post) => describePost(post, state)),
    ...listStopEvents(state).map((stop) => describeStop(stop, state)),
    ...listStepFindings(state),
    ...listBotFindings(state),
    describeCi(state),
    ...listOverlapNotes(state),
    ...listWarnings(state),
    ...listPolledReason(state),
  ];
  return all.filter((finding, index) => all.findIndex((other) => idOf(other) === idOf(finding)) === index);
}

const idOf = ({ id, text }: Finding): string => id ?? text;

/** What was not there before counts at any time, because the clocks of the PCs and the forge may differ. */
export function listNews(shown: ReviewState, current: ReviewState): readonly Finding[] {
  const listAll = (state: ReviewState) => [
    ...listFindings(state),
    ...state.posts.filter(hasWords).map((post) => describePost(post, state)),
  ];
  const known = new Set(listAll(shown).map(idOf));
  const news = listAll(current).filter((one) => !one.isPassing && !known.has(idOf(one)));
  return [...new Map(news.map((finding) => [idOf(finding), finding])).values()];
}

/** The forge's times have whole seconds. */
const startOf = ({ work: { steps }, pull }: ReviewState): number =>
  Math.min(pull.openedAt, ...steps.map(({ trigger, createdAt }) => Date.parse(trigger?.at ?? createdAt) - 999));

const commandTypeOf = ({ body }: Post) => parseCommand(body, { isSpecialty: () => false })?.type;

export const isStop = (post: Post): boolean => commandTypeOf(post) === 'stop';

/** A bare command other than a stop says nothing. */
export const hasWords = (post: Post): boolean => post.body.trim() !== '' && (isStop(post) || !isOnlyCommand(post.body));

const listPostsOfNote = (state: ReviewState): readonly Post[] =>
  state.posts.filter((post) => hasWords(post) && post.editedAt >= startOf(state));

function describePost(post: Post, state: ReviewState): Finding {
  const { by, body, at, editedAt, place, issue, path, position } = post;
  const places = {
    conversation: 'on the pull request',
    issue: `on issue #${issue}`,
    review: 'in a review',
    line: `on ${inlineCode(path ?? '')}, ${position}`,
  };
  const time = formatLocalTime(editedAt, state.nowMs);
  return {
    label: isStop(post) ? 'stop' : 'comment',
    text: `${sanitizeName(by)} ${places[place]}, ${editedAt > at ? 'edited ' : ''}${time}:`,
    quote: body.trim(),
    id: `${idOfPost(post)} ${body}`,
  };
}

function listEventCommands({ events, pull, label }: ReviewState): readonly Command[] {
  const grammar = { label, isSpecialty: () => false };
  return events.flatMap((event) => commandOfEvent(event, grammar, event.issue === pull.number) ?? []);
}

export const listStopEvents = (state: ReviewState): readonly Command[] =>
  listEventCommands(state).filter(({ type, at }) => (type === 'stop' || type === 'drop-merge') && at >= startOf(state));

function describeStop({ type, source, by, at, issue }: Command, { label, nowMs }: ReviewState): Finding {
  const removed = type === 'drop-merge' ? 'the merge label' : `the label ${inlineCode(label)}`;
  const deed = source === 'closed' ? `closed #${issue}` : `removed ${removed} from #${issue}`;
  const text = `${sanitizeName(by?.login ?? 'someone')} ${deed}, ${formatLocalTime(at, nowMs)}.`;
  return { label: 'stop', text, id: `${deed} ${at}` };
}

/**
 * Whether the work is stopped, or the last command is a stop that the poller may not have seen yet. Only the poller can tell
 * whether closing the issue was a stop, because the merge of another pull request closes it too.
 */
export function isStopped(state: ReviewState): boolean {
  const issue = parseIssueKey(state.work.origin.key)?.number;
  const events = listEventCommands(state).filter(({ source }) => source !== 'closed');
  const commands = [...events, ...state.posts.map((post) => ({ ...post, type: commandTypeOf(post) }))]
    .filter((one) => one.at >= state.pull.openedAt && [state.pull.number, issue, undefined].includes(one.issue))
    .filter(({ type }) => type === 'stop' || type === 'start' || type === 'merge')
    .toSorted((a, b) => a.at - b.at);
  return state.work.pull?.stopped === true || commands.at(-1)?.type === 'stop';
}

/** A task that still runs is an obstacle. One whose request was deleted, or that was retried, has left nothing open. */
export const listOpenSteps = ({ steps }: Work): readonly UnsettledStep[] =>
  listUnsettledSteps(steps).filter(
    ({ step, cause }) =>
      cause !== 'no-commit' ||
      step.result !== null ||
      (isEnded(step) && step.retriedAs === null && endTypeOf(step) !== 'withdrawal'),
  );

export const unsettledTexts: Readonly<Record<UnsettledStep['cause'], string>> = {
  'no-commit': 'a request has led to no commit',
  question: 'the agent’s question has no answer',
  'late-note': 'a message has come too late for the agent',
};

function listStepFindings({ work }: ReviewState): readonly Finding[] {
  const open = listOpenSteps(work);
  // The commit for a later request may have nothing to do with these.
  const earlier = work.steps.filter(
    (step) =>
      isRequested(step) &&
      step.result?.pullRequest?.number === work.pull?.number &&
      !hasRunChecks(step) &&
      !open.some((one) => one.step === step),
  );
  const describe = (label: Finding['label'], { step, cause }: UnsettledStep): readonly Finding[] => {
    const textOf = (type: UnsettledStep['cause']): string => `In task ${shortTaskId(step.id)}, ${unsettledTexts[type]}`;
    const notes = listLateNotes(step).map((quote) => ({
      label,
      text: `${textOf('late-note')}:`,
      quote,
      id: `${step.id} ${quote}`,
    }));
    const lead = cause === 'late-note' ? 'Without that message, the' : `${textOf(cause)}. The`;
    const reply = step.summary ?? step.question;
    if (reply) return [...notes, { label, text: `${lead} agent wrote:`, quote: reply, id: `${step.id} reply` }];
    return cause === 'late-note'
      ? notes
      : [...notes, { label, text: `${textOf(cause)}${step.reason ? ` (${step.reason})` : ''}.` }];
  };
  return [
    ...earlier.flatMap((step) => describe('note', { step, cause: 'no-commit' })),
    ...open.flatMap((one) => describe('open', one)),
  ];
}

const maxOverlaps = 5;

function listOverlapNotes({ overlaps }: ReviewState): readonly Finding[] {
  const texts = overlaps.slice(0, maxOverlaps).map(({ work: { pull, origin }, paths }) => {
    const names = limitList(
      paths.map((path) => inlineCode(path)),
      3,
    );
    return `PR #${pull?.number} (${oneLine(workTitleOf(origin), 60)}) also changes ${names.join(', ')}.`;
  });
  const others = overlaps.slice(maxOverlaps).map(({ work }) => `#${work.pull?.number}`);
  if (others.length > 0) texts.push(`Other pull requests with a shared file: ${limitList(others, 20).join(', ')}.`);
  return texts.map((text) => ({ label: 'note', text, isPassing: true }));
}

const maxBotFindings = 10;

function listBotFindings({ botFindings }: ReviewState): readonly Finding[] {
  const omitted = botFindings.slice(0, -maxBotFindings);
  const shown = botFindings.slice(-maxBotFindings).map(
    ({ id, by, path, position, body }): Finding => ({
      label: 'finding',
      text: `${sanitizeName(by)} on ${inlineCode(path)}, ${position}: ${oneLine(visibleText(body), 200)}`,
      id: `line-${id}`,
    }),
  );
  return omitted.length === 0
    ? shown
    : [{ label: 'finding', text: `${omitted.length} older ones are open too.` }, ...shown];
}

const nameChecks = (checks: readonly PullCheck[]): string =>
  limitList([...new Set(checks.map(({ name }) => inlineCode(name, 80)))], 5).join(', ');

/** A run that has given no result is a warning, and no failure. */
export const listOwnFailures = ({ pull, inheritedFailures }: PullState): readonly PullCheck[] =>
  pull.checks.filter((check) => isFailing(check) && !check.hasNoResult && !inheritedFailures.includes(check));

const listUnfinishedChecks = ({ pull }: PullState): readonly PullCheck[] =>
  pull.checks.filter(({ state, hasNoResult }) => state === 'running' || state === 'waiting' || hasNoResult);

/** The mesh stops waiting for a missing check that is overdue, unless the check is required. */
const listAwaitedChecks = ({ missingChecks, requiredChecks }: PullState): readonly PullCheck[] =>
  missingChecks.flatMap(({ check, isOverdue }) => (!isOverdue || requiredChecks.has(check.name) ? check : []));

export const waitsForCi = (state: PullState): boolean =>
  listUnfinishedChecks(state).length > 0 || listAwaitedChecks(state).length > 0;

function describeCi(state: ReviewState): Finding {
  const { pull, inheritedFailures, missingChecks } = state;
  const groups = [
    ['failed', listOwnFailures(state)],
    [`failed on ${inlineCode(pull.base)} too`, inheritedFailures],
    ['no result yet', listUnfinishedChecks(state)],
    ['not started', listAwaitedChecks(state)],
  ] as const;
  const parts = groups.flatMap(([text, checks]) => (checks.length === 0 ? [] : `${text}: ${nameChecks(checks)}`));
  // An overdue check is named by its warning.
  const outcome = missingChecks.length > 0 ? 'incomplete' : 'passed';
  const plain = pull.checks.length === 0 ? 'no check has reported' : outcome;
  return { label: 'CI', text: parts.join(' · ') || plain, id: 'CI', isPassing: true };
}

function listWarnings(state: ReviewState): readonly Finding[] {
  const { work, pull, notices, botFindings, removedCommit, requiredChecks, missingChecks, nowMs } = state;
  const lists = notices.flatMap(({ body }) => {
    const marker = parsePullMarker(body);
    return marker?.type === 'warnings' ? { marker, body } : [];
  });
  const isListed = ({ key }: KeyedWarning): boolean => lists.some(({ marker }) => marker.keys.includes(key));
  // The missing result of a required check is no warning, because no approval can accept it.
  const checks = pull.checks.filter(({ name }) => !requiredChecks.has(name));
  const present = [
    ...(removedCommit === null ? [] : [toRemovedCommitWarning(pull, removedCommit)]),
    ...listEvidentWarnings({ ...pull, checks }, nowMs),
    ...missingChecks.filter(({ check, isOverdue }) => isOverdue && !requiredChecks.has(check.name)),
  ];
  const unlisted = present.filter((warning) => !isListed(warning));
  const verdict = findBotVerdict(pull, botFindings);
  const failedReviews = verdict === null ? (pull.failedReviewChecks ?? []) : [];
  const toWarning = (text: string): Finding => ({ label: 'warning', text });
  const current = [
    ...failedReviews.map(
      ({ name }): Finding => ({
        label: 'note',
        text: `The review check ${inlineCode(name)} has failed without a finding on this commit, as it does without quota.`,
      }),
    ),
    ...work.concerns.flatMap(({ level, key, text }): Finding | [] => {
      const keyed = {
        'request-ignored': () => [toIgnoredRequestWarning(text)],
        'open-objection': () =>
          (isMerging(work) ? [] : (work.head?.objections ?? [])).flatMap((one) =>
            mayOverrule(work, one) ? [] : toObjectionWarning(one, pull.head),
          ),
      };
      // While the mesh can ask that PC, it lists no warning, and a first approval is enough.
      if (key === 'open-objection' && isAskingPc(work)) return [];
      const isUnlisted = (key === 'request-ignored' || key === 'open-objection') && !keyed[key]().every(isListed);
      return level === 'failure' ? [] : { label: level, text, ...(isUnlisted && { needsSecondApproval: true }) };
    }),
    ...listWarningsOf(pull.body).map(toWarning),
    ...(verdict === null ? [] : [toWarning(explain(verdict.warning))]),
    ...groupWarnings(unlisted).map((one): Finding => ({ ...toWarning(explain(one)), needsSecondApproval: true })),
    ...groupWarnings(present.filter(isListed)).map((one) => toWarning(explain(one))),
  ] as const;
  // An approval accepts the warnings of every earlier list, and some of them outlive a push.
  const earlier = lists
    .flatMap(({ body }) => body.match(/(?<=^- ).+/gm) ?? visibleText(body))
    .filter((text) => !current.some((finding) => finding.text === text));
  return [...current, ...earlier.map((text) => toWarning(`Listed earlier by the mesh: ${text}`))];
}

/** The command finds these itself, in the results or on the forge, which are newer than the last poll. */
const reasonsFoundAnew: readonly MergeReasonType[] = [
  'stopped',
  'draft',
  'awaits-author',
  'approved-awaits-author',
  'tests-failed',
  'open-objection',
  'work-left-out',
  'request-ignored',
  'entry-in-release',
  'tests-not-run',
  'unapproved-untested',
  'check-failed',
  'check-missing',
  'checks-running',
  'review-required',
  'review-check-failed',
  'removed-commits',
  'newer-comment',
  'forge-pending',
  'merging',
];

const isAskingPc = ({ pull }: Work): boolean =>
  pull !== null && ['awaits-author', 'approved-awaits-author'].includes(polledReasonOf(pull) ?? '');

function describeWaitForPc({ head, concerns }: Work): string | undefined {
  if (head === null || !hasConcern(concerns, 'open-objection'))
    return head?.wait && `for ${awaitedPcsText(settingsNotesOf(head))} to test the change`;
  const pcs = objectingPcsText(head.objections);
  return `for ${pcs} to test the change. If ${pcs} is off or gives no result, you can accept a warning to merge without that test`;
}

function listPolledReason({ work, lacksReview }: ReviewState): readonly Finding[] {
  const { pull } = work;
  const known = [lacksReview && 'for an approving review', describeWaitForPc(work)].flatMap((text): Finding | [] =>
    text ? { label: 'waits', text, isPassing: true } : [],
  );
  const type = pull && polledReasonOf(pull);
  if (!pull || type === null || rowOf(type).isReady || reasonsFoundAnew.includes(type)) return known;
  const { kind } = rowOf(type);
  const wait = describeWait(type, pull.waitsFor);
  if (kind === 'wait' || kind === 'blocker') return [...known, { label: 'waits', text: wait, isPassing: true }];
  return [...known, { label: kind === 'warning' ? 'warning' : 'note', text: `The merge waits ${wait}.` }];
}
