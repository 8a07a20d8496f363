import type { Task } from '../../protocol/record.ts';
import { builtInSpecialists, ownSpecialists, repositorySpecialists } from './folder.ts';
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
export type Catalogue = SpecialistFolder;

/** Reads the specialists of this PC. `home` is the peer's state folder. It need not exist. */
export async function readCatalogue(home: string): Promise<Catalogue> {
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

export interface Choice {
  readonly specialist: Specialist;
  /** For the attempt's log: which specialist was chosen, and which of the repository's files were ignored. */
  readonly notes: readonly string[];
}

/** Chooses the specialist for a task: the first of the task's specialties that has one, else `general`. */
export async function chooseSpecialist(task: Task, catalogue: Catalogue, repository: string): Promise<Choice> {
  const all = joined({ ...noSpecialists, specialists: catalogue.specialists }, await repositorySpecialists(repository));
  const known = effective(all.specialists);
  const wanted = [...task.body.requires.specialties, general];
  const specialist = wanted.map((name) => known.get(name)).find((one) => one !== undefined);
  const chosen =
    specialist === undefined ? 'no specialist' : `specialist ${specialist.name} (${originText(specialist)})`;
  const { model = specialist?.model ?? null } = task.body;
  return {
    specialist: { ...(specialist ?? plainSpecialist), model },
    notes: [
      ...all.problems.map((problem) => `left out: ${problemText(problem)}`),
      ...all.skipped.map(problemText),
      ...(specialist?.doubts ?? []).map(problemText),
      chosen,
    ],
  };
}

/** The files that define no specialist, and the likely mistakes in the others. */
export const doubtsIn = ({ specialists, skipped }: SpecialistFolder): readonly SpecialistProblem[] => [
  ...skipped,
  ...specialists.flatMap(({ doubts }) => doubts),
];

/** `built in`, or the path of the file. */
export const originText = ({ origin, path }: FiledSpecialist): string => (origin === 'built-in' ? 'built in' : path);
