import { clipped, printable } from '../../base/console-text.ts';
import type { TaskJson } from '../../facts/task-json.ts';
import {
  answerText,
  endingText,
  isEnded,
  keptWorkText,
  type Names,
  partsOf,
  resultText,
  statusWord,
} from '../../facts/task-text.ts';
import { whyItWaits } from '../../facts/why-it-waits.ts';
import type { Context } from '../context.ts';
import type { Printed } from '../output/printed.ts';
import { wrapLines } from '../output/table.ts';
import { eventText } from './event-text.ts';

/** Prints what is new since the last call, and the result once the task has ended. */
export type Printer = (task: TaskJson, nameOf: Names) => void;

/** A duplicate goes on as another task. */
const isOver = (task: TaskJson): boolean => isEnded(task) && task.duplicateOf === null;

/** Tells whether something of a task is asked about for the first time. */
function newsFilter(): (task: TaskJson, thing: unknown) => boolean {
  const shown = new Set<string>();
  return ({ id }, thing) => {
    const before = shown.size;
    return shown.add(id + JSON.stringify(thing)).size > before;
  };
}

export function jsonPrinter({ out }: Context): Printer {
  const isNew = newsFilter();
  return (task) => {
    const { id, history, progress } = task;
    const said = progress === null ? [] : [{ event: 'progress', ...progress }];
    for (const event of [...history, ...said])
      if (isNew(task, event)) out(JSON.stringify({ id, ...event } satisfies Printed['submit --follow']));
    if (isOver(task)) out(JSON.stringify(task));
  };
}

/** The longest text of an event that is printed, in characters. */
const maxText = 200;

interface Line {
  readonly at: string;
  readonly text: string;
}

const byTime = (a: Line, b: Line): number => Date.parse(a.at) - Date.parse(b.at);

export function textPrinter(context: Context): Printer {
  const isNew = newsFilter();
  let [followed, said, shownMs] = ['', '', 0];

  /** Why the task waits, or what its agent reports, if that has changed. */
  const current = (task: TaskJson, nameOf: Names): readonly Line[] => {
    const { progress, worker } = task;
    const why = whyItWaits(task);
    const now = why ?? (progress === null ? '' : `${nameOf(worker)}: ${progress.text}`);
    if (now === '' || now === said || isEnded(task)) return [];
    said = now;
    const at = new Date().toISOString();
    return [why === null ? { at: progress?.at ?? at, text: now } : { at, text: `${statusWord(task)}: ${why}` }];
  };

  return (task, nameOf) => {
    if (followed !== task.id) {
      if (followed !== '') context.out(`this is a duplicate of task ${task.id.slice(0, 8)}, which continues`);
      [followed, shownMs] = [task.id, 0];
    }
    const news = task.history.flatMap((entry): readonly Line[] => {
      const text = isNew(task, entry) && !isCurrent(entry, task) ? eventText(entry, task, nameOf) : null;
      // A task is saved every minute, but one line about it is enough.
      const isKnown = text !== null && !isNew(task, text);
      return text === null || isKnown ? [] : [{ at: entry.at, text: shortened(text, task) }];
    });
    for (const { at, text } of [...news, ...current(task, nameOf)].sort(byTime)) {
      // Clocks differ and events arrive late, but the printed times never go back.
      shownMs = Math.max(shownMs, Math.min(Date.parse(at), Date.now()));
      const time = new Date(shownMs).toTimeString().slice(0, 8);
      print(context, `${time}  ${text}`, time.length + 2);
    }
    if (isOver(task)) for (const line of endLines(task, nameOf)) print(context, line, 2);
  };
}

function endLines(task: TaskJson, nameOf: Names): readonly string[] {
  const reason = endingText(task);
  const next = task.question === null ? keptWorkText(task, nameOf) : answerText(task);
  const { said } = partsOf(task.question ?? '');
  return [
    ...said.map((line) => `said: ${line}`),
    `${statusWord(task)}: ${reason === null ? resultText(task) : shortened(reason, task)}`,
    ...(next === null ? [] : [next]),
  ];
}

const print = ({ columns, out }: Context, line: string, indent: number): void =>
  out(wrapLines(printable(line), columns, indent));

type Entry = TaskJson['history'][number];

/** The last `stalled` event repeats why the task waits now, which is printed anyway. */
const isCurrent = (entry: Entry, { history, waiting }: TaskJson): boolean =>
  waiting !== null && entry.event === 'stalled' && entry === history.at(-1);

const shortened = (text: string, { id }: TaskJson): string =>
  text.length <= maxText ? text : `${clipped(text, maxText)} (\`peer task ${id.slice(0, 8)}\` shows the rest)`;
