import { CliError, messageOf } from '../../base/exit.ts';
import { unwrapSuppressedError } from '../../base/files/dispose-stack.ts';
import { runPeer } from '../../daemon/run-peer.ts';
import type { StartFlags } from '../../daemon/startup/start-options.ts';
import { waitForDiskSpace } from '../../daemon/updater/full-disk.ts';
import { reExec, restartAfterCrash } from '../../daemon/updater/re-exec.ts';
import type { Context } from '../context.ts';

/**
 * Runs a peer until it is stopped deliberately. After a fatal error, the peer hands over its work and restarts.
 * @throws if the peer cannot start, or fails with a `CliError`, which means that it must not restart.
 */
export async function runPeerWithRestarts(context: Context, flags: StartFlags): Promise<void> {
  let wasReady = false;
  const onReady = (crash: (error: unknown) => void): void => {
    wasReady = true;
    // `uncaughtException` also fires for unhandled promise rejections.
    process.on('uncaughtException', crash);
  };
  try {
    const shouldRestart = await runPeer(context, flags, { isAlone: false, onReady }).catch(async (error: unknown) => {
      await waitForDiskSpace(error, context);
      return true;
    });
    if (shouldRestart) reExec();
  } catch (error) {
    if (!wasReady || unwrapSuppressedError(error) instanceof CliError) throw error;
    context.err(`peer: ${messageOf(unwrapSuppressedError(error))}`);
    await restartAfterCrash();
  }
}
