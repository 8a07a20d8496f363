import { test } from 'vitest';
import { isLinux } from '../../../src/base/systems/linux.ts';

/** Skips a test on other systems at once, and says why. Use it for `setsid`, `/proc`, `script -c` and namespaces. */
export const testOnLinux = test.extend<{ readonly needsLinux: null }>({
  needsLinux: [
    async ({ skip }, use) => {
      skip(!isLinux, 'it needs Linux');
      await use(null);
    },
    { auto: true },
  ],
});
