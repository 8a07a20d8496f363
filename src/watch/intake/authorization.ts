import type { Permission } from '../../forge/github/api/writers.ts';
import type { Account } from '../../forge/github/issues/events.ts';
import type { Watch } from '../../protocol/watch.ts';

export const hasWriteAccess = (permission: Permission | null): boolean =>
  permission === 'admin' || permission === 'write';

/**
 * Returns the reason why `actor` is not allowed to start or stop work, or null if allowed. `permission` is null for
 * bots.
 */
export function findRefusalReason(actor: Account | null, permission: Permission | null, watch: Watch): string | null {
  if (actor === null) return 'GitHub does not say who did it';
  const repository = `${watch.owner}/${watch.name}`;
  if (actor.isBot) {
    // Compare the id as well as the login: anyone can create an app with a similar name.
    const isAllowlisted = watch.bots.some(({ login, id }) => login === actor.login && id === actor.id);
    const fix = `\`peer watch --repo ${repository} --allow-bot '${actor.login}'\` allows it`;
    return isAllowlisted ? null : `${actor.login} is a bot: ${fix}`;
  }
  return hasWriteAccess(permission)
    ? null
    : `${actor.login} may not write to ${repository}: only people with write access start work`;
}
