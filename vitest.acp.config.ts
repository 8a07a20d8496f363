import { defineConfig } from 'vitest/config';
import { testLimits } from './test/support/wait.ts';

/** Tests the real opencode and Copilot CLI with a scripted API. They are installed into a cache folder, only for these tests. */
export default defineConfig({
  test: {
    globalSetup: ['test/support/build.ts', 'test/acp/install.ts'],
    include: ['test/acp/**/*.test.ts'],
    fileParallelism: false,
    ...testLimits,
  },
});
