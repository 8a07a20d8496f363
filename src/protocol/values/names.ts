/** A specialty: `backend`, `frontend`, … or one that a person defined. */
export const specialtyPattern = /^[a-z0-9][a-z0-9-]{0,39}$/;

/** The name of a PC or a mesh. Shown on terminals, so it must not contain control characters. */
export const namePattern = /^\P{C}+$/u;

/** `opus`, `claude-opus-5-6[1m]`, `anthropic/claude-opus-5.6`. No program can mistake it for an option. */
export const modelPattern = /^[A-Za-z0-9][\w.:@/[\]-]{0,99}$/;
export const expectedModel = 'the name of a model such as opus or gpt-6-sol, with up to 100 characters';

/** What happens on GitHub that starts work on an issue. */
export const TriggerEvents = ['label', 'comment'] as const;

export const Priorities = ['low', 'normal', 'high'] as const;
export type Priority = (typeof Priorities)[number];

declare const brand: unique symbol;
/** A word that only newer programs know, in place of one of a list: see `newer.ts`. */
export type NewerWord = string & { readonly [brand]: 'NewerWord' };

/** A higher one starts earlier. A newer priority counts as the usual one. */
export const rankOf = (priority: string): number =>
  Priorities.indexOf(Priorities.find((one) => one === priority) ?? 'normal');

/** The next higher one. The highest and a newer one stay. */
export const raised = <Given extends string>(priority: Given): Given | Priority =>
  priority === 'low' ? 'normal' : priority === 'normal' ? 'high' : priority;

export const shownWord = <Known extends string>(word: Known | NewerWord, known: readonly Known[]): Known | 'newer' =>
  known.find((one) => one === word) ?? 'newer';
