import type { BetaRunnableTool } from '@anthropic-ai/sdk/lib/tools/BetaRunnableTool';
import { ToolError } from '@anthropic-ai/sdk/lib/tools/ToolError';
import { betaAgentToolset20260401 } from '@anthropic-ai/sdk/tools/agent-toolset/node';
import { oneLine } from '../../../base/lines.ts';
import type { Specialist } from '../../specialists/specialist.ts';

/** Number of characters to keep at each end of a tool result that is too long. */
const headTailLength = 32 * 1024;
const maxDetailLength = 200;

export interface Toolset {
  readonly tools: readonly BetaRunnableTool[];
  isAllowed(name: string): boolean;
  close(): Promise<void>;
}

type ToolRules = Pick<Specialist, 'tools' | 'disallowedTools'>;

/**
 * Creates the SDK's agent tools that the rules allow. Rules use Claude Code's tool names, and are case-insensitive.
 * This executor cannot restrict a tool's arguments. An allow rule like `Bash(git:*)` therefore allows nothing, and a
 * deny rule like `Bash(rm:*)` removes the whole tool.
 */
export function createToolset(
  cwd: string,
  { tools: allowedTools, disallowedTools }: ToolRules,
  commandTimeoutMs: number,
): Toolset {
  const allowedNames = allowedTools === null ? null : new Set(allowedTools.map((name) => name.toLowerCase()));
  const deniedNames = new Set(disallowedTools.map((rule) => rule.replace(/\(.*/s, '').toLowerCase()));
  const tools = betaAgentToolset20260401({ workdir: cwd })
    .filter((tool) => (allowedNames === null || allowedNames.has(nameOf(tool))) && !deniedNames.has(nameOf(tool)))
    .map((tool) => withLimits(tool, commandTimeoutMs));
  return {
    tools,
    isAllowed: (name) => tools.some((tool) => nameOf(tool) === name),
    close: async () => {
      for (const tool of tools) await tool.close?.();
    },
  };
}

const nameOf = (tool: BetaRunnableTool): string => ('name' in tool ? tool.name : '');

/**
 * Wraps a tool to limit its run time and the length of its result. A hanging command fails with a timeout, and the
 * agent continues.
 */
function withLimits(tool: BetaRunnableTool, commandTimeoutMs: number): BetaRunnableTool {
  const run: BetaRunnableTool['run'] = async (input, context) => {
    try {
      return truncateMiddle(
        await tool.run(nameOf(tool) === 'bash' ? capTimeout(input, commandTimeoutMs) : input, context),
      );
    } catch (error) {
      throw error instanceof ToolError ? new ToolError(truncateMiddle(error.content)) : error;
    }
  };
  return { ...tool, run };
}

const capTimeout = (input: { readonly timeout_ms?: unknown }, commandTimeoutMs: number) =>
  typeof input.timeout_ms === 'number' && input.timeout_ms > commandTimeoutMs
    ? { ...input, timeout_ms: commandTimeoutMs }
    : input;

function truncateMiddle<Content>(content: Content): Content | string {
  if (typeof content !== 'string' || content.length <= 2 * headTailLength) return content;
  const omittedCount = content.length - 2 * headTailLength;
  return `${content.slice(0, headTailLength)}\n[… ${omittedCount} characters are left out …]\n${content.slice(-headTailLength)}`;
}

/** Formats a tool call for users, for example `Bash: npm test`. */
export function describeToolUse({ name, input }: { readonly name: string; readonly input: unknown }): string {
  const detail = summarizeToolInput(input);
  return `${name.charAt(0).toUpperCase()}${name.slice(1)}${detail === '' ? '' : `: ${detail}`}`;
}

/** Returns the part of a tool's input that best describes the call. */
export function summarizeToolInput(input: unknown): string {
  const fields = typeof input === 'object' && input !== null ? (input as Readonly<Record<string, unknown>>) : {};
  const { command, file_path: path, pattern } = fields;
  const detail = [command, path, pattern].find((value) => typeof value === 'string') ?? JSON.stringify(input) ?? '';
  return oneLine(String(detail), maxDetailLength);
}
