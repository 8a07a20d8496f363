/**
 * What the mesh has refused stays refused, also once its author has write access. A stranger gets no comment, so the
 * mesh's reaction to the command is the record that every PC reads.
 */
import { nullIfInaccessible } from '../../../forge/errors.ts';
import type { ForgeRepository } from '../../../forge/server.ts';
import type { Comment } from '../../../forge/tracker.ts';
import { setBounded } from '../../../protocol/values/set-bounded.ts';
import type { Writers } from './writers.ts';

const maxRememberedComments = 10_000;

export class Refusals {
  readonly #forge: ForgeRepository;
  readonly #writers: Pick<Writers, 'has'>;
  /** By the id of the comment. A reaction does not bring its comment into the feed again. */
  readonly #isRefused = new Map<number, boolean>();

  constructor(forge: ForgeRepository, writers: Pick<Writers, 'has'>) {
    this.#forge = forge;
    this.#writers = writers;
  }

  remember(comment: number): void {
    setBounded(this.#isRefused, comment, true, maxRememberedComments);
  }

  /** Answers without a request, from what `remember` and `read` have learnt. */
  has(comment: number): boolean {
    return this.#isRefused.get(comment) === true;
  }

  /** @throws ForgeError */
  async read(comment: Comment, isStop: boolean): Promise<boolean> {
    const isRefused = this.#isRefused.get(comment.id) ?? (await this.#hasRefusingReaction(comment, isStop));
    setBounded(this.#isRefused, comment.id, isRefused, maxRememberedComments);
    return isRefused;
  }

  /**
   * Another PC may react with another account, but so may a colleague. Such a reaction therefore undoes neither a stop,
   * nor a command that the mesh has accepted.
   */
  async #hasRefusingReaction(comment: Comment, isStop: boolean): Promise<boolean> {
    const { tracker, server, name } = this.#forge;
    if (comment.by?.login.toLowerCase() === name.owner.toLowerCase()) return false;
    const reactions = (await nullIfInaccessible(tracker.listReactions(comment))) ?? [];
    const mayBeColleague = isStop || reactions.some(({ content }) => content === 'eyes');
    for (const { content, by } of reactions) {
      if (content !== 'confused' || by === null) continue;
      if (by.login === (await server.fetchLoginName())) return true;
      if (!mayBeColleague && (by.isBot || (await this.#writers.has(by.login)))) return true;
    }
    return false;
  }
}
