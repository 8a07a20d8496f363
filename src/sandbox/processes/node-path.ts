import { realpathSync } from 'node:fs';
import { findNodeExecutable } from '../../base/processes/node-executable.ts';
import { HostFaultError } from '../host-fault-error.ts';

/**
 * Returns the real path of Node.
 * @throws HostFaultError if it is gone, as after a version manager's upgrade. Only a new shell has the new PATH.
 */
export function resolveNodePath(): string {
  try {
    return realpathSync(findNodeExecutable());
  } catch {
    const fix = 'restart the peer from a new terminal with `peer stop` and `peer start`, because its Node was deleted';
    throw new HostFaultError({ code: 'no-executor', fixes: [fix] }, `Node is gone from this PC: ${fix}`);
  }
}
