/**
 * `/peer merge` accepts all that stands on a pull request by then. So `peer merge` prints all of that right above its
 * question, and asks again if more has appeared meanwhile. This file is pure.
 */

import { formatLocalTime, limitList, sanitizeName } from '../../base/console-text.ts';
import { inlineCode, oneLine } from '../../base/lines.ts';
import { visibleText } from '../../forge/text/issue-text.ts';
import { parsePullMarker } from '../../forge/text/pull-marker.ts';
import { listWarningsOf } from '../../forge/text/warning.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import { hasConcern } from '../../view/concerns/concerns.ts';
import { hasRunChecks, settingsNotesOf } from '../../view/concerns/head.ts';
import { listLateNotes, listUnsettledSteps, type UnsettledStep } from '../../view/concerns/unsettled-steps.ts';
import type { MergePreview, NamedReason } from '../../view/merge-preview.ts';
import type { MergeReasonType } from '../../view/merge-reason.ts';
import { endTypeOf } from '../../view/task/end-type.ts';
import { workTitleOf } from '../../view/task/follow-ups.ts';
import { awaitedPcsText, objectingPcsText } from '../../view/text/checks/wait-text.ts';
import { rowOf } from '../../view/text/merge/merge-table.ts';
import { describeWait } from '../../view/text/merge/merge-text.ts';
import { isEnded } from '../../view/text/task-text.ts';
import { isRequested, type Work } from '../../view/work.ts';
import { type Command, commandOfEvent, parseCommand } from '../../watch/commands/command.ts';
import { isOnlyCommand } from '../../watch/commands/syntax/grammar.ts';
import { idOfPost, type Post } from '../../watch/conversation/posts.ts';
import { isFailing } from '../../watch/follow-up/plan/merge/ci.ts';
import { explain } from '../../watch/follow-up/plan/merge/comments.ts';
import { mayOverrule } from '../../watch/follow-up/plan/merge/warnings/accepted-objections.ts';
import { findBotVerdict } from '../../watch/follow-up/plan/merge/warnings/forge-warnings.ts';
import type { Overlap } from './overlaps.ts';
import type { PullState } from './pull-state.ts';

/** The work and its pull request at one moment. `label` is that of the watch, and `login` that of the reviewer. */
export interface ReviewState extends PullState {
  readonly work: Work;
  readonly preview: MergePreview;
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
    ...listFailedCheckLinks(state),
    ...listOverlapNotes(state),
    ...listWarnings(state),
    ...listReasons(state),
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
      : [
          ...notes,
          {
            label,
            text: `${textOf(cause)}${step.reason ? ` (${step.reason})` : ''}.${step.dismissed ? ' It was dismissed.' : ''}`,
          },
        ];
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

const formatNames = (names: readonly string[]): string =>
  limitList([...new Set(names.map((name) => inlineCode(name, 80)))], 5).join(', ');

function describeCi({ pull, preview: { inheritedChecks, missingChecks } }: ReviewState): Finding {
  // A run that has given no result is a warning, and no failure.
  const failed = pull.checks.filter((check) => isFailing(check) && !check.hasNoResult).map(({ name }) => name);
  const unfinished = pull.checks.filter((one) => one.state === 'running' || one.state === 'waiting' || one.hasNoResult);
  const groups = [
    ['failed', failed.filter((name) => !inheritedChecks.includes(name))],
    [`failed on ${inlineCode(pull.base)} too`, inheritedChecks],
    ['no result yet', unfinished.map(({ name }) => name)],
    ['not started', missingChecks.flatMap(({ name, isAwaited }) => (isAwaited ? name : []))],
  ] as const;
  const parts = groups.flatMap(([text, names]) => (names.length === 0 ? [] : `${text}: ${formatNames(names)}`));
  // An overdue check is named by its warning.
  const outcome = missingChecks.length > 0 ? 'incomplete' : 'passed';
  const plain = pull.checks.length === 0 ? 'no check has reported' : outcome;
  return { label: 'CI', text: parts.join(' · ') || plain, id: 'CI', isPassing: true };
}

const listFailedCheckLinks = ({ pull }: ReviewState): readonly Finding[] =>
  nameFailedChecks(pull.checks.filter(({ url }) => url)).map((text) => ({ label: 'CI', text, isPassing: true }));

export const nameFailedChecks = (checks: ReviewState['pull']['checks']): readonly string[] =>
  limitList(
    checks.filter(isFailing).map(({ name, url }) => `${inlineCode(name, 80)}${url ? `: ${url}` : ''}`),
    5,
  );

const toWarning = (text: string): Finding => ({ label: 'warning', text });

/** Lists the warnings and notes about the present head, each type once. */
function listCurrentWarnings(state: ReviewState): readonly Finding[] {
  const { work, pull, preview, botFindings } = state;
  const byType = new Map<string, Finding>();
  for (const { level, key, text } of work.concerns)
    if (level !== 'failure' && !(key === 'open-objection' && onlyWaitsForPc(state)))
      byType.set(key, { label: level, text });
  const verdict = findBotVerdict(pull, botFindings)?.warning;
  if (verdict !== undefined) byType.set(verdict.type, toWarning(explain(verdict)));
  for (const { type, text, needsSecondApproval } of preview.warnings)
    byType.set(type, { ...(byType.get(type) ?? toWarning(text)), ...(needsSecondApproval && { needsSecondApproval }) });
  const failedReviews = (verdict === undefined && pull.failedReviewChecks) || [];
  return [
    ...failedReviews.map(
      ({ name }): Finding => ({
        label: 'note',
        text: `The review check ${inlineCode(name)} has failed without a finding on this commit, as it does without quota.`,
      }),
    ),
    ...byType.values(),
    ...listPassedReviewers(state),
  ];
}

function listPassedReviewers({ askedReviewers, login, preview }: ReviewState): readonly Finding[] {
  const others = askedReviewers.filter((name) => name !== login);
  if (others.length === 0 || preview.isApproved) return [];
  return [toWarning(`A review by ${formatNames(others)} is requested. Your approval merges without that review.`)];
}

/** An approval also accepts what the description and every earlier list say, and some of that outlives a push. */
function listWarnings(state: ReviewState): readonly Finding[] {
  const { pull, notices } = state;
  const findings = [...listCurrentWarnings(state)];
  const listed = notices
    .filter(({ body }) => parsePullMarker(body)?.type === 'warnings')
    .flatMap(({ body }) => body.match(/(?<=^- ).+/gm) ?? visibleText(body));
  // A list may add advice to the text of a concern.
  const isNew = (text: string): boolean => !findings.some((finding) => text.includes(finding.text));
  findings.push(...listWarningsOf(pull.body).filter(isNew).map(toWarning));
  return [...findings, ...listed.filter(isNew).map((text) => toWarning(`Listed earlier by the mesh: ${text}`))];
}

const isAskingPc = ({ preview: { after } }: ReviewState): boolean =>
  after?.type === 'awaits-author' || after?.type === 'approved-awaits-author';

/** While the mesh can ask that PC, there is no warning, unless the approval would merge once the PC is off. */
function onlyWaitsForPc(state: ReviewState): boolean {
  const { work } = state;
  return isAskingPc(state) && !work.head?.objections.some((objection) => mayOverrule(work, objection));
}

/** The mesh ends these waits by itself. The values say what it does before the merge. */
export const ownSteps: Readonly<Partial<Record<MergeReasonType, (base: string) => string>>> = {
  rechecking: (base) => `test it with the newest ${base}`,
  updating: (base) => `update it from ${base}`,
  'repair-waits': (base) => `resolve its conflict with ${base}`,
  'other-pull-first': () => 'wait for its turn',
  'forge-pending': () => 'check it for conflicts',
};

/** Lists what the merge waits for after the approval, apart from the mesh's own steps. */
export function listWaitsAfterApproval({ preview: { after, blockers = [] } }: ReviewState): readonly NamedReason[] {
  const isFirst = after !== null && !(after.type in ownSteps) && !blockers.some(({ type }) => type === after.type);
  return isFirst ? [after, ...blockers] : blockers;
}

/** As in "for an approving review". */
export function describeWaitAfterApproval({ type, needs }: NamedReason, state: ReviewState): string {
  const { work, pull, login } = state;
  const { head, concerns } = work;
  if (type === 'checks-running') return 'for CI';
  if (type === 'review-required') return 'for an approving review';
  if (isAskingPc(state) && type === state.preview.after?.type && head !== null) {
    const isObjection = hasConcern(concerns, 'open-objection');
    return `for ${isObjection ? objectingPcsText(head.objections) : awaitedPcsText(settingsNotesOf(head))} to test the change`;
  }
  const hasOwnRequest = pull.decisions.some(({ by, verdict }) => by === login && verdict === 'changes-requested');
  if (type === 'changes-requested' && hasOwnRequest)
    return `for you: your own review still requests changes, so also submit an approving review at ${pull.url}`;
  return describeWait(type, needs);
}

/** Other findings say the same as these reasons. */
const reasonsShownElsewhere: readonly MergeReasonType[] = [
  'newer-comment',
  'review-requested',
  'unapproved-untested',
  'draft',
];

/** Lists what the approval would override, and what would remain after it. */
function listReasons(state: ReviewState): readonly Finding[] {
  const { before, after, obstacle, warnings } = state.preview;
  const findings: Finding[] = [];
  if (before !== null && before.type !== after?.type && !reasonsShownElsewhere.includes(before.type)) {
    const { kind, isReady } = rowOf(before.type);
    const isShown = warnings.some(({ type }) => type === before.type) || isConcern(state.work, before.type);
    const text = `The merge waits ${describeWait(before.type, before.needs)}.`;
    if (kind !== 'wait' && !isReady && !isShown)
      findings.push({ label: kind === 'warning' ? 'warning' : 'note', text });
  }
  const waits = (obstacle === null ? listWaitsAfterApproval(state) : [])
    .filter(({ type }) => type !== 'checks-running' && rowOf(type).kind !== 'warning')
    .map((wait): Finding => ({ label: 'waits', text: describeWaitAfterApproval(wait, state), isPassing: true }));
  return [...findings, ...waits];
}

const isConcern = ({ concerns }: Work, type: MergeReasonType): boolean => concerns.some(({ key }) => key === type);
