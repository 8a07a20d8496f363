import { asFlag, type OptionText } from '../../base/option-text.ts';

export type RepositoryErrorCode =
  | 'not-a-repository'
  /** The URL contains a password or token, which would be sent to every peer. */
  | 'secret-in-url'
  | 'no-origin'
  /** The repository, branch or folder does not exist. */
  | 'not-there'
  | 'not-an-issue'
  | 'closed-issue'
  | 'not-usable';

/** Thrown if the user's input is not a usable repository or issue. The message is one line that ends with the fix. */
export class RepositoryError extends Error {
  override readonly name = 'RepositoryError';
  readonly code: RepositoryErrorCode;
  readonly text: OptionText;

  constructor(code: RepositoryErrorCode, text: string | OptionText) {
    const formatText: OptionText = typeof text === 'string' ? () => text : text;
    super(formatText(asFlag));
    this.code = code;
    this.text = formatText;
  }
}
