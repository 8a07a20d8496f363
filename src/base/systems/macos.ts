import { homedir } from 'node:os';
import { join } from 'node:path';

export const isMac = process.platform === 'darwin';

/** The file where launchd writes the service's output. launchd never rotates or truncates it. */
export const launchdLogPath = (home = homedir()): string => join(home, 'Library', 'Logs', 'issue-mesh.log');

/**
 * Tells the user how to grant the Local Network permission of macOS 15 and later. The permission belongs to the app that
 * has started the peer. Only Terminal and SSH need none: see Apple's TN3179. Users report that a job of launchd gets
 * neither a prompt nor an entry in the settings.
 */
export const localNetworkPermissionHint =
  'in System Settings > Privacy & Security > Local Network, allow the app that runs the peer, such as iTerm or VS Code, and restart the peer. A service may have no entry there: then start the peer in Terminal';
