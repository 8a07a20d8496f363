import type { UserInfo } from 'node:os';
import { join } from 'node:path';
import { shellQuote } from '../base/console-text.ts';
import { shellSnapshotsDir } from './files/login-mounts.ts';
import { type Mount, mountArgs } from './files/visible-files.ts';
import { proxyVariableNames } from './network/proxy-variables.ts';
import type { LoginNeeds } from './sandbox.ts';

/**
 * Path of the inner shell: a script that runs its first argument as a shell command in a nested sandbox. The nested
 * sandbox hides the credentials that the agent CLI needs in the outer sandbox.
 */
export const innerShellPath = '/run/issue-mesh/shell';

/**
 * Path of the inner shell when it serves as the user's shell in /etc/passwd, for agent CLIs that call `bash -lc
 * COMMAND`. The file is named `bash` because those CLIs detect the shell by its name.
 */
export const innerUserShellPath = '/run/issue-mesh/bash';

/**
 * Flags of the nested sandbox. A process in another user namespace cannot read the CLI's memory or environment, even
 * with the same uid.
 */
export const nestedSandboxFlags = ['--unshare-user', '--cap-drop', 'ALL', '--die-with-parent', '--dev-bind', '/', '/'];

export interface InnerShellOptions extends Pick<LoginNeeds, 'folder' | 'variables' | 'usesUserShell'> {
  /** The mounts that hide the login. */
  readonly mounts: readonly Mount[];
  /** Path of bubblewrap, or null if nested sandboxes do not work on this system. */
  readonly bubblewrapPath: string | null;
  /**
   * Proxy variables for the commands that the agent CLI runs. These replace the CLI's own proxy variables, which
   * contain the password for reaching the model vendor's hosts.
   */
  readonly proxyEnv: Readonly<Record<string, string>>;
}

/** Builds the script that is mounted at `innerShellPath` or `innerUserShellPath`. */
export function buildInnerShellScript(options: InnerShellOptions): string {
  const { bubblewrapPath, folder, mounts, variables, usesUserShell = false, proxyEnv } = options;
  const unsetArgs = [...variables, ...proxyVariableNames].flatMap((name) => ['-u', name]);
  const assignments = Object.entries(proxyEnv).map(([name, value]) => `${name}=${value}`);
  const snapshots = folder === null || usesUserShell ? [] : [join(folder, shellSnapshotsDir)];
  const hideLoginArgs = [...mountArgs(mounts), ...snapshots.flatMap((path) => ['--ro-bind-try', path, path])];
  const sandboxCommand = bubblewrapPath === null ? [] : [bubblewrapPath, ...nestedSandboxFlags, ...hideLoginArgs];
  const quotedArgs = [...unsetArgs, ...assignments, ...sandboxCommand].map(shellQuote).join(' ');
  if (!usesUserShell) return `#!/bin/sh\nexec env ${quotedArgs} bash -c "$1"\n`;
  // Inside the nested sandbox, replace this script with plain bash, so that a second call does not nest another
  // sandbox.
  const plainBashMount = bubblewrapPath === null ? '' : ` --ro-bind "$(command -v bash)" ${innerUserShellPath}`;
  return `#!/bin/sh\nexec env ${quotedArgs}${plainBashMount} bash "$@"\n`;
}

/** Builds a passwd file that gives this user `innerUserShellPath` as the shell. The first entry for a user wins. */
export function buildPasswdFile({ username, uid, gid, homedir }: UserInfo<string>, systemPasswd: string): string {
  return `${username}:x:${uid}:${gid}::${homedir}:${innerUserShellPath}\n${systemPasswd}`;
}
