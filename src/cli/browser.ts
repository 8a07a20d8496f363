import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { isMac } from '../base/systems/macos.ts';
import { isWsl, windowsOpenUrlCommand } from '../base/systems/wsl.ts';
import type { Context } from './context.ts';

/**
 * If the command that opens the browser is still running after this time, assume success. On some systems, the command
 * does not exit until the browser is closed.
 */
const openerTimeoutMs = 2_000;

/** Opens a URL in this PC's browser. Returns false if no browser is available, for example over SSH. */
export async function openInBrowser(url: string, env: Context['env'], isInWsl = isWsl(env)): Promise<boolean> {
  const [opener, ...args] = openerCommand(env, isInWsl);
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

function openerCommand(env: Context['env'], isInWsl: boolean): readonly string[] {
  if (isMac) return ['open'];
  if (isInWsl) return windowsOpenUrlCommand;
  // Without a display, xdg-open would start a text browser that nobody sees.
  return env.DISPLAY || env.WAYLAND_DISPLAY || env.BROWSER ? ['xdg-open'] : [];
}
