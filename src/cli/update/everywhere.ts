import { setTimeout as delay } from 'node:timers/promises';
import { counted, nameText } from '../../base/console-text.ts';
import { CliError, ExitCodes, usageError } from '../../base/exit.ts';
import type { Program } from '../../daemon/program/package.ts';
import { type RolloutJson, rolloutSchema, updatePath } from '../../daemon/program/routes.ts';
import { ControlError } from '../../peer/control/client.ts';
import { type Context, clientOf } from '../context.ts';

const usualTiming = {
  everyMs: 1_000,
  /** The command ends if no PC changes its state for this long. One change takes up to 100 s. */
  stalledMs: 180_000,
  /** After the peer of this PC has started again, the others need a moment to connect. */
  reconnectMs: 20_000,
};

type Pc = RolloutJson['pcs'][number];

/** Asks a person about what `--all` is going to do. @throws CliError unless the answer is yes. */
export async function confirm({ ask }: Context, question: string): Promise<void> {
  if (ask === null) throw usageError('to confirm this package for all PCs without a terminal, add --yes');
  if (!/^y(es)?$/i.test((await ask(`${question} [y/N] `)).trim())) throw usageError('nothing was changed');
}

/** How many PCs the mesh has. @throws CliError if the peer here cannot update them. */
export async function countPcs(context: Context): Promise<number> {
  try {
    const { pcs, off } = await clientOf(context).ask(updatePath, rolloutSchema);
    return pcs.length + off.length;
  } catch (error) {
    if (!(error instanceof ControlError) || error.code !== 'not-found') throw error;
    const why = 'the peer here has an older version, or "takeUpdates": false in config.json';
    throw usageError(`${why}: run this on another PC, or \`peer update\` without --all`);
  }
}

/**
 * Lets all PCs of the mesh change to this program, one after the other, and waits for those that are on.
 * @throws CliError with the state of each PC, if one has failed or the rollout stalls.
 */
export async function updateAll(context: Context, program: Program): Promise<RolloutJson> {
  const client = clientOf(context);
  const first = await client.ask(updatePath, rolloutSchema, { method: 'POST', body: program });
  // The peer of this PC does not answer while it changes its program.
  const after = await follow(first, () => client.ask(updatePath, rolloutSchema).catch(() => null), context.err);
  const failed = after.pcs.filter(({ state }) => state === 'failed').map(({ name }) => nameText(name));
  if (failed.length === 0 && !after.pcs.some(isPending)) return after;
  const why =
    failed.length > 0
      ? `version ${program.version} does not run on ${failed.join(', ')}`
      : `no PC has got further for ${usualTiming.stalledMs / 60_000} minutes`;
  context.err(statesText(after));
  const fix = 'the log there says why; PCs that have changed keep the new version';
  throw new CliError(ExitCodes.failed, `\`peer update --all\` stopped, because ${why}: ${fix}`);
}

const isPending = ({ state }: Pc): boolean => state === 'waiting' || state === 'updating';

/** Tells each change, until all PCs that are on are done, one has failed, or nothing changes any more. */
export async function follow(
  first: RolloutJson,
  poll: () => Promise<RolloutJson | null>,
  tell: (text: string) => void,
  { everyMs, stalledMs, reconnectMs } = usualTiming,
): Promise<RolloutJson> {
  const seen = new Map<string, Pc>();
  let [last, changedAt] = [first, performance.now()];
  for (; ; await delay(everyMs)) {
    last = (await poll()) ?? last;
    for (const pc of last.pcs.filter(({ peer, state }) => seen.get(peer)?.state !== state)) {
      if (pc.state !== null && pc.state !== 'waiting') tell(`${nameText(pc.name)}: ${pc.state}`);
      // A PC that comes and goes must not keep the command waiting.
      if (!seen.has(pc.peer) || pc.state !== 'waiting') changedAt = performance.now();
      seen.set(pc.peer, pc);
    }
    const limitMs = last.pcs.some(isPending) ? stalledMs : [...seen.values()].some(isPending) ? reconnectMs : 0;
    if (performance.now() - changedAt >= limitMs || last.pcs.some(({ state }) => state === 'failed')) return last;
  }
}

const statesText = ({ pcs, off }: RolloutJson): string =>
  [
    ...pcs.map(
      ({ name, state }) => `  ${nameText(name)}: ${state ?? 'takes no updates from other PCs; update it there'}`,
    ),
    ...off.map((name) => `  ${nameText(name)}: off; it gets the order when it is back`),
  ].join('\n');

export function textOf(result: RolloutJson, { version }: Program): string {
  const updated = result.pcs.filter(({ state }) => state === 'updated');
  return `${counted(updated.length, 'PC')} updated to version ${version}\n${statesText(result)}`;
}
