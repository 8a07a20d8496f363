import { MeshComments } from '../../../forge/comments.ts';
import { nullIfNotFound } from '../../../forge/errors.ts';
import { markerPrefix, onceMarker, onceMarkerPrefix } from '../../../forge/text/marker.ts';
import { issueKey } from '../../../protocol/values/task-key.ts';
import { formatBothTimes, formatSkew } from '../../../view/text/clock-text.ts';
import { type Command, keyOf } from '../../commands/command.ts';
import { Histories } from '../../commands/histories.ts';
import { feedStartOf } from '../../commands/horizon.ts';
import { roundsOf } from '../../mesh/mesh-tasks.ts';
import type { Sources } from '../read/sources.ts';

/** The last poll of the repository may have been this long before a PC found that nobody polls. */
const lastPollAgeMs = 60_000;

/**
 * Lasts while no PC polls a repository, because this PC's clock differs from the forge's. Says so once on each issue and
 * pull request where a request waits. It acts on no request, and leaves the poller's own feeds unread.
 */
export class ClockNotices {
  readonly #sources: Sources;
  readonly #histories: Histories;
  readonly #comments: MeshComments;
  readonly #unpolledSince: number;
  readonly #changedIssues = new Set<number>();

  constructor(sources: Sources) {
    this.#sources = sources;
    this.#histories = new Histories(sources.forge.tracker, sources.now);
    this.#comments = new MeshComments(sources.forge);
    this.#unpolledSince = sources.now() - lastPollAgeMs;
  }

  /** @throws ForgeError */
  async post(aheadMs: number): Promise<void> {
    const { watch, now } = this.#sources;
    const news = await this.#histories.readNews(feedStartOf(watch(), now()));
    news.commit(() => false);
    for (const { issue } of [...news.events, ...news.comments]) this.#changedIssues.add(issue);
    for (const issue of this.#changedIssues) {
      const request = await nullIfNotFound(this.#findUntoldRequest(issue));
      if (request) await this.#comments.ensure(issue, this.#toNotice(request, aheadMs));
      this.#changedIssues.delete(issue);
    }
  }

  async #findUntoldRequest(issue: number): Promise<Command | undefined> {
    const { forge, mesh, timelines, watch } = this.#sources;
    const history = this.#histories.get(issue);
    const own = await this.#comments.filter(history.comments, markerPrefix);
    const newest = own.toSorted((a, b) => a.editedAt - b.editedAt).at(-1);
    if (newest?.body.startsWith(`${onceMarkerPrefix}clock `) && newest.at >= this.#unpolledSince) return;
    const round = roundsOf(mesh, issueKey(watch(), issue)).at(-1);
    const isAtWork = round?.endedAt === null;
    const { commands } = await timelines.read(history, {
      asked: round?.needsPerson && round.askedLogin ? [round.askedLogin] : [],
    });
    const handledUntil = Math.min(this.#unpolledSince, (newest?.editedAt ?? 0) + 1);
    const request = commands.findLast(
      ({ answer, at, source }) => answer === undefined && at >= handledUntil && (source !== 'closed' || isAtWork),
    );
    return request && (isAtWork || (await forge.tracker.fetchIssue(issue)).state === 'open') ? request : undefined;
  }

  #toNotice(request: Command, aheadMs: number) {
    const { name } = this.#sources.forge.server;
    const marker = onceMarker(`clock ${keyOf(request)}`);
    const times = formatBothTimes(this.#sources.now() + aheadMs, aheadMs, name);
    const text = `**issue-mesh** had to put off your request, because the clock of its PC was ${formatSkew(aheadMs, name)} (${times}). Correct the wrong clock. The mesh then carries out all requests that have waited, so you need not ask again.`;
    return { marker, body: `${marker}\n${text}`, isFinal: true };
  }
}
