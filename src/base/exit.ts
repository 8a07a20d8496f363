/**
 * The exit codes of the CLI. `noPeer` means that no peer is running on this PC. `interrupted` is 128 + SIGINT, as in a
 * shell.
 */
export const ExitCodes = { done: 0, failed: 1, usage: 2, cancelled: 3, noPeer: 4, interrupted: 130 } as const;
export type ExitCode = (typeof ExitCodes)[keyof typeof ExitCodes];

/** An error that ends the process with an exit code. The message is one line, and ends with what the user should do. */
export class CliError extends Error {
  override readonly name = 'CliError';
  readonly exitCode: ExitCode;
  constructor(exitCode: ExitCode, message: string) {
    super(message);
    this.exitCode = exitCode;
  }
}

export const usageError = (message: string): CliError => new CliError(ExitCodes.usage, message);

export const failedError = (message: string): CliError => new CliError(ExitCodes.failed, message);

/** An error whose `code` tells callers what happened, so that none of them has to read the message. */
export class CodedError<Code extends string> extends Error {
  readonly code: Code;
  constructor(code: Code, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));
