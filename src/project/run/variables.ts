/**
 * A repository's variables are for its commands. A shell inside the sandbox sets them, because the programs that build
 * the sandbox would obey `LD_PRELOAD` too.
 */
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { shellQuote } from '../../base/console-text.ts';
import { type Sandbox, withConfine } from '../../sandbox/sandbox.ts';
import type { Variables } from '../pipeline.ts';

/** What the shell of the tests has beyond that of the sandbox. */
export interface TestShell {
  readonly variables: Variables;
  /** The variables that lead to a service of the sandbox. The person's own values would lead to their own database. */
  readonly serviceNames: readonly string[];
  /** They go before the PATH. */
  readonly pathDirs: readonly string[];
}

/** The first one wins. */
export const joinShells = (shells: readonly TestShell[]): TestShell => ({
  variables: Object.assign({}, ...shells.toReversed().map(({ variables }) => variables)),
  serviceNames: shells.flatMap(({ serviceNames }) => serviceNames),
  pathDirs: [...new Set(shells.flatMap(({ pathDirs }) => pathDirs))],
});

/** Names that could change an agent's key, model or address, or the program that holds them. */
const agentNamePattern =
  /^(?:ANTHROPIC|CLAUDE|OPENAI|CODEX|COPILOT|OPENCODE|OPENROUTER|GEMINI|GOOGLE|GOOSE|AIDER|QWEN|OLLAMA|LLM|MISTRAL|GROQ|DEEPSEEK|XAI|AWS|AZURE|GH|GIT|MCP|OTEL|LD|DYLD|XDG|SSL|BUN|BASH|DISABLE|VERTEX|CLOUD_ML|LITELLM|CURSOR)_|_CA_BUNDLE$|^NODE_(?!ENV$)|(?:^|_)MODEL$|^(?:GITHUB_TOKEN|ENV|SHELLOPTS|PYTHONHOME|MAX_THINKING_TOKENS|API_TIMEOUT_MS)$/;

/** A `--command` in Python needs its own packages, which the project's virtual environment would hide. */
const isPythonCommand = (line: string): boolean => /^\S*(?:python[\d.]*|\.py)(?:\s|$)/.test(line);

/** Whether the agent's own process gets all of the shell. `agentCommand` is the user's `--command`, if that is the agent. */
export const inheritsShell = ({ variables, pathDirs }: TestShell, agentCommand = ''): boolean =>
  !Object.keys(variables).some((name) => agentNamePattern.test(name)) &&
  !(isPythonCommand(agentCommand) && pathDirs.length > 0);

/** The sandbox's own. */
const isReserved = (name: string): boolean =>
  !/^[A-Za-z_]\w*$/.test(name) || /^(?:PATH|HOME|TMPDIR|E?UID|PEER_\w+|\w+_proxy)$/i.test(name);

const toExport = ([name, value]: readonly [string, string]): string =>
  `export ${name}=${shellQuote(value.replaceAll('\0', ''))}`;

const entriesOf = (variables: Variables) => Object.entries(variables).filter(([name]) => !isReserved(name));

export const toExports = (variables: Variables): string => entriesOf(variables).map(toExport).join('\n');

/** Parses a step's `GITHUB_ENV` or `GITHUB_OUTPUT`: `NAME=value`, and `NAME<<END` with the lines up to `END`. */
export function parseVariables(text: string): Variables {
  const variables = new Map<string, string>();
  const lines = text.split(/\r?\n/);
  for (let index = 0; index < lines.length; index += 1) {
    const [, name, sign, rest = ''] = /^(.+?)(=|<<)(.*)$/.exec(lines[index] ?? '') ?? [];
    if (name === undefined) continue;
    const end = sign === '=' ? index : lines.indexOf(rest, index + 1);
    if (end === -1) break;
    variables.set(name, sign === '=' ? rest : lines.slice(index + 1, end).join('\n'));
    index = end;
  }
  return Object.fromEntries(variables);
}

/** The lines that turn a shell into that of the tests. What the PC passes on with `passEnv` wins, except over a dummy key or a service. */
export function toActivationScript({ variables, serviceNames, pathDirs }: TestShell): string {
  const lines = entriesOf(variables).map(([name, value]) =>
    serviceNames.includes(name) || /^(?:TZ|LANG|LC_\w+|(?:ANTHROPIC|OPENAI)_\w+)$/.test(name)
      ? toExport([name, value])
      : `[ -n "\${${name}+set}" ] || ${toExport([name, value])}`,
  );
  if (pathDirs.length > 0) lines.push(`export PATH=${shellQuote(pathDirs.join(':'))}:"$PATH"`);
  return lines.map((line) => `${line}\n`).join('');
}

/**
 * Gives an agent the shell of the tests. Its own process gets what cannot change it. `file` has everything: Claude Code
 * and Codex read it before each command, and the prompt names it if the process lacks something.
 */
export async function withTestShell(sandbox: Sandbox, shell: TestShell, file: string): Promise<Sandbox> {
  await mkdir(dirname(file), { recursive: true, mode: 0o700 });
  await writeFile(file, toActivationScript(shell));
  const variables = Object.fromEntries(
    Object.entries(shell.variables).filter(([name]) => !agentNamePattern.test(name)),
  );
  return withConfine(sandbox, (command, needs, paths) => {
    const isPython = command.args[0] === '-c' && isPythonCommand(command.args[1] ?? '');
    const script = `${toActivationScript({ ...shell, variables, pathDirs: isPython ? [] : shell.pathDirs })}exec "$@"`;
    // A CLI that can read a login must not find its own programs in the clone.
    const launch = needs.login === undefined && {
      file: '/bin/sh',
      args: ['-c', script, 'sh', command.file, ...command.args],
    };
    return sandbox.confine(
      { ...command, ...launch, env: { ...command.env, CLAUDE_ENV_FILE: file } },
      { ...needs, readablePaths: [...needs.readablePaths, file] },
      paths,
    );
  });
}
