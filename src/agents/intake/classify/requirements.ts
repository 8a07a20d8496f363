import type { Draft } from '../../../protocol/task/draft.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import { guessSpecialty } from './guess-specialty.ts';
import { specialtiesOfLabels } from './labels.ts';

type Requirements = Draft['requires'];

/** The parts of an issue that are used to classify it. */
export interface IssueContent {
  readonly title: string;
  readonly text: string;
  readonly labels: readonly string[];
}

/**
 * Infers a task's specialties from the issue's labels, or else from keywords. Inferred specialties are preferences: a
 * peer that has them bids higher for the task, but other peers may still run it.
 */
export function inferRequirements({ title, text, labels }: IssueContent): Requirements {
  const fromLabels = specialtiesOfLabels(labels);
  if (fromLabels !== null) return preferredRequirements(fromLabels.specialties, fromLabels.reason);
  const guess = guessSpecialty(title, text);
  if (guess === null) return preferredRequirements([], 'no label or keyword names a specialty');
  if (guess.specialty === null) return preferredRequirements([], guess.reason);
  return { ...preferredRequirements([guess.specialty], guess.reason), isGuess: true };
}

const preferredRequirements = (specialties: readonly string[], reason: string): Requirements => ({
  specialties: [...specialties],
  explicit: false,
  reason: reason.slice(0, Limits.line),
});

/** Creates mandatory requirements from specialties that the user named. */
export const explicitRequirements = (specialties: readonly string[]): Requirements => ({
  specialties: [...specialties],
  explicit: true,
  reason: 'asked for by name',
});
