import type { Confine } from '../../sandbox/sandbox.ts';
import { type PersonalConfig, readPersonalConfig } from '../specialists/personal.ts';
import { AcpExecutor } from './acp/executor.ts';
import { AnthropicExecutor } from './anthropic/executor.ts';
import { anthropicSettings } from './anthropic/settings.ts';
import type { PriceList } from './api-proxy/prices.ts';
import { ClaudeCodeExecutor } from './claude-code/executor.ts';
import { claudeCodeSettings } from './claude-code/settings.ts';
import { CodexExecutor } from './codex/executor.ts';
import { codexSettings } from './codex/settings.ts';
import { CommandExecutor } from './command.ts';
import type { Executor, UnusableReason } from './executor.ts';
import { selfHostedModelFromEnv } from './self-hosted-model.ts';

export type ExecutorName = 'auto' | 'claude-code' | 'anthropic' | 'codex' | 'command' | 'acp';

export interface ExecutorConfig {
  readonly executor: ExecutorName;
  /** The shell command line of the executors `command` and `acp`. */
  readonly command: string | null;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Defaults to Anthropic's published prices. */
  readonly prices?: PriceList;
  /** The `personal` setting: the parts of the user's own agent setup to use. Defaults to none. */
  readonly personal?: readonly string[];
  /** The command to name in a fix that suggests `--command`. */
  readonly startedBy?: 'peer start' | 'peer run';
}

/** Explains why no agent can run on this PC. */
export interface NoExecutor {
  /** The problem and its fix, for the user of this PC. */
  readonly reason: string;
}

export interface ExecutorChoiceFailure extends NoExecutor {
  /** Possible fixes. Any one of them is enough. */
  readonly fixes: readonly string[];
  /** True if the user requested a specific executor, and its problem needs action by the user. */
  readonly isRefusal: boolean;
}

export interface ChosenExecutor {
  readonly executor: Executor;
  /** Shown to the user: what runs, and with which login. */
  readonly about?: string;
  /** Shown to the user: why this executor was chosen. */
  readonly why: string;
}

export interface ChosenAgent extends ChosenExecutor {
  /** The environment that provides the agent's login. */
  readonly env: ExecutorConfig['env'];
}

/** The agents of this PC. */
export interface ChosenAgents {
  /** In order of preference. */
  readonly agents: readonly [ChosenAgent, ...ChosenAgent[]];
  /** The requested executors that cannot run on this PC. */
  readonly missing: readonly ExecutorChoiceFailure[];
}

type ExecutorFactory = (config: ExecutorConfig) => Executor | UnusableReason;

const commandFactory =
  (ExecutorClass: new (command: string) => Executor): ExecutorFactory =>
  ({ command, startedBy = 'peer start' }) =>
    command === null
      ? { problem: 'no command', fixes: [`give \`${startedBy}\` a --command CMD`] }
      : new ExecutorClass(command);

/** The executors that `auto` tries, in order. */
const autoCandidates: Readonly<Record<Exclude<ExecutorName, 'auto' | 'acp'>, ExecutorFactory>> = {
  command: commandFactory(CommandExecutor),
  'claude-code': ({ env, prices }) => new ClaudeCodeExecutor(claudeCodeSettings(env), prices),
  anthropic: ({ env, prices }) => new AnthropicExecutor(anthropicSettings(env), prices),
  // Codex is last, so that updating issue-mesh never sends a user's code to a different company than before.
  codex: ({ env, prices }) => new CodexExecutor(codexSettings(env), prices),
};

/**
 * Chooses the agents of this PC. Each agent is used only while all agents before it have reached their usage limits.
 * `auto` selects just one: a user with a subscription plan does not expect to pay for another agent when the plan is
 * used up.
 */
export async function chooseAgents(
  executors: readonly ExecutorName[],
  config: Omit<ExecutorConfig, 'executor'>,
): Promise<ChosenAgents | ExecutorChoiceFailure> {
  const results = await Promise.all(executors.map((executor) => chooseAgent({ ...config, executor }, executors)));
  const missing = results.filter((result) => 'reason' in result);
  const [first, ...others] = results.filter((result) => 'executor' in result);
  if (first !== undefined) return { agents: [first, ...others], missing };
  return {
    reason: missing.map(({ reason }) => reason).join('; '),
    fixes: [...new Set(missing.flatMap(({ fixes }) => fixes))],
    isRefusal: missing.every(({ isRefusal }) => isRefusal),
  };
}

/** The agent that reviews the other agents' work, or the reason why the configured reviewer cannot run on this PC. */
export type Reviewer = Executor | (NoExecutor & Pick<Executor, 'name'>);

/** Chooses the reviewing agent. `executors` lists the executors that do the work. */
export async function chooseReviewer(
  name: ExecutorName,
  executors: readonly ExecutorName[],
  config: Omit<ExecutorConfig, 'executor'>,
): Promise<Reviewer> {
  const choice = await chooseAgent({ ...config, executor: name }, executors);
  return 'executor' in choice ? choice.executor : { name, reason: choice.reason };
}

/**
 * Chooses one agent and its environment. Claude Code would prefer an API key or a self-hosted server to its
 * subscription plan. If `anthropic` is configured too, those are meant for `anthropic`, so Claude Code uses its plan if
 * it has one.
 */
async function chooseAgent(
  config: ExecutorConfig,
  executors: readonly ExecutorName[],
): Promise<ChosenAgent | ExecutorChoiceFailure> {
  const { executor, env } = config;
  const isSelfHosted = selfHostedModelFromEnv(env) !== null;
  if (executor === 'claude-code' && executors.includes('anthropic') && (env.ANTHROPIC_API_KEY || isSelfHosted)) {
    const token = isSelfHosted ? undefined : env.ANTHROPIC_AUTH_TOKEN;
    const planEnv = {
      ...env,
      ANTHROPIC_API_KEY: undefined,
      ANTHROPIC_BASE_URL: undefined,
      ANTHROPIC_CUSTOM_HEADERS: undefined,
      ANTHROPIC_AUTH_TOKEN: token,
    };
    const choice = await chooseExecutor({ ...config, env: planEnv });
    // With ANTHROPIC_BASE_URL removed, a key from the user's settings.json would go to Anthropic, so accept only a plan
    // then.
    if ('executor' in choice && (!env.ANTHROPIC_BASE_URL || choice.executor.isPrepaid === true))
      return { ...choice, env: planEnv };
  }
  const choice = await chooseExecutor(config);
  return 'executor' in choice ? { ...choice, env } : choice;
}

/** Returns the requested executor, or the first usable one for `auto`. */
export async function chooseExecutor(config: ExecutorConfig): Promise<ChosenExecutor | ExecutorChoiceFailure> {
  const { executor: requested } = config;
  if (requested !== 'auto') {
    const choice = await createIfUsable(
      requested === 'acp' ? commandFactory(AcpExecutor) : autoCandidates[requested],
      config,
    );
    if (!('problem' in choice)) return { ...choice, why: 'as asked' };
    return {
      reason: `${requested}: ${formatUnusable(choice)}`,
      fixes: choice.fixes,
      isRefusal: choice.isTransient !== true,
    };
  }
  const skipped: SkippedExecutor[] = [];
  for (const [name, factory] of Object.entries(autoCandidates)) {
    const choice = await createIfUsable(factory, config);
    if (!('problem' in choice)) return { ...choice, why: explainAutoChoice(skipped) };
    skipped.push({ name, ...choice });
  }
  const fixes = [...new Set(skipped.flatMap((skip) => skip.fixes))];
  return { reason: `no agent to run: ${fixes.join(', or ')}`, fixes, isRefusal: false };
}

type SkippedExecutor = UnusableReason & { readonly name: string };

/** Explains an automatic choice. Omits `command`: a user who has set no command does not expect it to run. */
const explainAutoChoice = (skipped: readonly SkippedExecutor[]): string => {
  const relevant = skipped.filter(({ name }) => name !== 'command');
  return ['chosen automatically', ...relevant.map((skip) => `${skip.name} cannot run: ${formatUnusable(skip)}`)].join(
    '; ',
  );
};

const formatUnusable = ({ problem, fixes, how }: UnusableReason): string =>
  `${problem}: ${fixes.join(', or ')}${how === undefined ? '' : ` (${how})`}`;

async function createIfUsable(
  factory: ExecutorFactory,
  config: ExecutorConfig,
): Promise<Omit<ChosenExecutor, 'why'> | UnusableReason> {
  const created = factory(config);
  if ('problem' in created) return created;
  const usable = await created.usable();
  if (!usable.usable) return usable;
  const { personal = [], env } = config;
  const executor =
    personal.length === 0 ? created : withPersonal(created, () => readPersonalConfig(personal, env, created.name));
  return { executor, ...(usable.about !== undefined && { about: usable.about }) };
}

/**
 * Wraps an executor to add the user's personal setup. Reads the setup for each run, because it may change while the
 * peer runs.
 */
const withPersonal = (executor: Executor, loadPersonal: () => Promise<PersonalConfig>): Executor => ({
  name: executor.name,
  session: executor.session,
  ...(executor.coAuthor && { coAuthor: executor.coAuthor }),
  get isPrepaid() {
    return executor.isPrepaid ?? false;
  },
  usable: () => executor.usable(),
  run: async (context, onEvent) => {
    const personal = await loadPersonal();
    const personalSection =
      personal.instructions &&
      `## What the person that you work for tells all their agents\n\n${personal.instructions}`;
    const specialist = { ...context.specialist, prompt: `${context.specialist.prompt}\n\n${personalSection}`.trim() };
    const confine: Confine = (command, { readable, hosts, ...needs }) =>
      context.confine(command, {
        ...needs,
        readable: [...readable, ...personal.readable],
        hosts: [...hosts, ...personal.hosts],
      });
    return executor.run({ ...context, personal, specialist, confine }, onEvent);
  },
});

/** Example: `claude-code: Claude Code 2.1.356, with ANTHROPIC_API_KEY`. */
export const formatExecutor = ({ executor, about }: Pick<ChosenExecutor, 'executor' | 'about'>): string =>
  about === undefined ? executor.name : `${executor.name}: ${about}`;
