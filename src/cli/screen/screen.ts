import { spawn } from '../../base/supervisor.ts';
import type { StatusJson } from '../../peer/control/shapes.ts';
import { openInBrowser } from '../browser.ts';
import type { MeshConnection } from '../connection.ts';
import type { Context } from '../context.ts';
import { DiffFeed } from './diff-feed.ts';
import { effectOf, type KeyEffect } from './keys.ts';
import { initialState, type ScreenInput, step } from './model.ts';
import { Reach } from './reach.ts';
import { wantedDiff, wantedLog } from './state.ts';
import { StatusFeed } from './status-feed.ts';
import { abilitiesOf, Terminal } from './terminal/terminal.ts';
import { screenLines } from './view.ts';

/** Between two pictures, unless a key was pressed. */
const frameMs = 100;
const clockMs = 1_000;
const endSignals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** Shows the mesh until the person in front of it quits. */
export async function showScreen(connection: MeshConnection, status: StatusJson, context: Context): Promise<void> {
  await using reach = new Reach(context, connection);
  const { env } = context;
  const terminal = new Terminal(process.stdin, process.stdout, abilitiesOf(env));
  // However the process ends.
  process.once('exit', () => terminal.close());
  for (const signal of endSignals) {
    process.once(signal, () => {
      terminal.close();
      process.kill(process.pid, signal);
    });
  }
  try {
    await untilQuit(reach, status, terminal, context);
  } finally {
    terminal.close();
  }
}

async function untilQuit(reach: Reach, status: StatusJson, terminal: Terminal, context: Context): Promise<void> {
  const { env } = context;
  let state = initialState(status, terminal.size, Date.now());
  let frame: NodeJS.Timeout | undefined;
  const paint = (): void => {
    clearTimeout(frame);
    frame = undefined;
    terminal.paint(screenLines(state));
  };
  const update = (input: ScreenInput): void => {
    state = step(state, input);
    feed.want(wantedLog(state));
    diffs.want(wantedDiff(state));
    frame ??= setTimeout(paint, frameMs);
  };
  const feed = new StatusFeed(reach.client, update);
  const diffs = new DiffFeed(
    async (task) => (await import('../work/diff.ts')).diffOf(context, reach.client, task),
    update,
  );
  const resize = (): void => {
    terminal.clear();
    update({ type: 'size', ...terminal.size });
    paint();
  };
  const resume = (): void => {
    terminal.open();
    resize();
  };
  const quit = Promise.withResolvers<void>();
  const perform: Readonly<Record<Exclude<KeyEffect['type'], 'open'>, () => void>> = {
    quit: () => quit.resolve(),
    redraw: () => terminal.clear(),
    /** As the terminal does it by itself for Ctrl-Z: to all processes of the command. SIGCONT wakes them. */
    suspend: () => {
      terminal.close();
      process.kill(0, 'SIGTSTP');
      // Where no shell could wake it, the system does not stop it. Otherwise, SIGCONT is handled first.
      setTimeout(() => setImmediate(() => terminal.isOpen || resume()), frameMs);
    },
  };
  terminal.onKey((key) => {
    const effect = effectOf(state, key);
    if (effect === null) update({ type: 'key', key });
    else if (effect.type === 'open')
      spawn('opening a page', () => open(effect.url, env, (text) => update({ type: 'notice', text })));
    else perform[effect.type]();
    paint();
  });
  process.stdin.once('end', perform.quit);
  process.stdout.on('resize', resize);
  process.on('SIGCONT', resume);
  resume();
  setInterval(() => update({ type: 'time', nowMs: Date.now() }), clockMs);
  const reached = reach.follow((client) => feed.changeTo(client));
  await Promise.race([quit.promise, feed.followEvents(), feed.poll(), reached]);
}

async function open(url: string, env: Context['env'], tell: (text: string) => void): Promise<void> {
  tell(`opening ${url}`);
  if (!(await openInBrowser(url, env))) tell(`no browser here; the address is\n${url}`);
}
