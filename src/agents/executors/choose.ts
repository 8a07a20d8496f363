import type { Confine } from '../../sandbox/sandbox.ts';
import { type Personal, readPersonal } from '../specialists/personal.ts';
import { AcpExecutor } from './acp/executor.ts';
import { AnthropicExecutor } from './anthropic/executor.ts';
import { anthropicSettings } from './anthropic/settings.ts';
import { ClaudeCodeExecutor } from './claude-code/executor.ts';
import { claudeCodeSettings } from './claude-code/settings.ts';
import { CodexExecutor } from './codex/executor.ts';
import { codexSettings } from './codex/settings.ts';
import { CommandExecutor } from './command.ts';
import type { Executor, Unusable } from './executor.ts';
import type { PriceList } from './gate/prices.ts';
import { ownModel } from './own-model.ts';

export type ExecutorName = 'auto' | 'claude-code' | 'anthropic' | 'codex' | 'command' | 'acp';

export interface ExecutorConfig {
  readonly executor: ExecutorName;
  /** The shell command line of the executors `command` and `acp`. */
  readonly command: string | null;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Default: what Anthropic publishes. */
  readonly prices?: PriceList;
  /** The setting `personal`. Default: nothing. */
  readonly personal?: readonly string[];
  /** The command that takes the option --command, for the text of a fix. */
  readonly startedBy?: 'peer start' | 'peer run';
}

/** Why no agent can run here. */
export interface NoExecutor {
  /** For a person at this PC: the problem and its fix. */
  readonly reason: string;
}

export interface NoneChosen extends NoExecutor {
  /** What a person can do about it; any one of these is enough. */
  readonly fixes: readonly string[];
  /** The person asked for a specific executor, and only a person can provide what it lacks. */
  readonly isRefusal: boolean;
}

export interface ChosenExecutor {
  readonly executor: Executor;
  /** For people: what runs, and with which login. */
  readonly about?: string;
  /** For people: why this executor was chosen. */
  readonly why: string;
}

export interface ChosenAgent extends ChosenExecutor {
  /** The environment from which it takes its login. */
  readonly env: ExecutorConfig['env'];
}

/** The agents of this PC. */
export interface ChosenAgents {
  /** In the order in which they are used. */
  readonly agents: readonly [ChosenAgent, ...ChosenAgent[]];
  /** Those that were asked for but cannot run here. */
  readonly missing: readonly NoneChosen[];
}

type Candidate = (config: ExecutorConfig) => Executor | Unusable;

const withCommand =
  (Runs: new (command: string) => Executor): Candidate =>
  ({ command, startedBy = 'peer start' }) =>
    command === null ? { problem: 'no command', fixes: [`give \`${startedBy}\` a --command CMD`] } : new Runs(command);

/** In the order in which `auto` tries them. */
const candidates: Readonly<Record<Exclude<ExecutorName, 'auto' | 'acp'>, Candidate>> = {
  command: withCommand(CommandExecutor),
  'claude-code': ({ env, prices }) => new ClaudeCodeExecutor(claudeCodeSettings(env), prices),
  anthropic: ({ env, prices }) => new AnthropicExecutor(anthropicSettings(env), prices),
  // Last, so that an update of issue-mesh never hands a person's code to another company than before.
  codex: ({ env, prices }) => new CodexExecutor(codexSettings(env), prices),
};

/**
 * Chooses the agents of this PC. With several, each works only while those before it have reached their usage limits.
 * `auto` never stands for several: a person who has a plan does not expect to pay for another agent when it is used up.
 */
export async function chooseAgents(
  executors: readonly ExecutorName[],
  config: Omit<ExecutorConfig, 'executor'>,
): Promise<ChosenAgents | NoneChosen> {
  const found = await Promise.all(executors.map((executor) => chooseAgent({ ...config, executor }, executors)));
  const missing = found.filter((one) => 'reason' in one);
  const [first, ...next] = found.filter((one) => 'executor' in one);
  if (first !== undefined) return { agents: [first, ...next], missing };
  return {
    reason: missing.map(({ reason }) => reason).join('; '),
    fixes: [...new Set(missing.flatMap(({ fixes }) => fixes))],
    isRefusal: missing.every(({ isRefusal }) => isRefusal),
  };
}

/** The agent that reviews the work of the others, or why this PC has none although a person wants one. */
export type Reviewer = Executor | (NoExecutor & Pick<Executor, 'name'>);

/** `executors` are those that do the work. */
export async function chooseReviewer(
  name: ExecutorName,
  executors: readonly ExecutorName[],
  config: Omit<ExecutorConfig, 'executor'>,
): Promise<Reviewer> {
  const found = await chooseAgent({ ...config, executor: name }, executors);
  return 'executor' in found ? found.executor : { name, reason: found.reason };
}

/**
 * Claude Code prefers an API key or an own server to a plan. If `anthropic` is on the list too, they are meant for that
 * one, and Claude Code uses its plan if there is one.
 */
async function chooseAgent(config: ExecutorConfig, all: readonly ExecutorName[]): Promise<ChosenAgent | NoneChosen> {
  const { executor, env } = config;
  const isOwn = ownModel(env) !== null;
  if (executor === 'claude-code' && all.includes('anthropic') && (env.ANTHROPIC_API_KEY || isOwn)) {
    const token = isOwn ? undefined : env.ANTHROPIC_AUTH_TOKEN;
    const withPlan = {
      ...env,
      ANTHROPIC_API_KEY: undefined,
      ANTHROPIC_BASE_URL: undefined,
      ANTHROPIC_CUSTOM_HEADERS: undefined,
      ANTHROPIC_AUTH_TOKEN: token,
    };
    const found = await chooseExecutor({ ...config, env: withPlan });
    // Without its server, a key of the person's settings.json would go to Anthropic.
    if ('executor' in found && (!env.ANTHROPIC_BASE_URL || found.executor.isPrepaid === true))
      return { ...found, env: withPlan };
  }
  const found = await chooseExecutor(config);
  return 'executor' in found ? { ...found, env } : found;
}

/** Chooses what runs the agents of this PC: the requested executor, or the first usable one. */
export async function chooseExecutor(config: ExecutorConfig): Promise<ChosenExecutor | NoneChosen> {
  const { executor: asked } = config;
  if (asked !== 'auto') {
    const found = await usableOr(asked === 'acp' ? withCommand(AcpExecutor) : candidates[asked], config);
    if (!('problem' in found)) return { ...found, why: 'as asked' };
    return { reason: `${asked}: ${reasonOf(found)}`, fixes: found.fixes, isRefusal: found.mayPass !== true };
  }
  const passedOver: PassedOver[] = [];
  for (const [name, candidate] of Object.entries(candidates)) {
    const found = await usableOr(candidate, config);
    if (!('problem' in found)) return { ...found, why: whyFirst(passedOver) };
    passedOver.push({ name, ...found });
  }
  const fixes = [...new Set(passedOver.flatMap((one) => one.fixes))];
  return { reason: `no agent to run: ${fixes.join(', or ')}`, fixes, isRefusal: false };
}

type PassedOver = Unusable & { readonly name: string };

/** Nobody misses a command that they have not set. */
const whyFirst = (passedOver: readonly PassedOver[]): string => {
  const missed = passedOver.filter(({ name }) => name !== 'command');
  return ['chosen automatically', ...missed.map((one) => `${one.name} cannot run: ${reasonOf(one)}`)].join('; ');
};

const reasonOf = ({ problem, fixes, how }: Unusable): string =>
  `${problem}: ${fixes.join(', or ')}${how === undefined ? '' : ` (${how})`}`;

async function usableOr(candidate: Candidate, config: ExecutorConfig): Promise<Omit<ChosenExecutor, 'why'> | Unusable> {
  const found = candidate(config);
  if ('problem' in found) return found;
  const usable = await found.usable();
  if (!usable.usable) return usable;
  const { personal = [], env } = config;
  const executor = personal.length === 0 ? found : withPersonal(found, () => readPersonal(personal, env, found.name));
  return { executor, ...(usable.about !== undefined && { about: usable.about }) };
}

/** The person's set-up is read for each run, because they may change it while the peer runs. */
const withPersonal = (executor: Executor, read: () => Promise<Personal>): Executor => ({
  name: executor.name,
  session: executor.session,
  ...(executor.coAuthor && { coAuthor: executor.coAuthor }),
  get isPrepaid() {
    return executor.isPrepaid ?? false;
  },
  usable: () => executor.usable(),
  run: async (context, onEvent) => {
    const personal = await read();
    const own =
      personal.instructions &&
      `## What the person that you work for tells all their agents\n\n${personal.instructions}`;
    const specialist = { ...context.specialist, prompt: `${context.specialist.prompt}\n\n${own}`.trim() };
    const confine: Confine = (command, { readable, hosts, ...needs }) =>
      context.confine(command, {
        ...needs,
        readable: [...readable, ...personal.readable],
        hosts: [...hosts, ...personal.hosts],
      });
    return executor.run({ ...context, personal, specialist, confine }, onEvent);
  },
});

/** `claude-code: Claude Code 2.1.356, with ANTHROPIC_API_KEY` */
export const executorText = ({ executor, about }: Pick<ChosenExecutor, 'executor' | 'about'>): string =>
  about === undefined ? executor.name : `${executor.name}: ${about}`;
