import { formatFileLocation } from '../../base/user-input/text-file.ts';
import type { Effort } from '../../protocol/values/attempt/effort.ts';

/** The prompt, model and tools for one kind of work. */
export interface Specialist {
  readonly name: string;
  readonly description: string;
  /** Placed before the task in the agent's prompt. May be empty. */
  readonly prompt: string;
  /** `sonnet`, `opus`, `haiku`, or a model's id; null for the executor's default. */
  readonly model: string | null;
  /**
   * The model to switch to after a failure, or null to switch to the executor's default. The field is set only if
   * `model` is a small model, such as Haiku.
   */
  readonly modelAfterFailure?: string | null;
  /** Set if nobody has asked for `model`: it comes from a built-in specialist, and stands for its family, such as Haiku. */
  readonly isModelBuiltIn?: boolean;
  /** Absent for the agent's own default. */
  readonly effort?: Effort;
  /**
   * Allowlist of tools. Null allows all tools. The list can only restrict the executor's tools, because it may come
   * from an untrusted repository.
   */
  readonly tools: readonly string[] | null;
  /** Denylist of tools. Takes precedence over `tools`. */
  readonly disallowedTools: readonly string[];
}

/**
 * Where specialists come from. `home` means the user's own files. If names clash, the later origin in this list wins.
 */
export const SpecialistOrigins = ['built-in', 'home', 'repository'] as const;
export type SpecialistOrigin = (typeof SpecialistOrigins)[number];

export interface LoadedSpecialist extends Specialist {
  readonly origin: SpecialistOrigin;
  /** Relative to the repository root for a repository's specialist, otherwise absolute. */
  readonly path: string;
  /** Warnings about likely mistakes in the file, such as an unknown tool or model. The file is still used. */
  readonly warnings: readonly SpecialistProblem[];
}

export interface SpecialistProblem {
  readonly path: string;
  /** 1-based line number. Null if the problem concerns the whole file. */
  readonly line: number | null;
  readonly message: string;
}

/** Formats a problem as `path:line: message`. */
export const formatSpecialistProblem = ({ path, line, message }: SpecialistProblem): string =>
  `${formatFileLocation(path, line)}: ${message}`;

export interface SpecialistReadResult {
  readonly specialists: readonly LoadedSpecialist[];
  /** Errors that the user must fix. Warnings are in each specialist's `warnings` instead. */
  readonly problems: readonly SpecialistProblem[];
  /** Files that define no specialist, such as a README, each with the reason. */
  readonly skippedFiles: readonly SpecialistProblem[];
}

export const noSpecialists: SpecialistReadResult = { specialists: [], problems: [], skippedFiles: [] };

/** The fallback if no specialist matches the task. */
export const defaultSpecialist: Specialist = {
  name: 'general',
  description: 'Works on anything',
  prompt: '',
  model: null,
  tools: null,
  disallowedTools: [],
};
