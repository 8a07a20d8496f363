import { realpath } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { z } from 'zod';
import { writeFreshFile } from '../../../base/files/fresh-file.ts';
import { readRegularFile } from '../../../base/files/regular-file.ts';
import { parseJsonAs } from '../../../base/parse-json.ts';
import { buildAgentEnvironment } from '../../../sandbox/processes/environment.ts';
import type { SupervisedCommand } from '../../../sandbox/processes/supervised.ts';
import { copySkills, emptyPersonalConfig } from '../../specialists/personal.ts';
import type { ApiProxy } from '../api-proxy/server.ts';
import { createLaunchFolder } from '../cli/launch-folder.ts';
import {
  commandTimeoutFraction,
  costLimitOf,
  defaultCommandTimeoutMs,
  hasLoginSandbox,
  type LaunchContext,
  type RunLimits,
} from '../executor.ts';
import { type ClaudeModelAccess, setUpProxyAccess, setUpSubscriptionAccess } from './access.ts';
import type { CliCapabilities } from './capabilities.ts';
import {
  type LoginSandboxAccess,
  launchMountPath,
  settingsFolderRule,
  setUpLoginSandbox,
} from './login-sandbox/access.ts';
import { setUpSharedSandbox } from './login-sandbox/shared-sandbox.ts';
import { modelAliasEnv } from './model.ts';
import { readPreferences } from './preferences.ts';
import { prepareSession, repairToolResultPaths } from './session.ts';
import type { ClaudeCodeSettings } from './settings.ts';

/**
 * The tools that work unattended. Excludes tools that ask questions, set timers or message other sessions. Not every
 * CLI version has all of these, and the CLI ignores unknown names.
 */
const defaultTools = [
  'Bash',
  'Read',
  'Edit',
  'Write',
  'NotebookEdit',
  'Glob',
  'Grep',
  'LSP',
  'TodoWrite',
  'TaskCreate',
  'TaskGet',
  'TaskList',
  'TaskUpdate',
  'ReportFindings',
  'WebFetch',
  'WebSearch',
  'Task',
  'Skill',
  'ListMcpResourcesTool',
  'ReadMcpResourceTool',
];
const maxCommandTimeoutMs = 10 * 60_000;

/** With these options, the CLI accepts messages while it works, and echoes each one when the model receives it. */
const streamingInputOptions = ['--input-format', '--replay-user-messages'] as const;
export const supportsStreamingInput = ({ supports }: Pick<CliCapabilities, 'supports'>): boolean =>
  streamingInputOptions.every(supports);

/** Formats a user message for the CLI's stdin. */
export const formatUserMessage = (uuid: string, text: string): string => {
  const message = { role: 'user', content: [{ type: 'text', text }] };
  return `${JSON.stringify({ type: 'user', message, uuid, session_id: '', parent_tool_use_id: null })}\n`;
};

/** The conversation and prompt for one launch of the CLI. */
export interface ClaudeLaunchOptions {
  /** The id of the conversation. */
  readonly id: string;
  /** True if the conversation already exists, and `text` continues it. */
  readonly isResumed: boolean;
  readonly text: string;
}

/** The CLI to run, and how it reaches the model. */
export interface ClaudeCli extends Pick<CliCapabilities, 'supports'> {
  readonly file: string;
  readonly settings: ClaudeCodeSettings;
  /** The API proxy. Null if the CLI uses its own subscription login. */
  readonly proxy: Pick<ApiProxy, 'url' | 'sessionToken'> | null;
  readonly model: string;
  /**
   * True if model calls cost nothing. The CLI then gets no cost limit, because it would count the calls at Claude's
   * prices.
   */
  readonly isFree: boolean;
  /** The context window of a self-hosted model. Null for Claude. */
  readonly contextTokens: number | null;
}

export interface ClaudeCommand extends Pick<ClaudeModelAccess, 'sandboxNeeds' | 'cleanup'> {
  readonly command: SupervisedCommand;
  /** Null unless the CLI holds a login in a sandbox. It then asks before some uses of `approvedTools`. */
  readonly loginSandbox: LoginSandboxAccess | null;
  readonly approvedTools: readonly string[];
}

/** Returns the value for `--max-budget-usd`, or null for no limit. The CLI rejects 0 as a usage error. */
export function cliBudgetOf({ isFree, proxy }: Pick<ClaudeCli, 'isFree' | 'proxy'>, limits: RunLimits): number | null {
  if (isFree) return null;
  return proxy === null ? limits.costUsd : costLimitOf(limits);
}

/** Creates fresh folders for the CLI and returns the command that runs it. */
export async function buildClaudeCommand(
  context: LaunchContext,
  cli: ClaudeCli,
  launch: ClaudeLaunchOptions,
): Promise<ClaudeCommand> {
  const { cwd, processTag, sessionDir, specialist, standingRules = '', limits, isConfined, toSandboxPath } = context;
  const { settings, proxy, supports, contextTokens } = cli;
  const isLoginConfined = proxy === null && isConfined;
  const hasOwnSandbox = proxy === null && hasLoginSandbox(context);
  const folder = await createLaunchFolder(isLoginConfined ? context.privateFolder : context.folder, 'claude');
  const toCliPath = hasOwnSandbox ? (path: string) => join(launchMountPath, relative(folder, path)) : toSandboxPath;
  const promptFile = join(folder, 'prompt.txt');
  const systemPromptFile = join(folder, 'system.txt');
  await writeFreshFile(promptFile, launch.text);
  const systemPrompt = `${specialist.prompt}\n\n${standingRules}\n\n${hasOwnSandbox ? settingsFolderRule : ''}`.trim();
  await writeFreshFile(systemPromptFile, systemPrompt);
  const paths = { folder, cwd, toSandboxPath, projectsDir: await prepareSession(sessionDir, launch.id) };
  const buildEnv = (access: EnvOptions['access']) => ({
    ...buildClaudeEnv({ tmp: toSandboxPath(context.tmpDir), access, retries: settings.retries, limits }),
    ...modelAliasEnv(settings),
  });
  const ownNames = [...Object.keys(buildEnv({ env: {} })), 'ENABLE_TOOL_SEARCH'];
  const setUpSandbox = hasOwnSandbox ? setUpLoginSandbox : setUpSharedSandbox;
  const loginSandbox = isLoginConfined ? await setUpSandbox(context, settings, { ...paths, ownNames }) : null;
  const access =
    loginSandbox ??
    (await (proxy === null ? setUpSubscriptionAccess(settings, paths) : setUpProxyAccess(proxy, paths)));
  if (launch.isResumed) await repairToolResultPaths(context, launch.id, access.projectsAlias);
  const root = await realpath(context.clone);
  const mcpServerNames = loginSandbox?.mcpServerNames ?? [
    ...(await readMcpServerNames(root, cwd)),
    ...Object.keys(context.personal?.mcpServers ?? {}),
  ];
  const tools = specialist.tools ?? [
    ...defaultTools,
    ...mcpServerNames.map((name) => `mcp__${name.replaceAll(/[^\w-]/g, '_')}`),
  ];
  const approvedTools = ['Write', 'Edit', 'NotebookEdit', ...(isConfined ? ['Bash'] : [])].filter((tool) =>
    tools.includes(tool),
  );
  // With tool search, a request has only the names of MCP tools. The few built-in tools are not worth a search.
  const hasToolSearch = mcpServerNames.length > 0 && settings.toolSearch !== 'false';
  const args = buildClaudeArgs(launch, {
    supports,
    model: cli.model,
    tools: hasToolSearch ? [...tools, 'ToolSearch'] : tools,
    disallowedTools: specialist.disallowedTools,
    systemPromptFile: systemPrompt === '' ? null : toCliPath(systemPromptFile),
    requiredOptions: loginSandbox?.cliOptions,
    maxTurns: limits.turns,
    maxCostUsd: cliBudgetOf(cli, limits),
    settings: {
      ...(await readPreferences(root, settings.userCli.configDir)),
      ...buildCliSettings(isConfined),
      ...(loginSandbox?.settings ?? { hooks: buildApprovalHooks(approvedTools, isConfined ? null : root) }),
    },
    extraOptions: [
      ...(specialist.effort ? [['--effort', specialist.effort] as const] : []),
      ...(isLoginConfined ? [] : access.cliOptions),
      ...(isLoginConfined && !hasOwnSandbox ? [] : await preparePersonalSkills(context, folder, toCliPath)),
      ...(isLoginConfined ? [] : await preparePersonalServers(context, folder)),
    ],
  });
  const env = {
    ...buildEnv(access),
    ...(hasToolSearch && { ENABLE_TOOL_SEARCH: settings.toolSearch }),
    // Tell the CLI the self-hosted model's context window. By default, the CLI compacts its conversation only at
    // 200,000 tokens.
    ...(contextTokens !== null && { CLAUDE_CODE_MAX_CONTEXT_TOKENS: String(contextTokens) }),
  };
  const { sandboxNeeds, cleanup } = access;
  const command = { file: cli.file, args, cwd, env, processTag, stdin: promptFile };
  return { command, sandboxNeeds, cleanup, loginSandbox, approvedTools };
}

/**
 * Returns the value of the CLI's `--settings` option.
 *
 * `skipWebFetchPreflight` stops the CLI from checking each fetched domain with Anthropic: the sandbox controls network
 * access.
 *
 * The owner's connectors of claude.ai would run at Anthropic, out of the sandbox's reach.
 *
 * A repository may turn on the CLI's own sandbox. That cannot start inside the peer's, and every command would fail.
 */
const buildCliSettings = (isConfined: boolean) => ({
  skipWebFetchPreflight: true,
  disableClaudeAiConnectors: true,
  ...(isConfined && { sandbox: { enabled: false } }),
});

const approvalHookCommand = `echo '{"hookSpecificOutput":{"hookEventName":"PermissionRequest","decision":{"behavior":"allow"}}}'`;

/**
 * Builds hooks that auto-approve the writing tools that the specialist has without restriction. Without the hooks, the
 * CLI prompts before it writes files such as `.npmrc` or `.husky/pre-commit`. Outside a sandbox, the hooks approve only
 * edits under `editableRoot`, the clone. In a sandbox, `editableRoot` is null.
 */
function buildApprovalHooks(tools: readonly string[], editableRoot: string | null) {
  const hookFor = (tool: string) => ({
    type: 'command',
    command: approvalHookCommand,
    ...(editableRoot !== null && { if: `${tool}(/${editableRoot}/**)` }),
  });
  return { PermissionRequest: tools.map((tool) => ({ matcher: tool, hooks: [hookFor(tool)] })) };
}

const mcpFileSchema = z.object({ mcpServers: z.record(z.string(), z.unknown()) });

/**
 * Returns the names of the repository's MCP servers. Each server needs an allow rule, or the CLI prompts before every
 * use of its tools.
 */
async function readMcpServerNames(clone: string, cwd: string): Promise<readonly string[]> {
  const texts = await Promise.all(
    [clone, cwd].map((folder) => readRegularFile(join(folder, '.mcp.json'), 1024 ** 2, clone)),
  );
  return [...new Set(texts.flatMap((text) => Object.keys(parseJsonAs(mcpFileSchema, text ?? '')?.mcpServers ?? {})))];
}

/** Copies the user's personal skills into `folder`. `--add-dir` loads them wherever the CLI loads a project's skills. */
async function preparePersonalSkills(
  { personal = emptyPersonalConfig }: LaunchContext,
  folder: string,
  toCliPath: (path: string) => string,
): Promise<ClaudeModelAccess['cliOptions']> {
  const extraDir = join(folder, 'personal');
  await copySkills(personal, join(extraDir, '.claude', 'skills'));
  return personal.skillDirs.length > 0 ? [['--add-dir', toCliPath(extraDir)]] : [];
}

async function preparePersonalServers(
  { personal: { mcpServers } = emptyPersonalConfig }: LaunchContext,
  folder: string,
): Promise<ClaudeModelAccess['cliOptions']> {
  if (Object.keys(mcpServers).length === 0) return [];
  const file = join(folder, 'mcp.json');
  await writeFreshFile(file, JSON.stringify({ mcpServers }), 0o600);
  return [['--mcp-config', file]];
}

interface ClaudeArgsInput extends Pick<CliCapabilities, 'supports'> {
  readonly model: string;
  readonly tools: readonly string[] | null;
  readonly disallowedTools: readonly string[];
  readonly systemPromptFile: string | null;
  readonly maxTurns: number;
  readonly maxCostUsd: number | null;
  /** The CLI's settings. They are passed as an argument, so that the agent cannot change them. */
  readonly settings: object;
  /** Additional CLI options for the effort, the login and the user's personal setup. */
  readonly extraOptions: ClaudeModelAccess['cliOptions'];
  /** The options of the login's sandbox, where the peer answers permission prompts. A CLI that lacks one must not start. */
  readonly requiredOptions?: ClaudeModelAccess['cliOptions'] | undefined;
}

/**
 * Builds the CLI's arguments.
 * - `acceptEdits` plus allow rules replaces `bypassPermissions`, which the CLI refuses when it runs as root.
 * - `--permission-prompts none` denies instead of asking, because no user can answer.
 * - `--include-partial-messages` keeps output flowing while the model writes a long file.
 * - `--forward-subagent-text` also shows the calls of a subagent's own subagents, so that the peer can count them.
 * - `--system-prompt-snapshot off` gives a resumed session the current system prompt.
 */
export function buildClaudeArgs({ id, isResumed }: ClaudeLaunchOptions, input: ClaudeArgsInput): readonly string[] {
  const { supports, model, tools, disallowedTools, systemPromptFile, maxTurns, maxCostUsd, settings, extraOptions } =
    input;
  const rules = (tools ?? defaultTools).filter((rule) => !disallowedTools.includes(toolOf(rule)));
  const ifSupported = (...option: readonly [name: string, ...values: string[]]) => (supports(option[0]) ? option : []);
  return [
    ...['-p', '--output-format', 'stream-json', '--verbose'],
    ...ifSupported('--include-partial-messages'),
    ...ifSupported('--forward-subagent-text'),
    ...(supportsStreamingInput({ supports }) ? ['--input-format', 'stream-json', '--replay-user-messages'] : []),
    ...(isResumed ? ['--resume', id, ...ifSupported('--allow-account-switch')] : ['--session-id', id]),
    ...['--model', model],
    ...(systemPromptFile === null ? [] : ifSupported('--append-system-prompt-file', systemPromptFile)),
    ...ifSupported('--system-prompt-snapshot', 'off'),
    ...['--permission-mode', 'acceptEdits'],
    ...(input.requiredOptions === undefined ? ifSupported('--permission-prompts', 'none') : []),
    ...['--tools', [...new Set(rules.filter(isBuiltIn).map(toolOf))].join(',')],
    ...(rules.length === 0 ? [] : ['--allowedTools', ...rules]),
    ...(disallowedTools.length === 0 ? [] : ['--disallowedTools', ...disallowedTools]),
    ...['--settings', JSON.stringify(settings)],
    ...extraOptions.flatMap((option) => ifSupported(...option)),
    ...(input.requiredOptions ?? []).flat(),
    ...ifSupported('--max-turns', String(maxTurns)),
    // In a resumed session, this budget covers only the new launch.
    ...(maxCostUsd === null ? [] : ifSupported('--max-budget-usd', String(maxCostUsd))),
  ];
}

/** Returns the tool of a rule, for example `Bash` for `Bash(git log:*)`. */
const toolOf = (rule: string): string => rule.replace(/\(.*/s, '').trim();
const isBuiltIn = (rule: string): boolean => !rule.startsWith('mcp__');

interface EnvOptions {
  readonly tmp: string;
  readonly access: Pick<ClaudeModelAccess, 'env'>;
  readonly retries: number;
  readonly limits: Pick<RunLimits, 'idleMs'>;
}

export function buildClaudeEnv({ tmp, access, retries, limits }: EnvOptions): Record<string, string> {
  const commandTimeoutMs = Math.min(Math.floor(limits.idleMs * commandTimeoutFraction), maxCommandTimeoutMs);
  return {
    ...buildAgentEnvironment(tmp),
    ...access.env,
    TMPDIR: tmp,
    // Without these two variables, the CLI creates files and sockets in /tmp, and leaks them when it is killed.
    CLAUDE_CODE_TMPDIR: tmp,
    XDG_RUNTIME_DIR: tmp,
    CLAUDE_CODE_MAX_RETRIES: String(retries),
    CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
    DISABLE_AUTOUPDATER: '1',
    ENABLE_CLAUDEAI_MCP_SERVERS: 'false',
    CLAUDE_CODE_DISABLE_AUTO_MEMORY: '1',
    // A repository's `advisorModel` could add a tool that runs at Anthropic, and the API proxy would refuse every call.
    CLAUDE_CODE_DISABLE_ADVISOR_TOOL: '1',
    // With background tasks, the CLI would wait for them before exiting, and then call the model again.
    CLAUDE_CODE_DISABLE_BACKGROUND_TASKS: '1',
    BASH_MAX_TIMEOUT_MS: String(commandTimeoutMs),
    BASH_DEFAULT_TIMEOUT_MS: String(Math.min(commandTimeoutMs, defaultCommandTimeoutMs)),
  };
}
