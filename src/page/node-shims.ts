// The page shares files with the terminal. The build puts these in place of what those files import from Node.

export const styleText = null;
export const StringDecoder = null;

/** Removes the colours and cursor movements of a terminal. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: these sequences begin with the escape character
export const stripVTControlCharacters = (text: string): string => text.replaceAll(/\x1b\[[\d;?]*[A-Za-z]/g, '');
