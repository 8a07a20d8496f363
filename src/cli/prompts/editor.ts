import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Context } from '../context.ts';

/** Lets the user edit a file in `$VISUAL` or `$EDITOR`, and says so if the editor fails. */
export async function editFile({ env, err }: Context, path: string): Promise<void> {
  const editor = env.VISUAL || env.EDITOR || 'vi';
  // Ctrl-C belongs to the editor, so both the shell and this process must outlive it.
  const ignore = (): void => {};
  process.on('SIGINT', ignore);
  // In a clone, the editor could load settings that an agent has changed.
  const child = spawn('sh', ['-c', `trap : INT; ${editor} "$1"`, 'sh', path], { cwd: '/', env, stdio: 'inherit' });
  const [code] = await once(child, 'close').finally(() => process.off('SIGINT', ignore));
  if (code === 127) err(`The editor \`${editor}\` was not found. To choose another one, set EDITOR.`);
  else if (code !== 0) err('\nThe editor was interrupted. This is what it has saved:');
}
