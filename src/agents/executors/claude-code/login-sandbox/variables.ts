/**
 * The variables of a project, and of `passEnv`, that Claude Code obeys beside a login. Any other one could name an address
 * that then gets the login, as `ANTHROPIC_BASE_URL` and `HTTPS_PROXY` do, or a program that starts beside it.
 */
import { modelNameVariables } from '../../../../base/agents/profiles.ts';
import { toRelayed } from '../../../../sandbox/login/layout.ts';

const models = [
  ...modelNameVariables,
  'ANTHROPIC_MODEL',
  'CLAUDE_CODE_SUBAGENT_MODEL',
  'CLAUDE_CODE_EFFORT_LEVEL',
  'CLAUDE_CODE_DISABLE_1M_CONTEXT',
  'CLAUDE_CODE_DISABLE_THINKING',
  'CLAUDE_CODE_DISABLE_ADAPTIVE_THINKING',
];
const limits = [
  'BASH_MAX_OUTPUT_LENGTH',
  'CLAUDE_AUTOCOMPACT_PCT_OVERRIDE',
  'CLAUDE_CODE_AUTO_COMPACT_WINDOW',
  'CLAUDE_CODE_FILE_READ_MAX_OUTPUT_TOKENS',
  'CLAUDE_CODE_MAX_CONTEXT_TOKENS',
  'CLAUDE_CODE_MAX_OUTPUT_TOKENS',
  'CLAUDE_CODE_MAX_RETRIES',
  'CLAUDE_CODE_MAX_TOOL_USE_CONCURRENCY',
  'MAX_MCP_OUTPUT_TOKENS',
  'MAX_THINKING_TOKENS',
  'SLASH_COMMAND_TOOL_CHAR_BUDGET',
  'TASK_MAX_OUTPUT_LENGTH',
];
const timeouts = [
  'API_TIMEOUT_MS',
  'BASH_DEFAULT_TIMEOUT_MS',
  'BASH_MAX_TIMEOUT_MS',
  'CLAUDE_CODE_GLOB_TIMEOUT_SECONDS',
  'CLAUDE_CODE_SESSIONEND_HOOKS_TIMEOUT_MS',
  'CLAUDE_STREAM_IDLE_TIMEOUT_MS',
  'MCP_CONNECT_TIMEOUT_MS',
  'MCP_TIMEOUT',
  'MCP_TOOL_TIMEOUT',
];

export const isListedVariable = (name: string): boolean => [models, limits, timeouts].flat().includes(name);

/** Returns a project's variables for the CLI: the listed ones, and all under names that only its commands obey. */
export const toCliVariables = (variables: Readonly<Record<string, string>>): Readonly<Record<string, string>> => ({
  ...toRelayed(variables),
  ...Object.fromEntries(Object.entries(variables).filter(([name]) => isListedVariable(name))),
});
