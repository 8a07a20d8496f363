import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { isLinux } from '../../base/systems/linux.ts';

/**
 * The environment variable that holds the process tag. The tag is an id that all processes of one run of a command
 * inherit, so that the peer can find and kill them.
 */
export const ProcessTagVariable = 'ISSUE_MESH_RUN';

export interface ProcessInfo {
  readonly pid: number;
  readonly ppid: number;
  readonly groupId: number;
  /** Session id, or null if the system does not provide it cheaply. */
  readonly sessionId: number | null;
  /** Start time. Distinguishes the process from a later process with the same pid. */
  readonly startTime: string;
  readonly isTagged: boolean;
}

/** Identifies a process, also after its pid has been reused. */
export const processKeyOf = ({ pid, startTime }: ProcessInfo): string => `${pid} ${startTime}`;

/** Lists all live processes, excluding zombies. Sets `isTagged` on each process whose tag starts with `processTag`. */
export const listProcesses = (processTag: string): readonly ProcessInfo[] =>
  isLinux ? listFromProc(processTag) : listFromPs(processTag);

/**
 * Like `listProcesses`, for a tree that this process has started. On Linux it omits all older processes: they cannot be
 * members, and reading their environments takes most of a scan's time.
 */
export const listNewerProcesses = (processTag: string): readonly ProcessInfo[] =>
  isLinux ? listFromProc(processTag, Number(readStat('self')?.startTime ?? 0)) : listFromPs(processTag);

function listFromProc(processTag: string, minStartTime = 0): readonly ProcessInfo[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .flatMap((name) => {
      const info = readStat(name);
      if (info === null || Number(info.startTime) < minStartTime) return [];
      const environ = readOrNull(`/proc/${name}/environ`) ?? '';
      return [{ ...info, isTagged: `\0${environ}`.includes(`\0${ProcessTagVariable}=${processTag}`) }];
    });
}

/** Node reads UTF-8 in one native call. Only the process's name may be invalid, and it is skipped. */
const readStat = (pid: string) => parseStat(readOrNull(`/proc/${pid}/stat`, 'utf8') ?? '');

/**
 * Parses `/proc/<pid>/stat`: pid (name) state ppid group session …, with the start time in field 22. Returns null for a
 * zombie.
 */
export function parseStat(stat: string): Omit<ProcessInfo, 'isTagged'> | null {
  // A process chooses its own name, which may contain parentheses and spaces.
  const [state, ppid, group, session, ...laterFields] = stat.slice(stat.lastIndexOf(')') + 2).split(' ', 20);
  if (state === undefined || session === undefined || /^[ZXx]/.test(state)) return null;
  return {
    pid: Number.parseInt(stat, 10),
    ppid: Number(ppid),
    groupId: Number(group),
    sessionId: Number(session),
    startTime: laterFields[15] ?? '',
  };
}

/**
 * Fallback for macOS. `ps` shows no environment, and so no tag, for Apple's own programs such as `/bin/sh`, or for a Node
 * program that sets its title, such as npm.
 */
function listFromPs(processTag: string): readonly ProcessInfo[] {
  const ps = (...args: string[]): string =>
    execFileSync('ps', args, {
      encoding: 'utf8',
      maxBuffer: 64 * 1024 * 1024,
      env: { LC_ALL: 'C', PATH: '/bin:/usr/bin' },
    });
  const taggedPids = new Set(
    ps('-A', '-E', '-ww', '-o', 'pid=,command=')
      .split('\n')
      .filter((line) => line.includes(` ${ProcessTagVariable}=${processTag}`))
      .map((line) => Number.parseInt(line, 10)),
  );
  return parsePs(ps('-A', '-o', 'pid=,ppid=,pgid=,state=,lstart=')).map((info) => ({
    ...info,
    isTagged: taggedPids.has(info.pid),
  }));
}

export function parsePs(table: string): readonly Omit<ProcessInfo, 'isTagged'>[] {
  return table.split('\n').flatMap((line) => {
    const [, pid, ppid, group, state, startTime] = /^\s*(\d+)\s+(\d+)\s+(\d+)\s+(\S+)\s+(.*\S)/.exec(line) ?? [];
    if (pid === undefined || startTime === undefined || state === undefined || state.startsWith('Z')) return [];
    return [{ pid: Number(pid), ppid: Number(ppid), groupId: Number(group), sessionId: null, startTime }];
  });
}

export function readOrNull(path: string, encoding: 'latin1' | 'utf8' = 'latin1'): string | null {
  try {
    return readFileSync(path, encoding);
  } catch {
    // The process has exited or belongs to another user, or this system has no such file.
    return null;
  }
}

/** Sends a signal and ignores errors: the process may have exited, or may belong to another user. */
export function sendSignal(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch {}
}
