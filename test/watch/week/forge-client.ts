import { matchesGlob } from 'node:path';
import type { CodeHost } from '../../../src/forge/code-host.ts';
import { ForgeError } from '../../../src/forge/errors.ts';
import { isSameRepository, type RepositoryName } from '../../../src/forge/names.ts';
import type { Pull, PullCheck, PullFingerprint, Reviews } from '../../../src/forge/reviews.ts';
import type { ForgeRepository, ForgeServer } from '../../../src/forge/server.ts';
import type { Comment, Issue, IssueEvent, Tracker } from '../../../src/forge/tracker.ts';
import type { CommitId } from '../../../src/protocol/values/ids.ts';
import {
  anna,
  carol,
  historyOf,
  longLivedBranches,
  type MemoryForge,
  mallory,
  meshAccount,
  repository,
  type StoredPull,
  updater,
} from './forge.ts';
import { maxDelayMs, type Wire } from './network.ts';

/** What was true when this PC last looked. It cannot know what happens while its request to merge is on the way. */
interface Seen {
  readonly tips: Map<string, { readonly id: string; readonly at: number }>;
  readonly wrongBases: Map<number, string | null>;
  readonly objections: Map<number, string | null>;
  readonly holds: Map<number, string | null>;
  readonly ruleWaits: Map<number, string | null>;
}

const repositoryId = 1;
const url = 'https://github.com';
const page = `${url}/${repository.owner}/${repository.name}`;

function found<T>(value: T | undefined): T {
  if (value === undefined) throw new ForgeError('not-found', 'there is none', 'check the number', 404);
  return value;
}

const unused = (): never => {
  throw new Error('the simulated week has no use for this request');
};

/** Opens the forge in memory through the interfaces that GitHub and Gitea implement. */
export function openMemoryForge(forge: MemoryForge, wire: Wire): ForgeServer {
  const overWire = <Api extends object>(api: Api): Api =>
    Object.fromEntries(
      Object.entries(api).map(([name, method]) => [name, (...args: unknown[]) => wire(name, () => method(...args))]),
    ) as Api;
  const seen: Seen = {
    tips: new Map(),
    wrongBases: new Map(),
    objections: new Map(),
    holds: new Map(),
    ruleWaits: new Map(),
  };
  const server: ForgeServer = {
    name: 'GitHub',
    url,
    urlVariable: 'GITHUB_SERVER_URL',
    loginAdvice: 'log in',
    renewalAdvice: 'log in again',
    hasLogin: async () => true,
    loginProblem: () => null,
    fetchLoginName: async () => forge.meshLogin,
    repository: (name) => (isSameRepository(name, repository) ? opened : missing(name)),
    parseWebhook: () => null,
  };
  const opened: ForgeRepository = {
    server,
    name: repository,
    host: overWire(hostOf(forge, seen)),
    tracker: {
      ...overWire(trackerOf(forge)),
      // The mesh does not retry a reaction that gets lost, but a later poller may. Only the first try is a write.
      react: async (issue, comment, reaction) => {
        const line = `reacts to ${comment ?? `#${issue}`} with ${reaction}`;
        if (!forge.reactions.has(line)) forge.noteWrite(line);
        if (!forge.reactions.has(line) && reaction === 'confused')
          forge.decide('refusal', issue, `${comment ?? 'label'}`);
        forge.reactions.add(line);
        await wire('react', async () => {});
      },
    },
    reviews: overWire(reviewsOf(forge, seen)),
  };
  const missing = (name: RepositoryName): ForgeRepository => {
    const refuse = <Api extends object>(api: Api): Api =>
      Object.fromEntries(Object.keys(api).map((method) => [method, async () => found(undefined)])) as Api;
    const fetchInfo: CodeHost['fetchInfo'] = async (id) =>
      found(id === repositoryId ? opened.host : undefined).fetchInfo();
    const { host, tracker, reviews } = opened;
    return { server, name, host: { ...refuse(host), fetchInfo }, tracker: refuse(tracker), reviews: refuse(reviews) };
  };
  return server;
}

/** Newest first, with the commit itself. `id` may be a tip of main. */
function listAncestors({ commits, earlierTips, main }: MemoryForge, id: CommitId): readonly CommitId[] {
  const history = historyOf(commits.get(id) ?? null);
  const tips = [main.id, ...earlierTips.toReversed()];
  const forkPoint = history.length === 0 ? id : history.find(({ buildsOn }) => buildsOn)?.buildsOn;
  return [...history.map((commit) => commit.id), ...tips.slice(Math.max(0, tips.indexOf(forkPoint ?? main.id)))];
}

const hasBranch = (forge: MemoryForge, name: string): boolean =>
  forge.branches.has(name) || longLivedBranches.includes(name);

const hostOf = (forge: MemoryForge, seen: Seen): CodeHost => ({
  fetchInfo: async () => ({
    ...repository,
    id: repositoryId,
    defaultBranch: 'main',
    isPrivate: forge.isPrivate,
    isArchived: false,
    hasIssues: true,
    hasPulls: true,
    allowsAutoMerge: true,
    mayPush: true,
    parent: null,
    readAt: forge.now(),
  }),
  gitAuthorization: async () => null,
  findBranch: async (name) => {
    if (!hasBranch(forge, name)) return null;
    const { id } = forge.tipOf(name);
    seen.tips.set(name, { id, at: performance.now() });
    return { name, commit: id };
  },
  // A person's commit does not record where it began. CI never fails on main, so any of its commits will do.
  findMergeBase: async (base, head) => {
    const ids = [...forge.commits.keys(), ...forge.earlierTips, forge.main.id];
    const start = ids.find((id) => id.startsWith(base));
    const ancestors = start === undefined ? [] : listAncestors(forge, start);
    return listAncestors(forge, head).find((id) => ancestors.includes(id)) ?? null;
  },
  findParent: async (id) => {
    const { parent, buildsOn } = forge.commits.get(id) ?? {};
    return parent?.id ?? buildsOn ?? null;
  },
  listProtectionPatterns: async (branch) => forge.protectionPatterns.filter((pattern) => matchesGlob(branch, pattern)),
  deleteBranch: async (name) => {
    forge.branches.delete(name);
    forge.noteWrite(`deletes the branch ${name}`);
  },
  // No commit of the week has a file with checks.
  findBlobId: async () => null,
  checkPermissions: async () => ({ missing: [], unknown: [] }),
  findEntryType: unused,
  listFolder: unused,
  findPullTemplate: unused,
  downloadImage: unused,
  downloadAttachment: unused,
  uploadPicture: unused,
});

function trackerOf(forge: MemoryForge): Omit<Tracker, 'react'> {
  const toIssue = (number: number): Issue => {
    const pull = forge.pulls.get(requirePlace(number));
    const { state, labels, author, title, body } = found(pull ?? forge.issues.get(number));
    return {
      repository,
      number,
      title,
      body,
      url: `${page}/${pull ? 'pull' : 'issues'}/${number}`,
      state: state === 'open' ? state : 'closed',
      author: forge.shown(author ?? meshAccount)?.login ?? null,
      labels,
      commentCount: forge.commentsOn(number).length,
      isPull: pull !== undefined,
    };
  };
  const toClosing = ({ number, branch }: StoredPull) => ({ repository, number, branch });
  const show = <Item extends Comment | IssueEvent>(item: Item): Item => ({ ...item, by: forge.shown(item.by) });
  const requirePlace = (number: number): number =>
    found(
      forge.issues.has(number) || (forge.pulls.has(number) && !forge.pulls.get(number)?.isDeleted) ? number : undefined,
    );
  return {
    fetchIssue: async (number) => toIssue(number),
    listLabelledIssues: async (label) =>
      [...forge.issues.keys()].map(toIssue).filter(({ state, labels }) => state === 'open' && labels.includes(label)),
    listEvents: async (number) => forge.events.filter(({ issue }) => issue === requirePlace(number)).map(show),
    listEventsSince: async (since) =>
      forge.events.filter(({ at, issue }) => at >= since && !forge.pulls.get(issue)?.isDeleted).map(show),
    listComments: async (number) => forge.commentsOn(requirePlace(number)).map(show),
    listCommentsSince: async (since) =>
      [...forge.comments.values()]
        .filter(({ editedAt }) => editedAt >= since)
        .sort((a, b) => a.editedAt - b.editedAt)
        .map(show),
    listEditorsSince: async (number, since) =>
      forge.issues.get(number)?.edits.flatMap(({ by, at }) => (at >= since ? by.login : [])) ?? [],
    hasWriteAccess: async (login) => [...forge.writers].some((account) => account.login === login),
    listBlockers: async (number) => forge.issues.get(number)?.blockedBy.map(toIssue) ?? [],
    listClosingPulls: async (number) =>
      forge
        .openPulls()
        .filter(({ closes }) => closes === number)
        .map(toClosing),
    findCloser: async (number) => {
      const { closer } = found(forge.issues.get(number));
      return closer && toClosing(closer);
    },
    listReactions: async ({ id }) =>
      ['eyes', 'confused']
        .filter((content) => forge.reactions.has(`reacts to ${id} with ${content}`))
        .map((content) => ({ content, by: forge.shown(meshAccount) })),
    findClosingCommit: async () => null,
    postComment: async (issue, body) => {
      const id = forge.comment(requirePlace(issue), meshAccount, body);
      forge.noteWrite(`posts ${id} on #${issue}: ${body}`);
      const [, answered] = /answer to (\d+) -->/.exec(body) ?? [];
      if (answered !== undefined) forge.decide('reply', issue, answered);
      return id;
    },
    editComment: async (id, body) => {
      const comment = found(forge.comments.get(id));
      forge.editComment(comment, meshAccount, body);
      forge.noteWrite(`edits ${id} on #${comment.issue}: ${body}`);
    },
    deleteComment: async (id) => {
      forge.deleteComment(found(forge.comments.get(id)), meshAccount);
      forge.noteWrite(`deletes ${id}`);
    },
    listIssuesSince: async () => [...forge.issues.keys()].map(toIssue),
    createIssue: async (title, body) => {
      await forge.beforeOpenedByMesh();
      const number = forge.openIssue(meshAccount, title, body);
      forge.noteWrite(`opens the issue #${number}: ${title}`);
      return toIssue(number);
    },
    closeIssue: async (number) => {
      const issue = found(forge.issues.get(number));
      if (issue.state === 'closed') return;
      forge.noteWrite(`closes #${number}`);
      forge.onClosedByMesh(number);
      forge.closeIssue(issue, meshAccount);
    },
    findAccount: async (login) =>
      [...forge.writers, mallory, updater, carol].find((one) => one.login === login) ?? null,
    createLabel: async (name) => forge.labels.size < forge.labels.add(name).size,
    addLabels: async (number, labels) => {
      for (const label of labels) if (!forge.hasLabel(number, label)) forge.setLabel(number, label, true, meshAccount);
    },
  };
}

function reviewsOf(forge: MemoryForge, seen: Seen): Reviews {
  const existing = (): StoredPull[] => [...forge.pulls.values()].filter(({ isDeleted }) => !isDeleted);
  const pullOf = (number: number): StoredPull => found(existing().find((pull) => pull.number === number));
  const change = (number: number, what: string, changes: Partial<StoredPull>): void => {
    Object.assign(pullOf(number), changes);
    forge.noteWrite(`${what} #${number}${changes.body === undefined ? '' : `: ${changes.body}`}`);
  };
  const toPull = (pull: StoredPull): Pull => ({
    ...pull,
    url: `${page}/pull/${pull.number}`,
    author: pull.author?.login ?? forge.meshLogin,
    head: (pull.lagging ?? pull).head.id,
    fork: null,
    isMergeable: pull.mayConflict ? null : !(pull.lagging ?? pull).hasConflict,
    isBehind: false,
    isEmpty: false,
    pendingReviewerCount: pull.reviewRequests.length,
  });
  const toFingerprint = ({ number, state, reviews, lineComments, ...pull }: StoredPull): PullFingerprint => {
    const { head, hasConflict } = pull.lagging ?? pull;
    const talk = [
      forge.commentsOn(number).map(({ id }) => id),
      reviews.length,
      lineComments.map(({ editedAt }) => editedAt),
    ];
    const value = [
      state,
      head.id,
      head.ci,
      head.lint?.state,
      forge.workflow.jobsOf(head.id),
      talk,
      hasConflict,
      pull.isDraft,
      pull.labels,
      pull.resets.length,
      pull.reviewRequests,
    ];
    return { state, head: head.id, baseTip: forge.tipOf(pull.base).id, value, coversChecks: true };
  };
  return {
    fetchPull: async (number) => {
      seen.objections.set(number, forge.findObjection(pullOf(number)));
      seen.holds.set(number, forge.findHold(pullOf(number)));
      seen.wrongBases.set(number, forge.findWrongBase(pullOf(number)));
      return toPull(pullOf(number));
    },
    findLastReset: async (number) => pullOf(number).resets.at(-1) ?? null,
    listEarlierBases: async () => [],
    listPushes: async ({ number }) => [...pullOf(number).pushes],
    listPullsFrom: async (branch) =>
      existing()
        .filter((pull) => pull.branch === branch)
        .map(toPull)
        .reverse(),
    listPullsBy: async (author) =>
      existing()
        .map(toPull)
        .filter((pull) => pull.author === author)
        .reverse(),
    listOpenPulls: async () => forge.openPulls().map(toPull),
    listCommitMessages: async (number) =>
      historyOf(pullOf(number).head).map(({ trailers }) =>
        trailers === null ? 'Mine' : `Work\n\nMesh-Task: ${trailers.task}\nMesh-Event: ${trailers.event}`,
      ),
    listReviews: async (number) => [...pullOf(number).reviews],
    listReviewRequests: async (number) => pullOf(number).reviewRequests,
    listLineComments: async (number) => [...pullOf(number).lineComments],
    fetchThreadStatus: async (number) => ({
      resolvedThreadIds: new Set(),
      openCount: new Set(pullOf(number).lineComments.map(({ thread }) => thread)).size,
      isResolutionRequired: false,
    }),
    listChecks: async (commit) => {
      const { ci = 'passed', lint = null } = forge.commits.get(commit) ?? {};
      const common = { url: null, jobId: null, annotatedRunId: null, outputText: '' };
      const checks: PullCheck[] = [{ ...common, name: 'test', state: ci }, ...forge.workflow.listChecks(commit)];
      if (lint !== null)
        checks.push({
          ...common,
          ...lint,
          name: 'lint',
          ...(lint.state === 'running' && lint.heardAt && { pendingSince: lint.heardAt }),
        });
      return { checks, isComplete: true };
    },
    fetchFailureDetails: async () => ({ step: 'test', log: 'a test fails', annotations: [] }),
    fetchMergeRules: async () => ({
      requiredChecks: new Set(forge.demand === 'nothing' ? [] : ['test']),
      requiresResolvedThreads: false,
    }),
    fetchFingerprints: async (numbers) =>
      new Map(
        existing().flatMap((pull) => (numbers.includes(pull.number) ? [[pull.number, toFingerprint(pull)]] : [])),
      ),
    createPull: async ({ branch, base, title, body, isDraft }) => {
      const head = forge.branches.get(branch);
      if (head === undefined || forge.openPulls().some((pull) => pull.branch === branch))
        throw new ForgeError('invalid', 'the branch is gone, or has a pull request', 'look there', 422);
      const pull = forge.openPull({ branch, base, title, body, isDraft }, head, null);
      forge.noteWrite(`opens ${isDraft ? 'the draft ' : ''}#${pull.number} from ${branch}: ${body}`);
      return toPull(pull);
    },
    markDraft: async (number) => change(number, 'makes a draft of', { isDraft: true, draftedAt: forge.now() }),
    markReady: async (number, heldAt) => {
      const { isDraft, draftedAt } = pullOf(number);
      if (isDraft && (draftedAt ?? 0) <= (heldAt ?? 0)) change(number, 'ends the draft', { isDraft: false });
    },
    editDescription: async (number, body) => change(number, 'describes', { body }),
    replyInThread: async (number, thread, body) => {
      const { lineComments } = pullOf(number);
      const [first, at] = [found(lineComments.find(({ id }) => id === thread)), forge.now()];
      lineComments.push({ ...first, id: forge.nextId(), by: forge.meshLogin, body, at, editedAt: at });
      forge.noteWrite(`replies to ${thread} on #${number}: ${body}`);
    },
    fetchRuleState: async (number) => {
      const state = forge.ruleStateOf(pullOf(number));
      seen.ruleWaits.set(number, state.wait);
      return state;
    },
    // Like an owner's token, this bypasses the rules.
    merge: async (number, head, _, approvedBase) => {
      const pull = pullOf(number);
      if (pull.base !== (approvedBase ?? pull.base)) return false;
      if (!forge.canMerge(pull) || pull.head.id !== head)
        throw new ForgeError('invalid', 'the pull request has changed', 'try again', 409);
      const seenTip = seen.tips.get(pull.base);
      const tip = seenTip && performance.now() - seenTip.at <= maxDelayMs ? seenTip : forge.tipOf(pull.base);
      const isCommanded = forge
        .commentsOn(number)
        .some(({ by, body }) => by === anna && body.startsWith('/peer merge'));
      const isExcused = isCommanded && forge.excusedPairs.has(`${head} ${tip.id}`);
      const faults = [
        !forge.checkedPairs.has(`${head} ${tip.id}`) && !isExcused && 'that pair of commits has not passed',
        seen.ruleWaits.get(number) !== null && 'the rules are not met',
        seen.objections.get(number) && forge.findObjection(pull),
      ];
      forge.badMerges.push(...faults.flatMap((fault) => (fault ? `#${number} was merged, although ${fault}` : [])));
      const hold = seen.holds.get(number) && forge.findHold(pull);
      if (hold) forge.hastyMerges.push(`#${number} was merged, although ${hold}`);
      const wrongBase = seen.wrongBases.get(number) && forge.findWrongBase(pull);
      if (wrongBase) forge.strayMerges.push(`#${number} was merged into ${pull.base}, although ${wrongBase}`);
      forge.onMergedByMesh(pull);
      forge.noteWrite(`merges #${number} at ${head.slice(0, 7)}`);
      forge.decide('merge', number, head.slice(0, 7));
      forge.end(pull, meshAccount);
      return true;
    },
    disableAutoMerge: async (number) => change(number, 'turns auto-merge off on', { autoMergeBy: null }),
    countMergesInto: async (branch) =>
      existing().filter(({ base, state }) => base === branch && state === 'merged').length,
    retitle: async (number, title) => change(number, 'retitles', { title }),
    updateBranch: unused,
  };
}
