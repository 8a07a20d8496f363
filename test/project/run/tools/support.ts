import { delimiter, dirname } from 'node:path';
import { beforeEach, vi } from 'vitest';
import { findMicromamba } from '../../../../src/project/run/tools/micromamba.ts';
import type { Files } from '../../../agents/support.ts';

export const sourceOf = (files: Files) => ({
  files: Object.keys(files),
  readFile: async (path: string) => files[path] ?? null,
});

export const quietly = { signal: new AbortController().signal, onProgress: () => {}, isConfined: true };

/** Puts the micromamba of TOOLCHAINS on the PATH. CI keeps it off there, so that no other test installs a tool. */
export function useRealMicromamba(): void {
  beforeEach(async () => {
    const program = await findMicromamba(process.env.TOOLCHAINS ?? '');
    if (program !== null) vi.stubEnv('PATH', [process.env.PATH, dirname(program)].join(delimiter));
    return () => void vi.unstubAllEnvs();
  });
}
