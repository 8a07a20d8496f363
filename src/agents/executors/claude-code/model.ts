import { modelNameVariableOf } from '../../../base/agents/profiles.ts';
import { configSetCommand } from '../../../base/user-input/config-command.ts';
import { claudeFamilies } from '../../../protocol/values/attempt/model-family.ts';
import { unknownModelWarning } from '../../specialists/known-names.ts';
import type { Specialist } from '../../specialists/specialist.ts';
import { dropForeignModel, type SelfHostedModel, selectModel } from '../self-hosted-model.ts';

/** The user's own `model` setting is not used: it is often Opus, which would raise the bill of unattended work. */
export const defaultModel = 'sonnet';

interface ModelSettings {
  readonly selfHostedModel: SelfHostedModel | null;
  readonly baseUrl: string | null;
  /** The user's values of `modelNameVariables`. */
  readonly modelNames: Readonly<Record<string, string>>;
}

/** Returns the value of the CLI's `--model`. `keptModel` is the model of a conversation that was handed over. */
export function chooseClaudeModel(
  { model, isModelBuiltIn }: Pick<Specialist, 'model' | 'isModelBuiltIn'>,
  { selfHostedModel, modelNames, baseUrl }: ModelSettings,
  keptModel: string | null = null,
): string {
  const renamedFamily = claudeFamilies.find(
    (family) => model?.includes(family) && modelNameVariableOf(family) in modelNames,
  );
  const requested = keptModel ?? (isModelBuiltIn ? renamedFamily : null) ?? model;
  const selected = selectModel(dropForeignModel(requested, baseUrl), selfHostedModel);
  return selected === null || selected === 'inherit' ? defaultModel : selected;
}

/** Returns the name that the API gets for a model, as far as the peer knows it. */
export const resolveAlias = (model: string, { modelNames }: ModelSettings): string =>
  modelNames[modelNameVariableOf(model)] ?? model;

/**
 * Returns the variables that say what the CLI's aliases stand for. Subagents and the CLI's internal jobs request models
 * by alias. A self-hosted model stands in for each alias that the user has not named.
 */
export const modelAliasEnv = ({ selfHostedModel, modelNames }: ModelSettings): Readonly<Record<string, string>> => ({
  ...(selfHostedModel &&
    Object.fromEntries(claudeFamilies.map((family) => [modelNameVariableOf(family), selfHostedModel.name]))),
  ...modelNames,
});

/** A gateway that has its own name for the model of the user's terminal may not know the CLI's name for `model`. */
export function findGatewayModelWarning(
  model: string,
  settings: ModelSettings & { readonly terminalModel: string | null },
): string | null {
  const { baseUrl, terminalModel } = settings;
  const hasOwnNames = baseUrl !== null && terminalModel !== null && unknownModelWarning(terminalModel) !== null;
  if (!hasOwnNames || !claudeFamilies.includes(resolveAlias(model, settings))) return null;
  return `\`claude\` asks your gateway for ${terminalModel}, but tasks ask for ${model}: if the gateway has no such model, run \`${configSetCommand('model', terminalModel)}\``;
}
