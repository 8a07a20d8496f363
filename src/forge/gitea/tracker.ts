import { z } from 'zod';
import type { CommitId, WallMs } from '../../protocol/values/ids.ts';
import { ForgeError, nullIfInaccessible, nullIfNotFound, nullIfRefused, nullOn } from '../errors.ts';
import { slugOf } from '../names.ts';
import type { Account, ClosingPull, Comment, Issue, IssueEvent, Reaction, Tracker } from '../tracker.ts';
import { encodePath, type GiteaApi } from './api.ts';
import { accountSchema, commentSchema, hasOwnBranch, issueSchema, listOf, loginSchema, pullSchema } from './schemas.ts';
import { fetchTimeline, type Timeline } from './timeline.ts';

type GiteaIssue = z.infer<typeof issueSchema>;
type GiteaComment = z.infer<typeof commentSchema>;

/** A change gets its time before it is stored, so each search for changes overlaps the previous one. */
const overlapMs = 60_000;
/** How long after a merge Gitea has closed the issues that the pull request names. */
const closingDelayMs = 60_000;

const reactionSchema = z.object({ content: z.string(), user: accountSchema });
const labelsSchema = listOf(z.object({ name: z.string() }));
const permissionSchema = z.object({ permission: z.string() });
const teamsSchema = listOf(
  z.object({ id: z.int(), name: z.string(), units_map: z.record(z.string(), z.string()).nullish() }),
);
const allowsWriting = (access = ''): boolean => ['write', 'admin', 'owner'].includes(access);
type Team = z.infer<typeof teamsSchema>[number];
const mayPush = ({ units_map }: Team): boolean => allowsWriting(units_map?.['repo.code']);
const mayEditTexts = ({ units_map }: Team): boolean =>
  ['repo.issues', 'repo.pulls'].some((unit) => allowsWriting(units_map?.[unit]));

export class GiteaTracker implements Tracker {
  readonly #api: GiteaApi;
  readonly #path: string;
  /** What `listEventsSince` has read: the events of a span of time, and the last change of the issues at its end. */
  #known = { from: Infinity, until: 0, events: new Map<string, IssueEvent>(), changes: new Map<number, WallMs>() };

  constructor(api: GiteaApi, path: string) {
    this.#api = api;
    this.#path = path;
  }

  async fetchIssue(number: number): Promise<Issue> {
    return this.#toIssue(await this.#api.get(issueSchema, `${this.#path}/issues/${number}`));
  }

  /** Gitea's own filter ignores an unknown label, and finds nothing if two labels have the same name. */
  async listLabelledIssues(label: string): Promise<readonly Issue[]> {
    const issues = await this.#api.list(listOf(issueSchema), `${this.#path}/issues`, { state: 'open', type: 'issues' });
    return issues
      .filter(({ labels }) => hasLabel(labels, label))
      .map((issue) => this.#toIssue(issue))
      .sort((a, b) => a.number - b.number);
  }

  async listIssuesSince(since: WallMs): Promise<readonly Issue[]> {
    const query = { state: 'all', type: 'issues', since: toIsoSeconds(since) };
    const issues = await this.#api.list(listOf(issueSchema), `${this.#path}/issues`, query);
    return issues.map((issue) => this.#toIssue(issue)).sort((a, b) => a.number - b.number);
  }

  async listEvents(issue: number, isPull = false): Promise<readonly IssueEvent[]> {
    return (await this.#fetchTimeline(issue)).flatMap(({ id, type, user: by, body, created_at: at, label }) => {
      const common = { id: `event ${id}`, issue, by, at, ...(isPull && { isPull }) };
      if (type === 'close' && !isPull) return { ...common, type: 'closed' } as IssueEvent;
      if (type === 'reopen' && !isPull) return { ...common, type: 'reopened' };
      if (type !== 'label' || label == null) return [];
      return { ...common, type: body === '1' ? 'labeled' : 'unlabeled', label: label.name };
    });
  }

  /** Gitea has no list of a repository's events. This reads the timeline of each issue that has changed. */
  async listEventsSince(since: WallMs): Promise<readonly IssueEvent[]> {
    const known = since >= this.#known.from ? this.#known : null;
    const query = { state: 'all', since: toIsoSeconds(Math.max(since, (known?.until ?? 0) - overlapMs)) };
    const issues = await this.#api.list(listOf(issueSchema), `${this.#path}/issues`, query);
    const until = this.#api.answeredAt;
    const settled = issues.filter(({ updated_at }) => updated_at < this.#api.settledUntil);
    const events = new Map([...(known?.events ?? [])].filter(([, { at }]) => at >= since));
    for (const { number, updated_at, pull_request } of issues) {
      if (known?.changes.get(number) === updated_at) continue;
      for (const event of (await nullIfNotFound(this.listEvents(number, pull_request != null))) ?? [])
        if (event.at >= since) events.set(event.id, event);
    }
    const changes = new Map(settled.map(({ number, updated_at }) => [number, updated_at]));
    this.#known = { from: since, until, events, changes };
    return [...events.values()].sort((a, b) => a.at - b.at);
  }

  async listComments(issue: number): Promise<readonly Comment[]> {
    const path = `${this.#path}/issues/${issue}`;
    const listed = await this.#readListOf(issue, this.#api.get(listOf(commentSchema), `${path}/comments`));
    return this.#api.knownComments.complete(
      path,
      listed.map((comment) => this.#toComment(comment)),
      async (id) => this.#toComment(await this.#api.get(commentSchema, `${this.#path}/issues/comments/${id}`)),
    );
  }

  async listCommentsSince(since: WallMs, maxRequests = Infinity): Promise<readonly Comment[]> {
    const path = `${this.#path}/issues/comments`;
    const listed = await this.#api.list(
      listOf(commentSchema),
      path,
      { since: toIsoSeconds(since) },
      (_, page) => page >= maxRequests,
    );
    const comments = listed.map((comment) => this.#toComment(comment));
    for (const comment of comments)
      this.#api.knownComments.remember(`${this.#path}/issues/${comment.issue}`, [comment]);
    return comments.sort((a, b) => a.editedAt - b.editedAt);
  }

  /**
   * Only an administrator of the repository may ask for a user's access, and the answer is `read` for a member of a team
   * that has its rights unit by unit. A writer can list the possible assignees. Those are the writers, but also the
   * members of teams that may only read.
   */
  async hasWriteAccess(login: string): Promise<boolean> {
    const user = encodeURIComponent(login);
    const answer = await nullIfInaccessible(
      this.#api.get(permissionSchema, `${this.#path}/collaborators/${user}/permission`),
    );
    if (allowsWriting(answer?.permission)) return true;
    const teams = await this.#listTeams();
    const readers = teams.find((team) => !mayPush(team));
    const isAssignable = (await this.#api.get(listOf(loginSchema), `${this.#path}/assignees`)).some(
      (assignee) => assignee.toLowerCase() === login.toLowerCase(),
    );
    if (readers === undefined) return isAssignable;
    if (answer !== null) {
      // This needs the scope read:organization. Without it, nobody counts as a member.
      const findMember = ({ id }: Team) =>
        nullIfInaccessible(this.#api.get(accountSchema, `/teams/${id}/members/${user}`));
      return isAssignable && (await Promise.all(teams.filter(mayPush).map(findMember))).some((one) => one !== null);
    }
    // An administrator gets no answer only for an unknown account.
    if (!isAssignable && (await this.findAccount(login)) === null) return false;
    const problem = `Gitea does not show this account who has write access, because the team ${readers.name} has only read access`;
    throw new ForgeError('forbidden', problem, 'make the account an administrator of the repository', null);
  }

  /** A team that may write issues or pull requests can edit every description and comment there. */
  async hasUnseenEditors(): Promise<boolean> {
    const teams = (await nullIfInaccessible(this.#listTeams())) ?? [];
    for (const { id } of teams.filter((team) => mayEditTexts(team) && !mayPush(team))) {
      // This needs the scope read:organization.
      const members = await nullIfInaccessible(this.#api.list(listOf(loginSchema), `/teams/${id}/members`));
      if (members === null) return true;
      for (const member of members) if (!(await nullIfInaccessible(this.hasWriteAccess(member)))) return true;
    }
    return false;
  }

  /** Gitea refuses this request for the repository of a person, which has no teams. */
  async #listTeams(): Promise<readonly Team[]> {
    return (await nullOn(['invalid'], this.#api.get(teamsSchema, `${this.#path}/teams`))) ?? [];
  }

  findAccount(login: string): Promise<Account | null> {
    return nullIfNotFound(this.#api.get(accountSchema, `/users/${encodeURIComponent(login)}`));
  }

  async listBlockers(issue: number): Promise<readonly Issue[]> {
    // A repository can turn dependencies off.
    const request = this.#api.list(listOf(issueSchema), `${this.#path}/issues/${issue}/dependencies`);
    return ((await nullIfNotFound(request)) ?? []).map((blocker) => this.#toIssue(blocker));
  }

  async listClosingPulls(issue: number): Promise<readonly ClosingPull[]> {
    const pulls = closingPullsIn(await this.#fetchTimeline(issue)).filter(({ state }) => state === 'open');
    return Promise.all(pulls.map((pull) => this.#toClosingPull(pull)));
  }

  /** The timeline does not say what closed an issue, so this compares the times. */
  async findCloser(issue: number): Promise<ClosingPull | null> {
    const timeline = await this.#fetchTimeline(issue);
    const closedAt = timeline.findLast(({ type }) => type === 'close')?.created_at ?? 0;
    const closer = closingPullsIn(timeline).findLast(({ pull_request }) => {
      const delayMs = closedAt - (pull_request?.merged_at ?? Infinity);
      return delayMs >= 0 && delayMs < closingDelayMs;
    });
    return closer === undefined ? null : this.#toClosingPull(closer);
  }

  /** Gitea adds the commit's reference, and right after it closes the issue. */
  async findClosingCommit(issue: number): Promise<CommitId | null> {
    const timeline = await this.#fetchTimeline(issue);
    const index = timeline.findLastIndex(({ type }) => type === 'close');
    const [reference, closing] = [timeline[index - 1], timeline[index]];
    const isCause =
      reference?.type === 'commit_ref' && (closing?.created_at ?? 0) - reference.created_at < closingDelayMs;
    return (isCause && reference.ref_commit_sha) || null;
  }

  async createIssue(title: string, body: string): Promise<Issue> {
    return this.#toIssue(await this.#api.post(issueSchema, `${this.#path}/issues`, { title, body }));
  }

  async closeIssue(number: number): Promise<void> {
    await this.#api.write('PATCH', `${this.#path}/issues/${number}`, { state: 'closed' });
  }

  async postComment(issue: number, body: string): Promise<number> {
    return (await this.#api.post(commentSchema.pick({ id: true }), `${this.#path}/issues/${issue}/comments`, { body }))
      .id;
  }

  async editComment(id: number, body: string): Promise<void> {
    await this.#api.write('PATCH', `${this.#path}/issues/comments/${id}`, { body });
  }

  async deleteComment(id: number): Promise<void> {
    await this.#api.write('DELETE', `${this.#path}/issues/comments/${id}`);
    this.#api.knownComments.forget(id);
  }

  async react(issue: number, comment: number | null, content: 'eyes' | 'confused'): Promise<void> {
    const target = comment === null ? issue : `comments/${comment}`;
    await this.#api.write('POST', `${this.#path}/issues/${target}/reactions`, { content });
  }

  async listReactions({ id }: Comment): Promise<readonly Reaction[]> {
    const reactions = await this.#api.get(listOf(reactionSchema), `${this.#path}/issues/comments/${id}/reactions`);
    return reactions.map(({ content, user: by }) => ({ content, by }));
  }

  async createLabel(name: string, description: string, color: string): Promise<boolean> {
    if (hasLabel(await this.#api.list(labelsSchema, `${this.#path}/labels`), name)) return false;
    if (hasLabel(await this.#listOrganizationLabels(), name)) return false;
    await this.#api.write('POST', `${this.#path}/labels`, { name, description, color });
    return true;
  }

  /** Gitea skips a label that neither the repository nor its organization has. */
  async addLabels(issue: number, labels: readonly string[]): Promise<void> {
    const add = () => this.#api.post(labelsSchema, `${this.#path}/issues/${issue}/labels`, { labels });
    const added = await add();
    const missing = labels.filter((name) => !hasLabel(added, name));
    for (const name of missing) await this.createLabel(name, '', 'ededed');
    if (missing.length > 0) await add();
  }

  /** Those of a private organization need the scope read:organization. A person has none. */
  async #listOrganizationLabels(): Promise<z.infer<typeof labelsSchema>> {
    const list = (api: GiteaApi) => nullIfRefused(api.list(labelsSchema, `/orgs/${this.#path.split('/')[2]}/labels`));
    // A server that shows nothing to visitors answers 401 without a token.
    return (await list(this.#api)) ?? (await nullOn(['unauthorized'], list(this.#api.withoutToken()))) ?? [];
  }

  #fetchTimeline(issue: number): Promise<Timeline> {
    return this.#readListOf(issue, fetchTimeline(this.#api, this.#path, issue));
  }

  /** Gitea answers 500 for the lists of a deleted issue. Only the issue itself gives 404. */
  async #readListOf<List>(issue: number, listing: Promise<List>): Promise<List> {
    try {
      return await listing;
    } catch (error) {
      if (error instanceof ForgeError && error.status === 500) await this.fetchIssue(issue);
      throw error;
    }
  }

  async #toClosingPull({ repository, number }: GiteaIssue): Promise<ClosingPull> {
    const pull = await this.#api.get(pullSchema, `/repos/${encodePath(slugOf(repository))}/pulls/${number}`);
    return { repository, number, branch: hasOwnBranch(pull) ? pull.head.label : null };
  }

  #toIssue(issue: GiteaIssue): Issue {
    const { repository, number, title, state } = issue;
    return {
      repository,
      number,
      title,
      state,
      body: this.#bodyOf(issue),
      url: issue.html_url,
      author: authorOf(issue)?.login ?? null,
      labels: issue.labels.map(({ name }) => name),
      commentCount: issue.comments,
      isPull: issue.pull_request != null,
    };
  }

  #toComment(comment: GiteaComment): Comment {
    const { id, html_url: url, created_at: at, updated_at: editedAt } = comment;
    const [, kind, issue] = /\/(issues|pulls)\/(\d+)#[^/]*$/.exec(url) ?? [];
    // The author can rename a comment's attachment after an approval, so only its extension is passed on.
    const assets = comment.assets.map((asset) => ({
      ...asset,
      name: `attachment${/\.\w{1,5}$/.exec(asset.name)?.[0] ?? ''}`,
    }));
    const post = {
      id,
      issue: Number(issue),
      by: authorOf(comment),
      body: this.#bodyOf({ ...comment, assets }),
      at,
      editedAt,
    };
    return kind === 'pulls' ? { ...post, isPull: true } : post;
  }

  /** Gitea shows attachments below the text, which need not name them. This adds a link to each. */
  #bodyOf({ body, assets }: GiteaIssue | GiteaComment): string {
    const links = assets.map(({ uuid, name }) => {
      const link = `[${name.replaceAll(/[^\p{L}\p{N} .-]/gu, '-')}](${this.#api.url}/attachments/${uuid})`;
      return /\.(?:png|jpe?g|gif|webp)$/i.test(name) ? `!${link}` : link;
    });
    return [body, ...links].join('\n\n');
  }
}

const toIsoSeconds = (ms: number): string => new Date(ms).toISOString().replace(/\.\d+/, '');

const authorOf = ({ user, original_author }: GiteaIssue | GiteaComment): Account | null =>
  original_author ? null : user;

const hasLabel = (labels: readonly { readonly name: string }[], label: string): boolean =>
  labels.some(({ name }) => name.toLowerCase() === label.toLowerCase());

/** Returns each pull request that says `Closes #N`, once. Gitea changes `ref_action` if an edit removes these words. */
function closingPullsIn(timeline: Timeline): readonly GiteaIssue[] {
  const pulls = timeline.flatMap(({ ref_action, ref_issue }) =>
    ref_action === 'closes' && ref_issue?.pull_request != null ? [ref_issue] : [],
  );
  return [...new Map(pulls.map((pull) => [pull.html_url, pull])).values()];
}
