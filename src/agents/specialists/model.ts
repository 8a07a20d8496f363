import type { Job } from '../../protocol/agent.ts';
import type { Task } from '../../protocol/record.ts';
import type { Effort } from '../../protocol/values/attempt/effort.ts';
import type { LoadedSpecialist, Specialist } from './specialist.ts';

export interface ModelSelectionOptions {
  /** The model set in config.json. */
  readonly model: string | null;
  /** The effort set in config.json. */
  readonly effort?: Effort | null;
  /** Whether an agent has already failed at this work. */
  readonly hasFailed: boolean;
}

/** Matches the small models of Anthropic and OpenAI. */
const smallModelPattern = /haiku|-(?:luna|mini|nano)\b/i;

export const isSmallModel = (model: string): boolean => smallModelPattern.test(model);

/**
 * Selects the model. Precedence, highest first: the task, a specialist from the user or repository, config.json, a
 * built-in specialist. The configured or default model replaces a specialist's small model after a failure, and if
 * the specialty is only a guess. A task's model or a specialist's larger model was chosen deliberately, so it stays.
 */
export function chooseModel(
  { body }: Task,
  specialist: LoadedSpecialist | undefined,
  { model: configuredModel, hasFailed }: ModelSelectionOptions,
): Pick<Specialist, 'model' | 'modelAfterFailure' | 'isModelBuiltIn'> {
  const specialistModel = specialist?.model ?? null;
  if (body.model !== undefined) return { model: body.model };
  if (specialistModel === null || (specialist?.origin === 'built-in' && configuredModel !== null))
    return { model: configuredModel };
  const own = { model: specialistModel, ...(specialist?.origin === 'built-in' && { isModelBuiltIn: true }) };
  if (!isSmallModel(specialistModel)) return own;
  return hasFailed || body.requires.isGuess
    ? { model: configuredModel }
    : { ...own, modelAfterFailure: configuredModel };
}

/**
 * Whether an agent has already failed at this work: an earlier attempt failed, the user retried the task, or GitHub's
 * checks failed.
 */
export function hasFailedBefore({ failures = 0, task: { body } }: Job): boolean {
  const resumesAfterQuestion = (body.answers?.at(-1)?.question ?? '') !== '';
  const isRetry = (body.savedWork ?? body.unsavedWork) !== undefined && !resumesAfterQuestion;
  return failures > 0 || isRetry || (body.source.type === 'pull' && body.source.why === 'checks');
}

export const withModelAfterFailure = (specialist: Specialist): Specialist =>
  specialist.modelAfterFailure === undefined
    ? specialist
    : { ...specialist, model: specialist.modelAfterFailure, isModelBuiltIn: false };
