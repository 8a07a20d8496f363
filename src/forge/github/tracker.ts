import { z } from 'zod';
import { commitIdSchema } from '../../protocol/values/ids.ts';
import { nullIfInaccessible, nullIfNotFound } from '../errors.ts';
import type { Comment, Tracker } from '../tracker.ts';
import { pageSize, type RepositoryClient } from './client.ts';
import { closerQuery, closingPullsQuery, editsQuery } from './queries.ts';
import { commentSchema, eventSchema, issueSchema, reactionSchema, toIssueEvents, userSchema } from './schemas.ts';

/** GitHub documents that it reports the maintain role as `write`, but some answers have `maintain`. */
const writePermissions = ['admin', 'maintain', 'write'];
const permissionSchema = z.object({ permission: z.string() });
const idSchema = z.object({ id: z.int() });

const closingEventSchema = z.object({ event: z.string(), commit_id: commitIdSchema.nullish().catch(null) });

export const createTracker = (client: RepositoryClient): Tracker => ({
  fetchIssue: (number) => client.get(issueSchema, `/issues/${number}`),
  async listLabelledIssues(labels) {
    const issues = await client.list(issueSchema, '/issues', { labels, state: 'open', direction: 'asc' });
    return issues.filter(({ isPull }) => !isPull);
  },
  async listIssuesSince(since) {
    const query = { state: 'all', since: new Date(since).toISOString(), direction: 'asc' };
    return (await client.list(issueSchema, '/issues', query)).filter(({ isPull }) => !isPull);
  },
  async listEvents(number) {
    const events = await client.list(eventSchema, `/issues/${number}/events`);
    return events.flatMap((event) => toIssueEvents({ ...event, issue: { number } }));
  },
  // Neither list gets a `since` parameter: with the same address at every poll, GitHub answers 304, which costs nothing.
  async listEventsSince(since) {
    const events = await client.listRecent(eventSchema, '/issues/events', {}, (event) => event.created_at >= since);
    return events.flatMap(toIssueEvents);
  },
  async listCommentsSince(since, maxPages) {
    const order = { sort: 'updated', direction: 'desc' };
    const isRecent = ({ editedAt }: Comment): boolean => editedAt >= since;
    const comments = await client.listRecent(commentSchema, '/issues/comments', order, isRecent, maxPages);
    for (const comment of comments)
      client.api.knownComments.remember(`${client.root}/issues/${comment.issue}`, [comment]);
    // An edit during paging moves a comment to the first page, so another comment may be listed twice.
    return [...new Map(comments.map((comment) => [comment.id, comment])).values()];
  },
  listsVersion: () => [...client.listVersions.values()].join(),
  async listComments(issue, count = 0) {
    const path = `/issues/${issue}/comments`;
    if (count > 2 * pageSize) return client.list(commentSchema, path, { page: Math.ceil(count / pageSize) - 1 });
    return client.api.knownComments.complete(
      `${client.root}/issues/${issue}`,
      await client.list(commentSchema, path),
      (id) => client.get(commentSchema, `/issues/comments/${id}`),
    );
  },
  async listEditorsSince(number, since) {
    const edits = await client.query(editsQuery, { number, since: new Date(since).toISOString() });
    return edits.filter(({ editedAt }) => editedAt >= since).map(({ editor }) => editor);
  },
  // GitHub answers only if our own token has write access.
  async hasWriteAccess(username) {
    const found = await nullIfNotFound(
      client.get(permissionSchema, `/collaborators/${encodeURIComponent(username)}/permission`),
    );
    return writePermissions.includes(found?.permission ?? '');
  },
  async findAccount(username) {
    const path = `/users/${encodeURIComponent(username)}`;
    const answer = await nullIfNotFound(client.api.send({ method: 'GET', path, about: client.repository }));
    const user = answer && client.api.parse(userSchema, answer);
    return user && { login: user.login, id: user.id, isBot: user.type === 'Bot' };
  },
  // Older versions of GitHub Enterprise have neither list.
  listBlockers: async (issue) =>
    (await nullIfNotFound(client.list(issueSchema, `/issues/${issue}/dependencies/blocked_by`))) ?? [],
  listSubIssues: async (issue) => (await nullIfNotFound(client.list(issueSchema, `/issues/${issue}/sub_issues`))) ?? [],
  async listClosingPulls(number) {
    // The GraphQL API needs a login.
    if ((await client.settings.login.token(client.repository)) === null) return [];
    const issue = await nullIfInaccessible(client.query(closingPullsQuery, { number }));
    return issue?.closedByPullRequestsReferences.filter(({ state }) => state === 'OPEN') ?? [];
  },
  findCloser: async (number) => (await client.query(closerQuery, { number })).timelineItems.at(-1)?.closer ?? null,
  findClosingCommit: async (number) =>
    (await client.list(closingEventSchema, `/issues/${number}/events`)).findLast(({ event }) => event === 'closed')
      ?.commit_id ?? null,
  createIssue: (title, body) => client.post(issueSchema, '/issues', { title, body }),
  async closeIssue(number, reason) {
    await client.write('PATCH', `/issues/${number}`, { state: 'closed', state_reason: reason });
  },
  async addSubIssue(parent, issue) {
    const { id } = await client.get(idSchema, `/issues/${issue}`);
    await client.write('POST', `/issues/${parent}/sub_issues`, { sub_issue_id: id });
  },
  postComment: async (issue, body) => (await client.post(idSchema, `/issues/${issue}/comments`, { body })).id,
  async editComment(id, body) {
    await client.write('PATCH', `/issues/comments/${id}`, { body });
  },
  async deleteComment(id) {
    await client.write('DELETE', `/issues/comments/${id}`);
    client.api.knownComments.forget(id);
  },
  async react(issue, comment, content) {
    await client.write('POST', `/issues/${comment === null ? issue : `comments/${comment}`}/reactions`, { content });
  },
  listReactions: async ({ id, hasReactions }) =>
    hasReactions ? client.list(reactionSchema, `/issues/comments/${id}/reactions`) : [],
  async createLabel(name, description, color) {
    if ((await nullIfNotFound(client.read(`/labels/${encodeURIComponent(name)}`))) !== null) return false;
    await client.write('POST', '/labels', { name, description, color });
    return true;
  },
  async addLabels(issue, labels) {
    await client.write('POST', `/issues/${issue}/labels`, { labels });
  },
});
