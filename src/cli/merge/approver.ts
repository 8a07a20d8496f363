/** Reads a pull request and writes its approval, as the person whose credentials this shell has. The peer takes no part. */

import { sanitizeName } from '../../base/console-text.ts';
import { failedError } from '../../base/exit.ts';
import type { Environment } from '../../base/process-context.ts';
import { findMergeBaseWithBranch } from '../../forge/code-host.ts';
import { nullIfFailed, nullIfInaccessible, nullOn } from '../../forge/errors.ts';
import { openForge } from '../../forge/open.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import { parsePullMarker } from '../../forge/text/pull-marker.ts';
import type { Comment } from '../../forge/tracker.ts';
import type { WatchJson } from '../../peer/control/schemas/watch.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { Work } from '../../view/work.ts';
import { Writers } from '../../watch/commands/access/writers.ts';
import { idOfPost, type Post } from '../../watch/conversation/posts.ts';
import { hasWords } from './findings.ts';
import { type PullState, readDiscussion, readPullState, withNewestHead } from './pull-state.ts';

/** An App's variables win over every token. */
const withoutAppAdvice = 'run `env -u GITHUB_APP_ID -u GITHUB_APP_PRIVATE_KEY_FILE peer merge` with your own token';

/** All async methods throw ForgeError. */
export class Approver {
  readonly login: string;
  readonly #forge: ForgeRepository;
  readonly #writers: Writers;
  readonly #watch: WatchJson;

  private constructor(forge: ForgeRepository, writers: Writers, watch: WatchJson, login: string) {
    this.#watch = watch;
    this.#forge = forge;
    this.#writers = writers;
    this.login = login;
  }

  /**
   * `serverId` names the forge that has the repository.
   * @throws CliError unless the credentials are those of a person with write access.
   */
  static async open(
    env: Environment,
    watch: WatchJson,
    serverId: string | undefined,
    signal: AbortSignal,
  ): Promise<Approver> {
    const server = openForge(env, { signal });
    if (server.id !== serverId)
      throw failedError(
        `this shell uses ${server.url}, and the repository is on another server: check GITEA_SERVER_URL`,
      );
    if (!(await server.hasLogin()))
      throw failedError(`this shell has no ${server.name} credentials: ${server.loginAdvice}`);
    const [owner = '', name = ''] = watch.repository.split('/');
    const forge = server.repository({ owner, name });
    const listedBots = server.lacksBotAccounts ? [...watch.bots, ...(watch.reviewBots ?? [])] : [];
    const isBot = (login: string): boolean =>
      login.endsWith('[bot]') || listedBots.some((bot) => bot.toLowerCase() === login.toLowerCase());
    // The token of a GitHub App's installation may not ask who it is.
    const login = await nullOn(['forbidden'], server.fetchLoginName());
    if (login === null || isBot(login))
      throw failedError(
        `only a person can approve a merge, and this shell has the credentials of an app or a bot: ${env.GITHUB_APP_ID ? withoutAppAdvice : 'use your own token'}`,
      );
    const writers = new Writers(forge, Date.now, () => ({ reviewBots: listedBots }));
    if (!(await nullIfInaccessible(writers.has(login))))
      throw failedError(
        `${sanitizeName(login)} has no write access to ${watch.repository}: use the token of someone who has`,
      );
    return new Approver(forge, writers, watch, login);
  }

  /** @throws CliError if the pull request has ended. */
  read(work: Work, number: number): Promise<PullState> {
    return readPullState({ forge: this.#forge, writers: this.#writers, watch: this.#watch }, work, number);
  }

  /** Reads only the two commits of the pull request's diff. */
  async readRange(number: number): Promise<{ readonly head: CommitId; readonly mergeBase: CommitId | null }> {
    const { base, head } = await this.#forge.reviews.fetchPull(number);
    return { head, mergeBase: await this.findMergeBase(base, head) };
  }

  findMergeBase(branch: string, commit: CommitId): Promise<CommitId | null> {
    return findMergeBaseWithBranch(this.#forge.host, branch, commit);
  }

  /**
   * Comments `/peer merge`. No forge can make that depend on what the person has seen, so the pull request is read once
   * more.
   * @throws CliError if a push or a comment may have come first. The approval is then deleted.
   */
  async approve(work: Work, shown: PullState): Promise<void> {
    const id = await this.#forge.tracker.postComment(shown.pull.number, '/peer merge');
    const cause = await nullIfFailed(this.#findRace(work, shown, id));
    if (cause === false) return;
    const text = cause ?? 'it could not be read again';
    const isDeleted = await nullIfFailed(this.#forge.tracker.deleteComment(id).then(() => true));
    throw failedError(isDeleted ? text : `${text}: delete your comment \`/peer merge\` now, or the mesh may merge it`);
  }

  async #findRace(work: Work, shown: PullState, approvalId: number): Promise<string | false> {
    const { number, head, base } = shown.pull;
    const listed = await this.#forge.reviews.fetchPull(number);
    if (listed.state !== 'open') return false;
    const [pull, { posts, conversation }] = await Promise.all([
      withNewestHead(this.#forge, listed),
      readDiscussion(this.#forge, work, listed),
    ]);
    if (pull.head !== head) return 'it has just got a new commit';
    if (pull.base !== base) return 'it has just got another base branch';
    const isShown = (post: Post) =>
      shown.posts.some((one) => idOfPost(one) === idOfPost(post) && one.body === post.body);
    for (const post of posts.filter((one) => hasWords(one) && !isShown(one)))
      if (await this.#writers.has(post.by)) return `${sanitizeName(post.by)} has just commented`;
    // An approval accepts only the lists that come before it.
    const isNewList = ({ id, body }: Comment): boolean =>
      id < approvalId &&
      parsePullMarker(body)?.type === 'warnings' &&
      !shown.pull.conversation.some((one) => one.id === id);
    return conversation.some(isNewList) && 'the mesh has just listed a warning';
  }
}
