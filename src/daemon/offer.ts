import { accountOf } from '../agents/executors/account.ts';
import type { ChosenAgent, ChosenAgents, NoneChosen, Reviewer } from '../agents/executors/choose.ts';
import type { SpecialistCatalogue } from '../agents/specialists/catalogue.ts';
import type { Agent, CoreConfig } from '../peer/core/step/io.ts';
import type { Problem } from '../peer/problems.ts';
import type { Sandboxes } from '../sandbox/sandbox.ts';

/** What this PC offers to the tasks of the mesh. */
export interface Offer {
  readonly chosen: ChosenAgents | NoneChosen;
  /** Null if nobody wants reviews. */
  readonly reviewing: Reviewer | null;
  readonly catalogue: SpecialistCatalogue;
  readonly sandboxes: Sandboxes;
  /** Why it offers nothing until a person acts, and the peer starts again. */
  readonly problems: readonly Problem[];
}

/** What the other peers hear of the agents of this PC. */
export async function announced(chosen: ChosenAgents | NoneChosen): Promise<CoreConfig['executor']> {
  if ('reason' in chosen) return { fixes: chosen.fixes };
  const agentOf = async ({ executor: { name, isPrepaid = false }, env }: ChosenAgent): Promise<Agent> => ({
    name,
    account: await accountOf(name, env),
    isPrepaid,
  });
  const [first, ...next] = chosen.agents;
  return { ...(await agentOf(first)), next: await Promise.all(next.map(agentOf)) };
}
