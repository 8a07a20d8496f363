import { rm } from 'node:fs/promises';
import { formatLocalTime } from '../../base/console-text.ts';
import { messageOf } from '../../base/exit.ts';
import type { ControlAppDeps } from '../../peer/control/app.ts';
import type { Log } from '../../peer/driver.ts';
import { readIfExists, writeAtomically } from '../../peer/home/files.ts';
import type { Home } from '../../peer/home/home.ts';
import type { PeerService } from '../../peer/service.ts';
import { wallMs } from '../../protocol/values/ids.ts';
import { isoTime } from '../../view/cause-text.ts';

/**
 * Creates the callback that persists a pause across restarts. The file contains the end time, or is empty for an
 * indefinite pause.
 */
export const createPauseSaver =
  (home: Pick<Home, 'paused'>, log: Log): ControlAppDeps['persistPause'] =>
  (isPaused, until) =>
    (isPaused
      ? writeAtomically(home.paused, until === undefined ? '' : isoTime(until))
      : rm(home.paused, { force: true })
    ).catch((error) => log('warn', 'paused', { reason: `the next start will not know of this: ${messageOf(error)}` }));

/** Reapplies a saved pause at startup, or deletes it if it has expired. */
export async function restorePause(
  service: Pick<PeerService, 'command'>,
  home: Pick<Home, 'paused'>,
  log: Log,
): Promise<void> {
  const text = await readIfExists(home.paused);
  if (text === null) return;
  const endMs = Date.parse(text);
  if (endMs <= Date.now()) return rm(home.paused, { force: true });
  const until = Number.isNaN(endMs) ? null : wallMs(endMs);
  await service.command({ type: 'pause', ...(until && { until }) });
  log('warn', 'paused', {
    reason: `this PC takes no new tasks until ${until === null ? '`peer resume`' : formatLocalTime(until)}`,
  });
}
