import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { parseStat } from '../../src/sandbox/processes/processes.ts';
import type { Mesh } from '../support/mesh.ts';
import { readProc } from '../support/system/own-processes.ts';
import { waitFor } from '../support/wait.ts';

/** It waits a moment for its peer's next command, and ends with that peer. */
const isHelper = (pid: number): boolean => /\/(?:supervisor|binder)\.js\0$/.test(readProc(pid, 'cmdline'));

const isBelow = (pid: number, peers: Mesh['peers']): boolean => {
  const ppid = parseStat(readProc(pid, 'stat'))?.ppid ?? 0;
  return ppid > 1 && (peers.some((peer) => peer.pid === ppid) || isBelow(ppid, peers));
};

/** Processes that know the mesh's folder, except its peers and their helpers. Linux only. */
const strayProcesses = ({ folder, peers, processes }: Mesh): readonly string[] =>
  processes
    .living()
    .filter((pid) => !peers.some((peer) => peer.pid === pid) && !(isHelper(pid) && isBelow(pid, peers)))
    .filter((pid) => readProc(pid, 'cmdline').includes(folder) || readProc(pid, 'environ').includes(folder))
    .map((pid) => `${pid}: ${readProc(pid, 'cmdline').replaceAll('\0', ' ')}`);

/** The child processes of a peer. Empty except on Linux. */
export const supervisorsOf = (peer: number, { processes }: Mesh): readonly number[] =>
  processes.living().filter((pid) => parseStat(readProc(pid, 'stat'))?.ppid === peer);

/**
 * Waits until agents have left no process, and no clone in the folder of a running peer. Only the clones with the kept
 * work of `failed` tasks may stay.
 */
export async function expectNothingLeft(mesh: Mesh, failed: readonly string[] = []): Promise<void> {
  const kept = failed.map((id) => `kept-${id.slice(0, 8)}-`);
  let left: { readonly processes: readonly string[]; readonly clones: readonly string[] } | null = null;
  await waitFor(
    'nothing is left that nobody owns',
    async () => {
      const alive = mesh.peers.filter(({ isAlive }) => isAlive);
      const clones = alive.flatMap(({ home }) =>
        readdirSync(join(home, 'work'))
          .filter((clone) => !kept.some((start) => clone.startsWith(start)))
          .map((clone) => join(home, 'work', clone)),
      );
      left = { processes: strayProcesses(mesh), clones };
      return left.processes.length === 0 && clones.length === 0;
    },
    () => left,
  );
}
