import { join } from 'node:path';
import type { SupervisedCommand } from './processes/supervised.ts';

/** What belongs to an attempt on this PC, as absolute paths. */
export interface Places {
  readonly clone: string;
  /** The repository's name, as one part of a path. In a sandbox, the clone is at `/code/<name>`. */
  readonly name: string;
  /** The executor's folder and its session. */
  readonly writable: readonly string[];
  /** What the writable folders depend on: the mirror from which the clone borrows objects. */
  readonly readable: readonly string[];
  /**
   * The sandbox's own folder, created when needed. It must be outside all writable folders, so that the agent cannot
   * choose what is mounted.
   */
  readonly own: string;
}

/** What commands see in the place of the person's home. */
export const homeIn = ({ own }: Pick<Places, 'own'>): string => join(own, 'home');

/** What a command needs beyond its attempt's places and the system's programs. */
export interface Needs {
  readonly readable: readonly string[];
  readonly writable: readonly string[];
  /**
   * Hosts that the command must reach, whatever the person's allow-list says. `host` is a public one, reached by HTTP
   * or HTTPS. `host:port` may also be on this PC or its network. A `host:port` of the loopback is available at its
   * usual address.
   */
  readonly hosts: readonly string[];
  /** A login that the command itself uses, but nothing that it starts by `innerShell`. */
  readonly login?: LoginNeeds;
}

export interface LoginNeeds {
  /**
   * The folder where the command's program keeps its login, and renews it. Everything else in it is hidden. Null if the
   * login is a variable.
   */
  readonly folder: string | null;
  /** The login's own file in `folder`. */
  readonly file: string;
  /** Variables that may contain the login. */
  readonly variables: readonly string[];
  /** Other folders in place of those with these names in `folder`. */
  readonly replaced: Readonly<Record<string, string>>;
  /** The program starts commands with the shell that /etc/passwd names, and cannot be told to use `innerShell`. */
  readonly usesUserShell?: boolean;
  /** For people: whose login it is, and the variable for a key in its place. */
  readonly names: { readonly program: string; readonly key: string };
}

/** Confines everything that an agent starts to the attempt's own files and the allowed hosts. Used for one attempt. */
export interface Sandbox {
  readonly name: string;
  /** It mounts nothing: each clone keeps its own path, and there is no `innerShell`. */
  readonly isInPlace?: boolean;
  /**
   * Returns the same command, confined to `places` and `needs`. It can leave files only in their writable folders, and
   * its home is private.
   * @throws SandboxError
   */
  confine(command: SupervisedCommand, needs: Needs, places: Places): Promise<SupervisedCommand>;
  /** Where commands see a path of this PC. */
  pathOf(path: string, places: Places): string;
  /** The entries of `allowHosts` that were missed since the last command started. */
  blockedHosts(): readonly string[];
  /** Ends the sandbox's network. */
  close(): Promise<void>;
}

/** `Sandbox.confine` for one attempt's places. */
export type Confine = (command: SupervisedCommand, needs: Needs) => Promise<SupervisedCommand>;

/** Reports in one line what the sandbox has denied or cannot hide, and the fix. */
export type OnDenied = (detail: string) => void;

/** What a peer uses to confine its agents. */
export interface Sandboxes {
  /** Null if agents are not confined. */
  readonly name: string | null;
  /** See `Sandbox`. */
  readonly isInPlace?: boolean;
  open(onDenied: OnDenied): Sandbox;
}

export const noSandbox: Sandbox = {
  name: 'none',
  isInPlace: true,
  confine: async (command) => command,
  pathOf: (path) => path,
  blockedHosts: () => [],
  close: async () => {},
};
export const noSandboxes: Sandboxes = { name: null, isInPlace: true, open: () => noSandbox };

/** The command cannot be confined here. The message names what is missing. */
export class SandboxError extends Error {
  override readonly name = 'SandboxError';
  readonly code = 'no-sandbox';
}
