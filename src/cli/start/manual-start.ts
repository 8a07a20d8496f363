/**
 * Tells a start by hand from a service's start and from a restart. Only a start by hand may refuse in order to ask
 * something, because nobody would see the question otherwise.
 *
 * A restart inherits the arguments and the environment of the first start. So a start by hand sets `PEER_MANUAL_START` to
 * the time of the previous start, and that value stops matching as soon as the peer has run.
 */
import { open, stat } from 'node:fs/promises';
import { watchdogOf } from '../../base/process-context.ts';
import type { Home } from '../../peer/home/home.ts';
import type { Context } from '../context.ts';

const never = 'never';

/** Every successful start writes its options. */
const readLastStart = ({ lastOptions }: Home): Promise<string> =>
  stat(lastOptions).then(
    ({ mtimeMs }) => String(mtimeMs),
    () => never,
  );

/** Returns the variable that marks a start by hand in another process. */
export const manualStartEnv = async (home: Home) => ({ PEER_MANUAL_START: await readLastStart(home) });

/** Unlike a service, `nohup peer start` and `peer start | tee log` have one, although their output goes elsewhere. */
const hasControllingTerminal = (): Promise<boolean> =>
  open('/dev/tty').then(
    (terminal) => terminal.close().then(() => true),
    () => false,
  );

/** A PC's very first start never counts as unattended, because it has no earlier behavior to keep. */
export async function isUnattendedStart({ env }: Context, home: Home): Promise<boolean> {
  const lastStart = await readLastStart(home);
  const isTyped = env.PEER_MANUAL_START === undefined && watchdogOf(env) === null && (await hasControllingTerminal());
  if (isTyped) process.env.PEER_MANUAL_START = lastStart;
  return !isTyped && lastStart !== never && lastStart !== env.PEER_MANUAL_START;
}
