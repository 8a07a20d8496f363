import { formatElapsed } from '../base/console-text.ts';
import type { StatusJson } from '../peer/control/schemas.ts';
import { taskSubjectOf } from '../view/follow-ups.ts';
import { groupHeadings, groupTasks, lastChangeTimeOf } from '../view/groups.ts';
import { lostPeerText, peerActivity, titlesByWorker } from '../view/peer-text.ts';
import type { Tone } from '../view/status-label.ts';
import type { Status } from '../view/statuses.ts';
import type { TaskJson } from '../view/task-json.ts';
import { failureText, isEnded, pullStateOrUnknownText } from '../view/task-text.ts';
import { formatWaitReason, isWaitingForUser } from '../view/wait-reason.ts';
import { Line } from './text.tsx';

/** Enough for the tasks of one night. */
const maxEndedTasks = 50;

export const awaitsApproval = ({ status, plan }: TaskJson): boolean => status === 'needs-answer' && plan !== undefined;

const badges: Readonly<Record<Status, readonly [string, Tone]>> = {
  waiting: ['Waiting', 'quiet'],
  working: ['Working', 'plain'],
  'needs-answer': ['Question', 'warn'],
  'in-review': ['Ready', 'good'],
  merged: ['Merged', 'good'],
  closed: ['Closed', 'quiet'],
  failed: ['Failed', 'act'],
  cancelled: ['Cancelled', 'quiet'],
  continued: ['Continued', 'quiet'],
  dismissed: ['Dismissed', 'quiet'],
  newer: ['Unknown', 'quiet'],
};

function badgeOf(task: TaskJson): readonly [string, Tone] {
  if (awaitsApproval(task)) return ['Plan', 'warn'];
  if (task.result?.nothingToDo) return ['Nothing to do', 'good'];
  if (task.status === 'in-review' && task.result?.verified === false) return ['Checks fail', 'act'];
  return isWaitingForUser(task) ? ['Blocked', 'act'] : badges[task.status];
}

/** A task's status, where it belongs, and when it last changed. */
export function Facts({ task }: { task: TaskJson }) {
  const [text, tone] = badgeOf(task);
  return (
    <span class="facts">
      <span class={`badge ${tone}`}>{text}</span>
      <span class="clipped">{taskSubjectOf(task).replace(/^\/.*\//, '')}</span>
      <span>{formatElapsed(Date.now() - Date.parse(lastChangeTimeOf(task)))} ago</span>
    </span>
  );
}

export function summaryOf(task: TaskJson): string {
  const { status, waiting, progress, result } = task;
  if (awaitsApproval(task)) return 'The plan waits for your approval.';
  if (!isEnded(task)) return (waiting ? formatWaitReason(waiting) : progress?.text) ?? '';
  if (result?.pullRequest) return pullStateOrUnknownText(result.pullRequest);
  return status === 'dismissed' ? '' : (failureText(task) ?? '');
}

export function TaskList({ tasks, openId }: { tasks: readonly TaskJson[]; openId: string | undefined }) {
  return (
    <nav aria-label="Tasks">
      {tasks.length === 0 && <p class="quiet">No tasks yet.</p>}
      {groupTasks(tasks, Date.now()).flatMap(({ name, tasks: members }) => [
        <h2 key={name}>
          {groupHeadings[name]} <span class="quiet">{members.length}</span>
        </h2>,
        ...members.slice(0, name === 'merged' || name === 'ended' ? maxEndedTasks : undefined).map((task) => (
          <a key={task.id} id={task.id} href={`#/tasks/${task.id}`} class="card" aria-current={task.id === openId}>
            <strong>
              <Line text={task.title} />
            </strong>
            <span class="clipped">
              <Line text={summaryOf(task)} />
            </span>
            <Facts task={task} />
          </a>
        )),
      ])}
    </nav>
  );
}

export function Peers({ status: { peers, lost, problems, tasks } }: { status: StatusJson }) {
  const titles = titlesByWorker(tasks, ({ title }) => title);
  const rows = [
    ...peers.map((peer) => ({ name: peer.name, ...peerActivity(peer, titles.get(peer.peer), Date.now()) })),
    ...lost.map((peer) => ({ name: peer.name, text: lostPeerText(peer, Date.now()), tone: 'warn' })),
    ...problems.map(({ text }) => ({ name: 'Problem', text, tone: 'act' })),
  ];
  return (
    <>
      <h2>PCs</h2>
      {rows.map(({ name, text, tone }, index) => (
        <p key={index} class="card">
          <strong>{name}</strong>
          <span class={tone}>
            <Line text={text} />
          </span>
        </p>
      ))}
    </>
  );
}
