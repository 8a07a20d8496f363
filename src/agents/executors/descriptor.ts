import type { AgentProfile } from '../../base/agents/profiles.ts';
import type { Environment } from '../../base/process-context.ts';
import type { AgentModels } from '../../protocol/values/attempt/model-family.ts';
import type { PriceList } from './api-proxy/prices.ts';
import type { ConversationStore } from './cli/conversation-store.ts';
import type { Executor, UnusableReason } from './executor.ts';

export interface ExecutorOptions {
  /** The shell command line of an agent that `runsCommand`. */
  readonly command: string | null;
  readonly env: Environment;
  /** Defaults to Anthropic's published prices. */
  readonly prices?: PriceList;
  /** The CLI command that started this peer. Error messages tell the user to pass `--command` to it. */
  readonly startCommand?: 'peer start' | 'peer run';
}

/** All that the rest of the product knows about one kind of agent. `registry.ts` lists the descriptors. */
export interface AgentDescriptor extends AgentProfile, Pick<AgentModels, 'vendor'> {
  /** Whether `--executor auto` may choose this agent. */
  readonly isAutoCandidate: boolean;
  readonly createExecutor: (options: ExecutorOptions) => Executor | UnusableReason;
  /** Returns the API key or the account whose usage limits other PCs may share, or null if that is unknown. */
  readonly findAccount?: (env: Environment) => Promise<string | null>;
  /** Whether the user has told this agent's CLI not to use an API key. `auto` then lets no agent use the key. */
  readonly isRejectedKey?: (key: string, env: Environment) => boolean;
  /** Set if users can hand over a conversation from their terminal, and take it back. */
  readonly conversations?: ConversationStore;
}

export const requireCommand =
  (create: (command: string) => Executor): AgentDescriptor['createExecutor'] =>
  ({ command, startCommand = 'peer start' }) =>
    command === null ? { problem: 'no command', fixes: [`give \`${startCommand}\` a --command CMD`] } : create(command);
