import { ForgeError } from '../../../forge/errors.ts';
import { slugOf } from '../../../forge/names.ts';
import type { ForgeRepository } from '../../../forge/server.ts';
import { setBounded } from '../../../protocol/values/set-bounded.ts';
import { type Bots, isAllowedBot, isReviewBot } from './bots.ts';

const cacheTtlMs = 5 * 60_000;
const maxCachedLogins = 1_000;

/** Knows which people have write access to a repository. On Gitea, `bots` tells their accounts from those of bots. */
export class Writers {
  readonly #forge: ForgeRepository;
  readonly #now: () => number;
  readonly #cache = new Map<string, { readonly isWriter: boolean; readonly at: number }>();
  readonly #bots: () => Bots | null;
  /** When the forge last refused to say who has write access. */
  #deniedAt: number | null = null;

  constructor(forge: ForgeRepository, now: () => number = Date.now, bots: () => Bots | null = () => null) {
    this.#bots = bots;
    this.#forge = forge;
    this.#now = now;
  }

  /**
   * An answer from before `askedAt` is not reused, because the person may have lost or got access before that request.
   *
   * @throws ForgeError, also if the forge does not tell this login.
   */
  async has(login: string, askedAt = 0): Promise<boolean> {
    if (this.#isBot(login)) return false;
    const key = login.toLowerCase();
    if (key === this.#forge.name.owner.toLowerCase()) return true;
    const cached = this.#cache.get(key);
    if (cached !== undefined && cached.at >= askedAt && this.#isRecent(cached.at)) return cached.isWriter;
    this.#cache.delete(key);
    const isWriter = await this.#forge.tracker.hasWriteAccess(login);
    setBounded(this.#cache, key, { isWriter, at: this.#now() }, maxCachedLogins);
    return isWriter;
  }

  /** Like `has`, but for five minutes after a denied query only the owner counts. `login` is null for a deleted account. */
  async hasKnown(login: string | null): Promise<boolean> {
    if (login === null) return false;
    if (this.#deniedAt !== null && this.#isRecent(this.#deniedAt))
      return login.toLowerCase() === this.#forge.name.owner.toLowerCase();
    return this.has(login).catch((error) => {
      if (!(error instanceof ForgeError && error.code === 'forbidden')) throw error;
      this.#deniedAt = this.#now();
      return false;
    });
  }

  /** Whether an agent may get an issue's text after this account has edited it. */
  async mayEdit(login: string | null): Promise<boolean> {
    return (login !== null && isAllowedBot(this.#bots() ?? {}, login)) || this.hasKnown(login);
  }

  /** Makes the next queries ask the forge again. */
  forgetAll(): void {
    this.#cache.clear();
    this.#deniedAt = null;
  }

  #isRecent(at: number): boolean {
    return Math.abs(this.#now() - at) < cacheTtlMs;
  }

  /** On Gitea, an account that the watch names as a bot does not count as a person, whatever its rights. */
  #isBot(login: string): boolean {
    const bots = this.#forge.server.lacksBotAccounts ? this.#bots() : null;
    return bots !== null && (isAllowedBot(bots, login) || isReviewBot(bots, login));
  }
}

export const writersOf = (forge: ForgeRepository, watch: () => Bots | null, now?: () => number): Writers =>
  new Writers(forge, now, watch);

/** @throws ForgeError unless this PC's login has write access, without which it cannot learn who else has. */
export async function requireWriteAccess({ server, tracker, name }: ForgeRepository, mayPush: boolean): Promise<void> {
  try {
    if (mayPush) return void (await tracker.hasWriteAccess(name.owner));
  } catch (error) {
    // An error without a status has its own advice.
    if (!(error instanceof ForgeError && error.code === 'forbidden' && error.status !== null)) throw error;
  }
  const problem = `this PC's ${server.name} login may not write to ${slugOf(name)}`;
  throw new ForgeError('forbidden', problem, 'log in with an account or token that may', 403);
}
