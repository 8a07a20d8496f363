import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { isMac } from '../base/systems/macos.ts';
import { isWsl, windowsOpener } from '../base/systems/wsl.ts';
import type { Context } from './context.ts';

/** On some systems, the program that opens the page runs until the browser is closed. */
const patienceMs = 2_000;

/** Opens a page in this PC's browser. Returns false if there is none, for example over SSH. */
export async function openInBrowser(url: string, env: Context['env']): Promise<boolean> {
  const [opener, ...args] = openerFor(env);
  if (opener === undefined) return false;
  // A new session, because a text browser must not draw over the live screen.
  const child = spawn(opener, [...args, url], { stdio: 'ignore', detached: true, env });
  child.unref();
  try {
    const ended = once(child, 'exit').then(([code]) => code === 0);
    return await Promise.race([ended, delay(patienceMs, true)]);
  } catch {
    return false;
  }
}

function openerFor(env: Context['env']): readonly string[] {
  if (isMac) return ['open'];
  if (isWsl(env)) return windowsOpener;
  // Without a display, xdg-open would start a text browser that nobody sees.
  return env.DISPLAY || env.WAYLAND_DISPLAY || env.BROWSER ? ['xdg-open'] : [];
}
