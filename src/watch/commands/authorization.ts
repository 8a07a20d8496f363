import { slugOf } from '../../forge/names.ts';
import type { Account } from '../../forge/tracker.ts';
import type { Watch } from '../../protocol/watch.ts';
import type { Writers } from './writers.ts';

/** Returns the reason why `actor` is not allowed to start or stop work, or null if allowed. @throws ForgeError */
export async function findRefusalReason(
  actor: Account | null,
  watch: Watch,
  writers: Pick<Writers, 'has'>,
): Promise<string | null> {
  if (actor === null) return 'the server does not say who did it';
  if (actor.isBot) {
    // Compare the id as well as the login: anyone can create an app with a similar name.
    const isAllowlisted = watch.bots.some(({ login, id }) => login === actor.login && id === actor.id);
    const fix = `\`peer watch --repo ${slugOf(watch)} --allow-bot '${actor.login}'\` allows it`;
    return isAllowlisted ? null : `${actor.login} is a bot: ${fix}`;
  }
  return (await writers.has(actor.login))
    ? null
    : `${actor.login} may not write to ${slugOf(watch)}: only people with write access start work`;
}
