import { type AgentName, modelNameVariables } from '../../base/agents/profiles.ts';
import type { Confine, LoginNeeds } from '../../sandbox/sandbox.ts';
import { type PersonalConfig, readPersonalConfig } from '../specialists/personal.ts';
import type { AgentDescriptor, ExecutorOptions } from './descriptor.ts';
import type { Executor, LaunchContext, UnusableReason } from './executor.ts';
import { agentDescriptors, agentRegistry } from './registry.ts';
import { selfHostedModelFromEnv } from './self-hosted-model.ts';

export type ExecutorName = 'auto' | AgentName;

export interface ExecutorConfig extends ExecutorOptions {
  readonly executor: ExecutorName;
  /** Which parts of the user's personal agent setup to load, such as `skills`. Defaults to none. */
  readonly personal?: readonly string[];
  /** True if nobody could choose an agent now, as in a service or after an update. */
  readonly isUnattended?: boolean;
}

/** Explains why no agent can run on this PC. */
export interface NoExecutor {
  /** The problem and its fix, for the user of this PC. */
  readonly reason: string;
}

export interface ExecutorChoiceFailure extends NoExecutor {
  /** Possible fixes. Any one of them is enough. */
  readonly fixes: readonly string[];
  /**
   * True if the peer refuses to start: the user asked for a specific executor and it has a permanent problem, or `auto`
   * needs the user to choose who pays.
   */
  readonly isFatal: boolean;
}

export interface ChosenExecutor {
  readonly executor: Executor;
  /** The agent's version and login, for display. */
  readonly description?: string;
  /** Who pays for the agent's calls, for display. */
  readonly paidBy?: string;
  /** A setup that works, but probably not as the user intends. */
  readonly warning?: string;
  readonly storedLogin?: LoginNeeds['names'];
  /** Why this executor was chosen, for display. */
  readonly choiceReason: string;
}

export interface ChosenAgent extends ChosenExecutor {
  /** The environment variables that hold the agent's credentials. */
  readonly env: ExecutorConfig['env'];
}

export interface ChosenAgents {
  /** In order of preference. */
  readonly agents: readonly [ChosenAgent, ...ChosenAgent[]];
  /** One failure for each requested executor that cannot run on this PC. */
  readonly unavailable: readonly ExecutorChoiceFailure[];
}

/**
 * Chooses the agents of this PC, in order of preference. A later agent is a fallback for when all earlier agents have
 * reached their usage limits. `auto` selects no fallback, so that a subscriber is never billed unexpectedly.
 */
export async function chooseAgents(
  executorNames: readonly ExecutorName[],
  config: Omit<ExecutorConfig, 'executor'>,
): Promise<ChosenAgents | ExecutorChoiceFailure> {
  const results = await Promise.all(
    executorNames.map((executor) => chooseAgent({ ...config, executor }, executorNames)),
  );
  const unavailable = results.filter((result) => 'reason' in result);
  const [preferred, ...fallbacks] = results.filter((result) => 'executor' in result);
  if (preferred !== undefined) return { agents: [preferred, ...fallbacks], unavailable };
  return {
    reason: unavailable.map(({ reason }) => reason).join('; '),
    fixes: [...new Set(unavailable.flatMap(({ fixes }) => fixes))],
    isFatal: unavailable.every(({ isFatal }) => isFatal),
  };
}

/** The agent that reviews the other agents' work, or the reason why the configured reviewer cannot run on this PC. */
export type Reviewer = Executor | (NoExecutor & Pick<Executor, 'name'>);

/**
 * Chooses the agent that reviews changes. `reviewerName` selects its executor. `authorNames` lists the executors that
 * write the code.
 */
export async function chooseReviewer(
  reviewerName: ExecutorName,
  authorNames: readonly ExecutorName[],
  config: Omit<ExecutorConfig, 'executor'>,
): Promise<Reviewer> {
  const choice = await chooseAgent({ ...config, executor: reviewerName }, authorNames);
  return 'executor' in choice ? choice.executor : { name: reviewerName, reason: choice.reason };
}

/**
 * Chooses one agent and its environment. Claude Code prefers an API key or a self-hosted server to a subscription. If
 * `anthropic` is configured too, the key or server is meant for `anthropic`. This function then hides those variables
 * from Claude Code, so that Claude Code uses the subscription if there is one.
 */
async function chooseAgent(
  config: ExecutorConfig,
  executorNames: readonly ExecutorName[],
): Promise<ChosenAgent | ExecutorChoiceFailure> {
  const { executor, env } = config;
  const isSelfHosted = selfHostedModelFromEnv(env) !== null;
  if (executor === 'claude-code' && executorNames.includes('anthropic') && (env.ANTHROPIC_API_KEY || isSelfHosted)) {
    const token = isSelfHosted ? undefined : env.ANTHROPIC_AUTH_TOKEN;
    const subscriptionEnv = {
      ...env,
      ANTHROPIC_API_KEY: undefined,
      ANTHROPIC_BASE_URL: undefined,
      ANTHROPIC_CUSTOM_HEADERS: undefined,
      ANTHROPIC_AUTH_TOKEN: token,
      // These are the other server's names for its models.
      ...(env.ANTHROPIC_BASE_URL && Object.fromEntries(modelNameVariables.map((name) => [name, undefined]))),
    };
    const choice = await chooseExecutor({ ...config, env: subscriptionEnv });
    // `subscriptionEnv` lacks ANTHROPIC_BASE_URL. If the user had set that variable, accept only a subscription login:
    // an API key from the user's settings.json would go to Anthropic instead of the user's server.
    if ('executor' in choice && (!env.ANTHROPIC_BASE_URL || choice.executor.isPrepaid === true))
      return { ...choice, env: subscriptionEnv };
  }
  const choice = await chooseExecutor(config);
  return 'executor' in choice ? { ...choice, env } : choice;
}

/** Returns the requested executor, or the first usable one for `auto`. */
export async function chooseExecutor(config: ExecutorConfig): Promise<ChosenExecutor | ExecutorChoiceFailure> {
  const { executor: requested } = config;
  if (requested !== 'auto') {
    const choice = await createIfUsable(agentRegistry[requested], config);
    if (!('problem' in choice)) return { ...choice, choiceReason: 'as asked' };
    return {
      reason: `${requested}: ${formatUnusable(choice)}`,
      fixes: choice.fixes,
      isFatal: choice.isTransient !== true,
    };
  }
  const skipped: SkippedExecutor[] = [];
  for (const descriptor of agentDescriptors.filter(({ isAutoCandidate }) => isAutoCandidate)) {
    const choice = await createIfUsable(descriptor, config);
    if ('problem' in choice) skipped.push({ name: descriptor.name, ...choice });
    else if (await usesRejectedKey(descriptor, config)) skipped.push(rejectedKeyReason(descriptor.name));
    else return checkPayer({ ...choice, choiceReason: explainAutoChoice(skipped) }, config);
  }
  const fixes = [...new Set(skipped.flatMap((candidate) => candidate.fixes))];
  return { reason: `no agent to run: ${fixes.join(', or ')}`, fixes, isFatal: false };
}

type SkippedExecutor = UnusableReason & { readonly name: string };

async function usesRejectedKey({ findAccount }: AgentDescriptor, { env }: ExecutorConfig): Promise<boolean> {
  const account = (await findAccount?.(env)) ?? null;
  return account !== null && agentDescriptors.some(({ isRejectedKey }) => isRejectedKey?.(account, env));
}

const rejectedKeyReason = (name: string): SkippedExecutor => ({
  name,
  problem: 'ANTHROPIC_API_KEY is rejected in Claude Code',
  fixes: [`choose \`--executor ${name}\` to pay with the key that you have rejected in Claude Code`],
});

/** A ChatGPT subscriber may have set ANTHROPIC_API_KEY for another program, and does not expect a bill for it. */
async function checkPayer(
  choice: ChosenExecutor,
  config: ExecutorConfig,
): Promise<ChosenExecutor | ExecutorChoiceFailure> {
  if (choice.executor.name !== 'anthropic' || choice.paidBy === undefined) return choice;
  const codex = await createIfUsable(agentRegistry.codex, config);
  if ('problem' in codex || codex.storedLogin === undefined) return choice;
  if (config.isUnattended) return { ...choice, paidBy: `${choice.paidBy}, and not by ${codex.paidBy}` };
  const fixes = [
    'add `--executor codex` to use the subscription',
    '`--executor anthropic` to pay for each API call with the key',
  ];
  const reason = `this PC has both a ChatGPT subscription and ANTHROPIC_API_KEY, so choose which one pays: ${fixes.join(', or ')}`;
  return { reason, fixes, isFatal: true };
}

/**
 * Explains an automatic choice by listing the skipped executors. Omits the `command` executor, because a user who has
 * set no command does not expect it to run.
 */
const explainAutoChoice = (skipped: readonly SkippedExecutor[]): string => {
  const relevantExecutors = skipped.filter(({ name }) => name !== 'command');
  return [
    'chosen automatically',
    ...relevantExecutors.map((candidate) => `${candidate.name} cannot run: ${formatUnusable(candidate)}`),
  ].join('; ');
};

export const formatUnusable = ({ problem, fixes, fixCommand }: UnusableReason): string =>
  `${problem}: ${fixes.join(', or ')}${fixCommand === undefined ? '' : ` (${fixCommand})`}`;

async function createIfUsable(
  descriptor: AgentDescriptor,
  config: ExecutorConfig,
): Promise<Omit<ChosenExecutor, 'choiceReason'> | UnusableReason> {
  const baseExecutor = descriptor.createExecutor(config);
  if ('problem' in baseExecutor) return baseExecutor;
  const usability = await baseExecutor.checkUsability();
  if (!usability.isUsable) return usability;
  const { personal: personalPartNames = [], env } = config;
  const executor =
    personalPartNames.length === 0
      ? baseExecutor
      : withPersonalConfig(baseExecutor, () => readPersonalConfig(personalPartNames, env, baseExecutor.name));
  const { isUsable: _, ...details } = usability;
  return { executor, ...details };
}

/**
 * Wraps an executor to add the user's personal setup. Reads the setup for each run, because it may change while the
 * peer runs.
 */
function withPersonalConfig(executor: Executor, loadPersonalConfig: () => Promise<PersonalConfig>): Executor {
  const personalize = async <Context extends LaunchContext>(context: Context): Promise<Context> => {
    const personalConfig = await loadPersonalConfig();
    const personalSection =
      personalConfig.instructions &&
      `## What the person that you work for tells all their agents\n\n${personalConfig.instructions}`;
    const specialist = { ...context.specialist, prompt: `${context.specialist.prompt}\n\n${personalSection}`.trim() };
    const confine: Confine = (command, { readablePaths, hosts, ...otherSandboxNeeds }) =>
      context.confine(command, {
        ...otherSandboxNeeds,
        readablePaths: [...readablePaths, ...personalConfig.readablePaths],
        hosts: [...hosts, ...personalConfig.hosts],
      });
    return { ...context, personal: personalConfig, specialist, confine };
  };
  const probe = executor.probe?.bind(executor);
  return {
    name: executor.name,
    sessionFormat: executor.sessionFormat,
    ...(executor.coAuthor && { coAuthor: executor.coAuthor }),
    isCoAuthorsModel: executor.isCoAuthorsModel,
    readAttribution: executor.readAttribution,
    selfHostedModel: executor.selfHostedModel,
    get defaultModel() {
      return executor.defaultModel;
    },
    get isPrepaid() {
      return executor.isPrepaid ?? false;
    },
    checkUsability: () => executor.checkUsability(),
    ...(probe && { probe: async (context: LaunchContext) => probe(await personalize(context)) }),
    run: async (context, onEvent) => executor.run(await personalize(context), onEvent),
  };
}

/** Example: `claude-code: Claude Code 2.1.356, with ANTHROPIC_API_KEY`. */
export const formatExecutor = ({ executor, description }: Pick<ChosenExecutor, 'executor' | 'description'>): string =>
  description === undefined ? executor.name : `${executor.name}: ${description}`;

/** Returns a sentence for each agent whose calls somebody pays for. */
export const describePayers = (choice: ChosenAgents | NoExecutor): readonly string[] =>
  'reason' in choice
    ? []
    : choice.agents.flatMap(({ executor, paidBy }) => (paidBy ? `${executor.name} is paid by ${paidBy}` : []));
