/** Which of a PC's agents runs a task. The bid, the start of the attempt and the advert all ask `chooseAgent`. */

import type { Cause } from '../../protocol/causes.ts';
import { type AgentModels, familyOf } from '../../protocol/values/attempt/model-family.ts';
import { transientAgentCauses } from '../../protocol/values/attempt/transient-causes.ts';
import type { WallMs } from '../../protocol/values/ids.ts';

export interface AgentNeed {
  /** The agent that has the task's conversation. Only a conversation that a user has handed over is required. */
  readonly session: { readonly agent: string; readonly isRequired: boolean } | null;
  /** The model that the task asks for. */
  readonly model: string | null;
  /** Whether another model may run if this PC does not offer `model`. */
  readonly acceptsSubstitute: boolean;
}

export const anyAgent: AgentNeed = { session: null, model: null, acceptsSubstitute: true };

/** Why and until when an agent may not work. If the end is unknown, `until` is the time of the next try. */
export interface Unavailability {
  readonly until: WallMs;
  readonly why: Cause;
}

export interface ScopedLimit extends Unavailability {
  /** The model family that the limit covers. Null if it covers the account. */
  readonly family: string | null;
  /** Set if this limit alone is no reason to pay: the billed agents after this one then wait for its end too. */
  readonly barsBilledFallback?: boolean;
}

export interface AgentStatus extends AgentModels {
  readonly name: string;
  readonly isPrepaid: boolean;
  readonly limits: readonly ScopedLimit[];
  /** The families whose limits this task has met here. A specialist or a subagent can ask for a model of its own. */
  readonly limitedFamilies: readonly string[];
}

export interface AgentChoice {
  /** With an obstacle, the agent that becomes available first. Null if none will. */
  readonly agent: string | null;
  readonly obstacle: { readonly until: WallMs | null; readonly why: Cause } | null;
}

interface Candidate {
  readonly agent: AgentStatus;
  readonly limit: Unavailability | null;
}

/** `agents` are in the user's order of preference. */
export function chooseAgent(need: AgentNeed, agents: readonly AgentStatus[], now: WallMs): AgentChoice {
  const { session, model } = need;
  const hasSession = ({ name }: AgentStatus): boolean => name === session?.agent;
  if (session?.isRequired && !agents.some(hasSession)) {
    const fixes = [`only ${session.agent} continues this conversation: add it to --executor`];
    return noAgent({ code: 'no-executor', fixes });
  }
  const ordered = agents.toSorted((a, b) => Number(hasSession(b)) - Number(hasSession(a)));
  const candidates = listCandidates(ordered, model, now);
  const usual = soonestOf(candidates);
  if (usual === undefined) return noAgent({ code: 'no-executor', fixes: [] });
  if (model === null || session?.isRequired) return toChoice(usual);

  // A fallback that is billed runs only while the agents before it cannot. A model's name does not change that.
  const lastBilledIndex = usual.limit === null ? candidates.indexOf(usual) : Infinity;
  const offering = candidates.filter(
    ({ agent, limit }, index) =>
      !lacksModel(agent, model) &&
      (agent.isPrepaid || index <= lastBilledIndex) &&
      (limit === null || usual.limit !== null || transientAgentCauses.includes(limit.why.code)),
  );
  const chosen = soonestOf(offering) ?? (need.acceptsSubstitute ? usual : undefined);
  return chosen === undefined ? noAgent({ code: 'no-model', model }) : toChoice(chosen);
}

function listCandidates(agents: readonly AgentStatus[], model: string | null, now: WallMs): readonly Candidate[] {
  const bars: ScopedLimit[] = [];
  return agents.map((agent) => {
    const families = listFamilies(agent, model);
    const limit = findLimit(agent.isPrepaid ? agent.limits : [...agent.limits, ...bars], families, now);
    const reasonsToPay = agent.limits.filter(({ barsBilledFallback }) => !barsBilledFallback);
    if (limit !== null && findLimit(reasonsToPay, families, now) === null) bars.push({ ...limit, family: null });
    return { agent, limit };
  });
}

/** An unknown name passes, because it may be a gateway's name or a new model. */
export function lacksModel({ vendor }: AgentModels, model: string | null): boolean {
  const family = familyOf(model);
  return vendor !== undefined && family !== null && family.vendor !== vendor;
}

/** Returns the model families that the agent would call for a task that asks for `model`. */
export function listFamilies(
  agent: AgentModels & Pick<AgentStatus, 'limitedFamilies'>,
  model: string | null,
): readonly string[] {
  const family = familyOf(model === null || lacksModel(agent, model) ? agent.defaultModel : model)?.name;
  return family == null ? agent.limitedFamilies : [family, ...agent.limitedFamilies];
}

/** Returns the limit of the account or of these families that ends last, or null. */
export function findLimit(
  limits: readonly ScopedLimit[],
  families: readonly string[],
  now: WallMs,
): Unavailability | null {
  let longest: Unavailability | null = null;
  for (const { family, until, why } of limits)
    if (until > (longest?.until ?? now) && (family === null || families.includes(family))) longest = { until, why };
  return longest;
}

const soonestOf = (candidates: readonly Candidate[]): Candidate | undefined =>
  candidates.toSorted((a, b) => (a.limit?.until ?? 0) - (b.limit?.until ?? 0))[0];

const toChoice = ({ agent, limit }: Candidate): AgentChoice => ({ agent: agent.name, obstacle: limit });
const noAgent = (why: Cause): AgentChoice => ({ agent: null, obstacle: { until: null, why } });
