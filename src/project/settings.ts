/**
 * The user's settings for one repository. For `setup` and `verify`, null auto-detects the command and false disables
 * it.
 */
export interface ProjectSettings {
  readonly setup: string | false | null;
  readonly verify: string | false | null;
  /** Local files to copy into the clone: path in the clone → path on this PC. */
  readonly lend: Readonly<Record<string, string>>;
}

/** The user's setup settings on this PC, keyed by repository: `owner/name`, URL or path. */
export interface SetupSettings {
  readonly commands: Readonly<Record<string, string | false>>;
  readonly lend: Readonly<Record<string, ProjectSettings['lend']>>;
}

export interface VerifySettings {
  readonly commands: Readonly<Record<string, string | false>>;
  /** Maximum number of times that the agent is asked to fix its work. */
  readonly maxFixes: number;
}

export const defaultSetup: SetupSettings = { commands: {}, lend: {} };
export const defaultVerify: VerifySettings = { commands: {}, maxFixes: 2 };
