/**
 * A process that supervises a command, to be killed by a test or to run as another user:
 * `supervised-parent.ts FOLDER MARK SCRIPT [TASKS]`.
 */
import { supervise } from '../../../src/sandbox/processes/supervised.ts';

const [, , folder = '', mark = '', script = '', tasks] = process.argv;
await supervise(
  {
    file: '/bin/sh',
    args: ['-c', script],
    cwd: folder,
    env: { PATH: process.env.PATH ?? '' },
    processTag: mark,
    stdin: '/dev/null',
    ...(tasks !== undefined && { limits: { tasks: Number(tasks), memoryBytes: null } }),
  },
  (line) => console.log(line),
);
