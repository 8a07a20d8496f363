import { accountHashOf } from '../../agents/executors/account.ts';
import type { ChosenAgent, ChosenAgents, ExecutorChoiceFailure, Reviewer } from '../../agents/executors/choose.ts';
import { vendorOf } from '../../agents/executors/registry.ts';
import type { SpecialistCatalogue } from '../../agents/specialists/catalogue.ts';
import { type DailyHours, findPeriod } from '../../base/user-input/working-hours.ts';
import { lacksModel } from '../../election/placement/choose-agent.ts';
import type { Agent, CoreConfig } from '../../peer/core/step/io.ts';
import type { Problem } from '../../peer/problems.ts';
import type { AgentModels } from '../../protocol/values/attempt/model-family.ts';
import { wallMs } from '../../protocol/values/ids.ts';
import type { SandboxFactory } from '../../sandbox/sandbox.ts';

/** The agents, reviewer, specialists and sandboxes that this PC offers to the mesh. */
export interface Offer {
  /** The selected agents, or the reason why there are none. */
  readonly agentChoice: ChosenAgents | ExecutorChoiceFailure;
  /** The agent that reviews changes. Null if reviews are not configured. */
  readonly reviewerChoice: Reviewer | null;
  readonly catalogue: SpecialistCatalogue;
  readonly sandboxes: SandboxFactory;
  /** What is lost because the sandbox is missing or weaker here, and the fix. */
  readonly sandboxWarning: string | null;
  /** Problems that keep this PC from taking work until the user fixes them and restarts the peer. */
  readonly problems: readonly Problem[];
}

/** Describes this PC's agents in the form that is advertised to other peers. */
export async function toAdvertisedAgents(
  agentChoice: ChosenAgents | ExecutorChoiceFailure,
  configuredModel: string | null,
): Promise<CoreConfig['executor']> {
  if ('reason' in agentChoice) return { fixes: agentChoice.fixes };
  const toAgent = async ({ executor, env, paidBy }: ChosenAgent): Promise<Agent> => ({
    name: executor.name,
    account: await accountHashOf(executor.name, env),
    // The user can log the agent's CLI in with an API key while the peer runs. The budgets must then apply.
    get isPrepaid() {
      return executor.isPrepaid === true;
    },
    hasPayer: paidBy !== undefined,
    ...modelsOf(executor, configuredModel),
  });
  const [primary, ...fallbacks] = agentChoice.agents;
  // A spread would read `isPrepaid` only once.
  return Object.assign(await toAgent(primary), { next: await Promise.all(fallbacks.map(toAgent)) });
}

function modelsOf(executor: ChosenAgent['executor'], configuredModel: string | null): AgentModels {
  const vendor = vendorOf(executor);
  if (executor.selfHostedModel) return { vendor };
  const usesOwnDefault = configuredModel === null || lacksModel({ vendor }, configuredModel);
  return { vendor, defaultModel: usesOwnDefault ? executor.defaultModel : configuredModel };
}

export function toWorkingPeriods(hours: DailyHours | null): CoreConfig['workingPeriodAt'] {
  if (hours === null) return undefined;
  return (now) => {
    const { startMs, endMs } = findPeriod(hours, now);
    return { start: wallMs(startMs), end: wallMs(endMs) };
  };
}
