import type { Environment } from '../../src/base/process-context.ts';
import { openForge } from '../../src/forge/open.ts';
import type { ForgeServer } from '../../src/forge/server.ts';

/** The forge as the poller opens it. */
export const pollingForge = (env: Environment, now: () => number = Date.now): ForgeServer =>
  openForge(env, { isPolling: true, retryDelaysMs: [], now });
