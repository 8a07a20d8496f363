/** What a person has said about one repository. Null: nothing, so the table of ecosystems decides. False: run none. */
export interface ProjectSettings {
  readonly setup: string | false | null;
  readonly verify: string | false | null;
  /** Files of this PC for the clone: path in the clone → path on this PC. */
  readonly lend: Readonly<Record<string, string>>;
}

/** A person's settings for all tasks on this PC, by repository: `owner/name`, URL or path. */
export interface SetupSettings {
  readonly commands: Readonly<Record<string, string | false>>;
  readonly lend: Readonly<Record<string, ProjectSettings['lend']>>;
}

export interface VerifySettings {
  readonly commands: Readonly<Record<string, string | false>>;
  /** How many times the agent is told to fix its work. */
  readonly maxFixes: number;
}

export const defaultSetup: SetupSettings = { commands: {}, lend: {} };
export const defaultVerify: VerifySettings = { commands: {}, maxFixes: 2 };
