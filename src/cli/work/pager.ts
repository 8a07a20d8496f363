import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { run } from '../../base/processes/run.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import type { Context } from '../context.ts';

/** Shows text in the user's git pager. Prints it directly if there is no pager. */
export async function showInPager(context: Context, text: string): Promise<void> {
  const { env } = context;
  // In a clone, the pager could be a script that the work has changed.
  const cwd = '/';
  const pager = (await run('git', ['var', 'GIT_PAGER'], { cwd, env })).stdout;
  if (pager === '' || pager === 'cat') return context.out(text);
  // The same defaults as git's: keep colours, and quit if the text fits on one screen.
  const child = spawn('sh', ['-c', pager], {
    cwd,
    env: { LESS: 'FRX', LV: '-c', ...env },
    stdio: ['pipe', 'inherit', 'inherit'],
  });
  // Ignore EPIPE: the user may quit the pager before it has read everything.
  child.stdin.on('error', () => {}).end(`${secrets.redact(text)}\n`);
  // Leave Ctrl-C to the pager, which still owns the terminal.
  const ignore = (): void => {};
  process.on('SIGINT', ignore);
  const [code] = await once(child, 'close').finally(() => process.off('SIGINT', ignore));
  const isPagerMissing = code === 127;
  if (isPagerMissing) context.out(text);
}
