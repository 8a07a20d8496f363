import { toComparableCommand } from '../base/secrets/commands.ts';
import { secrets } from '../base/secrets/secrets.ts';
import { checkIdOf } from '../protocol/task/findings.ts';
import type { TestCommands } from '../protocol/task/test-commands.ts';
import type { PeerId } from '../protocol/values/ids.ts';

/** The setting `verify` of another PC. */
export interface BorrowedCommand {
  readonly command: string;
  /** That PC's name. */
  readonly pc: string;
  readonly peer: PeerId;
  /** Set if that PC lends a file that this PC lacks. A skipped test may then need the file. */
  readonly lacksLentFile?: true;
  /** Set if this PC has a sandbox, and that PC has none. */
  readonly isAuthorUnsandboxed?: true;
  /** Set if the repository is a folder of this PC. */
  readonly isInFolder?: true;
}

/**
 * The user's settings for one repository. `setup` is the install command, and `verify` is the test command. For both,
 * null means auto-detect and false disables the step.
 */
export interface ProjectSettings {
  readonly setup: string | false | null;
  readonly verify: string | false | null;
  /** The distinct test commands of other PCs, which must pass beside the repository's checks. None beside `verify`. */
  readonly borrowedCommands?: readonly BorrowedCommand[];
  /** The test commands of other PCs that do not run, because of this PC's own `verify`. */
  readonly replacedCommands?: readonly BorrowedCommand[];
  /** The paths in the clone at which only other PCs lend files, each with the name of such a PC. */
  readonly unlentFiles?: readonly { readonly path: string; readonly pc: string }[];
  /** The local files that are copied ("lent") into the clone. Maps each path in the clone to a path on this PC. */
  readonly lend: Readonly<Record<string, string>>;
  /**
   * What the setup of a trusted branch may reach: any public host, or only the sandbox's allow-list. Null is like
   * `public`, except that a setup with secrets gets only its languages' download hosts.
   */
  readonly setupNetwork: 'public' | 'allowed' | null;
}

/** The user's install settings on this PC. Both maps are keyed by repository: `owner/name`, URL or path. */
export interface SetupSettings {
  /** The install command of each repository. False disables the install. */
  readonly commands: Readonly<Record<string, string | false>>;
  /** Local files, such as `.env`, to copy into each repository's clone. */
  readonly lend: Readonly<Record<string, ProjectSettings['lend']>>;
  readonly network: ProjectSettings['setupNetwork'];
  /** Whether the peer may install the tools and servers that a repository needs. */
  readonly installTools: boolean;
}

export interface VerifySettings {
  /** The test command of each repository. False disables the tests. */
  readonly commands: Readonly<Record<string, string | false>>;
  /** Maximum number of times that the agent is asked to fix its work. */
  readonly maxFixes: number;
}

/** Other PCs get a command without its secrets, and must arrive at the same id. */
export const testCommandIdOf = (command: string): number =>
  checkIdOf(secrets.redactRegistered(toComparableCommand(command)));

export function testCommandsOf({ verify, borrowedCommands = [] }: ProjectSettings): TestCommands {
  const commands = verify === null ? borrowedCommands.map(({ command }) => command) : verify === false ? [] : [verify];
  return { ids: commands.map(testCommandIdOf).toSorted((a, b) => a - b), isOnly: verify !== null };
}

export const defaultSetup: SetupSettings = { commands: {}, lend: {}, network: null, installTools: true };
export const defaultVerify: VerifySettings = { commands: {}, maxFixes: 2 };
