import { readText } from '../../base/typed/text-file.ts';
import type { Draft, Task } from '../../protocol/record.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { builtInSpecialists, largestFile, ownSpecialists, repositorySpecialists } from './folder.ts';
import { chooseModel, type ModelSetting } from './model.ts';
import { parseSpecialist } from './parse.ts';
import {
  type FiledSpecialist,
  noSpecialists,
  Origins,
  plainSpecialist,
  problemText,
  type Specialist,
  type SpecialistFolder,
  type SpecialistProblem,
} from './specialist.ts';

/** The specialist for tasks that no other specialist fits. */
const general = 'general';

/** The specialists of this PC: the built-in ones and the person's own. */
export type SpecialistCatalogue = SpecialistFolder;

/** Reads the specialists of this PC. `home` is the peer's state folder. It need not exist. */
export async function readCatalogue(home: string): Promise<SpecialistCatalogue> {
  return joined(await builtInSpecialists(), await ownSpecialists(home));
}

export const joined = (...folders: readonly SpecialistFolder[]): SpecialistFolder => ({
  specialists: folders.flatMap(({ specialists }) => specialists),
  problems: folders.flatMap(({ problems }) => problems),
  skipped: folders.flatMap(({ skipped }) => skipped),
});

/**
 * Picks one specialist for each name. The repository's file wins over the person's, and the person's over the built-in
 * one.
 */
export function effective(specialists: readonly FiledSpecialist[]): ReadonlyMap<string, FiledSpecialist> {
  const rank = ({ origin }: FiledSpecialist): number => Origins.indexOf(origin);
  return new Map([...specialists].sort((a, b) => rank(a) - rank(b)).map((one) => [one.name, one]));
}

export interface SpecialistChoice {
  readonly specialist: Specialist;
  /** For the attempt's log: which specialist was chosen, and which of the repository's files were ignored. */
  readonly notes: readonly string[];
}

/** The first of the specialties that has a specialist, else `general`. */
function firstOf(specialties: readonly string[], specialists: readonly FiledSpecialist[]): FiledSpecialist | undefined {
  const known = effective(specialists);
  return [...specialties, general].map((name) => known.get(name)).find((one) => one !== undefined);
}

/** Chooses the specialist for a task, and its model. */
export async function chooseSpecialist(
  task: Task,
  catalogue: SpecialistCatalogue,
  repository: string,
  setting: ModelSetting = { model: null, hasFailed: false },
): Promise<SpecialistChoice> {
  const { specialties } = task.body.requires;
  const here = { ...noSpecialists, specialists: [...specialistsOfTask(task), ...catalogue.specialists] };
  const all = joined(here, await repositorySpecialists(repository));
  const specialist = firstOf(specialties, all.specialists);
  const isMissing = specialties.length > 0 && !specialties.includes(specialist?.name ?? '');
  const chosen =
    specialist === undefined ? 'no specialist' : `specialist ${specialist.name} (${originText(specialist)})`;
  return {
    specialist: { ...(specialist ?? plainSpecialist), ...chooseModel(task, specialist, setting) },
    notes: [
      ...all.problems.map((problem) => `left out: ${problemText(problem)}`),
      ...all.skipped.map(problemText),
      ...(specialist?.doubts ?? []).map(problemText),
      ...(isMissing ? [`neither this PC nor the task has a specialist for ${specialties.join(', ')}`] : []),
      chosen,
    ],
  };
}

/** It comes from the submitter's home. This PC's own file of that name comes later, and so wins. */
function specialistsOfTask({ body: { requires } }: Task): readonly FiledSpecialist[] {
  const parsed = requires.specialist && parseSpecialist(requires.specialist.file, requires.specialist.name);
  if (parsed === undefined || !('specialist' in parsed)) return [];
  return [{ ...parsed.specialist, origin: 'home', path: 'sent with the task', doubts: [] }];
}

/** Adds the person's own specialist to what a task asks for, so that every PC can use it. `home` is the state folder. */
export async function withOwnSpecialist(
  requires: Draft['requires'],
  home: string,
  note: (text: string) => void,
): Promise<Draft['requires']> {
  const own = firstOf(requires.specialties, (await readCatalogue(home)).specialists);
  if (own?.origin !== 'home') return requires;
  const { text: file } = await readText(own.path, { limit: largestFile });
  if (Buffer.byteLength(file) <= Limits.specialist) return { ...requires, specialist: { name: own.name, file } };
  note(`${own.path} is larger than ${Limits.specialist / 1_024} KiB, so only PCs that have this file use it`);
  return requires;
}

/** The files that define no specialist, and the likely mistakes in the others. */
export const doubtsIn = ({ specialists, skipped }: SpecialistFolder): readonly SpecialistProblem[] => [
  ...skipped,
  ...specialists.flatMap(({ doubts }) => doubts),
];

/** `built in`, or the path of the file. */
export const originText = ({ origin, path }: FiledSpecialist): string => (origin === 'built-in' ? 'built in' : path);
