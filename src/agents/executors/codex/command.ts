import { existsSync } from 'node:fs';
import { mkdir, realpath, symlink } from 'node:fs/promises';
import { join, relative } from 'node:path';
import type { TomlValue } from 'smol-toml';
import { writeFreshFile } from '../../../base/files/fresh-file.ts';
import { buildAgentEnvironment } from '../../../sandbox/processes/environment.ts';
import type { SupervisedCommand } from '../../../sandbox/processes/supervised.ts';
import { copySkills, emptyPersonalConfig, type McpServer } from '../../specialists/personal.ts';
import type { LaunchOptions } from '../cli/driver.ts';
import { createLaunchFolder } from '../cli/launch-folder.ts';
import { hasLoginSandbox, type LaunchContext } from '../executor.ts';
import { listFoldersDownTo, readRepositoryGuidance } from '../guidance.ts';
import {
  type CodexSandbox,
  describeBuiltInSandbox,
  noBuiltInSandbox,
  probeBuiltInSandbox,
} from './built-in-sandbox.ts';
import type { CodexVersion } from './capabilities.ts';
import { type CodexModelAccess, setUpUserLoginAccess } from './login/access.ts';
import { environmentId, setUpLoginSandbox } from './login/login-sandbox.ts';
import type { ModelConfig } from './model.ts';
import { prepareSession } from './session.ts';
import type { CodexSettings } from './settings.ts';

export interface CodexCli extends Pick<CodexVersion, 'hasSearchOption'> {
  readonly file: string;
  readonly modelConfig: ModelConfig;
  /** The API proxy. Null if the CLI uses its own login. */
  readonly proxyAccess: CodexModelAccess | null;
  readonly settings: CodexSettings;
}

export interface CodexLaunch {
  readonly command: SupervisedCommand;
  /** The hosts and the login that the peer's sandbox must allow. */
  readonly sandboxNeeds: CodexModelAccess['sandboxNeeds'];
  /** Why the CLI's built-in sandbox does not work, if the peer has none either. */
  readonly sandboxProblem: string | null;
}

/** Creates a fresh folder for the CLI, and returns the command that runs the CLI. */
export async function buildCodexCommand(
  context: LaunchContext,
  cli: CodexCli,
  { resumedId, text }: LaunchOptions,
): Promise<CodexLaunch> {
  const { cwd, tmpDir, processTag, sessionDir, isConfined, toSandboxPath } = context;
  const folder = await createLaunchFolder(context.folder, 'codex');
  const hasOwnSandbox = cli.proxyAccess === null && hasLoginSandbox(context);
  const cliFolder = hasOwnSandbox ? await createLaunchFolder(context.privateFolder, 'codex') : folder;
  const codexHome = join(cliFolder, 'home');
  const stdin = join(cliFolder, 'prompt.txt');
  await mkdir(codexHome);
  await writeFreshFile(stdin, text);
  await symlink(toSandboxPath(await prepareSession(sessionDir, resumedId !== null)), join(codexHome, 'sessions'));
  const modelAccess = cli.proxyAccess ?? (await setUpUserLoginAccess(cli.settings, codexHome, hasOwnSandbox));
  const access = hasOwnSandbox
    ? await setUpLoginSandbox(context, modelAccess, { file: cli.file, folder, codexHome })
    : modelAccess;
  await copySkills(context.personal ?? emptyPersonalConfig, join(codexHome, 'skills'));
  const isRepositoryTrusted = isConfined && access.sandboxNeeds.login === undefined;
  const config = {
    ...(await buildConfig(context, cli, isRepositoryTrusted, hasOwnSandbox)),
    ...(await buildShellConfig(folder)),
  };
  const { stringify } = await import('smol-toml');
  // A live search has OpenAI open any address, past the sandbox.
  const searchMode = context.allowsEveryHost === true ? 'live' : 'cached';
  // Codex skips a hook that nobody has reviewed in its terminal. Here a hook can do no more than a command of the agent.
  const hasSettings = listFoldersDownTo(context.clone, cwd).some((path) => existsSync(join(path, '.codex')));
  const hookArgs = isRepositoryTrusted && hasSettings ? ['--dangerously-bypass-hook-trust'] : [];
  const configure = async (sandbox: CodexSandbox): Promise<SupervisedCommand> => {
    await writeFreshFile(join(codexHome, 'config.toml'), stringify({ ...config, ...sandbox.config, ...access.config }));
    return {
      file: cli.file,
      args: buildCodexArgs(
        { cwd: sandbox.cwd, args: [...sandbox.args, ...hookArgs], hasSearchOption: cli.hasSearchOption },
        searchMode,
        resumedId,
      ),
      cwd,
      env: { ...buildAgentEnvironment(tmpDir), ...sandbox.env, CODEX_HOME: toSandboxPath(codexHome), ...access.env },
      processTag,
      stdin,
    };
  };
  const { sandboxNeeds } = access;
  if (isConfined) return { command: await configure(noBuiltInSandbox(context)), sandboxNeeds, sandboxProblem: null };
  const sandboxed = await configure(await describeBuiltInSandbox(context));
  const sandboxProblem = await probeBuiltInSandbox(sandboxed);
  const command = sandboxProblem === null ? sandboxed : await configure(noBuiltInSandbox(context));
  return { command, sandboxNeeds, sandboxProblem };
}

/**
 * Builds the CLI's arguments. Always names the working directory and the permissions, because a resumed conversation would
 * otherwise keep those that it had on another PC.
 */
export const buildCodexArgs = (
  { cwd, args, hasSearchOption }: Pick<CodexSandbox & CodexCli, 'cwd' | 'args' | 'hasSearchOption'>,
  searchMode: 'cached' | 'live',
  resumedId: string | null,
): readonly string[] => [
  ...['exec', '--json', '--skip-git-repo-check', ...args, '--cd', cwd],
  ...(hasSearchOption ? ['--web-search', searchMode] : ['-c', `web_search=${searchMode}`]),
  ...(resumedId === null ? [] : ['resume', resumedId]),
  '-',
];

/**
 * Builds the CLI's config.toml for an unattended run, without the user's connected apps, plugins or browser.
 *
 * `isRepositoryTrusted` makes the CLI load the repository's own settings, which can start processes such as MCP
 * servers. Set it only in a sandbox that holds no login.
 *
 * The CLI ignores AGENTS.md in an untrusted repository, so this function adds that file to the instructions.
 */
async function buildConfig(
  { specialist, standingRules = '', clone, cwd, sandboxCwd, personal = emptyPersonalConfig }: LaunchContext,
  { modelConfig }: CodexCli,
  isRepositoryTrusted: boolean,
  hasOwnSandbox: boolean,
): Promise<Readonly<Record<string, TomlValue>>> {
  const guidance = isRepositoryTrusted
    ? []
    : await readRepositoryGuidance(clone, cwd, ['AGENTS.override.md', 'AGENTS.md', 'CLAUDE.md']);
  const guidanceSections = guidance.map(({ path, text }) => `## The repository's own guidance (${path})\n\n${text}`);
  const instructions = [specialist.prompt.trim(), standingRules, ...guidanceSections]
    .filter((part) => part !== '')
    .join('\n\n');
  const rootInSandbox = join(sandboxCwd, relative(cwd, clone));
  const trust = { trust_level: isRepositoryTrusted ? 'trusted' : 'untrusted' };
  return {
    ...Object.fromEntries(
      Object.entries(modelConfig).flatMap(([name, value]) => (value === undefined ? [] : [[name, value]])),
    ),
    ...(instructions !== '' && { developer_instructions: instructions.toWellFormed() }),
    project_doc_fallback_filenames: ['CLAUDE.md'],
    mcp_servers: Object.fromEntries(
      Object.entries(personal.mcpServers).map(([name, server]) => [
        name,
        toMcpServerConfig(server, hasOwnSandbox ? { environment_id: environmentId, cwd: sandboxCwd } : {}),
      ]),
    ),
    approval_policy: 'never',
    // Nobody can answer during a run.
    tools: { experimental_request_user_input: { enabled: false } },
    check_for_update_on_startup: false,
    analytics: { enabled: false },
    features: Object.fromEntries(disabledFeatures.map((name) => [name, false])),
    projects: Object.fromEntries([sandboxCwd, rootInSandbox, await realpath(clone)].map((path) => [path, trust])),
  };
}

/**
 * Gives the agent's commands the shell of the tests. A login shell would read `/etc/profile`, which may reset the PATH.
 *
 * `CLAUDE_ENV_FILE` names the script that sets up that shell, whatever the agent is. A CLI that holds a login starts
 * without it. So each command reads it: bash by `BASH_ENV`, and zsh by `ZDOTDIR`.
 */
async function buildShellConfig(folder: string): Promise<Readonly<Record<string, TomlValue>>> {
  const startFile = join(folder, '.zshenv');
  await writeFreshFile(
    startFile,
    'unset BASH_ENV ZDOTDIR\nif [ -n "$CLAUDE_ENV_FILE" ]; then . "$CLAUDE_ENV_FILE"; fi\n',
  );
  return { allow_login_shell: false, shell_environment_policy: { set: { BASH_ENV: startFile, ZDOTDIR: folder } } };
}

/** `place` says where a server's program runs. */
const toMcpServerConfig = (server: McpServer, place: Readonly<Record<string, string>>): TomlValue =>
  'url' in server
    ? { url: server.url, http_headers: server.headers }
    : { command: server.command, args: [...server.args], env: server.env, ...place };

const disabledFeatures = [
  'apps',
  'plugins',
  'remote_plugin',
  'tool_suggest',
  'skill_mcp_dependency_install',
  'browser_use',
  'in_app_browser',
  'computer_use',
  'image_generation',
  // Without a connection, the CLI would retry until the run is over its time, which fails the attempt.
  'unbounded_connection_retries',
];
