/** A folder inside the repository, without `.` and double slashes. Null if it is something else. */
export function innerFolder(text: string): string | null {
  const parts = text.split('/').filter((part) => part !== '' && part !== '.');
  return text.startsWith('/') || parts.includes('..') || parts.length === 0 || text.length > 500
    ? null
    : parts.join('/');
}

export const expectedFolder = 'expected a folder within the repository, such as packages/web';
