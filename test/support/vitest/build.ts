import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

/**
 * Runs before all tests, because the end-to-end tests need an up-to-date build. IS_BUILT says that there is one already,
 * so that several suites in a row build it only once.
 */
export function setup(): void {
  if (process.env.IS_BUILT !== undefined) return;
  execFileSync(process.execPath, [fileURLToPath(new URL('../../../scripts/build.ts', import.meta.url))], {
    stdio: 'inherit',
  });
}
