/** Sets Claude Code up for the login's sandbox. The CLI keeps its file tools there, and starts all else through the relay. */
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import type { Mount } from '../../../../sandbox/files/mount.ts';
import { loginHome, loginMountPath, relayBin, relayShell } from '../../../../sandbox/login/layout.ts';
import { followEntry } from '../../../../sandbox/login/login-folder.ts';
import { agentPathVariable } from '../../../../sandbox/login/relay/protocol.ts';
import type { LaunchContext } from '../../executor.ts';
import { listFoldersDownTo } from '../../guidance.ts';
import { type ClaudeModelAccess, listVendorHosts, procDenyRules, sandboxLogin } from '../access.ts';
import { type ClaudeCodeSettings, passthroughVariables } from '../settings.ts';
import { managedDir, mountManagedHooks } from './managed-hooks.ts';
import { pdfScripts } from './pdf-tools.ts';
import { formatMcpConfig, readRepositorySettings } from './repository-settings.ts';
import { coverSettingsFolders } from './settings-folders.ts';
import { isListedVariable, toCliVariables } from './variables.ts';

/** Where the CLI finds the folder of its launch. */
export const launchMountPath = '/run/issue-mesh/launch';

/** The CLI's config folder, which lasts for one launch, and its account file. */
const configPath = join(loginHome, '.claude');
const accountPath = join(loginHome, '.claude.json');

export const settingsFolderRule =
  'Your file tools show `.claude` as the base commit has it, and cannot write there. To read or change its current files, use the shell. That folder cannot be renamed.';

/** Makes the CLI keep its credentials, and the lock for their renewal, apart from its config folder. */
export const loginFolderVariable = 'CLAUDE_SECURESTORAGE_CONFIG_DIR';

/**
 * The CLI puts its own PATH and this text before each command. There, `CLAUDE_ENV_FILE` names the script that gives
 * commands the shell of the tests.
 */
const commandPrelude = `export PATH="$${agentPathVariable}"\nif [ -n "\${CLAUDE_ENV_FILE-}" ]; then . "$CLAUDE_ENV_FILE"; fi\n`;

export interface LoginSandboxAccess extends ClaudeModelAccess {
  /** Additions to `--settings`. */
  readonly settings: object;
  /** Names the parts of the repository's settings that the CLI does not get. */
  readonly malformedSettings: readonly string[];
  readonly mcpServerNames: readonly string[];
  /** Whether the CLI should report `hooksMarker`. */
  readonly hasHooks: boolean;
  /** False if the CLI gets none of the repository's settings, instructions and skills. */
  readonly hasRepositorySettings: boolean;
  /** Aborted if the agent has replaced a `.claude`. */
  readonly replaced: AbortSignal;
}

export interface LaunchSetup {
  /** The launch's own folder, out of the agent's reach. */
  readonly folder: string;
  readonly projectsDir: string;
  /** The variables that the peer sets for the CLI. */
  readonly ownNames: readonly string[];
}

/** Reads the base commit's settings for the agent's folder, and writes its MCP servers with the user's into `folder`. */
export async function readBaseSettings({ clone, cwd, baseCommit, personal }: LaunchContext, folder: string) {
  const folders = listFoldersDownTo(clone, cwd).map((path) => relative(clone, path));
  const wanted = await baseCommit?.reach(folders.flatMap((path) => [join(path, '.claude'), join(path, '.mcp.json')]));
  const baseRoot = (await baseCommit?.checkOut(wanted?.files ?? [], folder)) ?? join(folder, 'files');
  const repository = readRepositorySettings(baseRoot, folders);
  const mcpServers = { ...repository.mcpServers, ...personal?.mcpServers };
  writeFileSync(join(folder, 'mcp.json'), formatMcpConfig(mcpServers), { mode: 0o600 });
  return { folders, baseRoot, repository, mcpServers };
}

/** An administrator's list of servers replaces all others, and the CLI then refuses these options. */
export const listMcpOptions = (launchFolder: string): ClaudeModelAccess['cliOptions'] =>
  existsSync(join(managedDir, 'managed-mcp.json'))
    ? []
    : [['--strict-mcp-config'], ['--mcp-config', join(launchFolder, 'mcp.json')]];

export async function setUpLoginSandbox(
  context: LaunchContext,
  settings: ClaudeCodeSettings,
  { folder, projectsDir, ownNames }: LaunchSetup,
): Promise<LoginSandboxAccess> {
  const { sessionDir, toSandboxPath } = context;
  const { folders, baseRoot, repository, mcpServers } = await readBaseSettings(context, folder);
  const settingsPaths = folders.map((path) => join(path, '.claude'));
  const hookMounts = mountManagedHooks(repository.hooks, folder);

  const loginFolder = settings.login.type === 'plan' ? settings.userCli.configDir : null;
  const [snapshotsDir, personalDir] = [join(folder, 'shell-snapshots'), join(folder, 'personal')];
  for (const path of [snapshotsDir, personalDir]) mkdirSync(path, { recursive: true });
  const accountFile = join(folder, 'account.json');
  writeFileSync(accountFile, '{}', { mode: 0o600 });
  writeFileSync(join(folder, 'env.sh'), commandPrelude);
  const sharedMounts: readonly Mount[] = [
    // The CLI follows the links in its conversations' folder.
    { type: 'read-only', path: toSandboxPath(sessionDir), source: sessionDir },
    { type: 'read-only', path: sessionDir, source: sessionDir },
    { type: 'read-only', path: join(launchMountPath, 'personal'), source: personalDir },
    { type: 'writable', path: join(configPath, 'shell-snapshots'), source: snapshotsDir },
  ];
  const covered = coverSettingsFolders(context, settingsPaths, baseRoot, folder);
  return {
    env: {},
    cliOptions: [
      ['--permission-prompt-tool', 'stdio'],
      // The CLI would look for local settings wherever the agent's `.git` leads.
      ['--setting-sources', covered.areCovered ? 'project' : ''],
      ['--disallowedTools', ...listDenyRules(loginFolder)],
      ...listMcpOptions(launchMountPath),
    ],
    settings: { disableAllHooks: true, env: toCliVariables(covered.areCovered ? repository.env : {}) },
    malformedSettings: repository.malformed,
    sandboxNeeds: {
      hosts: listVendorHosts(settings),
      login: {
        ...sandboxLogin,
        folder: loginFolder,
        ownSandbox: {
          obeysVariable: (name) => ownNames.includes(name) || isListedVariable(name),
          privateEnv: buildPrivateEnv(settings),
          hasFileTools: true,
          // The CLI loads the skills of a subfolder unless git ignores that folder. One could be a link to the credentials.
          skippedCommands: ['git check-ignore'],
          scripts: pdfScripts,
          cliMounts: [
            { type: 'empty', path: configPath },
            ...sharedMounts,
            ...covered.mounts,
            ...hookMounts,
            { type: 'read-only', path: launchMountPath, source: folder },
            { type: 'writable', path: accountPath, source: accountFile },
            { type: 'writable', path: join(configPath, 'projects'), source: projectsDir },
          ],
          agentMounts: [
            ...sharedMounts,
            { type: 'read-only', path: join(configPath, 'projects'), source: projectsDir },
          ],
          pinnedFolders: covered.pinnedFolders,
        },
      },
    },
    projectsAlias: join(configPath, 'projects'),
    cleanup: async () => covered.close(),
    mcpServerNames: Object.keys(mcpServers),
    hasHooks: hookMounts.length > 0,
    hasRepositorySettings: covered.areCovered,
    replaced: covered.replaced,
  };
}

function buildPrivateEnv({ login, userCli }: ClaudeCodeSettings): Readonly<Record<string, string>> {
  // With `CLAUDE_CONFIG_DIR`, the CLI would read the owner's account file, whose trust in a folder can start its programs.
  const isPassed = (name: string): boolean => passthroughVariables.includes(name) && name !== 'CLAUDE_CONFIG_DIR';
  return {
    ...Object.fromEntries(Object.entries(userCli.env).filter(([name]) => isPassed(name))),
    ...(login.type === 'plan' && { [loginFolderVariable]: loginMountPath }),
    CLAUDE_CODE_SHELL: `${relayBin}/bash`,
    CLAUDE_CODE_SHELL_PREFIX: relayShell,
    CLAUDE_ENV_FILE: join(launchMountPath, 'env.sh'),
  };
}

const listDenyRules = (loginFolder: string | null): readonly string[] => [
  // The whole folder, because no mount hides what the owner's own CLI makes or saves there during the run.
  `Read(/${loginMountPath}/**)`,
  ...(loginFolder === null ? [] : [`Read(/${followEntry(loginFolder, sandboxLogin.credentialsFileName)})`]),
  // The CLI keeps the account's details and its organization's settings here.
  `Read(/${configPath}/*.*)`,
  ...procDenyRules,
  // The rest of the home is read-only. A rule for it would also deny a command such as `mkdir ~/x`.
  ...[`${loginMountPath}/**`, `${configPath}/**`, accountPath].map((path) => `Edit(/${path})`),
];
