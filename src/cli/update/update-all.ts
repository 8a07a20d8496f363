import { setTimeout as delay } from 'node:timers/promises';
import { pluralize, sanitizeName } from '../../base/console-text.ts';
import { failedError, usageError } from '../../base/exit.ts';
import type { PackageVersion } from '../../daemon/updater/package.ts';
import { ControlError } from '../../peer/control/client.ts';
import type { RolloutJson } from '../../peer/control/schemas/mesh.ts';
import { type Context, clientOf } from '../context.ts';

const defaultRolloutTiming = {
  intervalMs: 1_000,
  /** Give up if no PC changes state within this time. Updating one PC takes up to 100 s. */
  stallTimeoutMs: 180_000,
  /** Time for the other peers to reconnect after the local peer restarts. */
  reconnectTimeoutMs: 20_000,
};

type RolloutPc = RolloutJson['pcs'][number];

/**
 * Asks the user to confirm an `--all` update.
 * @throws CliError unless the answer is yes.
 */
export async function confirmUpdate({ ask }: Context, question: string): Promise<void> {
  if (ask === null) throw usageError('to confirm this package for all PCs without a terminal, add --yes');
  if (!/^y(es)?$/i.test((await ask(`${question} [y/N] `)).trim())) throw usageError('nothing was changed');
}

/**
 * Returns the number of PCs in the mesh, including offline ones.
 * @throws CliError if the local peer cannot roll out updates.
 */
export async function countPcs(context: Context): Promise<number> {
  try {
    const { pcs, off } = await clientOf(context).call('rollout');
    return pcs.length + off.length;
  } catch (error) {
    if (!(error instanceof ControlError) || error.code !== 'not-found') throw error;
    const reason = 'this PC has "takeUpdates": false in config.json';
    throw usageError(`${reason}. Run this command on another PC, or run \`peer update\` without --all.`);
  }
}

/**
 * Rolls out the package to all PCs of the mesh, one at a time. Waits until the online PCs have updated.
 * @throws CliError if a PC fails or the rollout stalls, after printing the state of each PC.
 */
export async function updateAll(context: Context, packageInfo: PackageVersion): Promise<RolloutJson> {
  const client = clientOf(context);
  const initialState = await client.call('update', { body: packageInfo });
  // Ignore poll errors: the local peer does not answer while it restarts into the new version.
  const finalState = await followRollout(initialState, () => client.call('rollout').catch(() => null), context.err);
  const failedNames = finalState.pcs.filter(({ state }) => state === 'failed').map(({ name }) => sanitizeName(name));
  if (failedNames.length === 0 && !finalState.pcs.some(isPending)) return finalState;
  const reason =
    failedNames.length > 0
      ? `version ${packageInfo.version} does not run on ${failedNames.join(', ')}`
      : `no PC has made progress for ${defaultRolloutTiming.stallTimeoutMs / 60_000} minutes`;
  context.err(formatPcStates(finalState));
  const hint =
    "For the reason, see the peer's log on the affected PC. PCs that were already updated keep the new version.";
  throw failedError(`\`peer update --all\` stopped, because ${reason}. ${hint}`);
}

const isPending = ({ state }: RolloutPc): boolean => state === 'waiting' || state === 'updating';

/**
 * Polls the rollout and reports each state change. Returns when all online PCs are done, a PC fails, or the rollout
 * stalls.
 */
export async function followRollout(
  initialState: RolloutJson,
  poll: () => Promise<RolloutJson | null>,
  report: (text: string) => void,
  { intervalMs, stallTimeoutMs, reconnectTimeoutMs } = defaultRolloutTiming,
): Promise<RolloutJson> {
  const lastSeenByPeer = new Map<string, RolloutPc>();
  let rollout = initialState;
  let lastChangeAtMs = performance.now();
  for (; ; await delay(intervalMs)) {
    rollout = (await poll()) ?? rollout;
    for (const pc of rollout.pcs.filter(({ peer, state }) => lastSeenByPeer.get(peer)?.state !== state)) {
      if (pc.state !== null && pc.state !== 'waiting') report(`${sanitizeName(pc.name)}: ${pc.state}`);
      // A return to `waiting` is not progress. Otherwise a PC that keeps reconnecting would reset the stall timer
      // forever.
      if (!lastSeenByPeer.has(pc.peer) || pc.state !== 'waiting') lastChangeAtMs = performance.now();
      lastSeenByPeer.set(pc.peer, pc);
    }
    const timeoutMs = rollout.pcs.some(isPending)
      ? stallTimeoutMs
      : [...lastSeenByPeer.values()].some(isPending)
        ? reconnectTimeoutMs
        : 0;
    if (performance.now() - lastChangeAtMs >= timeoutMs || rollout.pcs.some(({ state }) => state === 'failed'))
      return rollout;
  }
}

const formatPcStates = ({ pcs, off }: RolloutJson): string =>
  [
    ...pcs.map(
      ({ name, state }) =>
        `  ${sanitizeName(name)}: ${state ?? 'does not accept remote updates; run `peer update` on that PC'}`,
    ),
    ...off.map((name) => `  ${sanitizeName(name)}: offline; it updates when it comes back`),
  ].join('\n');

export function formatRolloutResult(result: RolloutJson, { version }: PackageVersion): string {
  const updatedPcs = result.pcs.filter(({ state }) => state === 'updated');
  return `${pluralize(updatedPcs.length, 'PC')} updated to version ${version}\n${formatPcStates(result)}`;
}
