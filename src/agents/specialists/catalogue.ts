import { isDeviceSpecialty } from '../../base/systems/devices.ts';
import {
  type BorrowedSpecialist,
  indexSpecialists,
  type SettingsDocument,
} from '../../protocol/mesh/shared-settings.ts';
import type { Task } from '../../protocol/record.ts';
import { embedSpecialist, specialistOf } from '../../protocol/stored/requires.ts';
import type { Draft } from '../../protocol/task/draft.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { chooseModel, isSmallModel, type ModelSelectionOptions } from './model.ts';
import { parseSpecialist } from './parse.ts';
import { toPortableFile } from './portable-file.ts';
import { readBuiltInSpecialists, readUserSpecialists } from './read-specialists.ts';
import {
  defaultSpecialist,
  formatSpecialistProblem,
  type LoadedSpecialist,
  noSpecialists,
  type Specialist,
  SpecialistOrigins,
  type SpecialistProblem,
  type SpecialistReadResult,
} from './specialist.ts';

/** The name of the fallback specialist, used when no other matches the task. */
const fallbackName = 'general';

/**
 * This PC's built-in and user-defined specialists. A specialist is the prompt, model and tools for one kind of work.
 */
export type SpecialistCatalogue = SpecialistReadResult;

/** Reads this PC's specialists. `home` is the peer's state folder, which need not exist. */
export async function readCatalogue(home: string): Promise<SpecialistCatalogue> {
  return mergeSpecialistResults(await readBuiltInSpecialists(), await readUserSpecialists(home));
}

export const mergeSpecialistResults = (...results: readonly SpecialistReadResult[]): SpecialistReadResult => ({
  specialists: results.flatMap(({ specialists }) => specialists),
  problems: results.flatMap(({ problems }) => problems),
  skippedFiles: results.flatMap(({ skippedFiles }) => skippedFiles),
});

/**
 * Indexes specialists by name. If names clash, the repository's file wins over the user's file, which wins over the
 * built-in one.
 */
export function resolveSpecialists(specialists: readonly LoadedSpecialist[]): ReadonlyMap<string, LoadedSpecialist> {
  const rank = ({ origin }: LoadedSpecialist): number => SpecialistOrigins.indexOf(origin);
  return new Map([...specialists].sort((a, b) => rank(a) - rank(b)).map((specialist) => [specialist.name, specialist]));
}

export interface SpecialistChoice {
  readonly specialist: Specialist;
  /** Lines for the attempt's log: the chosen specialist, and any files that were ignored. */
  readonly logLines: readonly string[];
}

/** Returns the first specialist that is named after one of `specialties`. Falls back to `general`. */
function findSpecialist(
  specialties: readonly string[],
  specialists: readonly LoadedSpecialist[],
): LoadedSpecialist | undefined {
  const byName = resolveSpecialists(specialists);
  return [...specialties, fallbackName].map((name) => byName.get(name)).find((specialist) => specialist !== undefined);
}

export function chooseSpecialist(
  task: Task,
  catalogue: SpecialistCatalogue,
  repositorySpecialists: SpecialistReadResult,
  modelOptions: ModelSelectionOptions = { model: null, hasFailed: false },
  otherPcs: readonly SettingsDocument[] = [],
): SpecialistChoice {
  const { requires } = task.body;
  const { specialties } = requires;
  const wanted = specialties.filter((name) => !isDeviceSpecialty(name));
  // Of the user's specialists with one name, the last wins.
  const sent = parseCopy(specialistOf(task.body), 'sent with the task');
  const copies = [...borrowSpecialists(requires, otherPcs), ...sent];
  const localSpecialists = { ...noSpecialists, specialists: [...copies, ...catalogue.specialists] };
  const allSpecialists = mergeSpecialistResults(localSpecialists, repositorySpecialists);
  const specialist = findSpecialist(specialties, allSpecialists.specialists);
  const lacksRequestedSpecialist = wanted.length > 0 && !specialties.includes(specialist?.name ?? '');
  const choiceText =
    specialist === undefined
      ? 'no specialist'
      : `specialist ${specialist.name} (${formatSpecialistOrigin(specialist)})`;
  const effort = specialist?.effort ?? modelOptions.effort;
  return {
    specialist: {
      ...(specialist ?? defaultSpecialist),
      ...chooseModel(task, specialist, modelOptions),
      ...(effort && { effort }),
    },
    logLines: [
      ...allSpecialists.problems.map((problem) => `left out: ${formatSpecialistProblem(problem)}`),
      ...allSpecialists.skippedFiles.map(formatSpecialistProblem),
      ...(specialist?.warnings ?? []).map(formatSpecialistProblem),
      ...(lacksRequestedSpecialist ? [`neither this PC nor the task has a specialist for ${wanted.join(', ')}`] : []),
      choiceText,
    ],
  };
}

/** `path` tells people where the copy comes from. */
function parseCopy(copy: { name: string; file: string } | undefined, path: string): readonly LoadedSpecialist[] {
  const parsed = copy && parseSpecialist(copy.file, copy.name);
  if (parsed === undefined || !('specialist' in parsed)) return [];
  return [{ ...parsed.specialist, origin: 'home', path, warnings: [] }];
}

const listNamedSpecialties = ({ specialties, isGuess }: Draft['requires']): readonly string[] =>
  isGuess ? [] : specialties;

/** Returns other PCs' copies of the specialists that a person has named. A guess and the fallback borrow none. */
export function borrowSpecialists(
  requires: Draft['requires'],
  otherPcs: readonly SettingsDocument[],
): readonly LoadedSpecialist[] {
  const copies = indexSpecialists(otherPcs);
  return listNamedSpecialties(requires)
    .flatMap((name) => copies.get(name) ?? [])
    .flatMap(parseBorrowedCopy);
}

export const parseBorrowedCopy = (copy: BorrowedSpecialist): readonly LoadedSpecialist[] =>
  parseCopy(copy, `from ${copy.from.name}`);

/**
 * Embeds the user's matching specialist in a task's requirements, so that every PC can use it.
 * `home` is the peer's state folder.
 */
export async function embedUserSpecialist(
  requires: Draft['requires'],
  home: string,
  otherPcs: readonly SettingsDocument[],
  warn: (text: string) => void,
): Promise<Draft['requires']> {
  const borrowed = borrowSpecialists(requires, otherPcs);
  const specialist = findSpecialist(requires.specialties, [...borrowed, ...(await readCatalogue(home)).specialists]);
  if (specialist?.origin !== 'home') return requires;
  const { name, model, path } = specialist;
  const file = toPortableFile(specialist);
  const isNamed = listNamedSpecialties(requires).includes(name);
  const wanted = isNamed && model !== null && !isSmallModel(model) && { model };
  if (Buffer.byteLength(file) <= Limits.specialist) return embedSpecialist(requires, { name, file, ...wanted });
  // The other PCs have a named specialist among this PC's shared settings.
  if (isNamed) return embedSpecialist(requires, { name, file: '', ...wanted });
  warn(`${path} is larger than ${Limits.specialist / 1_024} KiB, so only PCs that have this file use it`);
  return requires;
}

export const specialistWarningsOf = ({
  specialists,
  skippedFiles,
}: SpecialistReadResult): readonly SpecialistProblem[] => [
  ...skippedFiles,
  ...specialists.flatMap(({ warnings }) => warnings),
];

export const formatSpecialistOrigin = ({ origin, path }: LoadedSpecialist): string =>
  origin === 'built-in' ? 'built in' : path;

export const listSpecialistNames = ({ specialists }: SpecialistCatalogue): ReadonlySet<string> =>
  new Set(resolveSpecialists(specialists).keys());
