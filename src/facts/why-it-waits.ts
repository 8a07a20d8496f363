import { localTime, nameText, printable } from '../base/console-text.ts';
import type { Cause } from '../protocol/causes.ts';
import { listed, type StallFacts, stallText } from './cause-text.ts';
import type { TaskJson } from './task-json.ts';

/** What is missing on each PC, and the fix. In short, several PCs with the same reason are counted and not named. */
export function waitText(waiting: StallFacts, isShort = false): string {
  if (waiting.type === 'unreachable') return stallText(waiting, localTime);
  const declined = waiting.declined.map((group) => ({
    ...group,
    names: isShort && group.count > 1 ? [] : group.names.map(nameText),
  }));
  return printable(stallText({ ...waiting, declined }, localTime));
}

/**
 * These end without a person: soon, or when other work, a usage limit or the day ends. `other` and `newer` are
 * listed because nobody can tell what they need.
 */
const ending: readonly Cause['code'][] = [
  ...(['unreachable', 'rate-limit', 'mirror-in-use', 'memory-full'] as const),
  ...(['busy', 'draining', 'usage-limit', 'api-down', 'daily-budget', 'mesh-budget', 'other', 'newer'] as const),
];

/** Whether the cause lasts until a person does something about it. */
export const needsPerson = ({ code }: Cause): boolean => !ending.includes(code);

/** Whether the task goes on only after a person has done something. */
export function waitsForPerson({ waiting }: Pick<TaskJson, 'waiting'>): boolean {
  if (waiting?.type !== 'declined') return waiting !== null;
  return (
    waiting.declined.length > 0 &&
    waiting.declined.every(({ why, until }) => needsPerson(why) && (why.code !== 'paused' || until === null))
  );
}

/** Why a task waits and how to fix it; null if it does not wait. */
export function whyItWaits({ id, requires, waiting, electors }: TaskJson): string | null {
  if (waiting === null) return null;
  const why = waitText(waiting);
  const short = id.slice(0, 8);
  if (waiting.type === 'unreachable') {
    // The survivor of two electors takes over without a person.
    const isPair = waiting.electors === 2 && waiting.unreachable === 1;
    if (isPair) return `${why}; the other continues alone soon`;
    const missing = electors.filter(({ reachable }) => !reachable).map(({ name }) => nameText(name));
    const adopt = `if ${waiting.unreachable === 1 ? 'it is' : 'they are'} gone for good: \`peer adopt ${short}\``;
    return missing.length === 0
      ? `${why}; ${adopt}`
      : `${why}: start the peer on ${listed(missing, 'or')}, or ${adopt}`;
  }
  // Groups are sorted by how little is missing. If the first lacks a specialty, no PC offers all of them.
  const isOfferedNowhere = waiting.declined[0]?.why.code === 'requires';
  if (!isOfferedNowhere) return why;
  const offer = `\`peer start --specialties ${requires.join(',')}\` on one of them`;
  return `${why}: start a PC that does, or ${offer}; \`peer cancel ${short}\` gives the task up`;
}
