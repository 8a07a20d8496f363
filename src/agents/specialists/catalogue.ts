import { readText } from '../../base/user-input/text-file.ts';
import type { Draft, Task } from '../../protocol/record.ts';
import { Limits } from '../../protocol/values/limits.ts';
import {
  maxSpecialistFileBytes,
  readBuiltInSpecialists,
  readRepositorySpecialists,
  readUserSpecialists,
} from './folder.ts';
import { chooseModel, type ModelSetting } from './model.ts';
import { parseSpecialist } from './parse.ts';
import {
  defaultSpecialist,
  formatSpecialistProblem,
  type LoadedSpecialist,
  noSpecialists,
  type Specialist,
  type SpecialistFolder,
  SpecialistOrigins,
  type SpecialistProblem,
} from './specialist.ts';

/** The name of the fallback specialist, used when no other matches the task. */
const fallbackName = 'general';

/** This PC's specialists: built-in and user-defined. */
export type SpecialistCatalogue = SpecialistFolder;

/** Reads the specialists of this PC. `home` is the peer's state folder. It need not exist. */
export async function readCatalogue(home: string): Promise<SpecialistCatalogue> {
  return mergeSpecialistFolders(await readBuiltInSpecialists(), await readUserSpecialists(home));
}

export const mergeSpecialistFolders = (...folders: readonly SpecialistFolder[]): SpecialistFolder => ({
  specialists: folders.flatMap(({ specialists }) => specialists),
  problems: folders.flatMap(({ problems }) => problems),
  skipped: folders.flatMap(({ skipped }) => skipped),
});

/** Resolves name clashes. A repository's file wins over the user's file, which wins over the built-in specialist. */
export function resolveSpecialists(specialists: readonly LoadedSpecialist[]): ReadonlyMap<string, LoadedSpecialist> {
  const rank = ({ origin }: LoadedSpecialist): number => SpecialistOrigins.indexOf(origin);
  return new Map([...specialists].sort((a, b) => rank(a) - rank(b)).map((specialist) => [specialist.name, specialist]));
}

export interface SpecialistChoice {
  readonly specialist: Specialist;
  /** For the attempt's log: which specialist was chosen, and which of the repository's files were ignored. */
  readonly notes: readonly string[];
}

/** Returns the specialist for the first specialty that has one. Falls back to `general`. */
function findSpecialist(
  specialties: readonly string[],
  specialists: readonly LoadedSpecialist[],
): LoadedSpecialist | undefined {
  const byName = resolveSpecialists(specialists);
  return [...specialties, fallbackName].map((name) => byName.get(name)).find((specialist) => specialist !== undefined);
}

/** Chooses the specialist for a task, and its model. */
export async function chooseSpecialist(
  task: Task,
  catalogue: SpecialistCatalogue,
  repository: string,
  setting: ModelSetting = { model: null, hasFailed: false },
): Promise<SpecialistChoice> {
  const { specialties } = task.body.requires;
  const localFolder = { ...noSpecialists, specialists: [...specialistsOfTask(task), ...catalogue.specialists] };
  const merged = mergeSpecialistFolders(localFolder, await readRepositorySpecialists(repository));
  const specialist = findSpecialist(specialties, merged.specialists);
  const isMissing = specialties.length > 0 && !specialties.includes(specialist?.name ?? '');
  const choiceText =
    specialist === undefined ? 'no specialist' : `specialist ${specialist.name} (${originText(specialist)})`;
  return {
    specialist: { ...(specialist ?? defaultSpecialist), ...chooseModel(task, specialist, setting) },
    notes: [
      ...merged.problems.map((problem) => `left out: ${formatSpecialistProblem(problem)}`),
      ...merged.skipped.map(formatSpecialistProblem),
      ...(specialist?.warnings ?? []).map(formatSpecialistProblem),
      ...(isMissing ? [`neither this PC nor the task has a specialist for ${specialties.join(', ')}`] : []),
      choiceText,
    ],
  };
}

/**
 * Parses the specialist that the submitter sent with the task. This PC's own file of the same name is listed later, so
 * it wins.
 */
function specialistsOfTask({ body: { requires } }: Task): readonly LoadedSpecialist[] {
  const parsed = requires.specialist && parseSpecialist(requires.specialist.file, requires.specialist.name);
  if (parsed === undefined || !('specialist' in parsed)) return [];
  return [{ ...parsed.specialist, origin: 'home', path: 'sent with the task', warnings: [] }];
}

/**
 * Embeds the user-defined specialist in a task's requirements, so that every PC can use it. `home` is the state folder.
 */
export async function embedUserSpecialist(
  requires: Draft['requires'],
  home: string,
  warn: (text: string) => void,
): Promise<Draft['requires']> {
  const specialist = findSpecialist(requires.specialties, (await readCatalogue(home)).specialists);
  if (specialist?.origin !== 'home') return requires;
  const { text: file } = await readText(specialist.path, { limit: maxSpecialistFileBytes });
  if (Buffer.byteLength(file) <= Limits.specialist) return { ...requires, specialist: { name: specialist.name, file } };
  warn(`${specialist.path} is larger than ${Limits.specialist / 1_024} KiB, so only PCs that have this file use it`);
  return requires;
}

/** Returns the skipped files and the warnings about the loaded files. */
export const specialistWarningsOf = ({ specialists, skipped }: SpecialistFolder): readonly SpecialistProblem[] => [
  ...skipped,
  ...specialists.flatMap(({ warnings }) => warnings),
];

/** Returns `built in`, or the path of the file. */
export const originText = ({ origin, path }: LoadedSpecialist): string => (origin === 'built-in' ? 'built in' : path);
