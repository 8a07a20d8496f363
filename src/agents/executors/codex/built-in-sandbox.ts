/** Codex's built-in sandbox, which is the fallback if the peer has none. */
import { realpath } from 'node:fs/promises';
import { join } from 'node:path';
import type { TomlValue } from 'smol-toml';
import { oneLine } from '../../../base/lines.ts';
import { run } from '../../../base/processes/run.ts';
import type { SupervisedCommand } from '../../../sandbox/processes/supervised.ts';
import type { LaunchContext } from '../executor.ts';

export interface CodexSandbox {
  /** The working folder to pass to the CLI. */
  readonly cwd: string;
  /** The CLI's options for its permissions. Unlike config.toml, they win over a repository and a resumed conversation. */
  readonly args: readonly string[];
  /** Entries of the CLI's config.toml. */
  readonly config: Readonly<Record<string, TomlValue>>;
  readonly env: Readonly<Record<string, string>>;
}

const sandboxMode = 'workspace-write';

const openProfile = 'issue-mesh';

/**
 * Used if the peer's sandbox confines the CLI, or if the built-in sandbox does not work on this PC. The mode
 * `danger-full-access` would give the web search live access, whatever `web_search` says. A profile does not.
 */
export const noBuiltInSandbox = ({ sandboxCwd }: LaunchContext): CodexSandbox => ({
  cwd: sandboxCwd,
  args: ['-c', `default_permissions=${openProfile}`],
  config: {
    default_permissions: openProfile,
    permissions: { [openProfile]: { filesystem: { ':root': 'write' }, network: { enabled: true } } },
  },
  env: {},
});

/**
 * The agent must be able to write and commit in its clone. Network access is on, because even a test against a local
 * server needs it.
 *
 * On macOS, the CLI runs no command if the path of a writable folder contains a symbolic link. So it gets only real
 * paths, also for its working folder and for TMPDIR, which is a link.
 */
export async function describeBuiltInSandbox(context: LaunchContext): Promise<CodexSandbox> {
  const { tmpDir, outputDir, otherDirs = [] } = context;
  const cwd = await realpath(context.cwd);
  const root = await realpath(context.clone);
  const otherRoots = await Promise.all([tmpDir, outputDir ?? [], otherDirs].flat().map((path) => realpath(path)));
  return {
    cwd,
    args: ['--sandbox', sandboxMode],
    config: {
      sandbox_mode: sandboxMode,
      sandbox_workspace_write: {
        network_access: true,
        writable_roots: [root, join(root, '.git'), ...otherRoots],
        // In the shared /tmp, the CLI's sandbox would leave empty folders such as `.git`.
        exclude_slash_tmp: true,
        exclude_tmpdir_env_var: true,
      },
    },
    // The user's caches are read-only, and so is /tmp, where zsh would write its here-documents.
    env: {
      npm_config_cache: join(tmpDir, 'npm'),
      XDG_CACHE_HOME: join(tmpDir, 'cache'),
      TMPPREFIX: join(tmpDir, 'zsh'),
    },
  };
}

/** Runs a command in the sandbox, with the folder, settings and variables of `launch`. Returns the error, or null. */
export async function probeBuiltInSandbox({ file, cwd, env }: SupervisedCommand): Promise<string | null> {
  // `codex sandbox` ignores the mode in config.toml, and would test a sandbox without writable folders.
  const args = ['sandbox', '-c', `sandbox_mode=${sandboxMode}`, '--', 'true'];
  const { failed, stderr, reason } = await run(file, args, { cwd, env });
  return failed ? oneLine(stderr, 300) || reason : null;
}
