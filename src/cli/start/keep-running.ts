import { CliError, messageOf } from '../../base/exit.ts';
import { firstError } from '../../base/files/opened.ts';
import { outlastFullDisk } from '../../daemon/program/full-disk.ts';
import { startAfterCrash, startAgain } from '../../daemon/program/start-again.ts';
import { runPeer } from '../../daemon/run-peer.ts';
import type { StartFlags } from '../../daemon/start-options.ts';
import type { Context } from '../context.ts';

/**
 * Runs a peer until it stops on purpose. After a fatal error, it hands over its work and starts again.
 * @throws if the peer cannot start, or must not go on.
 */
export async function keepRunning(context: Context, flags: StartFlags): Promise<void> {
  let wasReady = false;
  const onReady = (crash: (error: unknown) => void): void => {
    wasReady = true;
    // Node reports unhandled rejections here too.
    process.on('uncaughtException', crash);
  };
  try {
    const startsAgain = await runPeer(context, flags, { isAlone: false, onReady }).catch(async (error: unknown) => {
      await outlastFullDisk(error, context);
      return true;
    });
    if (startsAgain) startAgain();
  } catch (error) {
    if (!wasReady || firstError(error) instanceof CliError) throw error;
    context.err(`peer: ${messageOf(firstError(error))}`);
    await startAfterCrash();
  }
}
