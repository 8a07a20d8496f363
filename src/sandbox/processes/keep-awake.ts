import { spawn } from 'node:child_process';
import type { Writable } from 'node:stream';

const about = ['--who=issue-mesh', '--why=An agent is running', '--mode=block'];

/** Each tool keeps the PC awake while the command after it runs. The first one that works is used. */
const tools: readonly (readonly [file: string, ...args: string[]])[] = [
  ['systemd-inhibit', '--what=idle:sleep', ...about],
  // While nobody is logged in, a service may prevent idle sleep only.
  ['systemd-inhibit', '--what=idle', ...about],
  // macOS
  ['caffeinate', '-i'],
];

/**
 * Keeps this PC awake until the returned function is called or this process ends, even by SIGKILL. The tool runs `cat`,
 * which exits when its input closes. `onUnable` is called if no tool works here.
 */
export function keepAwake(onUnable: () => void): () => void {
  let isWanted = true;
  let input: Writable | null = null;
  const hold = ([tool, ...others]: typeof tools): void => {
    if (!isWanted) return;
    if (tool === undefined) return onUnable();
    const [file, ...args] = tool;
    const holder = spawn(file, [...args, 'cat'], {
      stdio: ['pipe', 'ignore', 'ignore'],
      // Pass no keys: any process of this user can read this environment.
      env: { PATH: process.env.PATH },
      // Ctrl-C must not end the tool, because the peer first hands over its work.
      detached: true,
    });
    input = holder.stdin;
    // The tool exited before its input was closed; the exit handler deals with that.
    input.on('error', () => {});
    holder.once('error', () => hold(others)).once('exit', () => hold(others));
  };
  hold(tools);
  return () => {
    isWanted = false;
    input?.end();
  };
}
