/** The report on a piece of work. `peer task`, `--follow`, the live screen and the web page only lay out its rows. */

import type { ResultDetails } from '../../protocol/result-details.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import { explainsVerdict, hasConcern, listConcerns } from '../concerns/concerns.ts';
import { type Head, isBad, settingsNotesOf } from '../concerns/head.ts';
import type { TaskJson } from '../task-json.ts';
import { borrowedCommandText, listSettingsTexts } from '../text/checks/settings-text.ts';
import { findOwnersTurn, verdictText, verdictToneOf } from '../text/checks/verdict-text.ts';
import { listWaitCauses } from '../text/checks/wait-text.ts';
import { concernLabels, notableChangesOf, proofOf } from '../text/review-text.ts';
import { hasNewerCommits, type PeerNameLookup, splitQuestion, unchangedText } from '../text/task-text.ts';
import { descriptionOf, findOpeningStep, isRepair, lastMessageOf, summaryOf, type Work, withHeadOf } from '../work.ts';
import { type CheckFacts, isDetail, listCheckRows, listNotableRows, sumUpPassingDetails } from './check-rows.ts';
import { type ReportRow, rowMakerFor } from './row.ts';
import { shownResultOf } from './shown-result.ts';
import { listStateRows } from './state-rows.ts';

/** The work as it is now, or the step that a person has named. `work` is null if the other steps are not known. */
type Subject =
  { readonly work: Work; readonly step?: undefined } | { readonly work: Work | null; readonly step: TaskJson };

const message = rowMakerFor('message');
const evidence = rowMakerFor('evidence');
const terminal = rowMakerFor('terminal');

/** Finished work starts with what it does and whether it works. Other work starts with what it waits for. */
export function reportOn(subject: Subject, nameOf: PeerNameLookup, nowMs: number): readonly ReportRow[] {
  const { work, step } = subject;
  const task = withHeadOf(work, subject.step === undefined ? subject.work.current : subject.step);
  const isAboutWork = work !== null && (step === undefined || (step.id === work.origin.id && step.result !== null));
  const summary = isAboutWork ? listSummary(work) : message('summary', task.result && task.summary);
  const lastWords = shownResultOf(isAboutWork ? work.published : task)?.lastWords;
  const stillFails = work?.head ? isBad(work.head) : true;
  const findings = [
    ...message('last words', stillFails && lastWords, 'act'),
    ...summary,
    ...listRepairMessages(work, task, summary),
    ...listEvidence(task, work),
  ];
  const state = listStateRows(task, work, nameOf, nowMs);
  if (task.result !== null) return [...findings, ...state];
  const question = step === undefined ? listOpenQuestion(task) : listLastWords(step);
  return [...question, ...evidence('files', unchangedText(task)), ...state, ...findings];
}

function listSummary(work: Work): readonly ReportRow[] {
  const summary = summaryOf(work);
  if (work.published === null) return message('answer', summary);
  const isOpening = summary === findOpeningStep(work)?.summary;
  return [
    ...message('summary', descriptionOf(work)),
    ...message('message', lastMessageOf(work)),
    ...message('update', !isOpening && summary),
  ];
}

/** The forge gets no comment for an ordinary repair, although its agent may have something to say. */
function listRepairMessages(work: Work | null, task: TaskJson, shown: readonly ReportRow[]): readonly ReportRow[] {
  const texts = (work?.steps ?? []).filter(isRepair).flatMap(({ id, summary, result }) => {
    const isShown = shown.some(({ text }) => text === summary) || (id === task.id && result === null);
    return summary && !isShown ? `Step ${shortTaskId(id)}:\n${summary}` : [];
  });
  return message('repairs', texts.join('\n\n'));
}

const listOpenQuestion = ({ status, plan, summary, question }: TaskJson): readonly ReportRow[] =>
  message(plan ? 'plan' : 'question', status === 'needs-answer' && (plan ?? summary ?? question));

/** A step's status already has its question. Without the whole message, only the lines before that are missing. */
function listLastWords({ plan, summary, question, answered }: TaskJson): readonly ReportRow[] {
  if ((plan ?? summary) !== undefined) return message(plan ? 'plan' : 'question', plan ?? summary);
  return splitQuestion(question ?? answered ?? '').introLines.flatMap((line) => evidence('said', line));
}

function listEvidence(task: TaskJson, work: Work | null): readonly ReportRow[] {
  const checked = withHeadOf(work, work?.head?.checkedBy ?? task);
  const result = shownResultOf(checked);
  const all = work?.concerns ?? (result ? listConcerns({ head: result, results: [result] }) : []);
  // The head's row says that the checks fail. Without that row, the rows of the checks say why nothing is verified.
  const concerns = all.filter((one) => (work?.head ? one.level !== 'failure' : !explainsVerdict(one)));
  // The warning has the names.
  const oldFailures = result?.oldFailures &&
    hasConcern(concerns, 'old-failures') && { ...result.oldFailures, names: [] };
  const facts = { ...result, ...(oldFailures && { oldFailures }), proof: result?.proof ?? (work && proofOf(work)) };
  const settings = (!hasNewerCommits(checked) && result?.settings) || {};
  const checks = hasNewerCommits(checked) ? foldEarlierChecks(listCheckRows(facts)) : listCheckRows(facts);
  return [
    ...(work?.head ? listHeadRows(work, work.head, checks, facts) : checks),
    ...concerns.flatMap(({ level, key, text }) => evidence(level, text, concernLabels[key]?.tone ?? 'warn')),
    ...evidence('settings', !settings.awaited && borrowedCommandText(settings, task.repository), 'note'),
    ...listSettingsTexts(settings, result?.checks).flatMap((text) => evidence('settings', text, 'note')),
    ...listNotableRows(work ? notableChangesOf(work) : result?.notableChanges),
    ...terminal('files', !hasNewerCommits(checked) && describeFiles(result?.changedFiles)),
  ];
}

function describeFiles(files: ResultDetails['changedFiles']): string | null {
  if (files === undefined) return null;
  const otherCount = files.count - files.paths.length;
  return `${files.paths.join(', ')}${otherCount > 0 ? `, and ${otherCount} more` : ''}`;
}

/** A verified head takes one line, with all that has passed behind it. */
function listHeadRows(work: Work, head: Head, checks: readonly ReportRow[], facts: CheckFacts): readonly ReportRow[] {
  const isVerified = head.verdict === 'passed' && !isBad(head);
  const folded = checks.filter((row) => isDetail(row, facts, isVerified));
  const verdict = [head.commit?.slice(0, 10), verdictText(head)].filter(Boolean).join(': ');
  const text = [verdict, ...(isVerified ? sumUpPassingDetails(facts) : [])].join(' · ');
  const causes = head.wait ? listWaitCauses(settingsNotesOf(head)) : [];
  return [
    ...evidence('head', text, verdictToneOf(work)).map((row) => (folded.length > 0 ? { ...row, folded } : row)),
    ...causes.flatMap((one) => evidence('cause', one, 'warn')),
    ...evidence('to do', findOwnersTurn(work), 'note'),
    ...checks.filter((row) => !folded.includes(row)),
  ];
}

/** They say nothing about the head, so none of them may look like a pass or a failure of it. */
function foldEarlierChecks(rows: readonly ReportRow[]): readonly ReportRow[] {
  const folded = rows
    .filter(({ subject }) => subject !== undefined)
    .map((row): ReportRow => ({ ...row, text: `${row.text} (on an earlier commit)`, tone: 'quiet' }));
  return evidence('checks', folded.length > 0 && 'ran only on an earlier commit', 'quiet').map((row) => ({
    ...row,
    folded,
  }));
}
