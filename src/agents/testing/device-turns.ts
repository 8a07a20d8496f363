/** Two runs of tests on one GPU share its memory, and could make each other fail. So the attempts of a peer take turns. */
import { once } from 'node:events';
import { deviceKinds, findUsableNodes } from '../../base/systems/devices.ts';
import { withWaitNotice } from '../../project/run/wait-notice.ts';
import type { SandboxFactory } from '../../sandbox/sandbox.ts';

/** Resolves when all turns that were asked for have ended. */
let allTurns = Promise.resolve();

export const needsTurns = ({ allowDevices = [] }: SandboxFactory): boolean =>
  findUsableNodes(allowDevices).some(({ kind }) => deviceKinds[kind].needsTurns);

/**
 * Resolves once all earlier turns have ended. Disposing the result ends this turn.
 * @throws the signal's reason if aborted.
 */
export async function takeTurn(signal: AbortSignal, onNotice: (text: string) => void): Promise<Disposable> {
  const earlier = allTurns;
  const { promise, resolve: end } = Promise.withResolvers<void>();
  allTurns = earlier.then(() => promise);
  const waiting = signal.aborted ? Promise.resolve() : Promise.race([earlier, once(signal, 'abort')]);
  await withWaitNotice("waiting for another task's tests, which use the GPU", onNotice, waiting);
  if (signal.aborted) end();
  signal.throwIfAborted();
  return { [Symbol.dispose]: end };
}
