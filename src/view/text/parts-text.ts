import { turnsOf } from '../../protocol/parts/sections.ts';
import { defaultBudgetUsd } from '../../protocol/task/budget.ts';
import { formatUsd } from '../../protocol/values/money.ts';
import type { PartJson, PartsJson } from '../task-json.ts';
import type { Work } from '../work.ts';
import { joinWords } from './cause-text.ts';
import { referenceOf } from './task-name.ts';

/** Formats `part 1`, or `parts 1 and 2`. */
export const formatPartNames = (numbers: readonly number[]): string =>
  `${numbers.length === 1 ? 'part' : 'parts'} ${joinWords(numbers.map(String), 'and')}`;

export const formatMergedCount = (states: readonly PartJson['state'][]): string =>
  `${states.filter((state) => state === 'done').length} of ${states.length} parts merged`;

/** Says what the approval of a plan with parts starts. If the plan has cost nothing, its parts are unlikely to, so it gets no total. */
export function describeProposal({ list, budgetUsd = null }: PartsJson, planCostUsd: number | null): readonly string[] {
  const [first = [], ...later] = turnsOf(list);
  const starts = first.length === 1 ? 'starts first' : 'start at the same time';
  const total = planCostUsd ? `, which is ${formatUsd(defaultBudgetUsd * (list.length + 1))} in total` : '';
  const sentences = [
    `each of the ${list.length} parts gets its own issue and pull request`,
    `${formatPartNames(first.map(({ number }) => number))} ${starts}`,
    ...later.flat().map(({ number, after }) => `part ${number} starts after the merge of ${formatPartNames(after)}`),
    budgetUsd === null
      ? `with an API key, each part and a final check have the default budget of ${formatUsd(defaultBudgetUsd)}${total}`
      : `the total budget is ${formatUsd(budgetUsd * (list.length + 1))}: ${formatUsd(budgetUsd)} for each part, and the same for a final check that nothing is missing`,
  ];
  return sentences.map((sentence) => `${sentence.charAt(0).toUpperCase()}${sentence.slice(1)}.`);
}

/** Returns the first part that has ended without a merge, while the mesh waits for a person's decision. */
export const findEndedPart = ({ waitsFor, parts }: Work) =>
  waitsFor === 'parts' ? parts?.find(({ state }) => state === 'ended') : undefined;

/** Says how far a parent's parts are, most important first. Empty for other work. */
export function parentTexts(work: Work): readonly string[] {
  const { parts, current } = work;
  if (parts === undefined) return [];
  if (current.parts?.state === 'approved') return [`opening ${parts.length} issues`];
  const ended = findEndedPart(work);
  const state = { stopped: 'stopped', closed: 'closed' }[current.parts?.state as string];
  return [
    state ?? [],
    ended ? `part ${ended.number} needs you` : [],
    formatMergedCount(parts.map(({ state }) => state)),
  ].flat();
}

/** Returns the state of a part, unless its own work tells that better. */
export function partText(part: NonNullable<Work['parts']>[number], parent: Work): string | null {
  const { state, after, work } = part;
  const isOver = (number: number): boolean => ['done', 'skipped'].includes(parent.parts?.[number - 1]?.state ?? '');
  const blockers = after.filter((number) => !isOver(number));
  if (state === 'skipped') return 'skipped';
  if (state === 'done') return work?.status === 'merged' ? null : 'merged';
  if (state === 'ended') return 'ended without a merge';
  if (state === 'started') return work === null ? 'started' : null;
  if (parent.waitsFor !== 'parts') return 'stopped';
  if (state === 'unmade') return 'has no issue yet';
  return blockers.length > 0 ? `waiting for ${formatPartNames(blockers)}` : 'starts soon';
}

/** Tells a person how to steer the parts. Null for other work. */
export function steeringHint(work: Work): string | null {
  const name = referenceOf(work.current);
  const ended = findEndedPart(work);
  if (ended !== undefined)
    return `A comment on the issue explains how to retry part ${ended.number} or continue without it.`;
  if (work.current.parts?.state === 'stopped') return `To resume the parts, run \`peer retry ${name}\`.`;
  return work.waitsFor === 'parts'
    ? `To send a message to the agents of all parts, run \`peer answer ${name} TEXT\`. To stop all parts, run \`peer cancel ${name}\`.`
    : null;
}
