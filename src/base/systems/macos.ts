import { homedir } from 'node:os';
import { join } from 'node:path';

export const isMac = process.platform === 'darwin';

/** Where launchd writes the output of the service. It never cuts this file. */
export const launchdLog = (home = homedir()): string => join(home, 'Library', 'Logs', 'issue-mesh.log');

/** Since macOS 15, a service needs this permission. Programs in Terminal have it. */
export const localNetworkFix =
  'allow node in System Settings > Privacy & Security > Local Network, then restart the peer';
