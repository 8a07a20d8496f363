/**
 * With `--only-from`, several meshes share a repository, and each account belongs to at most one of them. `isListedAt`
 * says whether something that an account has written is this mesh's business. Two things depend on it: which requests
 * start agents, and which comments with the mesh's markers are its own. Write access is a separate condition.
 */
import type { ForgeRepository } from '../../../forge/server.ts';
import { type WallMs, wallMs } from '../../../protocol/values/ids.ts';
import { isRestricted, type Watch } from '../../../protocol/watching/watch.ts';

export type Restriction = Pick<Watch, 'from' | 'liftedAt' | 'reviewBots'> & Partial<Pick<Watch, 'bots'>>;

const isSameLogin = (a: string, b: string): boolean => a.toLowerCase() === b.toLowerCase();

/** Everybody counts from this time on. It is 0 for a watch that was never restricted, and infinite while it is. */
export const restrictedUntil = ({ from, liftedAt }: Restriction): number =>
  from === undefined ? 0 : (liftedAt ?? Infinity);

/** Returns the time from which an account counts, which is infinite if it does not. */
export function listedSince(restriction: Restriction, login: string): number {
  const { from = [], bots = [] } = restriction;
  const entries = [...from, ...bots.map((bot) => [bot.login, bot.since ?? 0] as const)];
  const [, since = Infinity] = entries.find(([listed]) => isSameLogin(listed, login)) ?? [];
  return Math.min(since, restrictedUntil(restriction));
}

/** `at` is when the account acted. So adding an account, or lifting the restriction, starts nothing from before. */
export const isListedAt = (restriction: Restriction, login: string, at: number): boolean =>
  at >= listedSince(restriction, login);

interface Posted {
  readonly id: number;
  readonly at: number;
  readonly editedAt?: number;
}

/**
 * Whether a listed user's `/peer` comment came after the present text of an unlisted user's post. Timestamps have whole
 * seconds, so within one second the ids give the order.
 */
export const isPassedOn = ({ id, at, editedAt = at }: Posted, peerComment: Posted): boolean =>
  editedAt < peerComment.at || (at === peerComment.at && editedAt === at && id < peerComment.id);

/** Returns the repository with an `isOwnAccount` that follows the current restriction. */
export function withOwnAccounts(forge: ForgeRepository, restriction: () => Restriction): Required<ForgeRepository> {
  let tokenLogin: string | undefined;
  const isOwnAccount = async (login: string, at: number): Promise<boolean> => {
    if (isListedAt(restriction(), login, at)) return true;
    tokenLogin ??= await forge.server.fetchLoginName();
    return isSameLogin(login, tokenLogin);
  };
  return { ...forge, isOwnAccount };
}

/**
 * Returns the fields of a watch after a change at `now`. An account that has counted so far keeps its time. `logins` is
 * the new list: undefined keeps the old one, and an empty one lifts the restriction.
 */
export function changeRestriction(
  old: Restriction,
  logins: readonly string[] | undefined,
  bots: Watch['bots'],
  now: WallMs,
): Pick<Watch, 'from' | 'liftedAt' | 'bots'> {
  const sinceOf = (login: string): WallMs => wallMs(Math.min(listedSince(old, login), now));
  const datedBots = bots.map((bot) => ({ ...bot, ...(sinceOf(bot.login) > 0 && { since: sinceOf(bot.login) }) }));
  if (logins?.length)
    return { bots: datedBots, from: logins.map((login) => [login, sinceOf(login)]), liftedAt: undefined };
  return { bots: datedBots, ...(logins !== undefined && isRestricted(old) && { liftedAt: now }) };
}
