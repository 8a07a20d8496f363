/** Formats an option's name for its audience: `--all-comments` in a terminal, `"allComments"` for an API client. */
export type OptionNameFormatter = (option: string) => string;

export const asFlag: OptionNameFormatter = (option) =>
  `--${option.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
export const asField: OptionNameFormatter = (option) => `"${option}"`;

/** A user-facing message that mentions options. The caller passes the formatter that suits the audience. */
export type OptionText = (formatOption: OptionNameFormatter) => string;
