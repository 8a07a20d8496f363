import { closeSync, readdirSync } from 'node:fs';
import { isLinux } from '../../base/systems/linux.ts';
import { readOrNull } from './processes.ts';

/** `O_CLOEXEC`, which Node does not export. */
const closeOnExecFlag = 0o2000000;

/**
 * Closes the file descriptors that a child would inherit, except the standard streams. LevelDB opens the peer's store
 * without `O_CLOEXEC`, and an open file stays writable inside the sandbox. Node sets that flag on all of its own
 * descriptors. On macOS, libuv passes on no other descriptor (`POSIX_SPAWN_CLOEXEC_DEFAULT`).
 */
export function closeInheritedFiles(): void {
  if (!isLinux) return;
  for (const fd of readdirSync('/proc/self/fdinfo').map(Number)) {
    const flags = /^flags:\s*(\d+)/m.exec(readOrNull(`/proc/self/fdinfo/${fd}`) ?? '')?.[1];
    if (fd > 2 && flags !== undefined && (Number.parseInt(flags, 8) & closeOnExecFlag) === 0) closeSync(fd);
  }
}
