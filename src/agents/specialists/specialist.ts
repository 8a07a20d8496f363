import { placeText } from '../../base/typed/text-file.ts';

/** The prompt, model and tools for one kind of work. */
export interface Specialist {
  readonly name: string;
  readonly description: string;
  /** Goes before the task. May be empty. */
  readonly prompt: string;
  /** `sonnet`, `opus`, `haiku`, or a model's id; null for the executor's default. */
  readonly model: string | null;
  /** Replaces a small `model` once its work has failed. Absent: the model stays. */
  readonly modelAfterFailure?: string | null;
  /**
   * The only tools that the agent may use; null for all that the executor has. A list can take tools away but never add
   * one, because it may come from a repository, and only the executor decides what an agent may do.
   */
  readonly tools: readonly string[] | null;
  /** Tools that the agent may not use, also if `tools` names them. */
  readonly disallowedTools: readonly string[];
}

/** Where specialists come from. If names clash, the later origin in this list wins. */
export const Origins = ['built-in', 'home', 'repository'] as const;
export type SpecialistOrigin = (typeof Origins)[number];

/** A specialist, and the file that defines it. */
export interface FiledSpecialist extends Specialist {
  readonly origin: SpecialistOrigin;
  /** Relative to the repository for the repository's own specialists, else absolute. */
  readonly path: string;
  /** Likely mistakes in the file, such as an unknown tool or model. The file is used anyway. */
  readonly doubts: readonly SpecialistProblem[];
}

/** What is wrong with a specialist's file. */
export interface SpecialistProblem {
  readonly path: string;
  /** Counted from 1; null if the problem is not in the text. */
  readonly line: number | null;
  readonly message: string;
}

/** One line, in the format of a compiler. */
export const problemText = ({ path, line, message }: SpecialistProblem): string =>
  `${placeText(path, line)}: ${message}`;

export interface SpecialistFolder {
  readonly specialists: readonly FiledSpecialist[];
  /** Files that must be corrected. */
  readonly problems: readonly SpecialistProblem[];
  /** Files that define no specialist, such as a README, and why. */
  readonly skipped: readonly SpecialistProblem[];
}

export const noSpecialists: SpecialistFolder = { specialists: [], problems: [], skipped: [] };

/** Used if no specialist fits. */
export const plainSpecialist: Specialist = {
  name: 'general',
  description: 'Works on anything',
  prompt: '',
  model: null,
  tools: null,
  disallowedTools: [],
};
