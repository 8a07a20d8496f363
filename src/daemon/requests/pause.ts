import { rm } from 'node:fs/promises';
import { formatLocalTime } from '../../base/console-text.ts';
import { messageOf } from '../../base/exit.ts';
import type { ControlAppDeps } from '../../peer/control/app.ts';
import type { Log } from '../../peer/driver.ts';
import { readIfExists, writeAtomically } from '../../peer/home/files.ts';
import type { Home } from '../../peer/home/home.ts';
import type { PeerService } from '../../peer/service.ts';
import { wallMs } from '../../protocol/values/ids.ts';
import { toIsoTime } from '../../view/text/cause-text.ts';

/**
 * Creates the callback that persists `peer pause` across restarts. The pause file contains the end time, or is empty
 * for an indefinite pause.
 */
export const createPauseSaver =
  (home: Pick<Home, 'pauseMarker'>, log: Log): ControlAppDeps['persistPause'] =>
  (isPaused, until) =>
    (isPaused
      ? writeAtomically(home.pauseMarker, until === undefined ? '' : toIsoTime(until))
      : rm(home.pauseMarker, { force: true })
    ).catch((error) => log('warn', 'paused', { reason: `the next start will not know of this: ${messageOf(error)}` }));

/** Reapplies a saved pause at startup, or deletes it if it has expired. */
export async function restorePause(
  service: Pick<PeerService, 'sendCommand'>,
  home: Pick<Home, 'pauseMarker'>,
  log: Log,
): Promise<void> {
  const text = await readIfExists(home.pauseMarker);
  if (text === null) return;
  const endMs = Date.parse(text);
  if (endMs <= Date.now()) return rm(home.pauseMarker, { force: true });
  const until = Number.isNaN(endMs) ? null : wallMs(endMs);
  await service.sendCommand({ type: 'pause', ...(until && { until }) });
  log('warn', 'paused', {
    reason: `this PC takes no new tasks until ${until === null ? '`peer resume`' : formatLocalTime(until)}`,
  });
}
