/**
 * The allowed values of settings live in this file so that the CLI can use them without loading the schema of
 * `config.json`.
 */
export const Executors = ['auto', 'claude-code', 'anthropic', 'codex', 'command', 'acp'] as const;
export type ExecutorSetting = (typeof Executors)[number];
/** The executors that can appear in a list: all except `auto`. */
export const NamedExecutors = Executors.filter((executor) => executor !== 'auto');
export const SandboxModes = ['auto', 'require', 'off'] as const;
export const LogFormats = ['text', 'json'] as const;
export type LogFormat = (typeof LogFormats)[number];
