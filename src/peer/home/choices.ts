/** In a file of their own, because the command line loads the schema of `config.json` only when a command needs it. */
export const Executors = ['auto', 'claude-code', 'anthropic', 'codex', 'command', 'acp'] as const;
export type ExecutorSetting = (typeof Executors)[number];
/** Those of which a PC can have several. */
export const NamedExecutors = Executors.filter((one) => one !== 'auto');
export const SandboxModes = ['auto', 'require', 'off'] as const;
export const LogFormats = ['text', 'json'] as const;
export type LogFormat = (typeof LogFormats)[number];
