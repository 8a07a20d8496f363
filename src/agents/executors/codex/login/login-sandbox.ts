/**
 * Sets Codex up for the login's sandbox, which has no clone. All of its tools work through `codex exec-server`, which the
 * relay starts in the agent's sandbox.
 */
import { existsSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { shellQuote } from '../../../../base/console-text.ts';
import { readFileHead } from '../../../../base/files/inspect.ts';
import { createTempFolder } from '../../../../base/files/temp-folder.ts';
import { run } from '../../../../base/processes/run.ts';
import type { Mount } from '../../../../sandbox/files/mount.ts';
import { loginHome, relayShell } from '../../../../sandbox/login/layout.ts';
import { resolveNodePath } from '../../../../sandbox/processes/node-path.ts';
import type { OwnSandboxNeeds } from '../../../../sandbox/sandbox.ts';
import { offlineEnv } from '../../cli/probe-launch.ts';
import { unsupportedVersionReason } from '../../cli/version.ts';
import type { LaunchContext, UnusableReason } from '../../executor.ts';
import { listFoldersDownTo } from '../../guidance.ts';
import { codex } from '../capabilities.ts';
import type { UserCodexCli } from '../settings.ts';
import type { CodexModelAccess } from './access.ts';

export const environmentId = 'sandbox';
const codexHomePath = join(loginHome, '.codex');

/** Makes `program` the only place where Codex runs its tools. */
async function writeEnvironments(codexHome: string, program: string, args: readonly string[]): Promise<void> {
  const { stringify } = await import('smol-toml');
  const environments = [{ id: environmentId, program, args: [...args] }];
  await writeFile(
    join(codexHome, 'environments.toml'),
    stringify({ default: environmentId, include_local: false, environments }),
  );
}

interface LaunchFiles {
  /** The CLI. */
  readonly file: string;
  /** The launch's folder in the agent's reach. */
  readonly folder: string;
  /** The CLI's own folder, out of the agent's reach. */
  readonly codexHome: string;
}

export async function setUpLoginSandbox(
  { clone, cwd, baseCommit, sessionDir, toSandboxPath }: LaunchContext,
  access: CodexModelAccess,
  { file, folder, codexHome }: LaunchFiles,
): Promise<CodexModelAccess> {
  // The repository's own Node may be too old for npm's launcher of Codex.
  const node = (await readFileHead(file)).startsWith('#!/usr/bin/env node') ? [resolveNodePath()] : [];
  const server = [...node, file, 'exec-server', '--listen', 'stdio'];
  await writeEnvironments(codexHome, relayShell, [`exec ${server.map(shellQuote).join(' ')}`]);
  // Codex lists a repository's skills from its own view of the clone, and finds the repository's root by `.git`.
  const scratch = join(codexHome, '..');
  const skillPaths = listFoldersDownTo(clone, cwd).map((path) => relative(clone, join(path, '.agents')));
  const skills = await baseCommit?.reach(skillPaths);
  const view = (await baseCommit?.checkOut(skills?.files ?? [], scratch)) ?? join(scratch, 'files');
  const skillsDir = join(codexHome, 'skills');
  for (const path of [join(view, relative(clone, cwd)), join(view, '.git'), skillsDir])
    await mkdir(path, { recursive: true });
  await writeFile(join(view, '.git', 'HEAD'), '');

  const readOnly = (path: string, source: string): Mount => ({ type: 'read-only', path, source });
  const ownSandbox: OwnSandboxNeeds = {
    obeysVariable: () => false,
    privateEnv: { CODEX_HOME: codexHomePath },
    hasFileTools: false,
    skippedCommands: [],
    scripts: {},
    cliMounts: [
      readOnly(toSandboxPath(clone), view),
      { type: 'writable', path: codexHomePath, source: codexHome },
      { type: 'writable', path: toSandboxPath(sessionDir), source: sessionDir },
    ],
    agentMounts: [
      readOnly(join(codexHomePath, 'skills'), skillsDir),
      // Codex follows the links in its conversations' folder.
      readOnly(toSandboxPath(sessionDir), sessionDir),
      readOnly(sessionDir, sessionDir),
    ],
    pinnedFolders: [],
  };
  const { hosts, login } = access.sandboxNeeds;
  return {
    config: access.config,
    env: { CODEX_HOME: toSandboxPath(folder) },
    sandboxNeeds: { hosts, ...(login && { login: { ...login, ownSandbox } }) },
  };
}

/** `environments.toml` is experimental. A Codex that ignores it would run the agent's commands beside the login. */
export async function probeEnvironments(file: string, { env }: UserCodexCli): Promise<object | UnusableReason> {
  await using temp = await createTempFolder('peer-codex-');
  const folder = temp.path;
  await writeEnvironments(folder, '/bin/sh', ['-c', ': > "$CODEX_HOME/started"']);
  await run(file, ['debug', 'prompt-input'], { cwd: folder, env: { ...env, ...offlineEnv, CODEX_HOME: folder } });
  if (existsSync(join(folder, 'started'))) return {};
  const reason = unsupportedVersionReason(codex, 'this Codex cannot run its commands apart from its login');
  return { ...reason, fixes: [...reason.fixes, 'set CODEX_API_KEY'] };
}
