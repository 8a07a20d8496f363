/** What people read about parts on the forge. */

import { clip, oneLine } from '../../base/lines.ts';
import { isSameText } from '../../forge/comments.ts';
import { toQuote } from '../../forge/text/replies.ts';
import { sanitizePlan, sanitizeText } from '../../forge/text/summary.ts';
import type { Part } from '../../protocol/parts/sections.ts';
import type { PartState } from '../../protocol/parts/status.ts';
import { addUsd, formatUsd } from '../../protocol/values/money.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { formatMergedCount, formatPartNames } from '../../view/text/parts-text.ts';
import { isEnded } from '../../view/text/task-text.ts';
import type { Work } from '../../view/work.ts';
import { formatMention } from '../report/progress-text.ts';
import { type Decision, type Family, isReopened, listBlockers, type PartFacts } from './decide.ts';
import { type PartsRecord, partMarker } from './record.ts';

/** Null in a public repository, where a comment must not reveal the names of PCs. */
type NameLookup = ((peer: string | null) => string) | null;

export function formatPartIssue({ id, parts }: PartsRecord, parent: number, part: Part): string {
  const after = part.after.length === 0 ? '' : `, after ${formatPartNames(part.after)}`;
  const place = `Part ${part.number} of ${parts.length} of #${parent}${after}`;
  const hint =
    'issue-mesh starts this part automatically, with the text that was approved. To add to that text, comment `/peer` followed by your instructions.';
  return `${partMarker(id, part.number, parent)}\n${sanitizePlan(part.text)}\n\n<sub>${place}. ${hint}</sub>`;
}

/** Compares a part's issue with the approved text. The footer does not count: its wording depends on the version. */
export function isPartEdited(body: string, record: PartsRecord, parent: number, part: Part): boolean {
  const withoutFooter = (text: string): string => text.replace(/\n<sub>.*<\/sub>\s*$/, '');
  return !isSameText(withoutFooter(body), withoutFooter(formatPartIssue(record, parent, part)));
}

/** Formats the list of parts, which begins the record's comment. */
export function formatList(family: Family, decision: Decision, nameOf: NameLookup): string {
  const { record, parts, tasks } = family;
  const costs = decision.progress.parts.map(({ costUsd }) => costUsd ?? 0);
  const totalUsd = [...costs, ...tasks.map(({ costUsd }) => costUsd ?? 0)].reduce((sum, usd) => addUsd(sum, usd));
  const hasCosts = costs.some((usd) => usd > 0);
  const toRow = (cells: readonly string[]): string => `| ${cells.slice(0, hasCosts ? 3 : 2).join(' | ')} |`;
  const rows = parts.map((part, index) =>
    toRow([
      `${part.number}\\. ${sanitizeText(part.title)}${part.issue === null ? '' : ` (#${part.issue.number})`}`,
      formatState(family, part, decision, nameOf),
      costs[index] ? formatUsd(costs[index]) : '',
    ]),
  );
  const place = record.pc === undefined ? 'on the web page or in a terminal' : `on ${sanitizeText(record.pc)}`;
  const approval = `Approved ${record.approver === null ? place : `by ${sanitizeText(record.approver)}`}.`;
  return [
    `**issue-mesh** ${formatHeadline(family, decision)}`,
    [toRow(['Part', 'State', 'Cost']), toRow(['---', '---', '--:']), ...rows].join('\n'),
    formatGraph(parts, decision.states),
    `<sub>${approval}${totalUsd > 0 ? ` Total cost, including the plan: ${formatUsd(totalUsd)}.` : ''}</sub>`,
  ]
    .filter(Boolean)
    .join('\n\n');
}

function formatHeadline({ isOpen }: Family, { phase, states }: Decision): string {
  const count = `**${formatMergedCount(states)}.**`;
  switch (phase) {
    case 'running':
      return `is building this issue in parts. ${count}\n\nTo stop all parts, comment \`/peer stop\`. To guide their agents, comment \`/peer\` followed by your instructions.`;
    case 'stopped':
      return `has stopped the parts. ${count} To continue, ${isOpen ? '' : 'reopen this issue and '}comment \`/peer\`.`;
    case 'whole':
      return `will not start any more parts, because this issue has a pull request of its own. ${count} To continue with the parts, close that pull request.`;
    case 'last':
      return `has finished the parts. ${count} A last agent is checking whether anything is still missing.`;
    case 'ended':
      return `has built this issue in parts. ${count}`;
  }
}

function formatState(
  family: Family,
  part: PartFacts,
  { phase, states, progress }: Decision,
  nameOf: NameLookup,
): string {
  const { pull, commit } = progress.parts[part.number - 1] ?? {};
  const blockers = listBlockers(part, states);
  switch (states[part.number - 1] ?? 'unmade') {
    case 'unmade':
      return 'has no issue yet';
    case 'waiting':
      if (phase !== 'running') return 'stopped';
      return blockers.length > 0 ? `waiting for ${formatPartNames(blockers)}` : 'waiting for a PC';
    case 'started':
      return formatWork(part, nameOf);
    case 'ended':
      return `**needs you:** ${formatEnd(family, part)}`;
    case 'skipped':
      return 'skipped';
    case 'done':
      return commit === undefined ? `merged: #${pull}` : `done manually: ${commit.slice(0, 7)}`;
  }
}

const needTexts: Readonly<Record<NonNullable<Work['waitsFor']>, string>> = {
  answer: '**needs you:** its agent has a question',
  approval: '**needs you:** its agent has a plan',
  retry: '**needs you:** its task failed',
  help: '**needs you:** no PC can take it',
  fix: 'not ready',
  review: 'ready for review',
  pc: 'waiting for a PC',
  agent: 'working',
  request: 'a request is waiting',
  parts: 'built in parts',
};

function formatWork({ work, pull }: PartFacts, nameOf: NameLookup): string {
  const { waitsFor, current } = work.findLast((piece) => piece.waitsFor !== null) ?? {};
  const reference = pull?.state === 'open' ? `: #${pull.number}` : '';
  if (!waitsFor || !current) return reference === '' ? 'started: see its issue' : `ready for review${reference}`;
  const place = nameOf !== null && waitsFor === 'agent' && !isEnded(current) && nameOf(current.worker);
  return `${needTexts[waitsFor]}${place ? ` on ${sanitizeText(place)}` : ''}${reference}`;
}

function formatEnd(family: Family, part: PartFacts): string {
  const { issue, pull, work } = part;
  if (isReopened(family, part) && pull === null) return 'its issue was reopened after the merge';
  const last = work.at(-1);
  const isAboutPull = last === undefined || last.pull?.number === pull?.number;
  if (pull?.state === 'elsewhere' && isAboutPull) return `#${pull.number} was merged into another branch`;
  if (issue?.state === 'closed') return 'its issue was closed without a merge';
  if (pull?.state === 'closed' && isAboutPull) return `#${pull.number} was closed without a merge`;
  return last?.current.result?.nothingToDo ? 'its agent made no changes' : 'it was stopped';
}

/** Mermaid reads `#35;` as the character with that number, so no title can be syntax. */
const escapeMermaid = (text: string): string =>
  text.replaceAll(/[^\p{L}\p{N} ,']/gu, (character) => `#${character.codePointAt(0)};`);

/** Returns null if no part waits for another. */
export function formatGraph(parts: readonly Pick<Part, 'number' | 'title' | 'after'>[], states: readonly PartState[]) {
  const edges = parts.flatMap(({ number, after }) => after.map((blocker) => `p${blocker} --> p${number}`));
  const nodes = parts.map(({ number, title }) => {
    const label = `${states[number - 1] === 'done' ? '✓ ' : ''}${number}: ${escapeMermaid(clip(title, 40))}`;
    return `p${number}["${label}"]`;
  });
  return edges.length === 0 ? null : ['```mermaid', 'flowchart TD', ...nodes, ...edges, '```'].join('\n');
}

export function formatQuestion(family: Family, part: PartFacts): string {
  const issue = `#${part.issue?.number}`;
  const isOpen = part.issue?.state === 'open';
  const ways = [
    `- To try again, ${isOpen ? `comment \`/peer\` on ${issue}` : `reopen ${issue} and comment \`/peer\` there`}.`,
    isReopened(family, part)
      ? `- If the part is done after all, close ${issue}. Until then, the parts that depend on it will not start.`
      : `- To continue without this part, or if you have done it yourself, ${isOpen ? `close ${issue} and ` : ''}comment \`/peer\` here.`,
  ];
  return `**issue-mesh** needs a decision about part ${part.number} (${issue}): ${formatEnd(family, part)}.\n\n${ways.join('\n')}${formatMention(family.record.asker)}`;
}

export const formatRefusedIssue = ({ asker }: PartsRecord, { number }: Part, problem: string): string =>
  `**issue-mesh** could not open the issue for part ${number}: ${sanitizeText(oneLine(problem, 500))}\n\nissue-mesh tries again every 10 minutes. To try again now, comment \`/peer\`.${formatMention(asker)}`;

export const editText =
  '**issue-mesh** noticed that this issue was edited. The agent gets the approved text, without the edit. To change what the agent does, comment `/peer` followed by your instructions.';

export const stopText = '**issue-mesh** has stopped all parts. Their issues and pull requests stay open.';

export function formatResume(without: readonly number[], words: string): string {
  const omission = without.length === 0 ? '' : `, without ${formatPartNames(without)}`;
  const quote =
    words === '' ? '' : ` Their agents get these instructions from the web page or a terminal:\n\n${toQuote(words)}`;
  return `**issue-mesh** continues with the parts${omission}.${quote}`;
}

export const formatAnswer = ({ asker }: PartsRecord, { summary }: TaskJson): string =>
  `**issue-mesh** is closing this issue, because the last agent found nothing left to do${summary ? `:\n\n${toQuote(summary)}` : '.'}${formatMention(asker)}`;
