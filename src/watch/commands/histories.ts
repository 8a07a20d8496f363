import { isByMesh } from '../../forge/text/replies.ts';
import type { Comment, IssueEvent, Tracker } from '../../forge/tracker.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import { isStopRecord } from './answers.ts';
import { Feed } from './feed.ts';
import type { History } from './timeline.ts';

interface Entry {
  isPull: boolean;
  events: Map<string, IssueEvent>;
  comments: Map<number, Comment>;
  /** Each is set once the items from before the feeds have been read. */
  hasAllEvents: boolean;
  hasAllComments: boolean;
  /** Set if the last read could not tell whether a comment was deleted. `comments` lacks that comment. */
  hasUnconfirmed?: boolean;
  /** The time of the newest item, or of the last read. */
  touchedAt: number;
}

/** What the feeds have brought since the last commit. */
export interface News {
  readonly events: readonly IssueEvent[];
  readonly comments: readonly Comment[];
  /**
   * Takes the news into the histories. Until then, the next read returns them again. Forgets the histories that are
   * older than the feeds, except those that are still needed.
   */
  commit(isNeeded: (issue: number) => boolean): void;
}

/**
 * The history of each issue, as far as the repository's two feeds have shown it. That is enough to find out that
 * nothing is to be done, without a request for each issue. A feed shows no deleted comment, so read an issue's comments
 * again before acting on them. All async methods throw ForgeError.
 */
export class Histories {
  readonly #tracker: Tracker;
  readonly #now: () => WallMs;
  readonly #entries = new Map<number, Entry>();
  readonly #eventFeed: Feed<IssueEvent>;
  readonly #commentFeed: Feed<Comment>;
  /** The feeds have shown all that has happened from this time on. */
  #since = Number.POSITIVE_INFINITY;

  constructor(tracker: Tracker, now: () => WallMs) {
    this.#tracker = tracker;
    this.#now = now;
    this.#eventFeed = new Feed(
      (since) => tracker.listEventsSince(since),
      ({ at }) => at,
    );
    this.#commentFeed = new Feed(
      (since) => tracker.listCommentsSince(since),
      ({ editedAt }) => editedAt,
    );
  }

  async readNews(since: WallMs): Promise<News> {
    const events = await this.#eventFeed.read(since);
    const comments = await this.#commentFeed.read(since);
    const commit: News['commit'] = (isNeeded) => {
      this.#since = since;
      for (const [issue, { touchedAt }] of this.#entries)
        if (touchedAt < since && !isNeeded(issue)) this.#entries.delete(issue);
      for (const event of events.items) this.#touch(event, event.at).events.set(event.id, event);
      for (const comment of comments.items) this.#touch(comment, comment.editedAt).comments.set(comment.id, comment);
      events.commit();
      comments.commit();
    };
    return { events: events.items, comments: comments.items, commit };
  }

  /** Returns the history, which is complete from the time `from` on. */
  async read(issue: number, from: number): Promise<History> {
    await this.readEvents(issue, from);
    if (from <= this.#since && this.#entries.get(issue)?.hasAllComments !== true) await this.rereadComments(issue);
    return this.get(issue);
  }

  /** Events never change, so those from before the feeds are read once. */
  async readEvents(issue: number, from: number): Promise<readonly IssueEvent[]> {
    if (from <= this.#since && this.#entries.get(issue)?.hasAllEvents !== true) await this.#rereadEvents(issue);
    return this.get(issue).events;
  }

  hasUnconfirmed(issue: number): boolean {
    return this.#entries.get(issue)?.hasUnconfirmed === true;
  }

  has(issue: number): boolean {
    return this.#entries.has(issue);
  }

  /** Returns what is known, without a request. */
  get(issue: number): History {
    const { isPull = false, events, comments } = this.#entries.get(issue) ?? {};
    return {
      isPull,
      events: [...(events?.values() ?? [])].sort((a, b) => a.at - b.at),
      comments: [...(comments?.values() ?? [])].sort((a, b) => a.id - b.id),
    };
  }

  /** Reads the whole history, which a feed may show only later. */
  async reread(issue: number, isPull?: true): Promise<void> {
    if (isPull) this.#touch({ issue, isPull }, this.#now());
    await this.#rereadEvents(issue);
    await this.rereadComments(issue);
  }

  async #rereadEvents(issue: number): Promise<void> {
    const listed = await this.#tracker.listEvents(issue);
    const entry = this.#touch({ issue }, this.#now());
    entry.events = new Map([...listed.map((event) => [event.id, event] as const), ...entry.events]);
    entry.hasAllEvents = true;
  }

  async rereadComments(issue: number): Promise<void> {
    const comments = await this.#tracker.listComments(issue);
    const entry = this.#touch(comments[0] ?? { issue }, this.#now());
    entry.comments = new Map(comments.flatMap((comment) => (comment.isUnconfirmed ? [] : [[comment.id, comment]])));
    entry.hasUnconfirmed = comments.some(({ isUnconfirmed }) => isUnconfirmed);
    entry.hasAllComments = true;
  }

  /**
   * Changes when somebody labels, closes, writes or edits, and when the mesh records a stop. It is the same on every PC,
   * because it covers only the time of the feeds.
   */
  versionOf(issue: number): string {
    const { events, comments } = this.get(issue);
    const heard = [
      ...events.map(({ id, at }) => ({ id, at })),
      ...comments.flatMap(({ id, editedAt: at, body }) => (!isByMesh(body) || isStopRecord(body) ? { id, at } : [])),
    ];
    const newestAt = heard.reduce((newest, { at }) => Math.max(newest, at), this.#since);
    return heard.flatMap(({ id, at }) => (at === newestAt ? `${id}@${at}` : [])).join();
  }

  #touch({ issue, isPull }: Pick<Comment, 'issue' | 'isPull'>, at: number): Entry {
    const fresh = {
      isPull: false,
      events: new Map(),
      comments: new Map(),
      hasAllEvents: false,
      hasAllComments: false,
      touchedAt: at,
    };
    const entry: Entry = this.#entries.get(issue) ?? fresh;
    entry.isPull ||= isPull === true;
    entry.touchedAt = Math.max(entry.touchedAt, at);
    this.#entries.set(issue, entry);
    return entry;
  }
}
