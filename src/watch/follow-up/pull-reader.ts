import { CodedError } from '../../base/exit.ts';
import { isTransient } from '../../base/retry.ts';
import type { MeshComments } from '../../forge/comments.ts';
import type { CheckSelection } from '../../forge/counted-checks.ts';
import { nullIfInaccessible, nullIfRefused } from '../../forge/errors.ts';
import type { Revision } from '../../forge/git/undone-change.ts';
import { findHolds } from '../../forge/hold.ts';
import { findLongLivedCause } from '../../forge/long-lived.ts';
import { PullRequestForge } from '../../forge/pull-request-forge.ts';
import {
  failsAlike,
  hasFailed,
  type LineComment,
  type MergeRules,
  type Pull,
  type PullCheck,
} from '../../forge/reviews.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import { eventMarkerPrefix, onceMarkerPrefix, parseOnceMarker } from '../../forge/text/marker.ts';
import { checksFile } from '../../protocol/checks.ts';
import type { CommitId, WallMs } from '../../protocol/values/ids.ts';
import { isRecheck, parsePullKey } from '../../protocol/values/task-key.ts';
import type { Work } from '../../view/work.ts';
import { hasInstructions, isOnlyAboutMerging, parsePeerCommand } from '../commands/grammar.ts';
import { type OpenPull, readChecks, readOpenPull } from './open-pull.ts';
import { listAnswers } from './plan/posts.ts';
import { endOf, hasFoundConflict, isVerdictCurrent } from './plan/recheck.ts';
import type { Notice, PullQuery, PullQueryResults, PullSnapshot } from './plan/state.ts';
import type { PullWish } from './plan/wish.ts';
import type { CommandSource } from './pull-commands.ts';
import type { FollowUpMesh, FollowUpTask, TrackedPull } from './pull-mesh.ts';

export interface ReaderDeps {
  readonly forge: ForgeRepository;
  readonly mesh: FollowUpMesh;
  readonly now: () => WallMs;
  readonly commands: CommandSource;
  /** Returns the names that the watch's `--ignore-check` has given. */
  readonly listIgnoredChecks?: () => readonly string[];
}

type ForgeFacts =
  | 'pull'
  | 'work'
  | 'baseTip'
  | 'holds'
  | 'notices'
  | 'lastReply'
  | 'writers'
  | 'mergeRules'
  | 'queueState';

export const rulesTtlMs = 5 * 60_000;
/** For this long after a push, a forge may still show the conflict that the push has resolved. */
const conflictLagMs = 2 * 60_000;
/** A release adds a commit or two with `[skip ci]` to the base branch. */
const maxUncheckedCommits = 2;
/** A bot proposes the newest version, so a reverted update was among the last ones from its branch. */
const maxEarlierUpdates = 5;

/** Reads from the forge what the planner needs to know about a pull request. All methods throw ForgeError. */
export class PullReader {
  readonly #deps: ReaderDeps;
  readonly #comments: MeshComments;
  readonly #rulesByBase = new Map<string, { readonly at: number; readonly rules: MergeRules }>();
  readonly #tipsByBase = new Map<string, CommitId | null>();

  constructor(deps: ReaderDeps, comments: MeshComments) {
    this.#deps = deps;
    this.#comments = comments;
  }

  /** The tip of a base branch is read once in each poll, and again around a merge. */
  forgetTips(): void {
    this.#tipsByBase.clear();
  }

  async read(
    tracked: TrackedPull,
    listed: Pull,
    tasks: readonly FollowUpTask[],
  ): Promise<Pick<PullSnapshot, ForgeFacts> & PullWish> {
    const { forge, mesh, now, commands } = this.#deps;
    const read = await this.#withTrueHead(listed);
    const withCommands = await readOpenPull(
      forge,
      read,
      now(),
      (one) => commands.isWorkRequest(one, read.number),
      tracked.issue,
      await this.#checkSelectionOf(read.base),
    );
    const wish = await commands.readWish(tracked, withCommands, tasks);
    const said = withoutBareCommands(withCommands, wish);
    const work = mesh.findWork(forge.name, read.number, read.head);
    const answers = listAnswers(said, tasks).map(({ id, by, body, at, editedAt }) => ({
      id,
      by,
      body,
      at,
      editedAt,
      isComment: true as const,
    }));
    const baseTip = await this.#tipOf(read.base);
    const mayBeResolved = read.isMergeable === false && now() - resolutionTimeOf(work, baseTip) < conflictLagMs;
    const isMergeable = hasFoundConflict({ pull: read, work, baseTip })
      ? false
      : mayBeResolved
        ? null
        : read.isMergeable;
    const pull = { ...said, reviews: [...said.reviews, ...answers], isMergeable };
    const logins = [...pull.posts, ...pull.comments, ...pull.reviews, ...pull.decisions].map(({ by }) => by);
    const writers = new Set<string>();
    for (const login of new Set(pull.fork === null ? logins : [...logins, pull.author]))
      if (await commands.canRequestWork(login)) writers.add(login);
    return {
      ...wish,
      pull,
      work,
      writers,
      queueState: (await forge.reviews.mergeQueue?.fetchState(pull.number)) ?? { type: 'none' },
      baseTip,
      holds: await findHolds(this.#comments, pull.conversation),
      notices: await this.#listNotices(pull),
      lastReply: (await this.#comments.filter(pull.conversation, eventMarkerPrefix)).at(-1)?.body,
      mergeRules: await this.#mergeRulesOf(pull.base),
    };
  }

  async runQuery(
    pull: OpenPull,
    { topic, checks = [], commits = [] }: PullQuery,
    watchBase?: string,
  ): Promise<PullQueryResults[keyof PullQueryResults]> {
    const { reviews } = this.#deps.forge;
    const { number, base } = pull;
    switch (topic) {
      case 'rules':
        return (await nullIfInaccessible(reviews.fetchRuleState(number))) ?? { demand: 'review', wait: 'rules' };
      case 'owners':
        return reviews.listMissingCodeOwners?.(number) ?? [];
      case 'conversations':
        return nullIfInaccessible(reviews.fetchThreadStatus(number));
      case 'baseChecks':
        return this.#checksOf(base, await this.#tipOf(base));
      case 'mergeBaseChecks':
        return this.#mergeBaseChecksOf(base, pull.head);
      case 'recentBaseChecks':
        return this.#listRecentBaseChecks(base, pull.head);
      case 'earlierFailures':
        return this.#listOwnFailures(base, commits);
      case 'earlierChecks':
        for (const commit of commits) {
          // A force push may have removed the commit.
          const found = await nullIfRefused(this.#checksOf(base, commit));
          if (found?.length) return { commit, checks: found };
        }
        return null;
      case 'pushes':
        return reviews.listPushes(pull);
      case 'cleanMerges':
        return this.#findCleanMerges(pull);
      case 'lastReset':
        return reviews.findLastReset(number);
      case 'approvedChange':
        return this.#judgeRepairs(pull, commits);
      case 'sameUpdate':
        return this.#findSameUpdate(pull);
      case 'isHeadLongLived':
        return (await findLongLivedCause(this.#deps.forge, pull.branch, watchBase)) !== null;
      case 'endedBasePull':
        return this.#findEndedPullFrom(base, watchBase);
      case 'editsChecksFile':
        return this.#editsChecksFile(pull);
      case 'failures':
        return Promise.all(checks.map(async (check) => ({ ...check, ...(await reviews.fetchFailureDetails(check)) })));
      case 'removal': {
        const removal = await reviews.mergeQueue?.findRemoval(number);
        return removal ? { ...removal, checks: await this.#checksOf(base, removal.testedCommit) } : null;
      }
    }
  }

  async #checkSelectionOf(base: string): Promise<CheckSelection> {
    return { ...(await this.#mergeRulesOf(base)), ignoredChecks: this.#deps.listIgnoredChecks?.() ?? [] };
  }

  async #checksOf(base: string, commit: CommitId | null): Promise<readonly PullCheck[]> {
    if (commit === null) return [];
    const { forge, now } = this.#deps;
    return (await readChecks(forge.reviews, commit, now(), await this.#checkSelectionOf(base))).checks;
  }

  async #mergeBaseChecksOf(base: string, commit: CommitId): Promise<readonly PullCheck[]> {
    return this.#checksOf(base, await nullIfRefused(this.#deps.forge.host.findMergeBase(base, commit)));
  }

  async #listRecentBaseChecks(base: string, head: CommitId): Promise<readonly PullCheck[]> {
    const { host } = this.#deps.forge;
    let commit = await nullIfRefused(host.findMergeBase(base, head));
    for (let skipped = 0; commit !== null; skipped += 1) {
      const checks = await this.#checksOf(base, commit);
      if (checks.some(({ isSkipped }) => !isSkipped)) return checks;
      commit = skipped < maxUncheckedCommits ? await nullIfRefused(host.findParent(commit)) : null;
    }
    return [];
  }

  async #editsChecksFile({ base, head }: OpenPull): Promise<boolean> {
    const { host } = this.#deps.forge;
    const start = (await host.findMergeBase(base, head)) ?? (await this.#tipOf(base));
    return (start && (await host.findBlobId(checksFile, start))) !== (await host.findBlobId(checksFile, head));
  }

  async #listOwnFailures(base: string, commits: readonly CommitId[]): Promise<readonly PullCheck[]> {
    const own: PullCheck[] = [];
    for (const commit of commits) {
      // A force push may have removed the commit.
      const failed = (await nullIfRefused(this.#checksOf(base, commit)))?.filter(hasFailed) ?? [];
      const inherited = failed.length === 0 ? [] : await this.#mergeBaseChecksOf(base, commit);
      own.push(...failed.filter((check) => !failsAlike(inherited, check)));
    }
    return own;
  }

  async #listNotices({ conversation }: OpenPull): Promise<readonly Notice[]> {
    return (await this.#comments.filter(conversation, onceMarkerPrefix)).flatMap(({ id, at, body }) => {
      const topic = parseOnceMarker(body);
      return topic === null ? [] : { id, at, topic };
    });
  }

  /** A pull request follows its branch with a delay. Until then, its head and its conflicts are those of an old commit. */
  async #withTrueHead(pull: Pull): Promise<Pull> {
    if (pull.state !== 'open' || pull.fork !== null) return pull;
    const head = (await nullIfInaccessible(this.#deps.forge.host.findBranch(pull.branch)))?.commit ?? pull.head;
    return head === pull.head ? pull : { ...pull, head, isMergeable: null, isBehind: false, isEmpty: false };
  }

  async #findCleanMerges(pull: OpenPull): Promise<PullQueryResults['cleanMerges']> {
    const { forge, mesh } = this.#deps;
    try {
      return await new PullRequestForge(forge).findCleanMerges(pull);
    } catch (error) {
      if (!(error instanceof CodedError)) throw error;
      mesh.warnAutoMergeProblem(forge.name, `#${pull.number}: ${error.message}`);
      return isTransient(error) ? null : new Map();
    }
  }

  async #judgeRepairs(pull: OpenPull, heads: readonly CommitId[]): Promise<PullQueryResults['approvedChange']> {
    const { forge, mesh } = this.#deps;
    const revisions: Revision[] = [];
    for (const head of heads) {
      const mergeBase = await forge.host.findMergeBase(pull.base, head);
      if (mergeBase === null) return { type: 'unknown', isTransient: false };
      revisions.push({ head, mergeBase });
    }
    const [[approved, ...repairs], baseTip] = [revisions, await this.#tipOf(pull.base)];
    if (approved === undefined || baseTip === null) return { type: 'unknown', isTransient: false };
    try {
      const path = await new PullRequestForge(forge).findUndoneFile({ approved, repairs, baseTip });
      return path === null ? { type: 'kept' } : { type: 'undone', path };
    } catch (error) {
      if (!(error instanceof CodedError)) throw error;
      mesh.warnAutoMergeProblem(forge.name, `#${pull.number}: ${error.message}`);
      return { type: 'unknown', isTransient: isTransient(error) };
    }
  }

  async #findSameUpdate({ number, branch, base, head }: OpenPull): Promise<PullQueryResults['sameUpdate']> {
    const { forge, mesh } = this.#deps;
    const pulls = await forge.reviews.listPullsFrom(branch);
    const merged = pulls.filter((pull) => pull.state === 'merged' && pull.base === base).slice(0, maxEarlierUpdates);
    if (merged.length === 0) return null;
    const mergeBase = await forge.host.findMergeBase(base, head);
    if (mergeBase === null) return 'not-comparable';
    try {
      const same = await new PullRequestForge(forge).findHeadWithUpdate(
        { head, mergeBase },
        merged.map((pull) => pull.head),
      );
      return merged.find((pull) => pull.head === same)?.number ?? null;
    } catch (error) {
      if (!(error instanceof CodedError)) throw error;
      mesh.warnAutoMergeProblem(forge.name, `#${number}: ${error.message}`);
      return isTransient(error) ? 'unknown' : 'not-comparable';
    }
  }

  async #findEndedPullFrom(branch: string, watchBase: string | undefined): Promise<number | null> {
    const { forge } = this.#deps;
    if ((await findLongLivedCause(forge, branch, watchBase)) !== null) return null;
    const pulls = await forge.reviews.listPullsFrom(branch, true);
    return pulls.some(({ state }) => state === 'open') ? null : (pulls[0]?.number ?? null);
  }

  async #tipOf(base: string): Promise<CommitId | null> {
    const tip =
      this.#tipsByBase.get(base) ?? (await nullIfInaccessible(this.#deps.forge.host.findBranch(base)))?.commit ?? null;
    this.#tipsByBase.set(base, tip);
    return tip;
  }

  async #mergeRulesOf(base: string): Promise<MergeRules> {
    const { forge, now } = this.#deps;
    const cached = this.#rulesByBase.get(base);
    if (cached !== undefined && now() - cached.at < rulesTtlMs) return cached.rules;
    const rules = await forge.reviews.fetchMergeRules(base);
    this.#rulesByBase.set(base, { at: now(), rules });
    return rules;
  }
}

/** Leaves only what asks an agent for work. A bare `/peer` in a thread asks it to address that thread. */
function withoutBareCommands(pull: OpenPull, { answeredIds, expiredIds }: PullWish): OpenPull {
  const isBareCommand = ({ body }: Pick<LineComment, 'body'>, isReply: boolean): boolean => {
    const command = parsePeerCommand(body, () => false);
    if (command === null || command.isVague) return isOnlyAboutMerging(body);
    return command.type === 'stop' || (!isReply && !hasInstructions(command, body));
  };
  const settledIds = [...answeredIds, ...expiredIds];
  return {
    ...pull,
    comments: pull.comments.filter((comment) => !isBareCommand(comment, comment.thread !== comment.id)),
    reviews: pull.reviews.filter((one) => (one.isComment ? !settledIds.includes(one.id) : !isBareCommand(one, false))),
  };
}

/** Returns when a follow-up has pushed the head, if it was to resolve a conflict or has merged with `baseTip`. Else 0. */
function resolutionTimeOf(work: Work | null, baseTip: CommitId | null): number {
  const step = work?.head?.checkedBy;
  if (!step?.continues || isRecheck(step)) return 0;
  return parsePullKey(step.key)?.event.kind === 'conflict' || isVerdictCurrent(work, baseTip) ? endOf(step) : 0;
}
