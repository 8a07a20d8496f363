import { z } from 'zod';
import { type WallMs, wallMs } from '../../../protocol/values/ids.ts';

export interface Account {
  readonly login: string;
  readonly id: number;
  readonly isBot: boolean;
}

interface BaseEvent {
  /** Stable across repeated reads of the same event. */
  readonly id: string;
  readonly issue: number;
  /** Set if `issue` is the number of a pull request. */
  readonly isPull?: true;
  /** The actor. Null for a deleted account. */
  readonly by: Account | null;
  /** Event time according to GitHub's clock. */
  readonly at: WallMs;
}

/** An event on an issue or pull request, normalized from a poll or a webhook. */
export type IssueEvent =
  | (BaseEvent & { readonly type: 'labeled' | 'unlabeled'; readonly label: string })
  | (BaseEvent & { readonly type: 'closed' })
  | (BaseEvent & {
      readonly type: 'comment';
      /** The comment's id. */
      readonly comment: number;
      readonly body: string;
      /**
       * The comment's body before an edit. Null for a new comment. Also null for a polled comment, because the REST API
       * does not return the previous body.
       */
      readonly previousBody: string | null;
    });

const accountSchema = z.object({ login: z.string(), id: z.int(), type: z.string() });
const timeSchema = z.iso.datetime({ offset: true }).transform((text) => wallMs(Date.parse(text)));
const issueSchema = z.object({ number: z.int().positive(), pull_request: z.unknown().optional() });

/** An item of `GET /repos/{owner}/{repo}/issues/events`. */
export const listedEventSchema = z.object({
  id: z.int(),
  event: z.string(),
  actor: accountSchema.nullish(),
  created_at: timeSchema,
  label: z.object({ name: z.string().nullish() }).nullish(),
  issue: issueSchema.nullish(),
});
export type ListedEvent = z.infer<typeof listedEventSchema>;

/** An item of `GET /repos/{owner}/{repo}/issues/comments`, or the comment in a webhook payload. */
export const commentSchema = z.object({
  id: z.int().positive(),
  user: accountSchema.nullish(),
  body: z.string().nullish(),
  created_at: timeSchema,
  updated_at: timeSchema,
  /** `…/issues/7#issuecomment-1`, or `…/pull/7#issuecomment-1` for a pull request. */
  html_url: z.string(),
});
export type WatchedComment = z.infer<typeof commentSchema>;

const toAccount = (account: z.infer<typeof accountSchema> | null | undefined): Account | null =>
  account == null
    ? null
    : { login: account.login, id: account.id, isBot: account.type !== 'User' || account.login.endsWith('[bot]') };

const isIssue = (issue: z.infer<typeof issueSchema>): boolean => issue.pull_request == null;

/** Converts a polled event. Returns null if it is irrelevant to the mesh. */
export function fromListedEvent({ id, event, actor, created_at: at, label, issue }: ListedEvent): IssueEvent | null {
  if (issue == null) return null;
  const pullFlag = isIssue(issue) ? {} : ({ isPull: true } as const);
  const common = { id: `event ${id}`, issue: issue.number, by: toAccount(actor), at, ...pullFlag };
  if ((event === 'closed' || event === 'converted_to_discussion') && isIssue(issue))
    return { ...common, type: 'closed' };
  if ((event !== 'labeled' && event !== 'unlabeled') || label?.name == null) return null;
  return { ...common, type: event, label: label.name };
}

/**
 * Converts a polled comment to an event. Returns null if the comment's URL has an unknown format.
 *
 * A poll does not show what an edit changed, so the event is dated at the comment's creation. An edit therefore starts
 * no work if the issue has had a task since the comment was created.
 */
export function fromPolledComment(comment: WatchedComment): IssueEvent | null {
  const [, kind, number] = /\/(issues|pull)\/(\d+)#[^/]*$/.exec(comment.html_url) ?? [];
  if (number === undefined) return null;
  const event = toCommentEvent(comment, Number(number), comment.created_at, null);
  return kind === 'pull' ? { ...event, isPull: true } : event;
}

const toCommentEvent = (
  { id, user, body, updated_at }: WatchedComment,
  issue: number,
  at: WallMs,
  previousBody: string | null,
): IssueEvent => ({
  type: 'comment',
  id: `comment ${id} ${updated_at}`,
  issue,
  by: toAccount(user),
  at,
  comment: id,
  body: body ?? '',
  previousBody,
});

const repositorySchema = z.object({ id: z.int(), name: z.string(), owner: z.object({ login: z.string() }) });

/** The `issues` and `issue_comment` webhook payloads that can start or stop work. */
const payloadSchema = z.union([
  z.object({
    action: z.enum(['labeled', 'unlabeled']),
    issue: issueSchema.extend({ updated_at: timeSchema }),
    label: z.object({ name: z.string() }),
    sender: accountSchema,
    repository: repositorySchema,
  }),
  z.object({
    action: z.literal('closed'),
    issue: issueSchema.extend({ updated_at: timeSchema }),
    sender: accountSchema,
    repository: repositorySchema,
  }),
  z.object({
    action: z.enum(['created', 'edited']),
    issue: issueSchema,
    comment: commentSchema,
    changes: z.object({ body: z.object({ from: z.string() }).optional() }).optional(),
    repository: repositorySchema,
  }),
]);

/** A parsed webhook: the repository that it concerns, and its event. */
export interface WebhookDelivery {
  readonly owner: string;
  readonly name: string;
  /** The repository's id. */
  readonly id: number;
  /** Null if the payload alone is not enough to decide what to do. The watcher then polls right away. */
  readonly event: IssueEvent | null;
}

/** Payload fields that only webhooks about a pull request, its reviews or its checks contain. */
const pullPayloadFields = ['pull_request', 'review', 'check_suite', 'check_run', 'workflow_run'];

/** Webhook actions that remove an issue from its repository. */
const issueRemovalActions = ['deleted', 'transferred'];

const genericPayloadSchema = z.looseObject({ repository: repositorySchema, action: z.string().optional() });

/** Parses a webhook payload. Returns null if it is irrelevant to the mesh. */
export function fromWebhook(payload: unknown): WebhookDelivery | null {
  const parsed = payloadSchema.safeParse(payload);
  if (!parsed.success) {
    const { data } = genericPayloadSchema.safeParse(payload);
    if (data === undefined) return null;
    const isIssueRemoved = 'issue' in data && issueRemovalActions.includes(data.action ?? '');
    if (!isIssueRemoved && !pullPayloadFields.some((name) => name in data)) return null;
    return { ...toRepositoryRef(data.repository), event: null };
  }
  const { data } = parsed;
  const repository = toRepositoryRef(data.repository);
  if (!isIssue(data.issue)) return { ...repository, event: null };
  return { ...repository, event: 'comment' in data ? fromCommentPayload(data) : fromIssuePayload(data) };
}

const toRepositoryRef = ({ id, name, owner }: z.infer<typeof repositorySchema>): Omit<WebhookDelivery, 'event'> => ({
  owner: owner.login,
  name,
  id,
});

type Payload = z.infer<typeof payloadSchema>;

function fromIssuePayload(payload: Exclude<Payload, { comment: unknown }>): IssueEvent {
  const { action, issue, sender } = payload;
  const id = `${action} ${issue.number} ${issue.updated_at}`;
  const common = { id, issue: issue.number, by: toAccount(sender), at: issue.updated_at };
  return payload.action === 'closed'
    ? { ...common, type: 'closed' }
    : { ...common, type: payload.action, label: payload.label.name };
}

function fromCommentPayload({ action, issue, comment, changes }: Extract<Payload, { comment: unknown }>): IssueEvent {
  const isEdit = action === 'edited';
  const at = isEdit ? comment.updated_at : comment.created_at;
  return toCommentEvent(comment, issue.number, at, isEdit ? (changes?.body?.from ?? comment.body ?? '') : null);
}
