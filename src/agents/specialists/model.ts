import type { Job } from '../../protocol/agent.ts';
import type { Task } from '../../protocol/record.ts';
import type { LoadedSpecialist, Specialist } from './specialist.ts';

/** The inputs to model selection besides the task and its specialist. */
export interface ModelSetting {
  /** The model set in config.json. */
  readonly model: string | null;
  readonly hasFailed: boolean;
}

/** Matches the small models of Anthropic and OpenAI. */
const smallModelPattern = /haiku|-(?:luna|mini|nano)\b/i;

/**
 * Selects the model. Order of precedence: the task, a specialist from the user or repository, config.json, a built-in
 * specialist. After a failure, a specialist's small model is replaced by the configured or default model. Any other
 * model was chosen explicitly, so it stays.
 */
export function chooseModel(
  { body }: Task,
  specialist: LoadedSpecialist | undefined,
  { model, hasFailed }: ModelSetting,
): Pick<Specialist, 'model' | 'modelAfterFailure'> {
  const specialistModel = specialist?.model ?? null;
  if (body.model !== undefined) return { model: body.model };
  if (specialistModel === null || (specialist?.origin === 'built-in' && model !== null)) return { model };
  if (!smallModelPattern.test(specialistModel)) return { model: specialistModel };
  return hasFailed ? { model } : { model: specialistModel, modelAfterFailure: model };
}

/**
 * Whether an agent has already failed at this work: in an earlier attempt, in the previous round, or in GitHub's
 * checks.
 */
export function hasFailedBefore({ failures = 0, task: { body } }: Job): boolean {
  const isAnswer = (body.answers?.at(-1)?.question ?? '') !== '';
  const isRetry = (body.savedWork ?? body.unsavedWork) !== undefined && !isAnswer;
  return failures > 0 || isRetry || (body.source.type === 'pull' && body.source.why === 'checks');
}

/** Returns the specialist with its `modelAfterFailure` applied, for fixing failed work. */
export const withModelAfterFailure = (specialist: Specialist): Specialist =>
  specialist.modelAfterFailure === undefined ? specialist : { ...specialist, model: specialist.modelAfterFailure };
