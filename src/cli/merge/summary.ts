/** The lines around the question of `peer merge`. This file is pure. */
import { sanitizeLine } from '../../base/console-text.ts';
import { clip, inlineCode } from '../../base/lines.ts';
import { visibleText } from '../../forge/text/issue-text.ts';
import type { Issue } from '../../forge/tracker.ts';
import { reportOn } from '../../view/report/report.ts';
import { rowText, withoutRepeatedLabels } from '../../view/report/row.ts';
import type { PeerNameLookup } from '../../view/text/task-text.ts';
import { formatDetails, planLines } from '../output/describe-task.ts';
import {
  describeWaitAfterApproval,
  type Finding,
  listFindings,
  listWaitsAfterApproval,
  ownSteps,
  type ReviewState,
} from './findings.ts';

const secondApprovalText = 'The mesh will list this warning in a comment, and only a second approval accepts it.';

export const formatFindings = (findings: readonly Finding[], columns: number | null): readonly string[] =>
  withoutRepeatedLabels(findings).flatMap(({ label, text, quote, needsSecondApproval }) => [
    ...formatDetails([[label, needsSecondApproval ? `${text} ${secondApprovalText}` : text]], columns),
    ...(quote === undefined ? [] : planLines(quote, columns)),
  ]);

const issueStart = { maxLines: 10, maxLength: 800 };

/** Reminds the reviewer of what was asked for. */
export const formatIssueStart = ({ number, title, body }: Issue, columns: number | null): string =>
  [sanitizeLine(`Issue #${number}: ${title}`), ...quoteIssueStart(body, columns)].join('\n');

export function quoteIssueStart(body: string, columns: number | null): readonly string[] {
  const lines = visibleText(body)
    .split(/\r?\n/)
    .filter((line) => line.trim() !== '');
  const kept = lines.length > issueStart.maxLines ? [...lines.slice(0, issueStart.maxLines), '…'] : lines;
  const start = clip(kept.join('\n'), issueStart.maxLength);
  return start === '' ? [] : planLines(start, columns);
}

/** Formats all that is known for and against the merge. */
export function formatSummary(state: ReviewState, nameOf: PeerNameLookup, columns: number | null): string {
  const findings = listFindings(state);
  const firstOwn = findings.findIndex(({ label }) => label === 'CI');
  const rows = reportOn({ work: state.work }, nameOf, state.nowMs)
    .filter(({ topic, label }) => topic === 'evidence' || label === 'lines' || label === 'cost')
    .filter(({ text }) => ![...findings, ...state.work.concerns].some((one) => one.text === text));
  return [
    ...formatFindings(findings.slice(0, firstOwn), columns),
    ...formatDetails(
      withoutRepeatedLabels(rows).map((row) => [row.label, rowText(row)]),
      columns,
    ),
    ...formatFindings(findings.slice(firstOwn), columns),
  ].join('\n');
}

/** Says what happens after the approval. */
export function describeNextStep(state: ReviewState): string {
  const { pull, preview } = state;
  if (preview.warnings.some(({ needsSecondApproval }) => needsSecondApproval))
    return `The mesh will list its warnings. To accept them, run \`peer merge ${pull.number}\` again.`;
  const waits = listWaitsAfterApproval(state).map((wait) => describeWaitAfterApproval(wait, state));
  if (waits.length > 0) return sanitizeLine(`The merge waits ${waits.join('. It also waits ')}.`);
  const step = preview.after && ownSteps[preview.after.type]?.(inlineCode(pull.base));
  return sanitizeLine(`The mesh will ${step ? `${step}, and then ` : ''}merge it.`);
}
