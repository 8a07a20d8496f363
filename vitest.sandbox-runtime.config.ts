import { defineConfig } from 'vitest/config';
import { testLimits } from './test/support/wait.ts';

/** Tests the real sandbox-runtime. It is installed into a cache folder, only for these tests. */
export default defineConfig({
  test: {
    globalSetup: ['test/support/build.ts', 'test/sandbox-runtime/install.ts'],
    include: ['test/sandbox-runtime/**/*.test.ts'],
    ...testLimits,
  },
});
