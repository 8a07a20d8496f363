import { join } from 'node:path';
import type { DeviceName } from '../base/systems/devices.ts';
import type { Mount } from './files/mount.ts';
import type { PublicAccess } from './network/public-access.ts';
import type { SupervisedCommand } from './processes/supervised.ts';

/** Another repository that commands may read. */
export interface OtherFolder {
  /** `owner/name`. */
  readonly slug: string;
  /** The forge's HTTP(S) URL for git. */
  readonly url: string;
  /** The writable copy. Commands find it beside the clone, under the same name. */
  readonly dir: string;
  readonly mirrorDir: string;
}

export interface AttemptPaths {
  readonly clone: string;
  /** The repository's name, as a single path segment. In a sandbox, the clone is at `/code/<name>`. */
  readonly repositoryName: string;
  /** Folders that commands may write to besides the clone, such as the session's. Their names must differ. */
  readonly writableDirs: readonly string[];
  /** Folders that commands may only read, such as the git mirror from which the clone borrows objects. */
  readonly readableDirs: readonly string[];
  /** The other repositories that commands may use. In a sandbox, each is at `/code/<name>`. */
  readonly others?: readonly OtherFolder[];
  /**
   * The sandbox's state folder, created on demand. It must be outside all writable folders, so that the agent cannot
   * influence what is mounted.
   */
  readonly stateDir: string;
}

/** Returns the folder that commands see in place of the user's home. */
export const sandboxHomeOf = ({ stateDir }: Pick<AttemptPaths, 'stateDir'>): string => join(stateDir, 'home');

/** The access that a command needs beyond its attempt's folders and the system files. */
export interface SandboxNeeds {
  readonly readablePaths: readonly string[];
  readonly writablePaths: readonly string[];
  /**
   * Hosts that the command must reach, regardless of the user's allow-list. A bare `host` must be public and is reached
   * by HTTP or HTTPS. A `host:port` may also be on this PC or its network. A loopback `host:port` is available at the
   * same address in the sandbox.
   */
  readonly hosts: readonly string[];
  /** Only an agent gets the entry `*` of `allowHosts`. The result of a check must not depend on any host. */
  readonly isAgent?: boolean;
  /** Public hosts that every command in the attempt's folder may reach, as it may a package registry. */
  readonly sharedHosts?: readonly string[];
  /** The agent CLI's credentials. Unless `Sandbox.isInPlace` is set, the CLI gets a sandbox of its own for them. */
  readonly login?: LoginNeeds;
  /** The servers of the sandbox's own network. Their names and ports never lead out, even if the user allows them. */
  readonly services?: readonly { readonly host: string; readonly port: number }[];
  /** Runs the command as `nobody`. Databases refuse root, and Postgres a user that /etc/passwd does not list. */
  readonly isNobody?: boolean;
  /** If set, the command gets only those variables of `passEnv` whose names match. */
  readonly passedNamePattern?: RegExp;
}

/** Describes where an agent CLI, such as Claude Code, keeps its credentials. */
export interface LoginNeeds {
  /**
   * The folder where the CLI stores and refreshes its credentials. Everything else in it is hidden. Null if the
   * credentials are in an environment variable.
   */
  readonly folder: string | null;
  readonly credentialsFileName: string;
  /**
   * Names for error messages. `program` is the CLI's name. `key` is the name of the API key variable that can replace
   * the login. `tokenFix` says how to put the subscription's login into a variable, if the CLI can do that.
   */
  readonly names: { readonly program: string; readonly key: string; readonly tokenFix?: string };
  /** If the credentials are in `variable`, the CLI can also read them from the descriptor that `fdVariable` names. */
  readonly token?: { readonly variable: string; readonly fdVariable: string };
  /** A sandbox with mounts requires this. */
  readonly ownSandbox?: OwnSandboxNeeds;
}

/** How the sandbox of a CLI with a login differs from the agent's sandbox, in which the CLI's programs run. */
export interface OwnSandboxNeeds {
  /** Whether the CLI obeys a variable of its command. The programs that the CLI starts get all of them. */
  readonly obeysVariable: (name: string) => boolean;
  /** Further variables of the CLI, which no program of the agent gets. */
  readonly privateEnv: Readonly<Record<string, string>>;
  /** Whether the CLI reads and writes the agent's files itself. Its sandbox then has the agent's writable folders. */
  readonly hasFileTools: boolean;
  /** Programs with an argument, such as `git check-ignore`. If the CLI itself starts one, it succeeds without running. */
  readonly skippedCommands: readonly string[];
  /** Further programs on the CLI's PATH, as scripts of bash. Each does its work through the relay's `sh`. */
  readonly scripts: Readonly<Record<string, string>>;
  /** Further mounts of the CLI's sandbox. They win over those that it shares with the agent's. */
  readonly cliMounts: readonly Mount[];
  readonly agentMounts: readonly Mount[];
  /** Folders in the clone that the agent must not rename or remove. */
  readonly pinnedFolders: readonly string[];
}

/** Says why a sandbox with `isInPlace` refuses an agent's stored login, and what the user can do. */
export function explainRefusedLogin(sandboxName: string, { program, key, tokenFix }: LoginNeeds['names']) {
  const fixes = [tokenFix ?? [], `set ${key}, which is billed`, 'start its peer with `--sandbox off`'].flat();
  return { fixes, message: `${sandboxName} cannot lend the login of ${program}: ${fixes.join(', or ')}` };
}

/**
 * The sandbox of one attempt. Confines every process that the agent starts to the attempt's own files and the allowed
 * hosts.
 */
export interface Sandbox {
  readonly name: string;
  /**
   * True if the sandbox creates no mounts, so files stay "in place": commands see each clone at its host path. It
   * cannot keep a stored login from commands.
   */
  readonly isInPlace?: boolean;
  /** Absent if the sandbox does not limit the network. */
  readonly publicAccess?: Pick<PublicAccess, 'during'> | undefined;
  /** Whether commands get a secret through `passEnv`. */
  readonly passesSecrets?: boolean | undefined;
  /** Whether `allowHosts` has `*`. */
  readonly allowsEveryHost?: boolean | undefined;
  /**
   * Returns the command wrapped in the sandbox, with access to `attemptPaths` and `needs`. The wrapped command has a
   * private home, and can persist files only in the writable folders.
   * @throws SandboxError
   */
  confine(command: SupervisedCommand, needs: SandboxNeeds, attemptPaths: AttemptPaths): Promise<SupervisedCommand>;
  /** Maps a host path to the path that commands see. */
  toSandboxPath(path: string, attemptPaths: AttemptPaths): string;
  /**
   * Returns the hosts that the sandbox has blocked since the last command started, formatted as `allowHosts` entries.
   */
  blockedHosts(): readonly string[];
  /** Returns how often commands have dialled an IPv4 address to which the sandbox has no route. */
  countUnroutableDials?(): Promise<number>;
  /** Shuts down the sandbox's network. */
  close(): Promise<void>;
}

/** Returns the same sandbox with another `confine`, which usually adjusts the command and calls the original. */
export const withConfine = (sandbox: Sandbox, confine: Sandbox['confine']): Sandbox => ({
  name: sandbox.name,
  isInPlace: sandbox.isInPlace === true,
  publicAccess: sandbox.publicAccess,
  passesSecrets: sandbox.passesSecrets,
  allowsEveryHost: sandbox.allowsEveryHost,
  confine,
  toSandboxPath: (path, attemptPaths) => sandbox.toSandboxPath(path, attemptPaths),
  blockedHosts: () => sandbox.blockedHosts(),
  countUnroutableDials: async () => (await sandbox.countUnroutableDials?.()) ?? 0,
  close: () => sandbox.close(),
});

/** `Sandbox.confine`, bound to the paths of one attempt. */
export type Confine = (command: SupervisedCommand, needs: SandboxNeeds) => Promise<SupervisedCommand>;

/** Receives a one-line message that says what the sandbox denied, and how to fix it. */
export type OnDenied = (detail: string) => void;

export interface SandboxFactory {
  /** The sandbox's name, or null if agents are not confined. */
  readonly name: string | null;
  readonly isInPlace?: boolean;
  /** Whether commands get a secret through `passEnv`. */
  readonly passesSecrets?: boolean;
  readonly allowDevices?: readonly DeviceName[];
  open(onDenied: OnDenied): Sandbox;
}

export const noSandbox: Sandbox = {
  name: 'none',
  isInPlace: true,
  confine: async (command) => command,
  toSandboxPath: (path) => path,
  blockedHosts: () => [],
  close: async () => {},
};
export const noSandboxFactory: SandboxFactory = { name: null, isInPlace: true, open: () => noSandbox };

/** The command cannot be confined here. The message names what is missing. */
export class SandboxError extends Error {
  override readonly name = 'SandboxError';
  readonly code = 'no-sandbox';
}
