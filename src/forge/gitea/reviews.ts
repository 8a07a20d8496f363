import { z } from 'zod';
import { parseJsonAs } from '../../base/parse-json.ts';
import { type CommitId, commitIdSchema, wallMs } from '../../protocol/values/ids.ts';
import type { CodeHost } from '../code-host.ts';
import { ForgeError, nullIfNotFound } from '../errors.ts';
import {
  type CheckAddress,
  countApprovals,
  type EarlierBase,
  type MergeRules,
  type NewPull,
  type Pull,
  type PullCheck,
  type PullReset,
  type Push,
  type Reviews,
  type RuleState,
  reachesBack,
  type ThreadStatus,
  toSizeField,
  withoutCancelledTwins,
} from '../reviews.ts';
import { loginOf } from '../tracker.ts';
import { encodePath, type GiteaApi } from './api.ts';
import { fetchFailureDetails, listChecks, rerunChecks } from './checks.ts';
import { Conflicts } from './conflicts.ts';
import { Fingerprints } from './fingerprints.ts';
import { branchSchema, type GiteaPull, hasOwnBranch, listOf, pullSchema } from './schemas.ts';
import { Threads } from './threads.ts';
import { fetchTimeline, type Timeline } from './timeline.ts';

/** A pull request is a draft if its title starts like this. */
const draftPrefix = /^(?:WIP:|\[WIP\])\s*/i;
/** A writer learns only when it merges that a branch must be up to date. That is believed for this long. */
const strictnessTtlMs = 3_600_000;
const mergeScheduled = 'pull_scheduled_merge';
const isAboutAutoMerge = ({ type }: { readonly type: string }): boolean => type.endsWith('_scheduled_merge');

const commitSchema = z.object({ commit: z.object({ message: z.string() }) });
const comparisonSchema = z.object({ total_commits: z.int() });
const pushSchema = z.object({ commit_ids: z.array(commitIdSchema), is_force_push: z.boolean().default(false) });

/** The setting that allows each style, in the order in which Gitea offers them. */
const styleSettings = {
  merge: 'allow_merge_commits',
  rebase: 'allow_rebase',
  'rebase-merge': 'allow_rebase_explicit',
  squash: 'allow_squash_merge',
  'fast-forward-only': 'allow_fast_forward_only_merge',
};

/** The allowed styles, the default one first. The default may be one that is switched off. */
const mergeStylesSchema = z.looseObject({ default_merge_style: z.string() }).transform((settings) => {
  const allowed = Object.entries(styleSettings).flatMap(([style, setting]) => (settings[setting] ? style : []));
  const isDefault = (style: string): boolean => style === settings.default_merge_style;
  return allowed.toSorted((a, b) => Number(isDefault(b)) - Number(isDefault(a)));
});

export class GiteaReviews implements Reviews {
  readonly #api: GiteaApi;
  readonly #path: string;
  readonly #host: Pick<CodeHost, 'findParent'>;
  readonly #conflicts: Conflicts;
  readonly #fingerprints: Fingerprints;
  /** Until when each base branch counts as one that takes only up-to-date branches. */
  readonly #strictUntil = new Map<string, number>();

  constructor(api: GiteaApi, path: string, host: Pick<CodeHost, 'findParent'>) {
    this.#api = api;
    this.#path = path;
    this.#host = host;
    this.#conflicts = new Conflicts(api, path);
    this.#fingerprints = new Fingerprints(api, path);
  }

  async fetchPull(number: number): Promise<Pull> {
    const pull = await this.#api.get(pullSchema, `${this.#path}/pulls/${number}`);
    const timeline = await this.#fetchTimeline(number);
    const order = timeline.findLast(isAboutAutoMerge);
    const autoMergeBy = order?.type === mergeScheduled ? loginOf(order.user) : null;
    const isMergeable = await this.#conflicts.isMergeable(pull);
    const doubt = isMergeable === null && pull.merge_base !== pull.base.sha && ({ mayConflict: true } as const);
    const ownPull = { ...this.#toPull(pull), autoMergeBy, isMergeable, ...doubt, isBehind: await this.#isBehind(pull) };
    const { repo, label: branch, sha } = pull.head;
    if (repo == null || repo.id === pull.base.repo_id) return ownPull;
    // A push appears in the timeline some time after the pull request shows its commit.
    const push = timeline.findLast(({ type }) => type === 'pull_push');
    const pushedAt = push?.body.includes(sha) ? push.created_at : wallMs(this.#api.answeredAt + 1_000);
    const fork = { owner: repo.owner.login, name: repo.name, branch, pushedAt, isWritable: pull.allow_maintainer_edit };
    return { ...ownPull, fork };
  }

  /** Gitea cannot filter by branch. Of the closed pull requests, this reads the 100 that changed last, or else all. */
  async listPullsFrom(branch: string, isThorough = false): Promise<readonly Pull[]> {
    // In this order, no pull request is missed that is closed between the two requests.
    const pulls = [...(await this.#listPulls({ state: 'open' })), ...(await this.#listClosedPulls({}, 2))];
    const isFromBranch = (pull: GiteaPull): boolean => hasOwnBranch(pull) && pull.head.label === branch;
    if (isThorough && !pulls.some(isFromBranch)) pulls.push(...(await this.#listClosedPulls({}, Infinity)));
    const fromBranch = pulls.filter(isFromBranch);
    const byNumber = new Map(fromBranch.map((pull) => [pull.number, this.#toPull(pull)]));
    return [...byNumber.values()].sort((a, b) => b.number - a.number);
  }

  async listPullsBy(author: string, since = Infinity): Promise<readonly Pull[]> {
    const isEnough = (pulls: readonly GiteaPull[]): boolean =>
      reachesBack(
        pulls.map((pull) => this.#toPull(pull)),
        author,
        since,
      );
    // Older servers ignore `poster`, and list everybody's pull requests.
    return (await this.#listPulls({ state: 'all', poster: author }, isEnough))
      .filter((pull) => hasOwnBranch(pull) && pull.user === author)
      .map((pull) => this.#toPull(pull))
      .sort((a, b) => b.number - a.number);
  }

  async listOpenPulls(): Promise<readonly Pull[]> {
    return (await this.#listPulls({ state: 'open' })).filter(hasOwnBranch).map((pull) => this.#toPull(pull));
  }

  async countMergesInto(branch: string): Promise<number> {
    const pulls = await this.#listClosedPulls({ base_branch: branch }, 1);
    return pulls.filter(({ base, merged }) => merged && base.label === branch).length;
  }

  async listCommitMessages(pull: number): Promise<readonly string[]> {
    const query = { verification: 'false', files: 'false' };
    const commits = await this.#api.list(listOf(commitSchema), `${this.#path}/pulls/${pull}/commits`, query);
    return commits.map(({ commit }) => commit.message);
  }

  async listPushes({ number }: Pick<Pull, 'number'>): Promise<readonly Push[]> {
    const entries = (await this.#fetchTimeline(number)).filter(({ type }) => type === 'pull_push');
    // The first entry lists the commits with which the pull request was opened, under the name of its author.
    return entries.flatMap(({ id: sequence, user, body, created_at: at }, index) => {
      const push = parseJsonAs(pushSchema, body);
      const commit = push?.commit_ids.at(-1);
      const replacesBranch = index === 0 || push?.is_force_push === true;
      return commit === undefined ? [] : { commit, at, sequence, replacesBranch, ...(user && { by: user.login }) };
    });
  }

  /** Gitea keeps no history of a branch. But the commits with which a pull request was opened start from its base. */
  async listEarlierBases({ number }: Pick<Pull, 'number'>): Promise<readonly EarlierBase[]> {
    const opening = (await this.#fetchTimeline(number)).find(({ type }) => type === 'pull_push');
    const push = opening && parseJsonAs(pushSchema, opening.body);
    const [first] = push?.is_force_push === false ? push.commit_ids : [];
    const base = first && (await this.#host.findParent(first));
    return opening && base ? [{ base, at: opening.created_at }] : [];
  }

  async findLastReset(pull: number, wanted?: PullReset['type']): Promise<PullReset | null> {
    const resets = (await this.#fetchTimeline(pull)).flatMap(
      ({ type, created_at: at, id: sequence }): PullReset | [] => {
        if (type === 'reopen') return { type: 'reopened', at, sequence };
        return type === 'change_target_branch' ? { type: 'retargeted', at, sequence } : [];
      },
    );
    return resets.findLast(({ type }) => type === (wanted ?? type)) ?? null;
  }

  listReviews(pull: number) {
    return this.#threadsOf(pull).listReviews();
  }

  listReviewRequests(pull: number) {
    return this.#threadsOf(pull).listRequests();
  }

  listLineComments(pull: number) {
    return this.#threadsOf(pull).listLineComments();
  }

  async replyInThread(pull: number, thread: number, body: string): Promise<void> {
    const { head } = await this.#api.get(pullSchema, `${this.#path}/pulls/${pull}`);
    await this.#threadsOf(pull).reply(thread, body, head.sha);
  }

  async fetchThreadStatus(pull: number): Promise<ThreadStatus> {
    const threads = await this.#threadsOf(pull).list();
    const resolvedThreadIds = new Set(threads.flatMap(([{ id, resolver }]) => (resolver == null ? [] : id)));
    return { resolvedThreadIds, openCount: threads.length - resolvedThreadIds.size, isResolutionRequired: false };
  }

  async listChecks(commit: CommitId) {
    const checks = await listChecks(this.#api, this.#path, commit);
    this.#fingerprints.noteChecks(commit, checks);
    return { checks, isComplete: true };
  }

  rerunChecks(checks: readonly PullCheck[]) {
    return rerunChecks(this.#api, this.#path, checks);
  }

  fetchFailureDetails(check: CheckAddress, maxLogLength?: number) {
    return fetchFailureDetails(this.#api, this.#path, check, maxLogLength);
  }

  async fetchMergeRules(base: string): Promise<MergeRules> {
    // A pattern such as `CI / *` is not the name of a check that could be missing.
    const isGlob = (pattern: string): boolean => /[*?[{\\]/.test(pattern);
    const patterns = requiredChecksOf(await this.#findBranch(base));
    const globs = patterns.filter(isGlob);
    return {
      requiredChecks: new Set(patterns.filter((pattern) => !isGlob(pattern))),
      ...(globs.length > 0 && { requiredPatterns: globs.map(toRegExp) }),
      requiresResolvedThreads: false,
    };
  }

  fetchFingerprints(numbers: readonly number[]) {
    return this.#fingerprints.fetch(numbers);
  }

  invalidateChecks(commit: string): void {
    this.#fingerprints.invalidateChecks(commit);
  }

  async createPull({ branch: head, base, title, body, isDraft }: NewPull): Promise<Pull> {
    // Gitea's answer would not say which branch is missing.
    if ((await this.#findBranch(base)) === null)
      throw new ForgeError('invalid', `invalid base: there is no branch ${base}`, 'restore the branch', null);
    const pull = { head, base, body, title: withDraftPrefix(title, isDraft) };
    return this.#toPull(await this.#api.post(pullSchema, `${this.#path}/pulls`, pull));
  }

  async markDraft(number: number): Promise<void> {
    const { title } = await this.fetchPull(number);
    await this.#api.write('PATCH', `${this.#path}/pulls/${number}`, { title: withDraftPrefix(title, true) });
  }

  async markReady(number: number, heldAt = wallMs(0)): Promise<void> {
    const { title, isDraft } = await this.fetchPull(number);
    const isUsersDraft = (await this.#fetchTimeline(number)).some(
      ({ old_title, new_title, created_at }) =>
        draftPrefix.test(new_title) && !draftPrefix.test(old_title) && created_at > heldAt,
    );
    if (isDraft && !isUsersDraft) await this.#api.write('PATCH', `${this.#path}/pulls/${number}`, { title });
  }

  async editDescription(number: number, body: string): Promise<void> {
    await this.#api.write('PATCH', `${this.#path}/pulls/${number}`, { body });
  }

  async retitle(number: number, title: string): Promise<void> {
    const { isDraft } = await this.fetchPull(number);
    await this.#api.write('PATCH', `${this.#path}/pulls/${number}`, { title: withDraftPrefix(title, isDraft) });
  }

  async updateBranch(pull: number): Promise<void> {
    await this.#api.write('POST', `${this.#path}/pulls/${pull}/update`);
  }

  async disableAutoMerge(number: number): Promise<void> {
    await nullIfNotFound(this.#api.write('DELETE', `${this.#path}/pulls/${number}/merge`));
  }

  /** A writer cannot read the other rules. Gitea applies them to every merge that is not forced, also to an owner's. */
  async fetchRuleState(number: number): Promise<RuleState> {
    const { base, head } = await this.#api.get(pullSchema, `${this.#path}/pulls/${number}`);
    const branch = await this.#findBranch(base.label);
    const [approvals, patterns] = [branch?.required_approvals ?? 0, requiredChecksOf(branch)];
    const demand = approvals > 0 ? 'review' : patterns.length > 0 ? 'checks' : 'nothing';
    if (approvals > 0 && countApprovals(await this.listReviews(number)) < approvals) return { demand, wait: 'review' };
    const checks = patterns.length === 0 ? [] : (await this.listChecks(head.sha as CommitId)).checks;
    return {
      demand,
      wait: patterns.every((pattern) => havePassed(pattern, withoutCancelledTwins(checks))) ? null : 'ci',
    };
  }

  async merge(number: number, head: CommitId, isLongLived = false, approvedBase?: string): Promise<boolean> {
    const allowed = await this.#api.get(mergeStylesSchema, this.#path);
    const styles = isLongLived && allowed.includes('merge') ? ['merge'] : allowed;
    if (approvedBase && (await this.#api.get(pullSchema, `${this.#path}/pulls/${number}`)).base.label !== approvedBase)
      return false;
    for (const style of styles) {
      try {
        return await this.#mergeInStyle(number, head, style, isLongLived);
      } catch (error) {
        // A rebase drops merge commits, and so meets the conflicts again that they have resolved.
        const isConflict = error instanceof ForgeError && error.status === 409 && !/out of date/i.test(error.fix);
        if (!isConflict || !style.startsWith('rebase')) throw error;
      }
    }
    const [problem, fix] =
      styles.length === 0
        ? ['the repository allows no merge method', 'allow a merge method in the repository’s settings']
        : [
            'Gitea cannot rebase the branch',
            'rebase the branch yourself, or allow squash merging in the repository’s settings',
          ];
    throw new ForgeError('invalid', problem, fix, null);
  }

  async #mergeInStyle(number: number, head: CommitId, style: string, isLongLived: boolean): Promise<boolean> {
    const path = `${this.#path}/pulls/${number}`;
    const requireUpToDate = async (): Promise<GiteaPull> => {
      const pull = await this.#api.get(pullSchema, path);
      this.#strictUntil.set(pull.base.label, this.#api.now() + strictnessTtlMs);
      return pull;
    };
    // Gitea would answer with a server error.
    if (style === 'fast-forward-only' && (await this.#isBehind(await requireUpToDate()))) return false;
    try {
      // Without this field, the repository's settings decide whether Gitea deletes the branch.
      const keepBranch = isLongLived && { delete_branch_after_merge: false };
      await this.#api.write('POST', `${path}/merge`, { Do: style, head_commit_id: head, ...keepBranch });
      return true;
    } catch (error) {
      if (!(error instanceof ForgeError) || error.status !== 405) throw error;
      // Gitea's refusals have no codes, and it does not translate them.
      if (/behind the base branch/i.test(error.fix)) await requireUpToDate();
      else if (!/try again later/i.test(error.fix)) throw error;
      return false;
    }
  }

  async #isBehind({ state, base, head, merge_base }: GiteaPull): Promise<boolean> {
    const isStrict = this.#api.now() < (this.#strictUntil.get(base.label) ?? 0);
    if (!isStrict || state !== 'open' || merge_base === base.sha) return false;
    // `merge_base` lags after a push.
    const comparison = this.#api.get(comparisonSchema, `${this.#path}/compare/${head.sha}...${base.sha}`);
    return ((await nullIfNotFound(comparison))?.total_commits ?? 0) > 0;
  }

  #toPull(pull: GiteaPull): Pull {
    return {
      number: pull.number,
      title: pull.title.replace(draftPrefix, ''),
      body: pull.body,
      url: pull.html_url,
      author: pull.user,
      state: pull.merged ? 'merged' : pull.state,
      openedAt: pull.created_at,
      endedAt: pull.closed_at ?? null,
      mergedBy: pull.merged_by?.login ?? null,
      branch: pull.head.label,
      head: pull.head.sha as CommitId,
      base: pull.base.label,
      fork: hasOwnBranch(pull) ? null : 'deleted',
      isDraft: pull.draft,
      labels: pull.labels.map(({ name }) => name),
      isMergeable: pull.mergeable || null,
      isEmpty: pull.changed_files === 0,
      ...toSizeField(pull),
      autoMergeBy: null,
      isBehind: false,
      pendingReviewerCount: pull.requested_reviewers.length + pull.requested_reviewers_teams.length,
    };
  }

  #listPulls(
    query: Readonly<Record<string, string>>,
    isEnough?: (pulls: readonly GiteaPull[], pageCount: number) => boolean,
  ): Promise<readonly GiteaPull[]> {
    return this.#api.list(listOf(pullSchema), `${this.#path}/pulls`, query, isEnough);
  }

  #listClosedPulls(query: Readonly<Record<string, string>>, maxPages: number): Promise<readonly GiteaPull[]> {
    return this.#listPulls({ ...query, state: 'closed', sort: 'recentupdate' }, (_, page) => page >= maxPages);
  }

  #findBranch(name: string): Promise<z.infer<typeof branchSchema> | null> {
    return nullIfNotFound(this.#api.get(branchSchema, `${this.#path}/branches/${encodePath(name)}`));
  }

  #fetchTimeline(pull: number): Promise<Timeline> {
    return fetchTimeline(this.#api, this.#path, pull);
  }

  #threadsOf(pull: number): Threads {
    return new Threads(this.#api, `${this.#path}/pulls/${pull}`);
  }
}

const withDraftPrefix = (title: string, isDraft: boolean): string =>
  `${isDraft ? 'WIP: ' : ''}${title.replace(draftPrefix, '')}`;

/** A pattern is a glob such as `CI / *`. Its rarer forms are read as `*`, so more checks may have to pass. */
function toRegExp(pattern: string): RegExp {
  const literals = pattern.split(/(?:[*?]|\[.*?\]|\{.*?\}|\\.)+/).map((text) => text.replaceAll(/\W/g, '\\$&'));
  return new RegExp(`^${literals.join('.*')}$`);
}

function havePassed(pattern: string, checks: readonly PullCheck[]): boolean {
  const matching = checks.filter(({ name }) => toRegExp(pattern).test(name));
  return matching.length > 0 && matching.every(({ state }) => state === 'passed');
}

const requiredChecksOf = (branch: z.infer<typeof branchSchema> | null): readonly string[] =>
  branch?.enable_status_check ? branch.status_check_contexts : [];
