import { formatLocalTime, sanitizeLine } from '../../base/console-text.ts';
import type { TaskHistoryEvent } from '../../protocol/summary.ts';
import { historyEventText } from '../../view/text/cause-text.ts';
import { eventWord } from '../../view/text/task-text.ts';

type LogFields = Readonly<Record<string, unknown>>;

/** Formats an event as one short line, such as `3f9a01c2 assigned: attempt 1 to alpha`. Pure. */
export const formatLogLine = (event: string, fields: LogFields): string =>
  sanitizeLine(formatSentence(event, fields) ?? formatKeyValues(event, fields));

/** Returns a sentence for the most frequent events, or null for any other event. */
function formatSentence(event: string, fields: LogFields): string | null {
  const { attempt, name, peer, reason } = fields;
  const task = shortId(String(fields.task));
  switch (event) {
    /** An entry in a task's history. */
    case 'story': {
      const historyEntry = fields.story as TaskHistoryEvent;
      return `${task} ${eventWord(historyEntry.event)}: ${historyEventText(historyEntry, formatLocalTime)}`;
    }
    case 'attempt-started':
      return `${task} attempt ${attempt} started on this PC`;
    case 'attempt-ended':
      return `${task} attempt ${attempt} ended on this PC: ${formatAttemptEnd(fields)}`;
    case 'peer-up':
      return `${name} is connected`;
    case 'peer-down':
      return `${name} is no longer connected`;
    case 'renamed':
      return `this PC is now called ${name}, because another PC has its name`;
    case 'peer-refused':
      return `refused the peer ${shortId(String(peer))}: ${reason}`;
    /** The task had forked during a network partition, and only one copy continues. */
    case 'fork-met':
      return `${task} was continued on two PCs that could not reach each other; now only one continues`;
    case 'taken-over':
      return `${task} continues on this side, because most of the PCs that store it are away`;
    case 'never-begun':
      return `${task} was given up before it started, because too few PCs had stored it: ${fields.title}; submit it again`;
    case 'stopped':
      return event;
    case 'executor':
      return `executor ${fields.executor}: ${fields.why}`;
    default:
      return typeof reason === 'string' && Object.keys(fields).length === 1 ? `${event}: ${reason}` : null;
  }
}

const formatAttemptEnd = ({ how, question }: LogFields): unknown =>
  question === undefined ? (attemptEndTexts[String(how)] ?? how) : 'its agent asks a person';

const attemptEndTexts: Readonly<Record<string, string>> = {
  superseded: 'another PC continues the task',
  drained: 'interrupted; the next attempt continues its work',
  refused: 'given back, because this PC cannot do the work now',
  quota: 'its agent takes no more work for now',
};

/** Formats an event as key=value pairs, such as `peer-refused peer=a1b2c3d4 reason="another protocol version"`. */
const formatKeyValues = (event: string, fields: LogFields): string =>
  [event, ...flattenFields(fields).map(([name, value]) => `${name}=${formatValue(value)}`)].join(' ');

const isNested = (value: unknown): boolean => typeof value === 'object' && value !== null && !Array.isArray(value);

const flattenFields = (fields: unknown): readonly (readonly [string, unknown])[] =>
  Object.entries(Object(fields)).flatMap(([name, value]) =>
    isNested(value) ? flattenFields(value) : [[name, value] as const],
  );

const formatValue = (value: unknown): string =>
  typeof value === 'string' && /^\S+$/.test(value)
    ? shortId(value)
    : (JSON.stringify(value, (_, nested) => (typeof nested === 'string' ? shortId(nested) : nested)) ?? String(value));

const taskIdPattern = /^[0-9a-f]{64}$/;
const peerIdPattern = /^12D3KooW[1-9A-HJ-NP-Za-km-z]{44}$/;

/** Shortens a task id to its first 8 characters and a peer id to its last 8. Returns other values unchanged. */
const shortId = (value: string): string =>
  taskIdPattern.test(value) ? value.slice(0, 8) : peerIdPattern.test(value) ? value.slice(-8) : value;
