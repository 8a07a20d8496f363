/** Reads a priority from an issue's labels, as people spell them. This file is pure. */
import { type Priority, priorityRank } from '../../protocol/values/names.ts';

/** The names of each level. `longterm` and `backlog` are from the labels of Kubernetes. */
const levelNames: Readonly<Record<Priority, RegExp>> = {
  high: /^(?:high|higher|highest|top|critical|urgent|blocker|immediate|asap|important|important soon|critical urgent|高|高い|最高|緊急|至急)$/,
  normal: /^(?:normal|medium|mid|moderate|default|important longterm|中|普通|通常)$/,
  low: /^(?:low|lower|lowest|minor|trivial|backlog|低|低い|最低)$/,
};
/** A level counts only beside one of these words: `effort: high` and `severity: low` are no priorities. */
const priorityWords: readonly string[] = ['priority', 'prio', 'pri', 'p', '優先度', '優先順位', '優先'];
/** These labels need no such word. */
const urgentLabel = /^(?:urgent|critical|asap|緊急|至急|最 優先)$/;

/** Returns the highest priority that one of the labels names, or null if none does. */
export function priorityOfLabels(labels: readonly string[]): Priority | null {
  const priorities = labels.flatMap((label) => priorityOfLabel(label) ?? []);
  return priorities.sort((a, b) => priorityRank(b) - priorityRank(a))[0] ?? null;
}

/** Parses a label such as `priority: high`, `Priority/Critical`, `low-priority`, `P0` or `優先度：高`. */
export function priorityOfLabel(label: string): Priority | null {
  const words = splitWords(label);
  if (urgentLabel.test(words.join(' '))) return 'high';
  // `p2p` is no priority.
  if (!words.some((word) => priorityWords.includes(word)) || words.at(-1) === 'p') return null;
  const level = words.filter((word) => !priorityWords.includes(word));
  const isNumber = (word: string): boolean => /^\d$/.test(word);
  const name = level.filter((word) => !isNumber(word)).join(' ');
  // In `P1-medium`, the name says more than the number, whose scale differs between projects.
  if (name !== '') return (['high', 'normal', 'low'] as const).find((one) => levelNames[one].test(name)) ?? null;
  const [number, ...others] = level.map(Number);
  if (number === undefined || others.length > 0) return null;
  return number < 2 ? 'high' : number === 2 ? 'normal' : 'low';
}

/** Drops punctuation and emoji, also those written as `:fire:`, and splits `P0`, `highPriority` and `優先度高`. */
const splitWords = (label: string): readonly string[] =>
  label
    .normalize('NFKC')
    .replaceAll(/(?<!\S):\w+:(?!\S)/g, ' ')
    .toLowerCase()
    .replaceAll(/priority|優先度|優先順位|優先/g, ' $& ')
    .match(/\p{L}+|\p{N}+/gu) ?? [];
