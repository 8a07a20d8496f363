import { modelNameVariableOf } from '../../../base/agents/profiles.ts';
import { configSetCommand } from '../../../base/user-input/config-command.ts';
import { claudeFamilies } from '../../../protocol/values/attempt/model-family.ts';
import { unknownModelWarning } from '../../specialists/known-names.ts';
import type { Specialist } from '../../specialists/specialist.ts';
import { dropForeignModel, type SelfHostedModel, selectModel } from '../self-hosted-model.ts';
import { anthropicUrl, type ClaudeLogin, isBilled } from './settings.ts';

interface ModelSettings {
  readonly selfHostedModel: SelfHostedModel | null;
  readonly baseUrl: string | null;
  /** The user's values of `modelNameVariables`. */
  readonly modelNames: Readonly<Record<string, string>>;
}

/** A gateway may lack Opus, or bill for it, even if it passes a subscription's login on. */
const isDirectSubscription = (login: ClaudeLogin, { baseUrl }: ModelSettings): boolean =>
  !isBilled(login) &&
  !(login.type === 'plan' && login.isUsageBased) &&
  URL.parse(baseUrl ?? anthropicUrl)?.origin === anthropicUrl;

/**
 * A subscriber gets Opus, as in a terminal. Billed calls get Sonnet, which keeps the bill of unattended work low. The
 * `model` of the user's settings.json is not used, because it may need usage credits.
 */
export const defaultModelFor = (login: ClaudeLogin, settings: ModelSettings): string =>
  isDirectSubscription(login, settings) ? 'opus' : 'sonnet';

/** Returns the value of the CLI's `--model`. `keptModel` is the model of a conversation that was handed over. */
export function chooseClaudeModel(
  { model, isModelBuiltIn }: Pick<Specialist, 'model' | 'isModelBuiltIn'>,
  settings: ModelSettings,
  login: ClaudeLogin,
  keptModel: string | null = null,
): string {
  const { selfHostedModel, modelNames, baseUrl } = settings;
  const defaultModel = defaultModelFor(login, settings);
  const renamedFamily = claudeFamilies.find(
    (family) => model?.includes(family) && modelNameVariableOf(family) in modelNames,
  );
  // A built-in specialist names a small model only to save money.
  const builtInModel = isDirectSubscription(login, settings) ? defaultModel : renamedFamily;
  const requested = keptModel ?? (isModelBuiltIn ? builtInModel : null) ?? model;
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
