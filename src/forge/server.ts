/**
 * The seam between the mesh and a kind of forge. A folder such as `github/` implements `ForgeServer`, and with it
 * `CodeHost`, `Tracker` and `Reviews`. It translates requests and answers, and decides nothing.
 *
 * These rules hold for every method of the four interfaces:
 * - A failed request throws ForgeError. Null means "there is none", never "the request failed".
 * - Times are by the server's clock. An author that is a plain string comes from `loginOf` in `tracker.ts`.
 * - Requests go only to this server, and the text of a write passes `secrets.redactDeep`.
 * - An optional member is a capability that not every forge has.
 */
import type { AccessCause } from '../protocol/causes.ts';
import type { WallMs } from '../protocol/values/ids.ts';
import type { ForgeClock } from './clock.ts';
import type { CodeHost } from './code-host.ts';
import type { RepositoryName } from './names.ts';
import type { Reviews } from './reviews.ts';
import type { Tracker } from './tracker.ts';

/** What is known about the forge without loading its client. */
export interface ForgeAddress {
  /** For texts that people read, such as `GitHub`. */
  readonly name: string;
  /** The base URL of the website and of git remotes, without a trailing slash. */
  readonly url: string;
  /** The `server` in this forge's tasks. Absent for GitHub. */
  readonly id?: string;
  /** The environment variable that sets `url`. */
  readonly urlVariable: string;
  /** Tells a user how to give this PC a login. */
  readonly loginAdvice: string;
  /** Whether the login is the same in every shell, because it does not come from the environment. */
  readonly isLoginShared?: boolean;
}

export interface ForgeOptions {
  /** The delay before each retry of a failed read. An empty list disables retries. */
  readonly retryDelaysMs?: readonly number[] | undefined;
  /** Aborts every request. */
  readonly signal?: AbortSignal | undefined;
  readonly now?: () => number;
  /** Set for a client that lives long and repeats its reads. It caches more, and must leave some quota to the user. */
  readonly isPolling?: boolean;
  /**
   * Set if no person waits for the answer, and the caller tries again after a transient error. A refusal that may be the
   * forge's mistake then throws `unconfirmed`. `isPolling` implies it.
   */
  readonly isUnattended?: boolean;
}

export interface ForgeServer extends ForgeAddress {
  /** Tells a user what to do if the forge rejects the login. */
  readonly renewalAdvice: string;
  /** Says which logins can download the files that are attached in a private repository, if not all can. */
  readonly privateFilesAdvice?: string;
  /** Set if a bot uses an ordinary account. Only `--allow-bot` then tells it from a person. */
  readonly lacksBotAccounts?: true;
  /** Whether this PC has credentials, valid or not. Sends no request to the forge. */
  hasLogin(): Promise<boolean>;
  /**
   * The last known reason why this PC cannot use the forge. All clients of one environment share this knowledge. Await
   * `hasLogin` or a request before the first call.
   */
  loginProblem(): AccessCause | null;
  /** Returns the login under which this PC comments. */
  fetchLoginName(): Promise<string>;
  /** Sends no request. The poller keeps the result, so it may remember what it has read. */
  repository(name: RepositoryName): ForgeRepository;
  /** Parses the payload of a webhook with a valid signature. Returns null if it is irrelevant to the mesh. */
  parseWebhook(payload: unknown): WebhookDelivery | null;
  /** Returns how many requests about the repository this client has sent so far. */
  countRequests?(name: RepositoryName): number;
  readonly quota?: Quota;
  /** Knows how far this PC's clock is from the forge's. All clients of one environment share it. */
  readonly clock?: ForgeClock;
}

export interface ForgeRepository {
  readonly server: ForgeServer;
  readonly name: RepositoryName;
  readonly host: CodeHost;
  readonly tracker: Tracker;
  readonly reviews: Reviews;
  /**
   * Set by a caller that knows the repository's watch. Returns false if a marker that this login has written at that time
   * belongs to another mesh.
   */
  isOwnAccount?(login: string, at: number): Promise<boolean>;
}

export interface WebhookDelivery extends RepositoryName {
  /** The repository's id. */
  readonly id: number;
  /** The issue that may have a new command. The watcher reads it itself, because the feeds may lag behind a webhook. */
  readonly issue: number | null;
  /** The commit whose checks have changed: see `Reviews.invalidateChecks`. */
  readonly checkedCommit?: string;
}

export interface RateLimit {
  readonly limit: number;
  readonly remaining: number;
  readonly resetAt: WallMs;
}

export interface Quota {
  readonly latestRateLimit: RateLimit | null;
  /** Returns the earliest time at which polling is allowed. */
  nextPollAt(now: number): WallMs;
  /** @throws ForgeError `rate-limited` if polling is not allowed now. */
  require(now: number): void;
}
