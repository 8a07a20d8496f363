import type { Environment } from '../base/process-context.ts';
import { gitHubAddress } from './github/api/settings.ts';
import type { ForgeAddress } from './server.ts';

/** Says which forge this PC uses. Unlike `open.ts`, this module is quick to load. */
export const forgeAddress = (env: Environment): ForgeAddress => gitHubAddress(env);
