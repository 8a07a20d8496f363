import { readdir } from 'node:fs/promises';
import type { UserInfo } from 'node:os';
import { join } from 'node:path';
import { quoted } from '../base/console-text.ts';
import type { Mount } from './files/visible-files.ts';
import { proxyVariableNames } from './network/proxy-variables.ts';
import type { LoginNeeds } from './sandbox.ts';

/**
 * Runs its first argument as a shell command that cannot see the login of the program that starts it. The program needs
 * its login in the same sandbox, so the command gets a sandbox of its own inside.
 */
export const innerShell = '/run/issue-mesh/shell';

/** The same as the user's shell, for programs that call `bash -lc COMMAND`. Its name tells them which shell it is. */
export const innerUserShell = '/run/issue-mesh/bash';

/** The program renews its login here: with a new file in place of the old one, under a lock. */
const isLogin = (name: string, file: string): boolean => name.startsWith(file) || name.includes('.lock');
/** The program's settings name the account. They are here only if the person has moved the folder. */
const isAccount = (name: string): boolean => name === '.claude.json';
/** Functions that the program defines for its shells. */
const snapshots = 'shell-snapshots';

/** The login's folder as the program sees it. The rest is the person's: other conversations, settings, history. */
export async function loginMounts({ folder, file, replaced }: LoginNeeds): Promise<readonly Mount[]> {
  if (folder === null) return [];
  const entries = await readdir(folder, { withFileTypes: true });
  const hidden = entries.filter(({ name }) => !isLogin(name, file) && !isAccount(name) && !(name in replaced));
  return [
    ...hidden.map(
      (entry): Mount => ({ type: entry.isDirectory() ? 'empty' : 'masked', path: join(folder, entry.name) }),
    ),
    ...Object.entries(replaced).map(
      ([name, source]): Mount => ({ type: 'writable', path: join(folder, name), source }),
    ),
  ];
}

/** A process in another user namespace cannot read the program's memory or environment, although both are one user's. */
export const innerFlags = ['--unshare-user', '--cap-drop', 'ALL', '--die-with-parent', '--dev-bind', '/', '/'];

export interface InnerShell extends Pick<LoginNeeds, 'folder' | 'variables' | 'usesUserShell'> {
  /** The path of bubblewrap, or null if it does not work inside a sandbox here. */
  readonly program: string | null;
  /** The proxy variables of all other commands. Those of the program itself contain a password for its own hosts. */
  readonly proxy: Readonly<Record<string, string>>;
}

/** The script at `innerShell` or `innerUserShell`. */
export function innerShellText(shell: InnerShell): string {
  const { program, folder, variables, usesUserShell = false, proxy } = shell;
  const unset = [...variables, ...proxyVariableNames].flatMap((name) => ['-u', name]);
  const set = Object.entries(proxy).map(([name, value]) => `${name}=${value}`);
  const hide =
    folder === null ? [] : ['--tmpfs', folder, '--ro-bind-try', join(folder, snapshots), join(folder, snapshots)];
  const confined = program === null ? [] : [program, ...innerFlags, ...hide];
  const words = [...unset, ...set, ...confined].map(quoted).join(' ');
  if (!usesUserShell) return `#!/bin/sh\nexec env ${words} bash -c "$1"\n`;
  // The program may start the shell from within itself, where a plain one is enough.
  const within = program === null ? '' : ` --ro-bind "$(command -v bash)" ${innerUserShell}`;
  return `#!/bin/sh\nexec env ${words}${within} bash "$@"\n`;
}

/** The system's users, with `innerUserShell` for this one. The first line of a user counts. */
export function usersText({ username, uid, gid, homedir }: UserInfo<string>, users: string): string {
  return `${username}:x:${uid}:${gid}::${homedir}:${innerUserShell}\n${users}`;
}
