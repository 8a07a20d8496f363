import { homedir } from 'node:os';
import { join } from 'node:path';

export const isMac = process.platform === 'darwin';

/** The file where launchd writes the service's output. launchd never rotates or truncates it. */
export const launchdLogPath = (home = homedir()): string => join(home, 'Library', 'Logs', 'issue-mesh.log');

/** Since macOS 15, a service needs the Local Network permission. Commands run in Terminal already have it. */
export const localNetworkFix =
  'allow node in System Settings > Privacy & Security > Local Network, then restart the peer';
