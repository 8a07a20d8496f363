import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { isMac } from '../base/systems/macos.ts';
import { isWsl, windowsOpener } from '../base/systems/wsl.ts';
import type { Context } from './context.ts';

/** Assume success after this time. On some systems, the opener does not exit until the browser is closed. */
const openerTimeoutMs = 2_000;

/** Opens a page in this PC's browser. Returns false if there is none, for example over SSH. */
export async function openInBrowser(url: string, env: Context['env']): Promise<boolean> {
  const [opener, ...args] = openerCommand(env);
  if (opener === undefined) return false;
  // Detach from the terminal, so that a text browser cannot draw over the live screen.
  const child = spawn(opener, [...args, url], { stdio: 'ignore', detached: true, env });
  child.unref();
  try {
    const succeeded = once(child, 'exit').then(([code]) => code === 0);
    return await Promise.race([succeeded, delay(openerTimeoutMs, true)]);
  } catch {
    return false;
  }
}

function openerCommand(env: Context['env']): readonly string[] {
  if (isMac) return ['open'];
  if (isWsl(env)) return windowsOpener;
  // Without a display, xdg-open would start a text browser that nobody sees.
  return env.DISPLAY || env.WAYLAND_DISPLAY || env.BROWSER ? ['xdg-open'] : [];
}
