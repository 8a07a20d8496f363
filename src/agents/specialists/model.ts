import type { Job } from '../../protocol/agent.ts';
import type { Task } from '../../protocol/record.ts';
import type { FiledSpecialist, Specialist } from './specialist.ts';

/** What decides about the model besides the task and its specialist. */
export interface ModelSetting {
  /** That of config.json. */
  readonly model: string | null;
  readonly hasFailed: boolean;
}

/** The small models of Anthropic and OpenAI. */
const small = /haiku|-(?:luna|mini|nano)\b/i;

/**
 * The first of these applies: the task's model, that of a specialist that a person wrote, that of config.json, that of a
 * built-in specialist. Only a specialist's small model gives way after a failure: the others were asked for by name.
 */
export function chooseModel(
  { body }: Task,
  specialist: FiledSpecialist | undefined,
  { model, hasFailed }: ModelSetting,
): Pick<Specialist, 'model' | 'modelAfterFailure'> {
  const own = specialist?.model ?? null;
  if (body.model !== undefined) return { model: body.model };
  if (own === null || (specialist?.origin === 'built-in' && model !== null)) return { model };
  if (!small.test(own)) return { model: own };
  return hasFailed ? { model } : { model: own, modelAfterFailure: model };
}

/** Whether an agent has failed at this work: in an earlier attempt, in the round before, or in the checks on GitHub. */
export function hasFailedBefore({ failures = 0, task: { body } }: Job): boolean {
  const isAnswer = (body.answers?.at(-1)?.question ?? '') !== '';
  const isRetry = (body.savedWork ?? body.unsavedWork) !== undefined && !isAnswer;
  return failures > 0 || isRetry || (body.source.type === 'pull' && body.source.why === 'checks');
}

/** The specialist for work that has to be fixed. */
export const afterFailure = (specialist: Specialist): Specialist =>
  specialist.modelAfterFailure === undefined ? specialist : { ...specialist, model: specialist.modelAfterFailure };
