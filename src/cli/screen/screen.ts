import { spawnJob } from '../../base/supervisor.ts';
import type { StatusJson } from '../../peer/control/schemas/peer.ts';
import { openInBrowser } from '../browser.ts';
import type { MeshConnection } from '../connection.ts';
import type { Context } from '../context.ts';
import { DiffFeed } from './diff-feed.ts';
import { FailoverConnection } from './failover-connection.ts';
import { effectOf, type KeyEffect } from './keys.ts';
import { initialState, reduceScreen, type ScreenInput } from './model.ts';
import { diffTaskToLoad, logToLoad } from './state.ts';
import { StatusFeed } from './status-feed.ts';
import { detectCapabilities, Terminal } from './terminal/terminal.ts';
import { renderScreen } from './view.ts';

/** Minimum time between repaints. A key press repaints immediately. */
const frameIntervalMs = 100;
const clockIntervalMs = 1_000;
const exitSignals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** Shows the live status screen until the user quits. */
export async function showScreen(connection: MeshConnection, status: StatusJson, context: Context): Promise<void> {
  await using failover = new FailoverConnection(context, connection);
  const { env } = context;
  const terminal = new Terminal(process.stdin, process.stdout, detectCapabilities(env));
  // Restore the terminal however the process ends.
  process.once('exit', () => terminal.close());
  for (const signal of exitSignals) {
    process.once(signal, () => {
      terminal.close();
      process.kill(process.pid, signal);
    });
  }
  try {
    await runScreenLoop(failover, status, terminal, context);
  } finally {
    terminal.close();
  }
}

async function runScreenLoop(
  failover: FailoverConnection,
  status: StatusJson,
  terminal: Terminal,
  context: Context,
): Promise<void> {
  const { env } = context;
  let state = initialState(status, terminal.size, Date.now());
  let frameTimer: NodeJS.Timeout | undefined;
  const paint = (): void => {
    clearTimeout(frameTimer);
    frameTimer = undefined;
    terminal.paint(renderScreen(state));
  };
  const dispatch = (input: ScreenInput): void => {
    state = reduceScreen(state, input);
    statusFeed.selectLog(logToLoad(state));
    diffFeed.select(diffTaskToLoad(state));
    frameTimer ??= setTimeout(paint, frameIntervalMs);
  };
  const statusFeed = new StatusFeed(failover.client, dispatch);
  const diffFeed = new DiffFeed(
    async (task) => (await import('../../daemon/work/diff.ts')).computeDiff(context, failover.client, task),
    dispatch,
  );
  const resize = (): void => {
    terminal.clear();
    dispatch({ type: 'size', ...terminal.size });
    paint();
  };
  const resume = (): void => {
    terminal.open();
    resize();
    // A suspended process gets no signal if the window changes, and only that signal makes Node read the size again.
    process.kill(process.pid, 'SIGWINCH');
  };
  const quit = Promise.withResolvers<void>();
  const effectHandlers: Readonly<Record<Exclude<KeyEffect['type'], 'open'>, () => void>> = {
    quit: () => quit.resolve(),
    redraw: () => terminal.clear(),
    /** Sends SIGTSTP to the whole process group, as the terminal does for Ctrl-Z. SIGCONT resumes the processes. */
    suspend: () => {
      terminal.close();
      process.kill(0, 'SIGTSTP');
      // Without a job-control shell, the system ignores SIGTSTP, so reopen the terminal here. If the process did stop,
      // the SIGCONT handler has already reopened the terminal.
      setTimeout(() => setImmediate(() => terminal.isOpen || resume()), frameIntervalMs);
    },
  };
  terminal.onKey((key) => {
    const effect = effectOf(state, key);
    if (effect === null) dispatch({ type: 'key', key });
    else if (effect.type === 'open')
      spawnJob('opening a page', () => openUrl(effect.url, env, (text) => dispatch({ type: 'notice', text })));
    else effectHandlers[effect.type]();
    paint();
  });
  process.stdin.once('end', effectHandlers.quit);
  process.stdout.on('resize', resize);
  process.on('SIGCONT', resume);
  resume();
  setInterval(() => dispatch({ type: 'time', nowMs: Date.now() }), clockIntervalMs);
  const monitoring = failover.monitor((client) => statusFeed.setClient(client));
  await Promise.race([quit.promise, statusFeed.followEvents(), statusFeed.poll(), monitoring]);
}

async function openUrl(url: string, env: Context['env'], showNotice: (text: string) => void): Promise<void> {
  showNotice(`opening ${url}`);
  if (!(await openInBrowser(url, env))) showNotice(`no browser was found; open this URL:\n${url}`);
}
