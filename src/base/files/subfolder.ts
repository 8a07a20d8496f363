/**
 * Normalizes a folder path relative to the repository root, dropping `.` and repeated slashes. Returns null if the path
 * is empty, absolute, too long or contains `..`.
 */
export function parseSubfolder(text: string): string | null {
  const segments = text.split('/').filter((part) => part !== '' && part !== '.');
  return text.startsWith('/') || segments.includes('..') || segments.length === 0 || text.length > 500
    ? null
    : segments.join('/');
}

export const invalidFolderMessage = 'expected a folder within the repository, such as packages/web';
