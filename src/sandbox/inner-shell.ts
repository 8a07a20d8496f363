import { readdir } from 'node:fs/promises';
import type { UserInfo } from 'node:os';
import { join } from 'node:path';
import { shellQuote } from '../base/console-text.ts';
import type { Mount } from './files/visible-files.ts';
import { proxyVariableNames } from './network/proxy-variables.ts';
import type { LoginNeeds } from './sandbox.ts';

/**
 * Path of a script that runs its first argument as a shell command without access to the agent CLI's credentials. The
 * CLI needs its credentials in the sandbox, so the command runs in a nested sandbox.
 */
export const innerShellPath = '/run/issue-mesh/shell';

/**
 * The same script installed as the user's login shell, for CLIs that call `bash -lc COMMAND`. They detect the shell by
 * its name.
 */
export const innerUserShellPath = '/run/issue-mesh/bash';

/** Matches the credentials file and the temporary and lock files that the CLI uses to replace it on refresh. */
const isCredentialsFile = (name: string, file: string): boolean => name.startsWith(file) || name.includes('.lock');
/**
 * Matches the config file that names the account. It is in this folder only if the user has moved the config folder.
 */
const isAccountFile = (name: string): boolean => name === '.claude.json';
/** Folder with the shell functions that the CLI defines for its shells. */
const shellSnapshotsDir = 'shell-snapshots';

/**
 * Returns mounts that hide everything in the login folder except the credentials. The rest is private to the user:
 * other conversations, settings and history.
 */
export async function loginMounts({ folder, file, replaced }: LoginNeeds): Promise<readonly Mount[]> {
  if (folder === null) return [];
  const entries = await readdir(folder, { withFileTypes: true });
  const hidden = entries.filter(
    ({ name }) => !isCredentialsFile(name, file) && !isAccountFile(name) && !(name in replaced),
  );
  return [
    ...hidden.map(
      (entry): Mount => ({ type: entry.isDirectory() ? 'empty' : 'masked', path: join(folder, entry.name) }),
    ),
    ...Object.entries(replaced).map(
      ([name, source]): Mount => ({ type: 'writable', path: join(folder, name), source }),
    ),
  ];
}

/**
 * Flags of the nested sandbox. A process in another user namespace cannot read the CLI's memory or environment, even
 * with the same uid.
 */
export const nestedSandboxFlags = ['--unshare-user', '--cap-drop', 'ALL', '--die-with-parent', '--dev-bind', '/', '/'];

export interface InnerShellOptions extends Pick<LoginNeeds, 'folder' | 'variables' | 'usesUserShell'> {
  /** Path of bubblewrap, or null if nested sandboxes do not work on this system. */
  readonly program: string | null;
  /** The proxy variables for child commands. The CLI's own variables contain a password for its vendor's hosts. */
  readonly proxy: Readonly<Record<string, string>>;
}

/** Builds the script that is mounted at `innerShellPath` or `innerUserShellPath`. */
export function buildInnerShellScript(shell: InnerShellOptions): string {
  const { program, folder, variables, usesUserShell = false, proxy } = shell;
  const unsetArgs = [...variables, ...proxyVariableNames].flatMap((name) => ['-u', name]);
  const assignments = Object.entries(proxy).map(([name, value]) => `${name}=${value}`);
  const hideLoginArgs =
    folder === null
      ? []
      : ['--tmpfs', folder, '--ro-bind-try', join(folder, shellSnapshotsDir), join(folder, shellSnapshotsDir)];
  const sandboxCommand = program === null ? [] : [program, ...nestedSandboxFlags, ...hideLoginArgs];
  const quotedArgs = [...unsetArgs, ...assignments, ...sandboxCommand].map(shellQuote).join(' ');
  if (!usesUserShell) return `#!/bin/sh\nexec env ${quotedArgs} bash -c "$1"\n`;
  // The CLI may start this shell again from inside the nested sandbox, where plain bash is enough.
  const plainBashMount = program === null ? '' : ` --ro-bind "$(command -v bash)" ${innerUserShellPath}`;
  return `#!/bin/sh\nexec env ${quotedArgs}${plainBashMount} bash "$@"\n`;
}

/** Builds a passwd file that gives this user `innerUserShellPath` as the shell. The first entry for a user wins. */
export function buildPasswdFile({ username, uid, gid, homedir }: UserInfo<string>, systemPasswd: string): string {
  return `${username}:x:${uid}:${gid}::${homedir}:${innerUserShellPath}\n${systemPasswd}`;
}
