/** The mesh's texts on a forge are reconciled: the caller says what should stand there, and this file makes it so. */
import { secrets } from '../base/secrets/secrets.ts';
import { nullIfNotFound, nullOn } from './errors.ts';
import type { Reviews } from './reviews.ts';
import type { ForgeRepository } from './server.ts';
import { type VerdictSection, withSection } from './text/description.ts';
import type { Comment } from './tracker.ts';

export interface MarkedComment {
  /** A hidden text that identifies the comment. It begins the first or the last line of `body`. */
  readonly marker: string;
  readonly body: string;
  /** Set for a text that only its first writer knows, such as an agent's reply. It is never edited. */
  readonly isFinal?: boolean;
}

/** A person who quotes the mesh copies its marker too, but not to these places. */
const hasMarker = (body: string, marker: string): boolean =>
  body.startsWith(marker) || body.startsWith(marker, body.trimEnd().lastIndexOf('\n') + 1);

/** Whether writing `wanted` would change nothing. A forge may trim a text, and a browser sends CRLF. */
export const isSameText = (posted: string, wanted: string): boolean =>
  posted.replaceAll('\r\n', '\n').trim() === secrets.redact(wanted).replaceAll('\r\n', '\n').trim();

/** Reads the description right before it writes, so as not to undo a person's edit. @throws ForgeError */
export async function ensureSection(reviews: Reviews, pull: number, section: VerdictSection): Promise<void> {
  const { body } = await reviews.fetchPull(pull);
  const wanted = withSection(body, section);
  if (wanted !== body) await reviews.editDescription(pull, wanted);
}

/** The mesh's comments in one repository, whichever PC wrote them. All methods throw ForgeError. */
export class MeshComments {
  readonly #forge: ForgeRepository;
  readonly #trustedLogins: Set<string>;
  #login: string | null = null;
  readonly #trusts: ((login: string) => Promise<boolean>) | undefined;

  /** `trusts` replaces the rule for whose markers count. */
  constructor(forge: ForgeRepository, trusts?: (login: string) => Promise<boolean>) {
    this.#trusts = trusts;
    this.#forge = forge;
    this.#trustedLogins = new Set([forge.name.owner.toLowerCase()]);
  }

  /**
   * Posts the comment if it is missing, and edits it if it differs. Any PC may repeat this at any time. `listed` are
   * the issue's comments, if the caller has just read them. Returns whether it has written the text.
   */
  async ensure(issue: number, { marker, body, isFinal }: MarkedComment, listed?: readonly Comment[]): Promise<boolean> {
    const { tracker } = this.#forge;
    let found = await this.filter(listed ?? (await tracker.listComments(issue)), marker);
    const isMissing = found.length === 0;
    if (isMissing) {
      await tracker.postComment(issue, body);
      found = await this.list(issue, marker);
    }
    // Two PCs may post at the same time. Both keep the oldest comment.
    const [oldest, ...duplicates] = found;
    for (const { id, by } of duplicates) {
      // Another account may be a colleague's mesh. If it is a PC of this mesh, that PC deletes its own duplicate.
      const mayDelete = by?.login === oldest?.by?.login || by?.login === (await this.#fetchLogin());
      if (mayDelete) await nullIfNotFound(tracker.deleteComment(id));
    }
    if (oldest === undefined || isFinal || isSameText(oldest.body, body)) return isMissing;
    await tracker.editComment(oldest.id, body);
    return true;
  }

  async list(issue: number, marker: string): Promise<readonly Comment[]> {
    return this.filter(await this.#forge.tracker.listComments(issue), marker);
  }

  /** Returns the mesh's comments with this marker, oldest first. */
  async filter(comments: readonly Comment[], marker: string): Promise<readonly Comment[]> {
    const own: Comment[] = [];
    for (const comment of comments)
      if (hasMarker(comment.body, marker) && (await this.#isTrusted(comment))) own.push(comment);
    return own.sort((a, b) => a.id - b.id);
  }

  async #fetchLogin(): Promise<string> {
    this.#login ??= await this.#forge.server.fetchLoginName();
    return this.#login;
  }

  /** Anybody can copy a marker. The mesh comments as a bot, or as a user with write access. */
  async #isTrusted({ by, at }: Comment): Promise<boolean> {
    if (by === null || (await this.#forge.isOwnAccount?.(by.login, at)) === false) return false;
    if (this.#trusts !== undefined) return this.#trusts(by.login);
    if (by.isBot || this.#trustedLogins.has(by.login.toLowerCase())) return true;
    const { tracker } = this.#forge;
    if (by.login !== (await this.#fetchLogin()) && !(await nullOn(['forbidden'], tracker.hasWriteAccess(by.login))))
      return false;
    this.#trustedLogins.add(by.login.toLowerCase());
    return true;
  }
}
