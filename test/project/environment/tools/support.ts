import type { Files } from '../../../agents/support.ts';

export const sourceOf = (files: Files) => ({
  files: Object.keys(files),
  readFile: async (path: string) => files[path] ?? null,
});

export const quietly = { signal: new AbortController().signal, onProgress: () => {} };
