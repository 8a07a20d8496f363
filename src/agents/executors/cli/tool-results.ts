/** Claude Code keeps a long tool result in a file beside the transcript, and tells the model its absolute path. */
export const toolResultsFolderOf = (transcriptFile: string): string =>
  transcriptFile.replace(/\.jsonl$/, '/tool-results');

/** Matches such a folder in JSON text. Its path may contain spaces, but not the start of another path. */
const folderPattern = /(?<=[ "'`(=]|\\[nt])\/(?:(?![ '`(=]\/)[^"\\]){0,1000}?\/[0-9a-f-]{36}\/tool-results(?=\/)/g;

/** Makes a transcript refer to the tool results in `folder`. Folders for which `isValid` holds are left alone. */
export const relocateToolResults = (
  transcript: string,
  folder: string,
  isValid: (oldFolder: string) => boolean = () => false,
): string =>
  transcript.replaceAll(folderPattern, (oldFolder) =>
    isValid(oldFolder) ? oldFolder : JSON.stringify(folder).slice(1, -1),
  );
