import { mkdir, mkdtemp, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { readPlainFile } from '../../../base/files/plain-file.ts';
import { parseAs } from '../../../base/parse-json.ts';
import { innerShell } from '../../../sandbox/inner-shell.ts';
import { agentEnvironment } from '../../../sandbox/processes/environment.ts';
import type { SupervisedCommand } from '../../../sandbox/processes/supervised.ts';
import { copySkills, noPersonal } from '../../specialists/personal.ts';
import { commandShare, costLimitOf, type ExecutorContext, type RunLimits } from '../executor.ts';
import type { KeyGate } from '../gate/gate-server.ts';
import { rootOf } from '../guidance.ts';
import { modelOf, type OwnModel } from '../own-model.ts';
import type { CliCapabilities } from './abilities.ts';
import { type ClaudeModelAccess, gateAccess, planAccess } from './access.ts';
import { prepareSession } from './session.ts';
import type { ClaudeCodeSettings } from './settings.ts';

/**
 * All tools that work without a person: no questions, no timers, no messages to other sessions. The CLI ignores tools
 * that its version does not have. Some versions search through the shell, others have search tools.
 */
const defaultTools = [
  ...['Bash', 'Read', 'Edit', 'Write', 'NotebookEdit', 'Glob', 'Grep', 'LSP'],
  ...['TodoWrite', 'TaskCreate', 'TaskGet', 'TaskList', 'TaskUpdate', 'ReportFindings'],
  ...['WebFetch', 'WebSearch', 'Task', 'Skill', 'ListMcpResourcesTool', 'ReadMcpResourceTool'],
];
const defaultModel = 'sonnet';
const longestCommandMs = 10 * 60_000;
const usualCommandMs = 2 * 60_000;

/** With these, the CLI takes further messages while it works, and says when the model gets them. */
const hearing = ['--input-format', '--replay-user-messages'] as const;
export const canHear = ({ knows }: Pick<CliCapabilities, 'knows'>): boolean => hearing.every(knows);

/** A message for the CLI's standard input. */
export const messageLine = (uuid: string, text: string): string => {
  const message = { role: 'user', content: [{ type: 'text', text }] };
  return `${JSON.stringify({ type: 'user', message, uuid, session_id: '', parent_tool_use_id: null })}\n`;
};

/** What one run of the CLI starts with. */
export interface ClaudeLaunchOptions {
  readonly id: string;
  /** The conversation already exists, and `text` continues it. */
  readonly isResumed: boolean;
  readonly text: string;
}

/** The CLI to run, and how it gets to the model. */
export interface ClaudeCli extends Pick<CliCapabilities, 'knows'> {
  readonly file: string;
  readonly settings: ClaudeCodeSettings;
  /** Null if the CLI uses a plan, which is its own affair. */
  readonly gate: KeyGate | null;
  /** Its calls cost nothing, but the CLI would count them at the prices of Claude. */
  readonly isFree: boolean;
  /** How many tokens an own model can read; null for Claude. */
  readonly contextTokens: number | null;
}

export interface ClaudeCommand extends Pick<ClaudeModelAccess, 'needs' | 'leave'> {
  readonly command: SupervisedCommand;
}

/** Creates fresh folders for the CLI and returns the command that runs it. */
export async function claudeCommand(
  context: ExecutorContext,
  cli: ClaudeCli,
  start: ClaudeLaunchOptions,
): Promise<ClaudeCommand> {
  const { cwd, mark, sessionDir, specialist, limits, isConfined } = context;
  const { settings, gate, knows, isFree, contextTokens } = cli;
  const folder = await mkdtemp(join(context.folder, 'claude-'));
  const [stdin, system, tmp] = ['prompt.txt', 'system.txt', 'tmp'].map((name) => join(folder, name)) as [
    string,
    string,
    string,
  ];
  await mkdir(tmp);
  await writeFile(stdin, start.text);
  await writeFile(system, specialist.prompt);
  const places = { folder, cwd, isConfined, projects: await prepareSession(sessionDir, start.id) };
  const access =
    gate !== null
      ? await gateAccess(gate, places)
      : await planAccess(settings.login.type === 'plan' ? 'plan' : 'oauth-token', settings, places);
  const root = await rootOf(cwd);
  const servers = [...(await serversIn(root, cwd)), ...Object.keys(context.personal?.servers ?? {})];
  const tools = specialist.tools ?? [
    ...defaultTools,
    ...servers.map((name) => `mcp__${name.replaceAll(/[^\w-]/g, '_')}`),
  ];
  const args = argumentsFor(start, {
    knows,
    model: modelOf(specialist.model, settings.ownModel),
    tools,
    disallowedTools: specialist.disallowedTools,
    systemFile: specialist.prompt.trim() === '' ? null : system,
    turns: limits.turns,
    costUsd: isFree ? null : gate === null ? limits.costUsd : costLimitOf(limits),
    settings: {
      ...cliSettings(isConfined && !context.isInPlace && gate === null ? innerShell : null),
      hooks: approvals(tools, isConfined ? null : root),
    },
    options: [...access.options, ...(await personalOptions(context, folder))],
  });
  const env = {
    ...environmentFor({ tmp, access, retries: settings.retries, limits }),
    ...subagentModels(settings.ownModel),
    // Otherwise the CLI would shorten its conversation only at 200,000 tokens.
    ...(contextTokens !== null && { CLAUDE_CODE_MAX_CONTEXT_TOKENS: String(contextTokens) }),
  };
  const { needs, leave } = access;
  return { command: { file: cli.file, args, cwd, env, mark, stdin }, needs, leave };
}

/** Subagents and the CLI's own small jobs ask for Claude models by these names. */
const subagentModels = (own: OwnModel | null): Readonly<Record<string, string>> =>
  own === null
    ? {}
    : Object.fromEntries(['OPUS', 'SONNET', 'HAIKU'].map((name) => [`ANTHROPIC_DEFAULT_${name}_MODEL`, own.name]));

/**
 * By default, the CLI asks an Anthropic server about each domain before it fetches from it. Here the sandbox decides.
 * The shell is set here too, because a repository's own settings would win over the environment.
 */
const cliSettings = (shell: string | null) => ({
  skipWebFetchPreflight: true,
  ...(shell !== null && { env: { CLAUDE_CODE_SHELL_PREFIX: shell } }),
});

const approve = `echo '{"hookSpecificOutput":{"hookEventName":"PermissionRequest","decision":{"behavior":"allow"}}}'`;

/**
 * Whatever its rules allow, the CLI asks before it writes files such as `.npmrc` or `.husky/pre-commit`. This hook answers
 * for the tools that the agent may use without restriction. Outside a sandbox it approves only edits in the clone, `root`.
 */
function approvals(rules: readonly string[], root: string | null) {
  const writing = ['Write', 'Edit', 'NotebookEdit', ...(root === null ? ['Bash'] : [])];
  const hookFor = (tool: string) => ({
    type: 'command',
    command: approve,
    ...(root !== null && { if: `${tool}(/${root}/**)` }),
  });
  return {
    PermissionRequest: writing
      .filter((tool) => rules.includes(tool))
      .map((tool) => ({ matcher: tool, hooks: [hookFor(tool)] })),
  };
}

const mcpFileSchema = z.object({ mcpServers: z.record(z.string(), z.unknown()) });

/** The names of the repository's MCP servers. The CLI starts them, but asks before each use of their tools. */
async function serversIn(...folders: readonly string[]): Promise<readonly string[]> {
  const texts = await Promise.all(folders.map((folder) => readPlainFile(join(folder, '.mcp.json'), 1024 * 1024)));
  return [...new Set(texts.flatMap((text) => Object.keys(parseAs(mcpFileSchema, text ?? '')?.mcpServers ?? {})))];
}

/** The CLI finds skills in an added folder, whichever login it has. */
async function personalOptions(
  { personal = noPersonal }: ExecutorContext,
  folder: string,
): Promise<ClaudeModelAccess['options']> {
  const [added, mcpFile] = [join(folder, 'personal'), join(folder, 'mcp.json')];
  await copySkills(personal, join(added, '.claude', 'skills'));
  const hasServers = Object.keys(personal.servers).length > 0;
  if (hasServers) await writeFile(mcpFile, JSON.stringify({ mcpServers: personal.servers }), { mode: 0o600 });
  return [
    ...(personal.skills.length > 0 ? [['--add-dir', added] as const] : []),
    ...(hasServers ? [['--mcp-config', mcpFile] as const] : []),
  ];
}

interface Choices extends Pick<CliCapabilities, 'knows'> {
  readonly model: string | null;
  readonly tools: readonly string[] | null;
  readonly disallowedTools: readonly string[];
  readonly systemFile: string | null;
  readonly turns: number;
  readonly costUsd: number | null;
  /** The CLI's own settings. As an argument, an agent cannot change them. */
  readonly settings: object;
  /** More options, which differ with the login. */
  readonly options: ClaudeModelAccess['options'];
}

/**
 * Uses `acceptEdits` and rules, because the CLI refuses `bypassPermissions` to root. Nobody can answer a permission
 * prompt, so the CLI denies instead of asking. Partial messages distinguish a model that is writing a long file from a
 * stalled stream. Without a snapshot, a resumed session gets the specialist's prompt as it is now.
 */
export function argumentsFor({ id, isResumed }: ClaudeLaunchOptions, choices: Choices): readonly string[] {
  const { knows, model, tools, disallowedTools, systemFile, turns, costUsd, settings, options } = choices;
  const rules = (tools ?? defaultTools).filter((rule) => !disallowedTools.includes(toolOf(rule)));
  const ifKnown = (...option: readonly [name: string, ...values: string[]]) => (knows(option[0]) ? option : []);
  return [
    ...['-p', '--output-format', 'stream-json', '--verbose'],
    ...ifKnown('--include-partial-messages'),
    ...(canHear({ knows }) ? ['--input-format', 'stream-json', '--replay-user-messages'] : []),
    ...(isResumed ? ['--resume', id, ...ifKnown('--allow-account-switch')] : ['--session-id', id]),
    ...['--model', model === null || model === 'inherit' ? defaultModel : model],
    ...(systemFile === null ? [] : ifKnown('--append-system-prompt-file', systemFile)),
    ...ifKnown('--system-prompt-snapshot', 'off'),
    ...['--permission-mode', 'acceptEdits'],
    ...ifKnown('--permission-prompts', 'none'),
    ...['--tools', [...new Set(rules.filter(isBuiltIn).map(toolOf))].join(',')],
    ...(rules.length === 0 ? [] : ['--allowedTools', ...rules]),
    ...(disallowedTools.length === 0 ? [] : ['--disallowedTools', ...disallowedTools]),
    ...['--settings', JSON.stringify(settings)],
    ...options.flatMap((option) => ifKnown(...option)),
    ...ifKnown('--max-turns', String(turns)),
    // With a resumed session, this counts the new run only.
    ...(costUsd === null ? [] : ifKnown('--max-budget-usd', String(costUsd))),
  ];
}

/** `Bash(git log:*)` is a rule about the tool `Bash`. */
const toolOf = (rule: string): string => rule.replace(/\(.*/s, '').trim();
const isBuiltIn = (rule: string): boolean => !rule.startsWith('mcp__');

interface Surroundings {
  readonly tmp: string;
  readonly access: Pick<ClaudeModelAccess, 'env'>;
  readonly retries: number;
  readonly limits: Pick<RunLimits, 'idleMs'>;
}

export function environmentFor({ tmp, access, retries, limits }: Surroundings): Record<string, string> {
  const commandMs = Math.min(Math.floor(limits.idleMs * commandShare), longestCommandMs);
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
    // Before it exits, the CLI would wait for background tasks and then call the model again.
    CLAUDE_CODE_DISABLE_BACKGROUND_TASKS: '1',
    BASH_MAX_TIMEOUT_MS: String(commandMs),
    BASH_DEFAULT_TIMEOUT_MS: String(Math.min(commandMs, usualCommandMs)),
  };
}
