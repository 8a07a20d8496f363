/**
 * What the items of one walk share: the person's account, and the next diff or issue, which loads while the person reads.
 * A diff follows from its two commits, so it cannot be outdated.
 */

import { failedError } from '../../base/exit.ts';
import { computeDiff, type Diff, type DiffRange } from '../../daemon/work/diff.ts';
import { transferTimeoutMs } from '../../daemon/work/saved-work.ts';
import type { ControlClient } from '../../peer/control/client.ts';
import { ControlError } from '../../peer/control/errors.ts';
import type { WatchJson } from '../../peer/control/schemas/watch.ts';
import type { LineageJson, WorkJson } from '../../peer/control/schemas/work.ts';
import { setBounded } from '../../protocol/values/set-bounded.ts';
import { parseIssueKey } from '../../protocol/values/task-key.ts';
import type { PeerJson } from '../../view/peer-json.ts';
import { describeMergeByHand } from '../../view/text/merge/by-hand.ts';
import { referenceOf } from '../../view/text/task-name.ts';
import type { PeerNameLookup } from '../../view/text/task-text.ts';
import { findOpeningStep, type Work } from '../../view/work.ts';
import type { Context } from '../context.ts';
import { findWatch } from '../forge/is-watched.ts';
import { Approver } from './approver.ts';
import { EndedPullError } from './pull-state.ts';

/** About 25,000 lines. */
export const maxReviewedDiffBytes = 1024 ** 2;

export interface ReviewFacts {
  readonly number: number;
  readonly repository: WorkJson['repository'];
  readonly received: LineageJson['received'];
  readonly watch: WatchJson;
  readonly approver: Approver;
}

/** A piece of work, and what the peer knows at the same moment. */
export interface FoundWork {
  readonly work: Work;
  readonly pieces: readonly Work[];
  readonly watches: readonly WatchJson[];
  readonly peers: readonly PeerJson[];
  readonly nameOf: PeerNameLookup;
}

export const formatDiffHint = ({ published, origin }: Work): string =>
  `To read the change, run \`peer diff ${referenceOf(published ?? origin)}\``;

/** The async methods throw CliError with the cause of a refusal, and ForgeError. */
export class ReviewSession implements AsyncDisposable {
  readonly context: Context;
  readonly client: ControlClient;
  readonly #approvers = new Map<string, Approver>();
  /** Null for a diff that has failed to load. */
  readonly #diffs = new Map<string, Promise<Diff | null>>();
  readonly #issues = new Map<string, Promise<string | null>>();
  /** The issue is only a reminder, so a forge that hangs may hold up only one item. */
  #hasIssueTimedOut = false;
  readonly #preloads: Promise<void>[] = [];
  readonly #closing = new AbortController();

  constructor(context: Context, client: ControlClient) {
    this.context = context;
    this.client = client;
  }

  async readFacts({ work, watches }: FoundWork): Promise<ReviewFacts> {
    const { published, pull, origin } = work;
    if (published === null) throw failedError('it has no result yet');
    const byHand = `${describeMergeByHand(published)}. ${formatDiffHint(work)}`;
    if (pull === null) throw failedError(`it has no pull request. To merge it, ${byHand}`);
    if (pull.state !== 'open') throw new EndedPullError(pull.state);
    const watch = findWatch(origin.repository, watches);
    if (watch === undefined)
      throw failedError(
        `the mesh merges only in a watched repository. Run \`peer watch --repo ${origin.repository}\`, or ${byHand}`,
      );
    const { signal } = this.#closing;
    const { repository, lineage } = await this.client.call('work', {
      id: published.id,
      timeoutMs: transferTimeoutMs,
    });
    const serverId = repository.type === 'github' ? repository.server : undefined;
    const key = JSON.stringify([serverId, watch.repository, watch.bots, watch.reviewBots, watch.ignoredChecks]);
    const approver = this.#approvers.get(key) ?? (await Approver.open(this.context.env, watch, serverId, signal));
    this.#approvers.set(key, approver);
    const isListed = watch.onlyFrom?.some((login) => login.toLowerCase() === approver.login.toLowerCase()) ?? true;
    if (!isListed && findOpeningStep(work) === null)
      throw failedError('the mesh has not opened it, and `--only-from` does not list your account');
    return { number: pull.number, repository, received: lineage?.received, watch, approver };
  }

  async loadDiff({ published, current }: Work, range: DiffRange): Promise<Diff> {
    const key = `${range.base} ${range.commit} ${range.since?.commit}`;
    const loaded = this.#diffs.has(key) && (await this.#diffs.get(key));
    if (loaded) return loaded;
    const { env } = this.context;
    const style = { colours: !env.NO_COLOR && env.TERM !== 'dumb', maxBytes: maxReviewedDiffBytes };
    const diff = computeDiff(this.context, this.client, published ?? current, style, {
      ...range,
      signal: this.#closing.signal,
    });
    // Keep the present diff, the next one, and one after a push.
    setBounded(
      this.#diffs,
      key,
      diff.catch(() => null),
      3,
    );
    return diff;
  }

  /** Reads the text of the work's issue with the peer's credentials. Empty without an issue, and null if that fails. */
  async loadIssue({ origin: { key, repository } }: Work): Promise<string | null> {
    const number = parseIssueKey(key)?.number;
    if (number === undefined) return '';
    const [owner = '', name = ''] = repository.split('/');
    const read = async (): Promise<string | null> => {
      if (this.#hasIssueTimedOut) return null;
      try {
        return (await this.client.call('forgeIssue', { body: { owner, name, number, allComments: false } })).text;
      } catch (error) {
        this.#hasIssueTimedOut ||= error instanceof ControlError && error.code === 'broken';
        return null;
      }
    };
    return this.#issues.getOrInsertComputed(key, read);
  }

  preloadIssue(work: Work): void {
    // biome-ignore lint/nursery/noFloatingPromises: it never rejects, and the next call returns its result
    this.loadIssue(work);
  }

  /** Ignores a failure, because the review of that result tries again, and reports it. */
  preloadDiff(next: Promise<FoundWork>): void {
    const load = async (found: FoundWork): Promise<void> => {
      const { approver, number, repository } = await this.readFacts(found);
      const { head, mergeBase } = await approver.readRange(number);
      if (mergeBase !== null) await this.loadDiff(found.work, { repository, base: mergeBase, commit: head });
    };
    this.#preloads.push(next.then(load).catch(() => {}));
  }

  /** Stops loading, and waits until the temporary files are gone. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort();
    await Promise.all(this.#preloads);
  }
}
