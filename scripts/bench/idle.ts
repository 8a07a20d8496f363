import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { Mesh } from '../../test/support/mesh.ts';
import { TerminalRun } from '../../test/support/system/terminal.ts';
import { type Figure, figure, quantile } from './figures.ts';
import { ownCpuMs } from './support/cpu.ts';

/** What `peer start` costs on each of five PCs while nothing happens. Linux only. */
export async function peersIdle(seconds: number): Promise<readonly Figure[]> {
  await using mesh = await Mesh.start(['one', 'two', 'three', 'four', 'five'].map((name) => ({ name })));
  // Until then, V8 compiles what runs often, and collects what the start has left.
  await delay(30_000);
  const pids = mesh.peers.map(({ pid }) => String(pid));
  const before = pids.map(ownCpuMs);
  await delay(seconds * 1_000);
  const cpuMs = pids.map((pid, index) => ownCpuMs(pid) - (before[index] ?? 0));
  return [
    figure('idle peer: CPU', quantile(cpuMs, 0.5) / seconds / 10, '% of a core'),
    figure('idle peer: memory', quantile(pids.map(residentMb), 0.5), 'MB', 90),
  ];
}

/** Memory that is in use now, with the pages of the Node program, which all Node processes share. */
function residentMb(pid: string): number {
  const [, kb = ''] = /^VmRSS:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? [];
  return Number(kb) / 1024;
}

/** The CPU time and output of `peer status` on a terminal while nothing happens in the mesh. Linux only. */
export async function screenIdle(seconds: number): Promise<readonly Figure[]> {
  await using mesh = await Mesh.start([{ name: 'solo', args: ['--no-mdns'] }]);
  await using run = new TerminalRun('status', { ...mesh.peers[0]?.env });
  await run.shows(/\? help/);
  const [, tty = ''] = /tty=\/dev\/(\S+)=/.exec(run.output) ?? [];
  const shown = execFileSync('ps', ['-t', tty, '-o', 'pid=,args='], { encoding: 'utf8' });
  const [, pid = ''] = /^ *(\d+) \S*node .* status$/m.exec(shown) ?? [];
  // The program is not idle right after its start.
  await delay(3_000);
  const [before, bytes] = [ownCpuMs(pid), run.output.length];
  await delay(seconds * 1_000);
  const cpu = (ownCpuMs(pid) - before) / seconds / 10;
  return [
    figure('idle live screen: CPU', cpu, '% of a core'),
    figure('idle live screen: output', (run.output.length - bytes) / seconds, 'bytes/s'),
  ];
}
