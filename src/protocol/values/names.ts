/** A specialty name, such as `backend`, `frontend` or a user-defined name. */
export const specialtyPattern = /^[a-z0-9][a-z0-9-]{0,39}$/;

/** The name of a PC or a mesh. Shown on terminals, so it must not contain control characters. */
export const namePattern = /^\P{C}+$/u;

/**
 * A model name, such as `opus`, `claude-opus-5-6[1m]` or `anthropic/claude-opus-5.6`. It cannot start with a dash, so
 * no CLI mistakes it for an option.
 */
export const modelPattern = /^[A-Za-z0-9][\w.:@/[\]-]{0,99}$/;
/** Describes a valid model name, for error messages. */
export const modelNameHint = 'the name of a model such as opus or gpt-6-sol, with up to 100 characters';

/** The GitHub events that start work on an issue. */
export const TriggerEvents = ['label', 'comment'] as const;

export const Priorities = ['low', 'normal', 'high'] as const;
export type Priority = (typeof Priorities)[number];

declare const brand: unique symbol;
/** An enum value that this version does not know, because a newer issue-mesh version added it. See `newer.ts`. */
export type UnknownEnumValue = string & { readonly [brand]: 'NewerWord' };

/** Returns the rank of a priority. Higher ranks start earlier. An unknown priority counts as `normal`. */
export const priorityRank = (priority: string): number =>
  Priorities.indexOf(Priorities.find((candidate) => candidate === priority) ?? 'normal');

/** Returns the next higher priority. `high` and unknown priorities are unchanged. */
export const raisePriority = <Input extends string>(priority: Input): Input | Priority =>
  priority === 'low' ? 'normal' : priority === 'normal' ? 'high' : priority;

/** Returns the value if it is one of `knownValues`, otherwise the placeholder `newer`. */
export const knownOrNewer = <Known extends string>(
  value: Known | UnknownEnumValue,
  knownValues: readonly Known[],
): Known | 'newer' => knownValues.find((candidate) => candidate === value) ?? 'newer';

export const unknownEndReason = 'newer: only later versions of issue-mesh know how it ended';
