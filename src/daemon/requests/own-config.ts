import { existsSync } from 'node:fs';
import type { ProcessContext } from '../../base/process-context.ts';
import type { Config } from '../../peer/home/config.ts';
import { locateHome } from '../../peer/home/home.ts';

/** The schema of the settings is slow to load. */
export async function loadConfigIfAny(env: ProcessContext['env']): Promise<Config> {
  const home = locateHome(env);
  return existsSync(home.config) ? (await import('../startup/config.ts')).loadNormalizedConfig(env, home) : {};
}
