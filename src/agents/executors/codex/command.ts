import { mkdir, mkdtemp, realpath, symlink, writeFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { agentEnvironment } from '../../../sandbox/processes/environment.ts';
import type { SupervisedCommand } from '../../../sandbox/processes/supervised.ts';
import { copySkills, type McpServer, noPersonal } from '../../specialists/personal.ts';
import type { LaunchOptions } from '../cli/driver.ts';
import type { ExecutorContext } from '../executor.ts';
import { repositoryGuidance, rootOf } from '../guidance.ts';
import type { CodexModelAccess } from './access.ts';
import { modelFor } from './model.ts';
import { prepareSession } from './session.ts';
import { type TomlValue, tomlText } from './toml.ts';

export interface CodexCli {
  readonly file: string;
  /** Whether the CLI can confine the agent's commands here by itself. */
  readonly hasSandbox: boolean;
  /** For specialists that name no model. Default: the CLI chooses. */
  readonly model?: string | undefined;
  /** Prepares the CLI's access to the model, given its own folder. */
  readonly access: (folder: string) => Promise<CodexModelAccess>;
}

/** Creates a fresh folder for the CLI and returns the command that runs it. */
export async function codexCommand(
  context: ExecutorContext,
  cli: CodexCli,
  { resumed, text }: LaunchOptions,
): Promise<{ readonly command: SupervisedCommand; readonly needs: CodexModelAccess['needs'] }> {
  const { cwd, mark, sessionDir, isConfined } = context;
  const folder = await mkdtemp(join(context.folder, 'codex-'));
  const [home, tmp, stdin] = ['home', 'tmp', 'prompt.txt'].map((name) => join(folder, name)) as [
    string,
    string,
    string,
  ];
  await mkdir(home);
  await mkdir(tmp);
  await writeFile(stdin, text);
  await symlink(await prepareSession(sessionDir, resumed !== null), join(home, 'sessions'));
  const access = await cli.access(home);
  const confinement = isConfined || !cli.hasSandbox ? open : await ownSandbox(cwd);
  await copySkills(context.personal ?? noPersonal, join(home, 'skills'));
  const isTrusted = isConfined && access.needs.login === undefined;
  const config = { ...(await configFor(context, cli, isTrusted)), ...confinement, ...access.config };
  await writeFile(join(home, 'config.toml'), tomlText(config));
  return {
    command: {
      file: cli.file,
      args: argumentsFor(context.seenCwd, resumed),
      cwd,
      env: { ...agentEnvironment(tmp), ...cachesIn(tmp, confinement !== open), ...access.env, CODEX_HOME: home },
      mark,
      stdin,
    },
    needs: access.needs,
  };
}

/** Without the folder, a resumed conversation would go on in the one of the other PC. */
export const argumentsFor = (cwd: string, resumed: string | null): readonly string[] => [
  ...['exec', '--json', '--skip-git-repo-check', '--cd', cwd],
  ...(resumed === null ? [] : ['resume', resumed]),
  '-',
];

/**
 * Nobody can answer while the agent works, and it needs nothing of what belongs to the person: connected apps, plugins,
 * a browser. A repository's own settings start programs, such as MCP servers, so they are trusted only in a sandbox that
 * holds no login. Otherwise the CLI does not read the repository's guidance either, so it gets that here.
 */
async function configFor(
  { specialist, cwd, seenCwd, personal = noPersonal }: ExecutorContext,
  cli: CodexCli,
  isTrusted: boolean,
): Promise<Readonly<Record<string, TomlValue>>> {
  const model = modelFor(specialist.model) ?? cli.model ?? null;
  const guidance = isTrusted ? [] : await repositoryGuidance(cwd, ['AGENTS.override.md', 'AGENTS.md', 'CLAUDE.md']);
  const own = guidance.map(({ path, text }) => `## The repository's own guidance (${path})\n\n${text}`);
  const instructions = [specialist.prompt.trim(), ...own].filter((part) => part !== '').join('\n\n');
  const seenRoot = join(seenCwd, relative(await realpath(cwd), await rootOf(cwd)));
  const trust = { trust_level: isTrusted ? 'trusted' : 'untrusted' };
  return {
    ...(model !== null && { model }),
    ...(instructions !== '' && { developer_instructions: instructions }),
    project_doc_fallback_filenames: ['CLAUDE.md'],
    mcp_servers: Object.fromEntries(Object.entries(personal.servers).map(([name, one]) => [name, serverConfig(one)])),
    approval_policy: 'never',
    check_for_update_on_startup: false,
    analytics: { enabled: false },
    features: Object.fromEntries(unwanted.map((name) => [name, false])),
    projects: Object.fromEntries([seenCwd, seenRoot, await rootOf(cwd)].map((path) => [path, trust])),
  };
}

const serverConfig = (server: McpServer): TomlValue =>
  'url' in server
    ? { url: server.url, http_headers: server.headers }
    : { command: server.command, args: server.args, env: server.env };

const unwanted = [
  ...['apps', 'plugins', 'remote_plugin', 'tool_suggest', 'skill_mcp_dependency_install'],
  ...['browser_use', 'in_app_browser', 'computer_use', 'image_generation'],
];

/** Inside the peer's sandbox, a second one would only be in the way. */
const open = { sandbox_mode: 'danger-full-access' } as const;

/** The agent writes to its clone, and also commits there. Without the network, it could not even test a server. */
async function ownSandbox(cwd: string): Promise<Readonly<Record<string, TomlValue>>> {
  const root = await rootOf(cwd);
  return {
    sandbox_mode: 'workspace-write',
    sandbox_workspace_write: {
      network_access: true,
      writable_roots: [root, join(root, '.git')],
      // TMPDIR is the agent's own. In a shared one, the CLI's sandbox would leave empty folders such as `.git`.
      exclude_slash_tmp: true,
    },
  };
}

/** The CLI's sandbox lets nothing write to the person's caches. */
const cachesIn = (tmp: string, isNeeded: boolean): Readonly<Record<string, string>> =>
  isNeeded ? { npm_config_cache: join(tmp, 'npm'), XDG_CACHE_HOME: join(tmp, 'cache') } : {};
