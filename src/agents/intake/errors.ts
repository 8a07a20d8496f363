import { asFlag, type OptionText } from '../../base/text/option-text.ts';

export type RepositoryErrorCode =
  /** The repository cannot be read on this PC, for example because git is missing or another user owns it. */
  | 'not-a-repository'
  /** The URL contains a password or token, which would be sent to every peer. */
  | 'secret-in-url'
  | 'no-origin'
  /** The repository, branch or folder does not exist. */
  | 'not-there'
  | 'not-an-issue'
  | 'closed-issue'
  | 'not-usable';

/**
 * Thrown if the user's input is not a usable repository or issue. The message is one line, and ends with how to fix the
 * input.
 */
export class RepositoryError extends Error {
  override readonly name = 'RepositoryError';
  readonly code: RepositoryErrorCode;
  /** Formats the message with option names in the caller's style: CLI flags or API fields. */
  readonly formatMessage: OptionText;

  constructor(code: RepositoryErrorCode, text: string | OptionText) {
    const formatText: OptionText = typeof text === 'string' ? () => text : text;
    super(formatText(asFlag));
    this.code = code;
    this.formatMessage = formatText;
  }
}
