import { setTimeout as delay } from 'node:timers/promises';
import { pluralize, sanitizeName } from '../../base/console-text.ts';
import { CliError, ExitCodes, usageError } from '../../base/exit.ts';
import type { Program } from '../../daemon/updater/package.ts';
import { type RolloutJson, rolloutSchema, updatePath } from '../../daemon/updater/routes.ts';
import { ControlError } from '../../peer/control/client.ts';
import { type Context, clientOf } from '../context.ts';

const defaultFollowTiming = {
  everyMs: 1_000,
  /** Give up if no PC changes state for this long. Updating one PC takes up to 100 s. */
  stalledMs: 180_000,
  /** Time for the other peers to reconnect after the local peer restarts. */
  reconnectMs: 20_000,
};

type RolloutPc = RolloutJson['pcs'][number];

/**
 * Asks the user to confirm an `--all` update.
 * @throws CliError unless the answer is yes.
 */
export async function confirm({ ask }: Context, question: string): Promise<void> {
  if (ask === null) throw usageError('to confirm this package for all PCs without a terminal, add --yes');
  if (!/^y(es)?$/i.test((await ask(`${question} [y/N] `)).trim())) throw usageError('nothing was changed');
}

/**
 * Returns the number of PCs in the mesh, including offline ones.
 * @throws CliError if the local peer cannot roll out updates.
 */
export async function countPcs(context: Context): Promise<number> {
  try {
    const { pcs, off } = await clientOf(context).requestJson(updatePath, rolloutSchema);
    return pcs.length + off.length;
  } catch (error) {
    if (!(error instanceof ControlError) || error.code !== 'not-found') throw error;
    const reason = 'the peer here has an older version, or "takeUpdates": false in config.json';
    throw usageError(`${reason}: run this on another PC, or \`peer update\` without --all`);
  }
}

/**
 * Rolls out `program` to all PCs of the mesh, one at a time, and waits for the online PCs.
 * @throws CliError if a PC fails or the rollout stalls, after printing the state of each PC.
 */
export async function updateAll(context: Context, program: Program): Promise<RolloutJson> {
  const client = clientOf(context);
  const initialState = await client.requestJson(updatePath, rolloutSchema, { method: 'POST', body: program });
  // Ignore poll errors: the local peer does not answer while it restarts into the new version.
  const finalState = await followRollout(
    initialState,
    () => client.requestJson(updatePath, rolloutSchema).catch(() => null),
    context.err,
  );
  const failedNames = finalState.pcs.filter(({ state }) => state === 'failed').map(({ name }) => sanitizeName(name));
  if (failedNames.length === 0 && !finalState.pcs.some(isPending)) return finalState;
  const reason =
    failedNames.length > 0
      ? `version ${program.version} does not run on ${failedNames.join(', ')}`
      : `no PC has got further for ${defaultFollowTiming.stalledMs / 60_000} minutes`;
  context.err(formatPcStates(finalState));
  const hint = 'the log there says why; PCs that have changed keep the new version';
  throw new CliError(ExitCodes.failed, `\`peer update --all\` stopped, because ${reason}: ${hint}`);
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
  { everyMs, stalledMs, reconnectMs } = defaultFollowTiming,
): Promise<RolloutJson> {
  const lastSeenByPeer = new Map<string, RolloutPc>();
  let rollout = initialState;
  let changedAt = performance.now();
  for (; ; await delay(everyMs)) {
    rollout = (await poll()) ?? rollout;
    for (const pc of rollout.pcs.filter(({ peer, state }) => lastSeenByPeer.get(peer)?.state !== state)) {
      if (pc.state !== null && pc.state !== 'waiting') report(`${sanitizeName(pc.name)}: ${pc.state}`);
      // A PC that keeps reconnecting must not reset the stall timer.
      if (!lastSeenByPeer.has(pc.peer) || pc.state !== 'waiting') changedAt = performance.now();
      lastSeenByPeer.set(pc.peer, pc);
    }
    const timeoutMs = rollout.pcs.some(isPending)
      ? stalledMs
      : [...lastSeenByPeer.values()].some(isPending)
        ? reconnectMs
        : 0;
    if (performance.now() - changedAt >= timeoutMs || rollout.pcs.some(({ state }) => state === 'failed'))
      return rollout;
  }
}

const formatPcStates = ({ pcs, off }: RolloutJson): string =>
  [
    ...pcs.map(
      ({ name, state }) => `  ${sanitizeName(name)}: ${state ?? 'takes no updates from other PCs; update it there'}`,
    ),
    ...off.map((name) => `  ${sanitizeName(name)}: off; it gets the order when it is back`),
  ].join('\n');

export function formatRolloutResult(result: RolloutJson, { version }: Program): string {
  const updated = result.pcs.filter(({ state }) => state === 'updated');
  return `${pluralize(updated.length, 'PC')} updated to version ${version}\n${formatPcStates(result)}`;
}
