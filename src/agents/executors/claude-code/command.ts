import { mkdir, mkdtemp, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { readRegularFile } from '../../../base/files/regular-file.ts';
import { parseJsonAs } from '../../../base/parse-json.ts';
import { innerShellPath } from '../../../sandbox/inner-shell.ts';
import { agentEnvironment } from '../../../sandbox/processes/environment.ts';
import type { SupervisedCommand } from '../../../sandbox/processes/supervised.ts';
import { copySkills, emptyPersonalConfig } from '../../specialists/personal.ts';
import type { ApiProxy } from '../api-proxy/server.ts';
import { commandTimeoutFraction, costLimitOf, type ExecutorContext, type RunLimits } from '../executor.ts';
import { findRepositoryRoot } from '../guidance.ts';
import { type SelfHostedModel, selectModel } from '../self-hosted-model.ts';
import { type ClaudeModelAccess, setUpPlanAccess, setUpProxyAccess } from './access.ts';
import type { CliCapabilities } from './capabilities.ts';
import { prepareSession } from './session.ts';
import type { ClaudeCodeSettings } from './settings.ts';

/**
 * All tools that work unattended: no questions, timers or messages to other sessions. The CLI ignores tools that its
 * version lacks. Some versions search through the shell, others have search tools.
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
const defaultModel = 'sonnet';
const maxCommandTimeoutMs = 10 * 60_000;
const defaultCommandTimeoutMs = 2 * 60_000;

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
  readonly proxy: ApiProxy | null;
  /** True if calls cost nothing. The CLI would still count them at Claude's prices, so it gets no budget. */
  readonly isFree: boolean;
  /** The context window of a self-hosted model. Null for Claude. */
  readonly contextTokens: number | null;
}

export interface ClaudeCommand extends Pick<ClaudeModelAccess, 'needs' | 'cleanup'> {
  readonly command: SupervisedCommand;
}

/** Creates fresh folders for the CLI and returns the command that runs it. */
export async function buildClaudeCommand(
  context: ExecutorContext,
  cli: ClaudeCli,
  launch: ClaudeLaunchOptions,
): Promise<ClaudeCommand> {
  const { cwd, processTag, sessionDir, specialist, limits, isConfined } = context;
  const { settings, proxy, supports, isFree, contextTokens } = cli;
  const folder = await mkdtemp(join(context.folder, 'claude-'));
  const [stdin, systemPromptFile, tmp] = ['prompt.txt', 'system.txt', 'tmp'].map((name) => join(folder, name)) as [
    string,
    string,
    string,
  ];
  await mkdir(tmp);
  await writeFile(stdin, launch.text);
  await writeFile(systemPromptFile, specialist.prompt);
  const paths = { folder, cwd, isConfined, projects: await prepareSession(sessionDir, launch.id) };
  const access =
    proxy !== null
      ? await setUpProxyAccess(proxy, paths)
      : await setUpPlanAccess(settings.login.type === 'plan' ? 'plan' : 'oauth-token', settings, paths);
  const root = await findRepositoryRoot(cwd);
  const servers = [...(await readMcpServerNames(root, cwd)), ...Object.keys(context.personal?.servers ?? {})];
  const tools = specialist.tools ?? [
    ...defaultTools,
    ...servers.map((name) => `mcp__${name.replaceAll(/[^\w-]/g, '_')}`),
  ];
  const args = buildClaudeArgs(launch, {
    supports,
    model: selectModel(specialist.model, settings.ownModel),
    tools,
    disallowedTools: specialist.disallowedTools,
    systemFile: specialist.prompt.trim() === '' ? null : systemPromptFile,
    turns: limits.turns,
    costUsd: isFree ? null : proxy === null ? limits.costUsd : costLimitOf(limits),
    settings: {
      ...cliSettings(isConfined && !context.isInPlace && proxy === null ? innerShellPath : null),
      hooks: buildApprovalHooks(tools, isConfined ? null : root),
    },
    options: [...access.options, ...(await personalOptions(context, folder))],
  });
  const env = {
    ...buildClaudeEnv({ tmp, access, retries: settings.retries, limits }),
    ...subagentModelEnv(settings.ownModel),
    // Without this, the CLI would compact its conversation only at 200,000 tokens.
    ...(contextTokens !== null && { CLAUDE_CODE_MAX_CONTEXT_TOKENS: String(contextTokens) }),
  };
  const { needs, cleanup } = access;
  return { command: { file: cli.file, args, cwd, env, mark: processTag, stdin }, needs, cleanup };
}

/**
 * Maps the Claude model aliases to the self-hosted model. Subagents and the CLI's internal jobs request models by
 * alias.
 */
const subagentModelEnv = (selfHosted: SelfHostedModel | null): Readonly<Record<string, string>> =>
  selfHosted === null
    ? {}
    : Object.fromEntries(
        ['OPUS', 'SONNET', 'HAIKU'].map((name) => [`ANTHROPIC_DEFAULT_${name}_MODEL`, selfHosted.name]),
      );

/**
 * Skips the CLI's check of each fetched domain with an Anthropic server, because the sandbox controls network access.
 * Sets the shell here, because a repository's settings would override an environment variable.
 */
const cliSettings = (shell: string | null) => ({
  skipWebFetchPreflight: true,
  ...(shell !== null && { env: { CLAUDE_CODE_SHELL_PREFIX: shell } }),
});

const approveCommand = `echo '{"hookSpecificOutput":{"hookEventName":"PermissionRequest","decision":{"behavior":"allow"}}}'`;

/**
 * Builds a hook that auto-approves the writing tools that the agent may use without restriction. Regardless of its
 * rules, the CLI prompts before writing files such as `.npmrc` or `.husky/pre-commit`. Outside a sandbox, the hook
 * approves only edits inside the clone at `root`.
 */
function buildApprovalHooks(rules: readonly string[], root: string | null) {
  const writingTools = ['Write', 'Edit', 'NotebookEdit', ...(root === null ? ['Bash'] : [])];
  const hookFor = (tool: string) => ({
    type: 'command',
    command: approveCommand,
    ...(root !== null && { if: `${tool}(/${root}/**)` }),
  });
  return {
    PermissionRequest: writingTools
      .filter((tool) => rules.includes(tool))
      .map((tool) => ({ matcher: tool, hooks: [hookFor(tool)] })),
  };
}

const mcpFileSchema = z.object({ mcpServers: z.record(z.string(), z.unknown()) });

/**
 * Returns the names of the repository's MCP servers. They need allow rules: the CLI starts them, but prompts before
 * each use of their tools.
 */
async function readMcpServerNames(...folders: readonly string[]): Promise<readonly string[]> {
  const texts = await Promise.all(folders.map((folder) => readRegularFile(join(folder, '.mcp.json'), 1024 * 1024)));
  return [...new Set(texts.flatMap((text) => Object.keys(parseJsonAs(mcpFileSchema, text ?? '')?.mcpServers ?? {})))];
}

/**
 * Returns the options for the user's personal skills and MCP servers. The CLI loads skills from `--add-dir` with any
 * kind of login.
 */
async function personalOptions(
  { personal = emptyPersonalConfig }: ExecutorContext,
  folder: string,
): Promise<ClaudeModelAccess['options']> {
  const extraDir = join(folder, 'personal');
  const mcpFile = join(folder, 'mcp.json');
  await copySkills(personal, join(extraDir, '.claude', 'skills'));
  const hasServers = Object.keys(personal.servers).length > 0;
  if (hasServers) await writeFile(mcpFile, JSON.stringify({ mcpServers: personal.servers }), { mode: 0o600 });
  return [
    ...(personal.skills.length > 0 ? [['--add-dir', extraDir] as const] : []),
    ...(hasServers ? [['--mcp-config', mcpFile] as const] : []),
  ];
}

interface ArgumentOptions extends Pick<CliCapabilities, 'supports'> {
  readonly model: string | null;
  readonly tools: readonly string[] | null;
  readonly disallowedTools: readonly string[];
  readonly systemFile: string | null;
  readonly turns: number;
  readonly costUsd: number | null;
  /** The CLI's settings. They are passed as an argument, so that the agent cannot change them. */
  readonly settings: object;
  /** Additional options, which depend on the login. */
  readonly options: ClaudeModelAccess['options'];
}

/**
 * Builds the CLI's arguments. Uses `acceptEdits` plus rules, because the CLI refuses `bypassPermissions` for root. No
 * user can answer a permission prompt, so the CLI denies instead of asking. Partial messages distinguish a model that
 * writes a long file from a stalled stream. With the system prompt snapshot off, a resumed session gets the
 * specialist's current prompt.
 */
export function buildClaudeArgs(
  { id, isResumed }: ClaudeLaunchOptions,
  argumentOptions: ArgumentOptions,
): readonly string[] {
  const { supports, model, tools, disallowedTools, systemFile, turns, costUsd, settings, options } = argumentOptions;
  const rules = (tools ?? defaultTools).filter((rule) => !disallowedTools.includes(toolOf(rule)));
  const ifSupported = (...option: readonly [name: string, ...values: string[]]) => (supports(option[0]) ? option : []);
  return [
    ...['-p', '--output-format', 'stream-json', '--verbose'],
    ...ifSupported('--include-partial-messages'),
    ...(supportsStreamingInput({ supports }) ? ['--input-format', 'stream-json', '--replay-user-messages'] : []),
    ...(isResumed ? ['--resume', id, ...ifSupported('--allow-account-switch')] : ['--session-id', id]),
    ...['--model', model === null || model === 'inherit' ? defaultModel : model],
    ...(systemFile === null ? [] : ifSupported('--append-system-prompt-file', systemFile)),
    ...ifSupported('--system-prompt-snapshot', 'off'),
    ...['--permission-mode', 'acceptEdits'],
    ...ifSupported('--permission-prompts', 'none'),
    ...['--tools', [...new Set(rules.filter(isBuiltIn).map(toolOf))].join(',')],
    ...(rules.length === 0 ? [] : ['--allowedTools', ...rules]),
    ...(disallowedTools.length === 0 ? [] : ['--disallowedTools', ...disallowedTools]),
    ...['--settings', JSON.stringify(settings)],
    ...options.flatMap((option) => ifSupported(...option)),
    ...ifSupported('--max-turns', String(turns)),
    // In a resumed session, this budget covers only the new run.
    ...(costUsd === null ? [] : ifSupported('--max-budget-usd', String(costUsd))),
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
    ...agentEnvironment(tmp),
    ...access.env,
    TMPDIR: tmp,
    // For files and sockets that the CLI would otherwise create in /tmp, and leave there when it is killed.
    CLAUDE_CODE_TMPDIR: tmp,
    XDG_RUNTIME_DIR: tmp,
    CLAUDE_CODE_MAX_RETRIES: String(retries),
    CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
    DISABLE_AUTOUPDATER: '1',
    CLAUDE_CODE_DISABLE_AUTO_MEMORY: '1',
    // With background tasks, the CLI would wait for them before exiting, and then call the model again.
    CLAUDE_CODE_DISABLE_BACKGROUND_TASKS: '1',
    BASH_MAX_TIMEOUT_MS: String(commandTimeoutMs),
    BASH_DEFAULT_TIMEOUT_MS: String(Math.min(commandTimeoutMs, defaultCommandTimeoutMs)),
  };
}
