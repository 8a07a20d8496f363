/** Reads a pull request and writes its approval, as the person whose credentials this shell has. The peer takes no part. */

import { sanitizeName } from '../../base/console-text.ts';
import { failedError } from '../../base/exit.ts';
import type { Environment } from '../../base/process-context.ts';
import { nullIfFailed, nullIfInaccessible, nullOn } from '../../forge/errors.ts';
import { openForge } from '../../forge/open.ts';
import type { Pull } from '../../forge/reviews.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import { parsePullMarker } from '../../forge/text/pull-marker.ts';
import type { Comment } from '../../forge/tracker.ts';
import type { WatchJson } from '../../peer/control/watch-schemas.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { Work } from '../../view/work.ts';
import { Writers } from '../../watch/commands/access/writers.ts';
import { idOfPost, type Post } from '../../watch/conversation/posts.ts';
import { hasWords } from './findings.ts';
import { type PullState, readPullOfWork, readPullState } from './pull-state.ts';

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
  static async open(env: Environment, watch: WatchJson, serverId: string | undefined): Promise<Approver> {
    const server = openForge(env);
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
  async read(work: Work, number: number): Promise<PullState> {
    const pull = await this.#readPull(number);
    if (pull.state !== 'open') throw failedError(`it is ${pull.state}`);
    return readPullState(this.#forge, this.#writers, this.#watch, work, pull);
  }

  /** After a push, a forge shows the old head on the pull request for a while. The branch has the new one. */
  async #readPull(number: number): Promise<Pull> {
    const pull = await this.#forge.reviews.fetchPull(number);
    const branch = pull.state === 'open' && pull.fork === null ? await this.#forge.host.findBranch(pull.branch) : null;
    return { ...pull, head: branch?.commit ?? pull.head };
  }

  /** Returns the commit that the whole pull request is compared with. */
  async findDiffBase({ base, head }: Pick<Pull, 'base' | 'head'>): Promise<CommitId> {
    const commit = await this.#forge.host.findMergeBase(base, head);
    if (commit === null) throw failedError('it shares no commit with its base branch');
    return commit;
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
    const pull = await this.#readPull(number);
    if (pull.state !== 'open') return false;
    if (pull.head !== head) return 'it has just got a new commit';
    if (pull.base !== base) return 'it has just got another base branch';
    const { posts, conversation } = await readPullOfWork(this.#forge, work, pull);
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
