/**
 * The allowed values of the `executor` setting. These lists have their own file so that the CLI can use them without
 * loading the schema of `config.json`.
 */
export const Executors = ['auto', 'claude-code', 'anthropic', 'codex', 'command', 'acp'] as const;
export type ExecutorSetting = (typeof Executors)[number];
/** All executors except `auto`, for settings that must name a specific executor. */
export const NamedExecutors = Executors.filter((executor) => executor !== 'auto');
export const SandboxModes = ['auto', 'require', 'off'] as const;
export const LogFormats = ['text', 'json'] as const;
export type LogFormat = (typeof LogFormats)[number];
