/** Reads a pull request and writes its approval, as the person whose credentials this shell has. The peer takes no part. */
import { sanitizeName } from '../../base/console-text.ts';
import { failedError } from '../../base/exit.ts';
import type { Environment } from '../../base/process-context.ts';
import { MeshComments } from '../../forge/comments.ts';
import { nullIfFailed, nullIfInaccessible, nullOn } from '../../forge/errors.ts';
import { openForge } from '../../forge/open.ts';
import type { Pull } from '../../forge/reviews.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import { onceMarkerPrefix } from '../../forge/text/marker.ts';
import { isByMesh } from '../../forge/text/replies.ts';
import type { WatchJson } from '../../peer/control/watch-schemas.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { parseIssueKey } from '../../protocol/values/task-key.ts';
import type { Work } from '../../view/work.ts';
import { Writers } from '../../watch/commands/access/writers.ts';
import { listPullPosts, type Post, toPost } from '../../watch/conversation/posts.ts';
import type { PullState } from './obstacles.ts';

/** All async methods throw ForgeError. */
export class Approver {
  readonly login: string;
  readonly #forge: ForgeRepository;
  readonly #writers: Writers;

  private constructor(forge: ForgeRepository, writers: Writers, login: string) {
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
        'only a person can approve a merge, and this shell has the credentials of an app or a bot: use your own token',
      );
    const writers = new Writers(forge, Date.now, () => ({ reviewBots: listedBots }));
    if (!(await nullIfInaccessible(writers.has(login))))
      throw failedError(
        `${sanitizeName(login)} has no write access to ${watch.repository}: use the token of someone who has`,
      );
    return new Approver(forge, writers, login);
  }

  async read({ origin }: Work, number: number): Promise<PullState> {
    const { tracker } = this.#forge;
    const issues = [parseIssueKey(origin.key)?.number ?? [], origin.part?.parent ?? []].flat();
    const [onPull, onIssues, events, notices] = await Promise.all([
      listPullPosts(this.#forge, number),
      Promise.all(issues.map((issue) => tracker.listComments(issue))),
      Promise.all([number, ...issues].map((issue) => tracker.listEvents(issue))),
      new MeshComments(this.#forge).list(number, onceMarkerPrefix),
    ]);
    const issuePosts = onIssues.flat().flatMap((comment) => (isByMesh(comment.body) ? [] : toPost(comment, 'issue')));
    const posts: Post[] = [];
    for (const post of [...onPull, ...issuePosts]) if (await this.#writers.has(post.by)) posts.push(post);
    return { pull: await this.#readPull(number), posts, events: events.flat(), notices };
  }

  /** After a push, a forge shows the old head on the pull request for a while. The branch has the new one. */
  async #readPull(number: number): Promise<Pull> {
    const pull = await this.#forge.reviews.fetchPull(number);
    const branch = pull.state === 'open' && pull.fork === null ? await this.#forge.host.findBranch(pull.branch) : null;
    return { ...pull, head: branch?.commit ?? pull.head };
  }

  /** Returns the commit that the whole pull request is compared with. */
  async findDiffBase({ base, head }: Pull): Promise<CommitId> {
    const commit = await this.#forge.host.findMergeBase(base, head);
    if (commit === null) throw failedError('it shares no commit with its base branch');
    return commit;
  }

  /**
   * Comments `/peer merge`. No forge can make that depend on the head, so the head is read once more.
   * @throws CliError if a push may have come first. The comment is then deleted.
   */
  async approve({ number, head }: Pull): Promise<void> {
    const id = await this.#forge.tracker.postComment(number, '/peer merge');
    const after = await nullIfFailed(this.#readPull(number));
    if (after !== null && (after.state !== 'open' || after.head === head)) return;
    const cause = after === null ? 'it could not be read again' : 'it has just got a new commit';
    const isDeleted = await nullIfFailed(this.#forge.tracker.deleteComment(id).then(() => true));
    throw failedError(
      isDeleted ? cause : `${cause}: delete your comment \`/peer merge\` now, or the mesh may merge it`,
    );
  }
}
