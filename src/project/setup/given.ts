import { join } from 'node:path';
import { run } from '../../base/run.ts';
import { programIn } from '../../sandbox/processes/search-path.ts';

/** A command line that a person gave. Its program is the first word, unless that is a path or sets a variable. */
export const given = (line: string, folder: string) => ({
  ...{ name: line, line, folder },
  program: /^\s*([\w.+-]+)(?=\s|$)/.exec(line)?.[1] ?? null,
});

/** Asks the shell, which also has commands of its own, such as `cd`. Never runs a file of the agent's clone. */
export async function isHere(program: string, { folder, substitute }: { folder: string; substitute?: string }) {
  if ((await programIn([join(folder, '.venv', 'bin')], program)) !== null) return true;
  const check = `command -v ${program} || ${substitute ?? 'false'}`;
  return !(await run('/bin/sh', ['-c', check], { cwd: '/' })).failed;
}
