import type { AgentName } from '../../base/agents/profiles.ts';
import { type AgentModels, familyOf } from '../../protocol/values/attempt/model-family.ts';
import { acpDescriptor } from './acp/descriptor.ts';
import { anthropicDescriptor } from './anthropic/descriptor.ts';
import { claudeCodeDescriptor } from './claude-code/descriptor.ts';
import { codexDescriptor } from './codex/descriptor.ts';
import { commandDescriptor } from './command.ts';
import type { AgentDescriptor } from './descriptor.ts';
import type { Executor } from './executor.ts';

/**
 * Every kind of agent, in the order in which `auto` tries them. Add a new agent at the end, so that an update never
 * switches an existing user to another vendor.
 */
export const agentRegistry: Readonly<Record<AgentName, AgentDescriptor>> = {
  command: commandDescriptor,
  'claude-code': claudeCodeDescriptor,
  anthropic: anthropicDescriptor,
  codex: codexDescriptor,
  acp: acpDescriptor,
};

export const agentDescriptors: readonly AgentDescriptor[] = Object.values(agentRegistry);

export const findAgentDescriptor = (name: string): AgentDescriptor | undefined =>
  agentDescriptors.find((descriptor) => descriptor.name === name);

/** Whose models an agent has. Undefined if it may have any model. */
export const vendorOf = ({
  name,
  selfHostedModel,
}: Pick<Executor, 'name' | 'selfHostedModel'>): AgentModels['vendor'] =>
  selfHostedModel ? (familyOf(selfHostedModel.name)?.vendor ?? 'other') : findAgentDescriptor(name)?.vendor;
