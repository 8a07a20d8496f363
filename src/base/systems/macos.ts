import { homedir } from 'node:os';
import { join } from 'node:path';

export const isMac = process.platform === 'darwin';

/** The file where launchd writes the service's output. launchd never rotates or truncates it. */
export const launchdLogPath = (home = homedir()): string => join(home, 'Library', 'Logs', 'issue-mesh.log');

/**
 * Tells the user how to grant the Local Network permission, which a background service needs since macOS 15. Commands
 * run in Terminal already have the permission.
 */
export const localNetworkPermissionHint =
  'allow node in System Settings > Privacy & Security > Local Network, then restart the peer';
