import { BaseChecks } from '../../forge/checks/base-checks.ts';
import type { CheckExemptions, CheckSelection } from '../../forge/checks/counted-checks.ts';
import type { MeshComments } from '../../forge/comments.ts';
import { nullIfInaccessible } from '../../forge/errors.ts';
import { EmptyPulls } from '../../forge/pulls/empty-pulls.ts';
import { findHolds } from '../../forge/pulls/hold.ts';
import type { LineComment, MergeRules, Pull } from '../../forge/reviews.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import { eventMarkerPrefix, onceMarkerPrefix } from '../../forge/text/marker.ts';
import { parsePullMarker } from '../../forge/text/pull-marker.ts';
import { UpdateHistory } from '../../forge/updates/history.ts';
import type { CommitId, WallMs } from '../../protocol/values/ids.ts';
import { isRecheck } from '../../protocol/values/task-key.ts';
import type { Work } from '../../view/work.ts';
import {
  hasInstructions,
  isOnlyAboutMerging,
  isOnlyMistakenCommand,
  parsePeerCommand,
} from '../commands/syntax/grammar.ts';
import type { FactLoaders } from './facts/fact.ts';
import { type OpenPull, readOpenPull, toFeedback } from './open-pull.ts';
import type { DesiredPullState } from './plan/desired-state.ts';
import type { Notice, PullSnapshot } from './plan/input.ts';
import { isConflictRepair } from './plan/merge-line/repairs.ts';
import { endOf, hasFoundConflict, isVerdictCurrent } from './plan/recheck.ts';
import { listAnswers } from './plan/requests/answers.ts';
import type { CommandSource } from './pull-commands.ts';
import type { PullTasks } from './pull-tasks.ts';
import type { FollowedRepository, FollowUpTask, TrackedPull } from './tracked-pull.ts';

export interface ReaderDeps {
  readonly forge: ForgeRepository;
  readonly pullTasks: Pick<PullTasks, Exclude<keyof PullTasks, 'completeFollowUp' | 'listExpiredPulls'>>;
  readonly now: () => WallMs;
  readonly commands: CommandSource;
  readonly getCheckExemptions?: () => CheckExemptions;
}

export const rulesTtlMs = 5 * 60_000;
/** For this long after a push, a forge may still show the conflict that the push has resolved. */
const conflictLagMs = 2 * 60_000;

/** Reads what the rules need at every poll of a pull request. All async methods throw ForgeError. */
export class PullReader {
  readonly #deps: ReaderDeps;
  readonly #comments: MeshComments;
  readonly #updates: UpdateHistory;
  readonly #emptyPulls: EmptyPulls;
  readonly #rulesByBase = new Map<string, { readonly at: number; readonly rules: MergeRules }>();
  readonly #tipsByBase = new Map<string, CommitId | null>();

  constructor(deps: ReaderDeps, comments: MeshComments) {
    this.#deps = deps;
    this.#comments = comments;
    this.#updates = new UpdateHistory(deps.forge);
    this.#emptyPulls = new EmptyPulls(deps.forge, deps.now);
  }

  /** Clears the cached tips of the base branches. Called at the start of each poll, and right before a merge. */
  forgetTips(): void {
    this.#tipsByBase.clear();
  }

  async hasBaseMoved(base: string, from: CommitId | null): Promise<boolean> {
    this.#tipsByBase.delete(base);
    return (await this.#tipOf(base)) !== from;
  }

  /** Clears all that the forge has said about access and rules. Called before the last reading ahead of a merge. */
  forgetAccess(): void {
    this.#deps.forge.reviews.forgetAbsences?.();
    this.#deps.commands.forgetPermissions();
    this.#rulesByBase.clear();
  }

  async read(tracked: TrackedPull, listed: Pull, tasks: readonly FollowUpTask[]) {
    const { forge, pullTasks, now, commands } = this.#deps;
    const read = await this.#emptyPulls.correct(await this.#withTrueHead(listed));
    const withCommands = await readOpenPull(
      forge,
      read,
      now(),
      (one) => commands.isWorkRequest(one, read.number),
      tracked.issue,
      this.#checkSelectionOf(await this.#mergeRulesOf(read.base)),
      pullTasks.pc.replyRulesSince,
    );
    const desired = await commands.readDesiredState(tracked, withCommands, tasks);
    const said = withoutBareCommands(withCommands, desired);
    const work = pullTasks.findWork(forge.name, read.number, read.head);
    const answers = listAnswers(said, tasks, tracked.issue, pullTasks.pc.replyRulesSince).map((post) =>
      toFeedback(post, read.number),
    );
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
      ...desired,
      pull,
      work,
      testers: pullTasks.listTesters(work),
      writers,
      queueState: (await forge.reviews.mergeQueue?.fetchState(pull.number)) ?? ({ type: 'none' } as const),
      baseTip,
      holds: await findHolds(this.#comments, pull.conversation),
      notices: await this.#listNotices(pull),
      lastReply: (await this.#comments.filter(pull.conversation, eventMarkerPrefix)).at(-1)?.body,
      mergeRules: await this.#mergeRulesOf(pull.base),
    };
  }

  loadersFor({ pull, mergeRules }: PullSnapshot, watch: FollowedRepository | undefined): FactLoaders {
    const { forge, pullTasks, now, commands } = this.#deps;
    return {
      forge,
      commands,
      updates: this.#updates,
      watchBase: watch?.base,
      watchedSince: watch?.since ?? Infinity,
      checks: new BaseChecks(forge, pull.base, this.#checkSelectionOf(mergeRules), now),
      warn: (problem) => pullTasks.warnAutoMergeProblem(forge.name, `#${pull.number}: ${problem}`),
    };
  }

  #checkSelectionOf(rules: MergeRules): CheckSelection {
    return { ...rules, ignoredChecks: [], ...this.#deps.getCheckExemptions?.() };
  }

  async #listNotices({ conversation }: OpenPull): Promise<readonly Notice[]> {
    return (await this.#comments.filter(conversation, onceMarkerPrefix)).flatMap(({ id, at, body }) => {
      const marker = parsePullMarker(body);
      return marker === null ? [] : { id, at, marker };
    });
  }

  /** After a push, the forge shows the old head commit on the pull request for a while. The branch has the new one. */
  async #withTrueHead(pull: Pull): Promise<Pull> {
    if (pull.state !== 'open' || pull.fork !== null) return pull;
    const head = (await nullIfInaccessible(this.#deps.forge.host.findBranch(pull.branch)))?.commit ?? pull.head;
    return head === pull.head ? pull : { ...pull, head, isMergeable: null, isBehind: false, isEmpty: false };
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

/**
 * Removes the commands that give an agent nothing to do. Keeps a bare `/peer` that is a reply in a thread, because it
 * asks the agent to answer that thread.
 */
function withoutBareCommands(pull: OpenPull, { answeredIds, expiredIds }: DesiredPullState): OpenPull {
  const isBareCommand = ({ body }: Pick<LineComment, 'body'>, isReply: boolean): boolean => {
    const command = parsePeerCommand(body, () => false);
    if (command === null || command.isVague) return isOnlyAboutMerging(body) || isOnlyMistakenCommand(body);
    return command.type === 'stop' || (!isReply && !hasInstructions(command, body));
  };
  const settledIds = [...answeredIds, ...expiredIds];
  return {
    ...pull,
    comments: pull.comments.filter((comment) => !isBareCommand(comment, comment.thread !== comment.id)),
    reviews: pull.reviews.filter((one) => (one.isComment ? !settledIds.includes(one.id) : !isBareCommand(one, false))),
  };
}

/** If a follow-up has pushed a commit that merges with the current tip of the base branch, returns when. Otherwise 0. */
function resolutionTimeOf(work: Work | null, baseTip: CommitId | null): number {
  const step = work?.head?.checkedBy;
  if (!step?.continues || isRecheck(step)) return 0;
  // The result of an older PC does not say which tip it has merged.
  const mayHaveTip = step.result?.base === undefined && isConflictRepair(step);
  return mayHaveTip || isVerdictCurrent(work, baseTip) ? endOf(step) : 0;
}
