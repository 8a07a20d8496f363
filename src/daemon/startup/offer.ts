import { accountHashOf } from '../../agents/executors/account.ts';
import type { ChosenAgent, ChosenAgents, ExecutorChoiceFailure, Reviewer } from '../../agents/executors/choose.ts';
import type { SpecialistCatalogue } from '../../agents/specialists/catalogue.ts';
import type { Agent, CoreConfig } from '../../peer/core/step/io.ts';
import type { Problem } from '../../peer/problems.ts';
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
): Promise<CoreConfig['executor']> {
  if ('reason' in agentChoice) return { fixes: agentChoice.fixes };
  const toAgent = async ({ executor: { name, isPrepaid = false }, env }: ChosenAgent): Promise<Agent> => ({
    name,
    account: await accountHashOf(name, env),
    isPrepaid,
  });
  const [primary, ...fallbacks] = agentChoice.agents;
  return { ...(await toAgent(primary)), next: await Promise.all(fallbacks.map(toAgent)) };
}
