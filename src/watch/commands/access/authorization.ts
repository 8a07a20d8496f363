import { slugOf } from '../../../forge/names.ts';
import type { Account } from '../../../forge/tracker.ts';
import { listedLoginsOf, type Watch } from '../../../protocol/watching/watch.ts';
import type { GivenCommand } from '../command.ts';
import type { ForbiddenCommand } from '../timeline.ts';
import { isListedAt, listedSince, restrictedUntil } from './restriction.ts';
import type { Writers } from './writers.ts';

export type Refusal = Pick<ForbiddenCommand, 'refusal' | 'isSilent'>;

/**
 * Returns why a command does not count, or null if it does. `isOwnPull` says that the command stands on a pull request
 * that this mesh has opened.
 *
 * @throws ForgeError
 */
export async function findRefusal(
  { type, source, by, at }: GivenCommand,
  watch: Watch,
  writers: Pick<Writers, 'has'>,
  isOwnPull: boolean,
): Promise<Refusal | null> {
  // The forge lets only an issue's author and the maintainers close it.
  if (source === 'closed') return null;
  const isMeantForUs =
    (type === 'merge' && isOwnPull) || (by ? isListedAt(watch, by.login, at) : at >= restrictedUntil(watch));
  const isStop = type === 'stop' || type === 'drop-plan' || type === 'drop-merge';
  const refusal =
    (type === 'merge' && source !== 'label' && by?.isBot
      ? 'only a person can ask for a merge'
      : await findRefusalReason(by, watch, writers, at)) ??
    (by === null || isMeantForUs || isStop ? null : describeUnlisted(by.login, watch));
  return refusal === null ? null : { refusal, ...(!isMeantForUs && { isSilent: true }) };
}

function describeUnlisted(login: string, watch: Watch): string {
  return listedSince(watch, login) === Infinity
    ? `${login} is not listed: this mesh takes requests only from ${listedLoginsOf(watch).join(', ')} (--only-from)`
    : `${login} asked before this mesh took requests from that account (--only-from)`;
}

/** Returns the reason why `actor` is not allowed to start or stop work, or null if allowed. @throws ForgeError */
export async function findRefusalReason(
  actor: Account | null,
  watch: Watch,
  writers: Pick<Writers, 'has'>,
  askedAt?: number,
): Promise<string | null> {
  if (actor === null) return 'the server does not say who did it';
  if (actor.isBot) {
    // Compare the id as well as the login: anyone can create an app with a similar name.
    const isAllowlisted = watch.bots.some(({ login, id }) => login === actor.login && id === actor.id);
    const fix = `\`peer watch --repo ${slugOf(watch)} --allow-bot '${actor.login}'\` allows it`;
    return isAllowlisted ? null : `${actor.login} is a bot: ${fix}`;
  }
  return (await writers.has(actor.login, askedAt))
    ? null
    : `${actor.login} may not write to ${slugOf(watch)}: only people with write access start work`;
}
