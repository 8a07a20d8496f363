import { ago, counted, localTime } from '../../base/console-text.ts';
import { wrap } from '../../base/width.ts';
import { subjectOf } from '../../facts/follow-ups.ts';
import type { PeerJson } from '../../facts/peer-json.ts';
import { agentsText, isUncounted, isWorkedOn, limitText, lostText } from '../../facts/peer-text.ts';
import { type Fact, taskFacts } from '../../facts/task-facts.ts';
import type { TaskJson } from '../../facts/task-json.ts';
import { attemptText, endingText, type Names, statusWord, submitterText, whatHappened } from '../../facts/task-text.ts';
import { usdText } from '../../protocol/values/money.ts';
import type { PeerRow } from './rows.ts';
import type { State } from './state.ts';
import { type Line, type Style, span } from './terminal/text.ts';

const labelWidth = 10;

/** What a person must see or do. */
const styles: Readonly<Record<string, readonly Style[]>> = {
  failed: ['red'],
  limit: ['red'],
  next: ['bold'],
  stalled: ['bold'],
};

/** With at most `most` lines for each fact. */
function factLines(facts: readonly Fact[], width: number, most: number): readonly Line[] {
  // Some labels are longer: `cancelled`, and times with a date.
  const column = Math.max(labelWidth, ...facts.map(([label, text]) => (text === null ? 0 : label.length + 2)));
  return facts.flatMap(([label, text]) => {
    if (text === null) return [];
    const said = span(text, ...(styles[label] ?? []));
    const lines = wrap(said.text, Math.max(10, width - column - 1));
    // What is left out is marked by the last line, which is then too long for the screen. Commands are never cut.
    const isCut = lines.length > most && !text.includes('`');
    const shown = isCut ? [...lines.slice(0, most - 1), lines.slice(most - 1).join(' ')] : lines;
    return shown.map((line, index) => [
      span(` ${(index === 0 ? label : '').padEnd(column - 1)}`, 'dim'),
      { text: line, styles: said.styles },
    ]);
  });
}

/** The first lines are the most important: there may be room for no others. */
export const taskStory = ({ nameOf, nowMs }: State, task: TaskJson, width: number, most: number): readonly Line[] =>
  factLines(
    [
      ['task', originText(task, nameOf, nowMs)],
      [statusWord(task), endingText(task)],
      ...taskFacts(task, nameOf, nowMs),
      ...task.attempts
        .toReversed()
        .map((attempt, index): Fact => [index === 0 ? 'attempt' : '', attemptText(attempt, task, nameOf, nowMs)]),
    ],
    width,
    most,
  );

function originText(task: TaskJson, nameOf: Names, nowMs: number): string {
  const { id, createdAt, priority } = task;
  const rank = priority === 'normal' ? [] : [`${priority} priority`];
  const from = `from ${submitterText(task, nameOf)} ${ago(nowMs - Date.parse(createdAt))} ago`;
  return [id.slice(0, 8), subjectOf(task), ...rank, from].join(' · ');
}

/** Everything that happened to it, the latest first. */
export const historyLines = (task: TaskJson, width: number): readonly Line[] =>
  factLines(
    whatHappened(task)
      .toReversed()
      .map(({ at, event, detail }) => [localTime(at), `${event}: ${detail}`]),
    width,
    4,
  );

/** What is known of a row of the PCs. */
export function peerRowStory(state: State, row: PeerRow, width: number, most: number): readonly Line[] {
  if ('peer' in row) return factLines(peerFacts(state, row.peer), width, most);
  if ('refused' in row) return [[span(row.refused)]];
  const facts: readonly Fact[] = [
    ['now', `${lostText(row.lost, state.nowMs)} without a goodbye`],
    ['why', 'it was switched off, fell asleep, crashed or lost its network'],
    ['next', 'other PCs continue its tasks'],
  ];
  return factLines(facts, width, most);
}

function peerFacts({ nowMs, tasks, titleOf }: State, peer: PeerJson): readonly Fact[] {
  const own = [...tasks.values()].filter((task) => task.worker === peer.peer && isWorkedOn(task));
  return [
    ['load', `${peer.running} of ${counted(peer.capacity, 'slot')}`],
    ['limit', limitText(peer, nowMs)],
    ...own.map((task, index): Fact => [index === 0 ? 'works on' : '', titleOf(task)]),
    ['agent', agentsText(peer, nowMs)],
    ['sandbox', peer.executor === null ? null : (peer.sandbox ?? 'none: agents there can read all your files')],
    ['best at', peer.specialties.join(', ') || 'nothing in particular'],
    ['today', isUncounted(peer) ? null : usdText(peer.spentTodayUsd ?? 0)],
    ['seen', peer.connected ? 'now' : `${ago(peer.lastSeenMs)} ago`],
    ['version', `${peer.version}, ${peer.peer}`],
  ];
}
