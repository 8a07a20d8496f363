/** Sets Claude Code up for the login's sandbox. The CLI keeps its file tools there, and starts all else through the relay. */
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import type { Mount } from '../../../../sandbox/files/mount.ts';
import { loginHome, loginVariables, relayBin, relayShell, toRelayed } from '../../../../sandbox/login/layout.ts';
import { followEntry } from '../../../../sandbox/login/login-folder.ts';
import type { LaunchContext } from '../../executor.ts';
import { listFoldersDownTo } from '../../guidance.ts';
import { type ClaudeModelAccess, listVendorHosts, procDenyRules, sandboxLogin } from '../access.ts';
import { type ClaudeCodeSettings, passthroughVariables } from '../settings.ts';
import { managedDir, mountManagedHooks } from './managed-hooks.ts';
import { formatMcpConfig, readRepositorySettings } from './repository-settings.ts';
import { coverSettingsFolders } from './settings-folders.ts';

/** Where the CLI finds the folder of its launch. */
export const launchMountPath = '/run/issue-mesh/launch';

/** Claude Code's account file. The owner's lies next to the credentials if they have relocated the config folder. */
const accountFileName = '.claude.json';

export const settingsFolderRule =
  'Your file tools show `.claude` as the base commit has it, and cannot write there. To read or change its current files, use the shell. That folder cannot be renamed.';

/** A repository's settings must not change these. */
const fixedVariables = {
  ...loginVariables,
  CLAUDE_CODE_SHELL: `${relayBin}/bash`,
  CLAUDE_CODE_SHELL_PREFIX: relayShell,
  CLAUDE_CODE_PROCESS_WRAPPER: '',
  // The CLI searches files by starting its own program again, which is built on Bun.
  BUN_OPTIONS: '',
};

export interface LoginSandboxAccess extends ClaudeModelAccess {
  /** Additions to `--settings`. */
  readonly settings: object;
  readonly mcpServerNames: readonly string[];
  /** Whether the CLI should report `hooksMarker`. */
  readonly hasHooks: boolean;
  /** False if the CLI gets none of the repository's settings, instructions and skills. */
  readonly hasRepositorySettings: boolean;
  /** Aborted if the agent has replaced a `.claude`. */
  readonly replaced: AbortSignal;
}

/** `folder` is the launch's own, and out of the agent's reach. */
export async function setUpLoginSandbox(
  context: LaunchContext,
  settings: ClaudeCodeSettings,
  { folder, projectsDir }: { readonly folder: string; readonly projectsDir: string },
): Promise<LoginSandboxAccess> {
  const { clone, cwd, baseCommit, sessionDir, personal, toSandboxPath } = context;
  const folders = listFoldersDownTo(clone, cwd).map((path) => relative(clone, path));
  const settingsPaths = folders.map((path) => join(path, '.claude'));
  const wanted = await baseCommit?.reach([...settingsPaths, ...folders.map((path) => join(path, '.mcp.json'))]);
  const baseRoot = (await baseCommit?.checkOut(wanted?.files ?? [], folder)) ?? join(folder, 'files');
  const repository = readRepositorySettings(baseRoot, folders);
  const mcpServers = { ...repository.mcpServers, ...personal?.mcpServers };
  writeFileSync(join(folder, 'mcp.json'), formatMcpConfig(mcpServers), { mode: 0o600 });
  const hookMounts = mountManagedHooks(repository.hooks, folder);

  const { userCli } = settings;
  const mountPath = join(loginHome, '.claude');
  const loginFolder = { folder: settings.login.type === 'plan' ? userCli.configDir : null, mountPath };
  const [snapshotsDir, personalDir] = [join(folder, 'shell-snapshots'), join(folder, 'personal')];
  for (const path of [snapshotsDir, personalDir]) mkdirSync(path, { recursive: true });
  const [accountPath, accountFile] = [join(loginHome, accountFileName), join(folder, 'account.json')];
  writeFileSync(accountFile, '{}', { mode: 0o600 });
  const sharedMounts: readonly Mount[] = [
    // The CLI follows the links in its conversations' folder.
    { type: 'read-only', path: toSandboxPath(sessionDir), source: sessionDir },
    { type: 'read-only', path: sessionDir, source: sessionDir },
    { type: 'read-only', path: join(launchMountPath, 'personal'), source: personalDir },
  ];
  const privatePaths = [sandboxLogin.credentialsFileName, accountFileName].flatMap((name) => [
    `${join(mountPath, name)}*`,
    followEntry(loginFolder, name),
  ]);
  const fixedByRepository = Object.entries(repository.env).filter(([name]) => name in fixedVariables);
  const covered = coverSettingsFolders(context, settingsPaths, baseRoot, folder);
  // With this variable, the CLI would read the owner's account file, whose trust in a folder can start its programs.
  const { CLAUDE_CONFIG_DIR: _, ...env } = userCli.env;
  return {
    env,
    cliOptions: [
      ['--permission-prompt-tool', 'stdio'],
      // The CLI would look for local settings wherever the agent's `.git` leads.
      ['--setting-sources', covered.areCovered ? 'project' : ''],
      [
        '--disallowedTools',
        ...privatePaths.map((path) => `Read(/${path})`),
        // A file loses its mask when the owner's own CLI saves it during the run.
        `Read(/${mountPath}/*.*)`,
        ...procDenyRules,
        // The rest of the home is read-only. A rule for it would also deny a command such as `mkdir ~/x`.
        `Edit(/${mountPath}/**)`,
        `Edit(/${accountPath})`,
      ],
      // An administrator's list of servers replaces all others, and the CLI then refuses these options.
      ...(existsSync(join(managedDir, 'managed-mcp.json'))
        ? []
        : ([['--strict-mcp-config'], ['--mcp-config', join(launchMountPath, 'mcp.json')]] as const)),
    ],
    settings: {
      disableAllHooks: true,
      env: { ...toRelayed(Object.fromEntries(fixedByRepository)), ...fixedVariables },
    },
    sandboxNeeds: {
      hosts: listVendorHosts(settings),
      login: {
        ...sandboxLogin,
        folder: loginFolder.folder,
        ownSandbox: {
          mountPath,
          privateVariables: [...passthroughVariables, ...Object.keys(fixedVariables)],
          hasFileTools: true,
          // The CLI loads the skills of a subfolder unless git ignores that folder. One could be a link to the credentials.
          skippedCommands: ['git check-ignore'],
          cliMounts: [
            ...sharedMounts,
            ...covered.mounts,
            ...hookMounts,
            { type: 'read-only', path: launchMountPath, source: folder },
            { type: 'writable', path: accountPath, source: accountFile },
            { type: 'writable', path: followEntry(loginFolder, 'projects'), source: projectsDir },
            { type: 'writable', path: followEntry(loginFolder, 'shell-snapshots'), source: snapshotsDir },
          ],
          agentMounts: [
            ...sharedMounts,
            { type: 'read-only', path: join(mountPath, 'projects'), source: projectsDir },
            { type: 'writable', path: join(mountPath, 'shell-snapshots'), source: snapshotsDir },
          ],
          pinnedFolders: covered.pinnedFolders,
        },
      },
    },
    projectsAlias: join(mountPath, 'projects'),
    cleanup: async () => covered.close(),
    mcpServerNames: Object.keys(mcpServers),
    hasHooks: hookMounts.length > 0,
    hasRepositorySettings: covered.areCovered,
    replaced: covered.replaced,
  };
}
