import type { Cause } from '../../../protocol/causes.ts';
import { familyOf } from '../../../protocol/values/attempt/model-family.ts';
import type { TaskJson } from '../../task-json.ts';

/** Whether `used` is another model than `asked`, and not only its full id or a gateway's name for it. */
export function isSubstitute(asked: string | undefined, used: string | undefined): boolean {
  const [askedFamily, usedFamily] = [familyOf(asked), familyOf(used)];
  if (askedFamily === null || used === undefined) return false;
  if (usedFamily === null) return !used.toLowerCase().includes(askedFamily.name ?? 'claude');
  if (askedFamily.vendor !== usedFamily.vendor) return true;
  return askedFamily.name !== null && usedFamily.name !== null && askedFamily.name !== usedFamily.name;
}

/** As in `gpt-6-sol instead of opus`. */
export const usedModelText = (asked: string | undefined, used: string): string =>
  isSubstitute(asked, used) ? `${used} instead of ${asked}` : used;

/** Lists the models used, in order: `claude-haiku-5-5, then claude-sonnet-5-6`. Returns null if none is known. */
export function modelsText(tasks: readonly Pick<TaskJson, 'attempts' | 'model'>[]): string | null {
  const texts = tasks.flatMap((task) =>
    task.attempts.flatMap(({ model }) => (model ? usedModelText(task.model, model) : [])),
  );
  return [...new Set(texts)].join(', then ') || null;
}

/** Returns a model for the advice on a family's limit. OpenAI has no aliases that outlive a version. */
function suggestOtherModel(family: string): string {
  if (familyOf(family) === null) return 'NAME';
  return family === 'sonnet' ? 'opus' : 'sonnet';
}

/** Says what a person can do now about a cause that holds an agent back. `formatRetry` words the command for a model. */
export function adviseOnAgentWait(cause: Cause, formatRetry: (model: string) => string): string | null {
  switch (cause.code) {
    case 'model-limit': {
      const model = suggestOtherModel(cause.family);
      return `To continue now with another model, ${formatRetry(model)}. To change the model of all tasks that name none, run \`peer config set model ${model}\` on that PC, and restart its peer.`;
    }
    case 'usage-limit':
      return 'The task continues by itself. If you have raised the limit, run `peer resume` on that PC.';
    case 'api-down':
      return 'The task continues by itself. To try again now, run `peer resume` on that PC.';
    case 'off-hours':
      return 'To start now, run `peer resume` on that PC.';
    case 'daily-budget':
      return 'To continue today, run `peer config set dailyBudgetUsd AMOUNT` on that PC, and restart its peer.';
    case 'mesh-budget':
      return 'To continue today, run `peer config set meshDailyBudgetUsd AMOUNT` on the PC that `peer status` lists for it, and restart that peer.';
    default:
      return null;
  }
}
