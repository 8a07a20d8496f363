import { AgentNames } from '../../base/agents/profiles.ts';

export const Executors = ['auto', ...AgentNames] as const;
export type ExecutorSetting = (typeof Executors)[number];
export const SandboxModes = ['auto', 'require', 'off'] as const;
export const LogFormats = ['text', 'json'] as const;
export type LogFormat = (typeof LogFormats)[number];
