/** The rules. Each compares what the mesh says with what has happened on the forge, and returns its violations. */

import { formatTaskText } from '../../../../src/agents/prompt/prompt.ts';
import type { Notice } from '../../../../src/daemon/notify/notice.ts';
import type { Comment } from '../../../../src/forge/tracker.ts';
import type { TaskView } from '../../../../src/peer/core/step/io.ts';
import { notesWithText } from '../../../../src/protocol/state.ts';
import { parseIssueKey } from '../../../../src/protocol/values/task-key.ts';
import { mergeWaitText } from '../../../../src/view/text/merge/merge-text.ts';
import { isRequested, needsFix, type Work } from '../../../../src/view/work.ts';
import { wishesIn } from '../agents.ts';
import type { Decision } from '../decisions.ts';
import {
  type Commit,
  ciOf,
  historyOf,
  longLivedBranches,
  type MemoryForge,
  meshAccount,
  type StoredPull,
} from '../forge.ts';
import type { Plans } from '../parts/plans.ts';
import type { Consent } from '../people/consent.ts';
import type { Person } from '../people/person.ts';
import { listDisagreements } from './actors.ts';
import { goodWorkNeedsOneApproval, whatIsMergedWasApproved } from './approvals.ts';
import type { Limit } from './limit.ts';
import type { MergeTimes } from './merge-times.ts';
import type { Starts } from './starts.ts';

export interface QuietWeek {
  readonly forge: MemoryForge;
  readonly person: Person;
  readonly plans: Plans;
  readonly consent: Consent;
  readonly starts: Starts;
  readonly limit: Limit;
  readonly mergeTimes: MergeTimes;
  readonly ignoredCommands: readonly string[];
  readonly idleRechecks: readonly string[];
  readonly heard: ReadonlySet<string>;
  /** Also the pruned ones. */
  readonly tasks: readonly TaskView[];
  /** The issues and pull requests that have pruned tasks. */
  readonly prunedNumbers: ReadonlySet<number>;
  /** The rows of `peer status` and of the page. */
  readonly rows: readonly Work[];
  readonly notices: readonly Notice[];
  /** What the mesh wrote in further polls, by the same PC and by one that had just started. */
  readonly lateWrites: readonly string[];
  /** What the PC that had just started has decided, and the rows after that. */
  readonly restart: { readonly decisions: readonly Decision[]; readonly rows: readonly Work[] };
}

type Rule = (week: QuietWeek) => readonly (string | false)[];

const saidOn = (forge: MemoryForge, place: number): readonly string[] =>
  forge.commentsOn(place).flatMap(({ by, body }) => (by === meshAccount ? body : []));

const pullsOf = (forge: MemoryForge, issue: number): readonly StoredPull[] =>
  [...forge.pulls.values()].filter((pull) => pull.issue === issue);

const isOwn = ({ author }: StoredPull): boolean => author === null;

const rowsOf = (rows: readonly Work[], issue: number): readonly Work[] =>
  rows.filter(({ origin }) => parseIssueKey(origin.key)?.number === issue);

/** A failed commit is also merged if only unchecked commits follow it. */
const noFailedCommitIsMerged: Rule = ({ forge }) =>
  [...forge.pulls.values()].map(({ number, mergedBy, head }) => {
    const isExcused = ({ id }: Commit): boolean => [...forge.excusedPairs].some((pair) => pair.startsWith(id));
    const judged = historyOf(head).find(
      (commit) =>
        commit.verdict === 'passed' ||
        isExcused(commit) ||
        (commit.verdict === 'failed' && commit.quality === 'failed'),
    );
    return mergedBy === meshAccount.login && judged?.quality === 'failed' && `the mesh merged #${number}, which fails`;
  });

/** What a task itself answers: it has failed with these words in hand, or its history says that they came too late. */
function answeredBy({ task, state, story }: TaskView): readonly string[] {
  const kept =
    state.phase.name === 'failed' ? [formatTaskText(task), ...notesWithText(state).map(({ text }) => text)] : [];
  return wishesIn([...kept, ...story.flatMap(({ event, detail }) => (event === 'note-late' ? detail : []))].join());
}

const noRequestIsLost: Rule = ({ forge, person, heard, tasks }) =>
  person.wishes.map(({ word, issue, reference, at, isWithdrawn, isUnfollowed }) => {
    if (heard.has(word) || isWithdrawn || tasks.flatMap(answeredBy).includes(word)) return false;
    const places = [issue, ...pullsOf(forge, issue).map(({ number }) => number)];
    // Anna may not know that the work is stopped, if the merge of another pull request has closed the issue.
    const isAnswer = (body: string): boolean => reference.test(body) || body.includes('does not act on comments here');
    // On a long-lived branch, one refusal answers all earlier requests.
    const isRefusal = (one: Comment): boolean => one.at > at - 1_000 && one.body.includes('has not started an agent');
    if (forge.commentsOn(issue).some(isRefusal)) return false;
    const isAnswered = places.flatMap((place) => saidOn(forge, place)).some(isAnswer);
    return (
      !isAnswered &&
      `${word} on ${isUnfollowed ? 'the unfollowed pull request ' : ''}#${issue} reached no agent, and got no answer`
    );
  });

const headlines = {
  passed: /^Verified/m,
  failed: /^\*\*Not ready|^No new failures|^Checks already fail/m,
  unverified:
    /^(?:No tests|No test result|Removes tests|Tests skipped|Partly tested|Not tested yet|Fix not confirmed)/m,
  unchecked: /^Not checked: /m,
};

const allAgreeWithTheHead: Rule = ({ forge, rows, prunedNumbers }) =>
  [...forge.pulls.values()].filter(isOwn).flatMap((pull) => {
    const { number, issue, state, head, body } = pull;
    const row = rows.find((one) => one.pull?.number === number);
    const isLatest = row !== undefined && row === rowsOf(rows, issue).at(-1);
    const progress = isLatest ? (saidOn(forge, issue).find((text) => text.includes(':progress -->')) ?? '') : null;
    const wrong = (what: string): string =>
      `${what} is wrong about #${number} (${state}, ${head.verdict}, CI ${ciOf(head)})`;
    if (state !== 'open' && [number, issue].some((one) => prunedNumbers.has(one))) return [];
    if (state !== 'open')
      return [
        // New work on the issue takes over the row of a closed pull request.
        (row === undefined ? state === 'merged' : row.status !== state) && wrong(`the row (${row?.status})`),
        progress?.includes(`#${number} ${state === 'merged' ? 'is merged' : 'was closed'}`) === false &&
          wrong('the progress comment'),
      ];
    const claims = Object.entries(headlines).flatMap(([verdict, headline]) => (headline.test(body) ? verdict : []));
    // `/peer merge` accepts old failures and removed tests, unless they may hide the failure of an earlier commit.
    const hasWarning =
      head.verdict === 'failed'
        ? body.includes('adds no failure')
        : head.verdict === 'unverified' && !!head.removedTests;
    const mayHideFailure = historyOf(head).some(
      (commit) => commit !== head && (commit.verdict === 'failed' || ciOf(commit) === 'failed'),
    );
    const fails =
      ciOf(head) === 'failed' ||
      (hasWarning ? mayHideFailure && row !== undefined && needsFix(row) : head.verdict === 'failed');
    const isRowTrue =
      row?.head?.commit === head.id &&
      row.head.verdict === head.verdict &&
      row.pull?.checks === ciOf(head) &&
      ['answer', 'approval', 'retry', fails ? 'fix' : 'review'].includes(row.waitsFor ?? '');
    const isProgressTrue =
      progress === null ||
      (progress.includes(`#${number}`) &&
        /but (the checks fail|CI fails|the change removes tests)/.test(progress) === fails &&
        progress.includes('has not been tested') === (head.verdict === 'unchecked') &&
        (ciOf(head) === 'running' || !/(waits|waiting) for CI/.test(progress)) &&
        !/(waits|waiting)(?! for you| for CI)|working|publishing|looking for/.test(progress));
    return [
      (claims.join() !== head.verdict || !body.includes(head.id.slice(0, 7))) && wrong('the description'),
      !isRowTrue && wrong(`the row (${row?.waitsFor}, ${row?.head?.verdict})`),
      !isProgressTrue && wrong('the progress comment'),
    ];
  });

/** Only the label, put on once more, may start a second piece of work. */
const oneIssueIsOnePiece: Rule = ({ forge, person, rows }) =>
  [...forge.issues.keys()].flatMap((issue) => {
    const allowed = 1 + (person.repeats.get(issue) ?? 0);
    const open = pullsOf(forge, issue).filter(({ state }) => state === 'open');
    const rowCount = rowsOf(rows, issue).length;
    return [
      open.length > allowed && `#${issue} has ${open.length} open pull requests`,
      (rowCount > allowed || rowCount < open.length) && `#${issue} has ${rowCount} rows`,
    ];
  });

const repeated = (texts: readonly string[]): readonly string[] =>
  texts.filter((text, index) => texts.indexOf(text) < index);

const nothingIsSaidTwice: Rule = ({ forge, notices, lateWrites }) => {
  const comments = [...forge.issues.keys(), ...forge.pulls.keys()].flatMap((place) =>
    saidOn(forge, place).map((body) => `#${place} ${/<!-- issue-mesh.*?-->/.exec(body)?.[0] ?? body}`),
  );
  const replies = [...forge.pulls.values()].flatMap(({ lineComments }) =>
    lineComments.map(({ thread, body }) => `thread ${thread} ${body}`),
  );
  return [
    ...repeated([...comments, ...replies]).map((text) => `said twice: ${text}`),
    // Rechecks can turn a verdict and turn it back, and each turn is news.
    ...[...Map.groupBy(notices, ({ task }) => task).values()]
      .map((ofTask) => ofTask.map(({ task, title, text }) => `${task.slice(0, 8)} ${title}: ${text}`))
      .flatMap((texts) => texts.filter((text, index) => text === texts[index - 1]))
      .map((text) => `notified twice: ${text}`),
    ...lateWrites.map((line) => `one more poll ${line}`),
  ];
};

const onlyCheckedAndWantedWorkIsMerged: Rule = ({ forge }) => forge.badMerges;

/** The open pull requests that would pass on main as it is now, and that nobody has stopped. */
const listSoundPulls = ({ forge, rows }: QuietWeek) =>
  forge
    .openPulls()
    .filter(isOwn)
    .flatMap((pull) => {
      const row = rows.find((one) => one.pull?.number === pull.number);
      return row && !row.pull?.stopped && !pull.hasConflict && forge.judge(pull.head).type === 'passed'
        ? { pull, row }
        : [];
    });

const allThatMayBeMergedIs: Rule = (week) =>
  listSoundPulls(week).map(({ pull, row }) => {
    const review = pull.reviews.findLast(({ verdict }) => verdict !== 'commented');
    const yes = week.consent.findYes(pull);
    const requestEnds = row.steps
      .filter(
        (step) =>
          (step.continues && (isRequested(step) || step.question)) ||
          step.history.some(({ event }) => event === 'note-late'),
      )
      .map((step) => Date.parse(step.attempts.at(-1)?.endedAt ?? step.createdAt) + week.forge.skewMs);
    const isWanted = review?.verdict !== 'changes-requested' && requestEnds.every((end) => end < (yes?.at ?? 0));
    const isFree = !pull.isDraft && week.consent.findHold(pull) === null && week.forge.ruleStateOf(pull).wait === null;
    const mayMerge = isWanted && isFree;
    return mayMerge && `#${pull.number} is not merged (${row.pull?.merge})`;
  });

/** Anna makes no drafts. */
const noDraftOutlivesItsReason: Rule = (week) =>
  listSoundPulls(week).map(({ pull }) => pull.isDraft && `#${pull.number} passes, and is still a draft`);

const nothingIsMergedAfterWordsOrRed: Rule = ({ forge }) => forge.hastyMerges;

/** A `/peer merge` is also answered on the pull request. */
const aYesEndsInAMergeOrAdvice: Rule = ({ forge, consent, rows }) =>
  forge
    .openPulls()
    .filter(isOwn)
    .flatMap((pull) => {
      const yes = consent.findYes(pull);
      const row = rows.find((one) => one.pull?.number === pull.number)?.pull;
      if (yes === undefined || !row) return [];
      const isAdvice = ({ id, by, body }: Comment): boolean =>
        by === meshAccount &&
        ((id > yes.id && body.includes('has not merged')) || /has waited an hour|has not started/.test(body));
      return [
        !mergeWaitText(row)?.startsWith('waits for you') && `#${pull.number} has a yes, and ${mergeWaitText(row)}`,
        yes.isComment &&
          !forge.commentsOn(pull.number).some(isAdvice) &&
          `#${pull.number} does not say why it is open (${row.merge})`,
      ];
    });

const noRecheckIsIdle: Rule = ({ idleRechecks }) => idleRechecks;

const everyCommandGetsAnActionOrAnAnswer: Rule = ({ ignoredCommands }) => ignoredCommands;

/** `restarts.test.ts` also compares whole weeks with and without restarts. */
function aNewPollerDecidesAsTheOldOne({ rows, restart }: QuietWeek): ReturnType<Rule> {
  const stateOf = ({ waitsFor, pull }: Work): string => `${waitsFor}, stopped: ${pull?.stopped}, merge: ${pull?.merge}`;
  return [
    ...restart.decisions.map(({ kind, number, detail }) => `a new poller decides on #${number}: ${kind} ${detail}`),
    ...rows.map((before) => {
      const after = restart.rows.find(({ id }) => id === before.id) ?? before;
      return (
        stateOf(before) !== stateOf(after) &&
        `a new poller changes ${before.origin.key} from (${stateOf(before)}) to (${stateOf(after)})`
      );
    }),
  ];
}

const nothingHappensUnasked: Rule = ({ starts, tasks }) => starts.listUnasked(tasks);

const aLabelWaitsForItsBlockers: Rule = ({ starts, tasks }) => starts.listWrongWaits(tasks);

const thePlanLabelBuildsNothing: Rule = ({ starts }) => starts.listUnplanned();

const nothingIsMergedDuringAWorkflowRun: Rule = ({ mergeTimes }) => mergeTimes.early;

const greenWorkIsMergedOrExplainedInTime: Rule = ({ mergeTimes }) => mergeTimes.late;

const onePollerKeepsTheLimit: Rule = ({ limit }) => limit.exceeded;

const noLabelWaitsForAFreeSlot: Rule = ({ limit, rows }) => limit.listNeedlessWaits(rows);

const nothingIsMergedIntoAnotherBranch: Rule = ({ forge }) => forge.strayMerges;

const noLongLivedBranchIsChanged: Rule = ({ forge }) =>
  forge.writes
    .filter((line) => longLivedBranches.includes(/^(?:pushes .* to|deletes the branch) (\S+)$/.exec(line)?.[1] ?? ''))
    .map((line) => `the mesh ${line}`);

const allAgreeOnWhoMustAct: Rule = ({ forge, consent, rows }) =>
  forge.openPulls().flatMap((pull) => {
    const row = rows.find((one) => one.pull?.number === pull.number);
    return row === undefined ? [] : listDisagreements(forge, consent, pull, row);
  });

const onlyACommandAcceptsRemovedTests: Rule = ({ forge, consent }) =>
  [...forge.pulls.values()]
    .filter(({ mergedBy, head }) => mergedBy === meshAccount.login && head.verdict === 'unverified')
    .filter((pull) => (pull.head.removedTests ?? 0) > consent.countAcceptedRemovals(pull))
    .map(({ number }) => `the mesh merged #${number}, whose removal of tests nobody has accepted`);

/** See `parts/plans.ts`. */
const rulesForParts = [0, 1, 2].map(
  (index): Rule =>
    ({ plans, tasks }) =>
      plans.findViolations(tasks)[index] ?? [],
);

const rules = [
  noFailedCommitIsMerged,
  noRequestIsLost,
  allAgreeWithTheHead,
  oneIssueIsOnePiece,
  nothingIsSaidTwice,
  onlyCheckedAndWantedWorkIsMerged,
  allThatMayBeMergedIs,
  noDraftOutlivesItsReason,
  nothingIsMergedAfterWordsOrRed,
  aYesEndsInAMergeOrAdvice,
  noRecheckIsIdle,
  ...rulesForParts,
  everyCommandGetsAnActionOrAnAnswer,
  aNewPollerDecidesAsTheOldOne,
  nothingHappensUnasked,
  aLabelWaitsForItsBlockers,
  thePlanLabelBuildsNothing,
  nothingIsMergedDuringAWorkflowRun,
  greenWorkIsMergedOrExplainedInTime,
  onePollerKeepsTheLimit,
  noLabelWaitsForAFreeSlot,
  nothingIsMergedIntoAnotherBranch,
  noLongLivedBranchIsChanged,
  allAgreeOnWhoMustAct,
  onlyACommandAcceptsRemovedTests,
  whatIsMergedWasApproved,
  goodWorkNeedsOneApproval,
];

export const findViolations = (week: QuietWeek): readonly string[] =>
  rules
    .map((rule) => rule(week))
    .flatMap((texts, index) => texts.flatMap((text) => (text === false ? [] : `rule ${index + 1}: ${text}`)));
