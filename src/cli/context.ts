import type { ExitCode } from '../base/exit.ts';
import type { ProcessContext } from '../base/process-context.ts';
import { ControlClient } from '../peer/control/client.ts';
import { locateHome } from '../peer/home/home.ts';
import { socketPath } from '../peer/home/socket.ts';

/** A text, and how its prompt has ended: with Enter, with the key for the editor, or with Ctrl-C. */
export interface TypedText {
  readonly text: string;
  readonly end: 'send' | 'editor' | 'cancel';
}

/** The environment and I/O that a command runs with. */
export interface Context extends ProcessContext {
  readonly input: () => AsyncIterable<Uint8Array>;
  /** Prints to stdout without redacting secrets. Use it for a secret that the user asked for, such as a join code. */
  readonly printUnredacted: (text: string) => void;
  /** Writes bytes to stdout exactly as they are: no redaction, and no final newline. */
  readonly writeBytes: (bytes: Uint8Array) => void;
  /** Prompts the user. Null if stdin is not a terminal. */
  readonly ask: ((question: string) => Promise<string>) | null;
  /** Prompts for one of the `keys`, without Enter. Resolves to null after Ctrl-C. Absent if stdin is not a terminal. */
  readonly askKey?: ((question: string, keys: readonly string[]) => Promise<string | null>) | undefined;
  /** Lets the user continue `start`, also with several pasted lines. Absent if stdin is not a terminal. */
  readonly askText?: ((start: string) => Promise<TypedText>) | undefined;
  /** Set by `peer run` if its peer stops with the command, so that `peer answer` and `peer retry` will find none. */
  readonly isPeerTemporary?: boolean;
  /** Sets the exit code without stopping the command. */
  readonly setExitCode: (code: ExitCode) => void;
}

export const clientOf = (context: Pick<Context, 'env'>): ControlClient =>
  new ControlClient(socketPath(locateHome(context.env)));
