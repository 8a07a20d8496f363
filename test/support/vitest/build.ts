import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

/**
 * Runs before each suite that starts the built program. IS_BUILT says that the build is up to date, so that several
 * suites build it only once.
 */
export function setup(): void {
  if (process.env.IS_BUILT !== undefined) return;
  execFileSync(process.execPath, [fileURLToPath(new URL('../../../scripts/build.ts', import.meta.url))], {
    stdio: 'inherit',
  });
  process.env.IS_BUILT = 'true';
}
