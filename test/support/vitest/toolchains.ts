import { delimiter } from 'node:path';
import { beforeEach, vi } from 'vitest';

/** Adds the folders of TOOLCHAINS, in which `.ci/run --long` installs pnpm, uv and others, to the end of the PATH. */
export function useToolchains(): void {
  beforeEach(() => {
    vi.stubEnv('PATH', [process.env.PATH, process.env.TOOLCHAINS].filter(Boolean).join(delimiter));
    return () => vi.unstubAllEnvs();
  });
}
