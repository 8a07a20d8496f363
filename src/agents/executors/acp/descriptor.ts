import { acpProfile } from '../../../base/agents/profiles.ts';
import { type AgentDescriptor, requireCommand } from '../descriptor.ts';
import { AcpExecutor } from './executor.ts';

export const acpDescriptor: AgentDescriptor = {
  ...acpProfile,
  // A command line does not show whether its program speaks the protocol.
  isAutoCandidate: false,
  createExecutor: requireCommand((command) => new AcpExecutor(command)),
};
