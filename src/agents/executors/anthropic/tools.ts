import { tmpdir } from 'node:os';
import type { BetaRunnableTool } from '@anthropic-ai/sdk/lib/tools/BetaRunnableTool';
import { betaAgentToolset20260401 } from '@anthropic-ai/sdk/tools/agent-toolset/node';
import PQueue from 'p-queue';
import { oneLine } from '../../../base/lines.ts';
import { readPictureHeader } from '../../../base/picture-header.ts';
import { defaultCommandTimeoutMs } from '../executor.ts';
import type { RepositoryInstructions } from './instructions.ts';
import type { AgentRequest } from './wire-protocol.ts';

/** The SDK's shell allows no more. */
export const maxCommandTimeoutMs = 295_000;
const maxDetailLength = 200;
/** The API rejects a request with a larger picture, and so every later request of that conversation. */
const maxPicturePixels = 8_000;

export interface Toolset {
  readonly tools: readonly BetaRunnableTool[];
  readonly writtenPaths: ReadonlySet<string>;
  isAllowed(name: string): boolean;
  /** Returns the commands of the shell's background jobs. */
  listRunningJobs(): Promise<readonly string[]>;
  close(): Promise<void>;
}

/**
 * Creates the SDK's agent tools that the rules allow. Rules use Claude Code's tool names, and are case-insensitive.
 * This executor cannot restrict a tool's arguments. An allow rule like `Bash(git:*)` therefore allows nothing, and a
 * deny rule like `Bash(rm:*)` removes the whole tool.
 */
export function createToolset(
  { cwd, extraDirs, tools: allowedTools, disallowedTools, commandMs }: AgentRequest,
  instructions: RepositoryInstructions,
): Toolset {
  const allowedNames = allowedTools === null ? null : new Set(allowedTools.map((name) => name.toLowerCase()));
  const deniedNames = new Set(disallowedTools.map((rule) => rule.replace(/\(.*/s, '').toLowerCase()));
  const writtenPaths = new Set<string>();
  const tools = betaAgentToolset20260401({ workdir: cwd, allowedRoots: [...extraDirs, tmpdir()] })
    .filter((tool) => (allowedNames === null || allowedNames.has(nameOf(tool))) && !deniedNames.has(nameOf(tool)))
    .map((tool) => (nameOf(tool) === 'bash' ? withRestart(withTimeout(tool, commandMs)) : tool))
    .map((tool) => (nameOf(tool) === 'write' ? withPathLog(tool, writtenPaths) : tool))
    .map((tool) => (nameOf(tool) === 'read' ? withInstructions(withPictureLimit(tool), instructions) : tool));
  return {
    tools: inSequence(tools),
    isAllowed: (name) => tools.some((tool) => nameOf(tool) === name),
    writtenPaths,
    listRunningJobs: () => listRunningJobs(tools.find((tool) => nameOf(tool) === 'bash')).catch(() => []),
    close: async () => {
      for (const tool of tools) await tool.close?.();
    },
  };
}

const nameOf = (tool: BetaRunnableTool): string => ('name' in tool ? tool.name : '');

type Run = BetaRunnableTool['run'];

/** The SDK starts all calls of a reply at once, so two edits of one file would overwrite each other. */
function inSequence(tools: readonly BetaRunnableTool[]): BetaRunnableTool[] {
  const queue = new PQueue({ concurrency: 1 });
  return tools.map((tool) => {
    const run: Run = (input, context) => queue.add(async () => tool.run(input, context));
    return { ...tool, run };
  });
}

/** A hanging command fails with a timeout before the whole run does. */
function withTimeout(bash: BetaRunnableTool, commandMs: number) {
  const maxMs = Math.min(commandMs, maxCommandTimeoutMs);
  const description = [
    'Runs a bash command. The shell keeps its folder, variables and background jobs between calls.',
    `A command has ${Math.min(defaultCommandTimeoutMs, maxMs)} ms, or up to ${maxMs} ms with timeout_ms.`,
    'Run longer work in the background, with its output in a file.',
  ].join(' ');
  const run: Run = (input, context) => {
    const requestedMs = input.timeout_ms > 0 ? input.timeout_ms : defaultCommandTimeoutMs;
    return bash.run({ ...input, timeout_ms: Math.min(requestedMs, maxMs) }, context);
  };
  return { ...bash, description, run };
}

/** A timeout, `exit` or a failure under `set -e` ends the shell. The SDK then refuses all commands until a restart. */
function withRestart(bash: BetaRunnableTool): BetaRunnableTool {
  const run: Run = async (input, context) => {
    try {
      await bash.run({ command: ':' }, context);
    } catch {
      await bash.run({ restart: true }, context);
    }
    return bash.run(input, context);
  };
  return { ...bash, run };
}

/** A line of `jobs` looks like `[1]+  Running    npm run dev &`. */
async function listRunningJobs(bash: BetaRunnableTool | undefined): Promise<readonly string[]> {
  const output = await bash?.run({ command: 'LC_ALL=C jobs -r', timeout_ms: 5_000 });
  return [...String(output).matchAll(/^\[\d+\][+-]?\s+Running\s+(.+?)(?: &)?$/gm)].map(([, command = '']) =>
    oneLine(command, maxDetailLength),
  );
}

function withPathLog(write: BetaRunnableTool, paths: Set<string>): BetaRunnableTool {
  const run: Run = async (input, context) => {
    const result = await write.run(input, context);
    paths.add(input.file_path);
    return result;
  };
  return { ...write, run };
}

function withPictureLimit(read: BetaRunnableTool): BetaRunnableTool {
  const run: Run = async (input, context) => {
    const content = await read.run(input, context);
    for (const block of typeof content === 'string' ? [] : content) {
      if (block.type !== 'image' || block.source.type !== 'base64') continue;
      const { width = 0, height = 0 } = readPictureHeader(Buffer.from(block.source.data, 'base64')) ?? {};
      if (Math.max(width, height) > maxPicturePixels)
        throw new Error(
          `the picture has ${width} × ${height} pixels, and a side may have ${maxPicturePixels}: crop it or scale it down`,
        );
    }
    return content;
  };
  return { ...read, run };
}

/** Adds the instructions that apply to a file, such as the CLAUDE.md of its folder, to the file's content. */
function withInstructions(read: BetaRunnableTool, instructions: RepositoryInstructions): BetaRunnableTool {
  const run: Run = async (input, context) => {
    const content = await read.run(input, context);
    const sections = await instructions.takeFor(input.file_path);
    if (sections.length === 0) return content;
    const text = ['[The file ends here.]', ...sections].join('\n\n');
    return typeof content === 'string' ? `${content}\n${text}` : [...content, { type: 'text', text }];
  };
  return { ...read, run };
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
