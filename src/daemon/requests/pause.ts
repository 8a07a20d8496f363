import { rm } from 'node:fs/promises';
import { localTime } from '../../base/console-text.ts';
import { messageOf } from '../../base/exit.ts';
import { isoTime } from '../../facts/cause-text.ts';
import type { Extras } from '../../peer/control/app.ts';
import type { Log } from '../../peer/driver.ts';
import { readIfThere, writeAtomically } from '../../peer/home/files.ts';
import type { Home } from '../../peer/home/home.ts';
import type { PeerService } from '../../peer/service.ts';
import { wallMs } from '../../protocol/values/ids.ts';

/** A pause lasts over a restart. Its file contains the time at which it ends, or nothing if only a person ends it. */
export const pauseKeeper =
  (home: Pick<Home, 'paused'>, log: Log): Extras['keepPause'] =>
  (isPaused, until) =>
    (isPaused
      ? writeAtomically(home.paused, until === undefined ? '' : isoTime(until))
      : rm(home.paused, { force: true })
    ).catch((error) => log('warn', 'paused', { reason: `the next start will not know of this: ${messageOf(error)}` }));

export async function restorePause(
  service: Pick<PeerService, 'command'>,
  home: Pick<Home, 'paused'>,
  log: Log,
): Promise<void> {
  const text = await readIfThere(home.paused);
  if (text === null) return;
  const endMs = Date.parse(text);
  if (endMs <= Date.now()) return rm(home.paused, { force: true });
  const until = Number.isNaN(endMs) ? null : wallMs(endMs);
  await service.command({ type: 'pause', ...(until && { until }) });
  log('warn', 'paused', {
    reason: `this PC takes no new tasks until ${until === null ? '`peer resume`' : localTime(until)}`,
  });
}
