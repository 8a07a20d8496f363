/** The items as a list, each with its command, and the lines that end a walk. This file is pure. */
import { pluralize, sanitizeLine } from '../../base/console-text.ts';
import type { StatusJson } from '../../peer/control/schemas/peer.ts';
import type { GroupName } from '../../view/groups.ts';
import { listMeshNotices } from '../../view/notices/mesh-notices.ts';
import { workSubjectOf, workTitleOf } from '../../view/task/follow-ups.ts';
import { joinWords } from '../../view/text/cause-text.ts';
import { describeMergeByHand } from '../../view/text/merge/by-hand.ts';
import { steeringHint } from '../../view/text/parts-text.ts';
import { needsPermission, permissionHint } from '../../view/text/permission-text.ts';
import { explainWait } from '../../view/text/placement/wait-reason.ts';
import { isUpForReview, rowLabel } from '../../view/text/status-label.ts';
import { referenceOf } from '../../view/text/task-name.ts';
import { answerHint, createNameLookup, nextStepText, type PeerNameLookup } from '../../view/text/task-text.ts';
import type { Work } from '../../view/work.ts';
import { formatDiffHint } from '../merge/session.ts';
import { describeGroups } from '../output/describe-groups.ts';
import type { JsonOutput } from '../output/json-output.ts';
import { awaitsApproval, type InboxItem, ItemTypes, listRows } from './items.ts';

export type ListedItem = JsonOutput['inbox']['items'][number];

export const formatWorkName = ({ origin }: Work): string =>
  sanitizeLine(`${workSubjectOf(origin)}: ${workTitleOf(origin)}`);

export const formatByHandLine = (work: Work): string =>
  sanitizeLine(
    `To merge "${workTitleOf(work.origin)}", ${describeMergeByHand(work.published ?? work.origin)}. ${formatDiffHint(work)}.`,
  );

export const formatWatchHint = (repository: string): string =>
  sanitizeLine(`To let the mesh merge pull requests there, run \`peer watch --repo ${repository}\`.`);

/** Describes the items, and then the notices of the mesh that stand under "Needs you". */
export function toListedItems(items: readonly InboxItem[], status: StatusJson, nowMs: number): readonly ListedItem[] {
  const nameOf = createNameLookup(status);
  const ofWork = items.map((item): ListedItem => {
    const { current, origin, pull } = item.work;
    return {
      type: item.type,
      id: current.id,
      name: formatWorkName(item.work),
      url: pull?.url ?? origin.issueUrl,
      state: rowLabel(item, nameOf, nowMs).text,
      ...adviseOn(item, nameOf),
    };
  });
  const ofMesh = listMeshNotices(status, nowMs)
    .filter(({ tone }) => tone === 'act')
    .map(({ text }): ListedItem => ({ ...meshItem, state: text }));
  return [...ofWork, ...ofMesh];
}

const meshItem = { type: 'other', id: null, name: 'The mesh', url: null, next: null, command: null } as const;

function adviseOn(item: InboxItem, nameOf: PeerNameLookup): Pick<ListedItem, 'next' | 'command'> {
  const { work } = item;
  const { current } = work;
  const name = referenceOf(current);
  switch (item.type) {
    case 'question':
      return { next: answerHint(current), command: `peer answer ${name} TEXT` };
    case 'plan':
      return { next: answerHint(current), command: `peer answer ${name} --approve` };
    case 'failure':
      return { next: nextStepText(current, nameOf), command: `peer retry ${name}` };
    case 'result': {
      const [goal, command] =
        awaitsApproval(item) || work.waitsFor === 'review'
          ? ['review it', `peer merge ${name}`]
          : ['ask the agent for a fix', `peer answer ${name} TEXT`];
      return { next: `To ${goal}, run \`${command}\`.`, command };
    }
    case 'other':
      return { next: adviseOnOther(item), command: `peer task ${name}` };
  }
}

function adviseOnOther({ work, part }: InboxItem): string {
  const { current, pull, origin } = work;
  const detailsHint = `For details, run \`peer task ${referenceOf(current)}\`.`;
  if (part?.state === 'ended') return steeringHint(part.parent) ?? detailsHint;
  if (needsPermission(current)) return permissionHint(current);
  if (!isUpForReview(work)) return explainWait(current) ?? detailsHint;
  return pull === null ? formatByHandLine(work) : `${formatByHandLine(work)} ${formatWatchHint(origin.repository)}`;
}

export const formatListedItem = ({ name, state, next }: ListedItem): string =>
  [name, `  ${state}`, ...(next === null ? [] : [`  ${next}`])].map(sanitizeLine).join('\n');

/** As in `1 question and 2 results`. */
export const countItems = (items: readonly Pick<ListedItem, 'type'>[]): string =>
  joinWords(
    ItemTypes.flatMap((type) => {
      const { length } = items.filter((item) => item.type === type);
      return length === 0 ? [] : pluralize(length, type === 'other' ? 'other item' : type);
    }),
    'and',
  );

const runningGroups: readonly GroupName[] = ['merging', 'working', 'waiting'];

/** Says that nothing waits for the user, and lists the work that goes on. */
export function formatEmptyInbox(status: StatusJson, repository: string | null, nowMs: number, columns: number | null) {
  const running = listRows(status, repository, nowMs).filter(({ group }) => runningGroups.includes(group));
  if (running.length === 0) return 'Nothing needs you, and nothing is running.';
  const tasks = [...new Set(running.flatMap(({ work }) => work.steps))];
  return `Nothing needs you. This work goes on:\n\n${describeGroups(tasks, createNameLookup(status), nowMs, columns)}`;
}
