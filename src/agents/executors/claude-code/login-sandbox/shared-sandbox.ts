/**
 * Sets Claude Code up where its token has no sandbox of its own, as on macOS. The agent's commands can write whatever the
 * CLI can, and a variable in any settings file could send the token elsewhere. So the CLI loads no settings of the clone,
 * and its config folder is read-only. What the project needs comes from the base commit.
 */
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { relayedPrefix } from '../../../../sandbox/login/relay/protocol.ts';
import { copySkills, emptyPersonalConfig } from '../../../specialists/personal.ts';
import { createLaunchFolder } from '../../cli/launch-folder.ts';
import type { LaunchContext } from '../../executor.ts';
import { listVendorHosts, procDenyRules, sandboxLogin } from '../access.ts';
import type { ClaudeCodeSettings } from '../settings.ts';
import { type LaunchSetup, type LoginSandboxAccess, listMcpOptions, readBaseSettings } from './access.ts';
import { copyFolder } from './settings-folders.ts';
import { toCliVariables } from './variables.ts';

const copiedFolders = ['skills', 'agents', 'commands'];
/** The CLI writes into these during a run, and takes no settings from them. */
const writableFolders = ['shell-snapshots', 'session-env', 'tasks', 'todos', 'plans'];

/** The CLI starts each command, hook and MCP server through this script, which gives the variables their real names. */
const shellPrefix = `#!/bin/bash
for name in "\${!${relayedPrefix}@}"; do export "\${name#${relayedPrefix}}=\${!name}"; unset "$name"; done
exec /bin/bash -c "$1"
`;

export async function setUpSharedSandbox(
  context: LaunchContext,
  settings: ClaudeCodeSettings,
  { folder, projectsDir }: LaunchSetup,
): Promise<LoginSandboxAccess> {
  const { folders, baseRoot, repository, mcpServers } = await readBaseSettings(context, folder);
  const configDir = join(folder, 'config');
  mkdirSync(configDir);
  for (const name of copiedFolders)
    for (const path of folders) copyFolder(baseRoot, join(baseRoot, path, '.claude', name), join(configDir, name), []);
  await copySkills(context.personal ?? emptyPersonalConfig, join(configDir, 'skills'));
  const scratch = await createLaunchFolder(context.folder, 'claude');
  for (const name of writableFolders) {
    mkdirSync(join(scratch, name));
    symlinkSync(join(scratch, name), join(configDir, name));
  }
  symlinkSync(projectsDir, join(configDir, 'projects'));
  writeFileSync(join(folder, 'shell'), shellPrefix, { mode: 0o700 });
  return {
    env: {
      ...settings.userCli.env,
      CLAUDE_CONFIG_DIR: configDir,
      CLAUDE_CODE_SHELL: '/bin/bash',
      CLAUDE_CODE_SHELL_PREFIX: join(folder, 'shell'),
      CLAUDE_CODE_ADDITIONAL_DIRECTORIES_CLAUDE_MD: '1',
    },
    cliOptions: [
      ['--permission-prompt-tool', 'stdio'],
      ['--setting-sources', 'user'],
      // Without the project as a source of settings, only this option loads its CLAUDE.md and its rules.
      ['--add-dir', ...folders.map((path) => join(context.clone, path))],
      // In `--settings`, a rule such as `Read(/secrets)` would not be relative to the project.
      ['--disallowedTools', ...procDenyRules, ...repository.denyRules],
      ...listMcpOptions(folder),
    ],
    settings: { hooks: repository.hooks, env: toCliVariables(repository.env) },
    malformedSettings: repository.malformed,
    sandboxNeeds: {
      hosts: listVendorHosts(settings),
      readablePaths: [folder],
      login: { ...sandboxLogin, folder: settings.login.type === 'plan' ? settings.userCli.configDir : null },
    },
    projectsAlias: join(configDir, 'projects'),
    cleanup: async () => {},
    mcpServerNames: Object.keys(mcpServers),
    hasHooks: false,
    hasRepositorySettings: true,
    replaced: new AbortController().signal,
  };
}
