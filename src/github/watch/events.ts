import { z } from 'zod';
import { type WallMs, wallMs } from '../../protocol/values/ids.ts';

/** An account on GitHub. */
export interface Account {
  readonly login: string;
  readonly id: number;
  readonly isBot: boolean;
}

interface Common {
  /** Stays the same if the event is read again. */
  readonly id: string;
  readonly issue: number;
  /** Whether it is a pull request. */
  readonly isPull?: true;
  /** Null for a deleted account. */
  readonly by: Account | null;
  /** The time by GitHub's clock. */
  readonly at: WallMs;
}

/** Something that happened to an issue or a pull request, from a poll or a webhook. */
export type IssueEvent =
  | (Common & { readonly type: 'labeled' | 'unlabeled'; readonly label: string })
  | (Common & { readonly type: 'closed' })
  | (Common & {
      readonly type: 'comment';
      readonly comment: number;
      readonly body: string;
      /** The text before an edit. Null for a new comment, and in a poll, which does not show it. */
      readonly before: string | null;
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

/** An item of `GET /repos/{owner}/{repo}/issues/comments`, and the comment of a webhook. */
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

const accountOf = (account: z.infer<typeof accountSchema> | null | undefined): Account | null =>
  account == null
    ? null
    : { login: account.login, id: account.id, isBot: account.type !== 'User' || account.login.endsWith('[bot]') };

const isIssue = (issue: z.infer<typeof issueSchema>): boolean => issue.pull_request == null;

/** Null if the event does not matter. */
export function fromListedEvent({ id, event, actor, created_at: at, label, issue }: ListedEvent): IssueEvent | null {
  if (issue == null) return null;
  const isPull = isIssue(issue) ? {} : ({ isPull: true } as const);
  const common = { id: `event ${id}`, issue: issue.number, by: accountOf(actor), at, ...isPull };
  if ((event === 'closed' || event === 'converted_to_discussion') && isIssue(issue))
    return { ...common, type: 'closed' };
  if ((event !== 'labeled' && event !== 'unlabeled') || label?.name == null) return null;
  return { ...common, type: event, label: label.name };
}

/**
 * Null if the address is unknown. A poll does not show what an edit changed, so the whole text gets the time at
 * which the comment was created. An edit therefore starts nothing if the issue has had a task since then.
 */
export function fromComment(comment: WatchedComment): IssueEvent | null {
  const [, kind, number] = /\/(issues|pull)\/(\d+)#[^/]*$/.exec(comment.html_url) ?? [];
  if (number === undefined) return null;
  const event = commentEvent(comment, Number(number), comment.created_at, null);
  return kind === 'pull' ? { ...event, isPull: true } : event;
}

const commentEvent = (
  { id, user, body, updated_at }: WatchedComment,
  issue: number,
  at: WallMs,
  before: string | null,
): IssueEvent => ({
  type: 'comment',
  id: `comment ${id} ${updated_at}`,
  issue,
  by: accountOf(user),
  at,
  comment: id,
  body: body ?? '',
  before,
});

const repositorySchema = z.object({ id: z.int(), name: z.string(), owner: z.object({ login: z.string() }) });

/** The webhooks `issues` and `issue_comment`, as far as they can start or stop work. */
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

export interface Delivery {
  readonly owner: string;
  readonly name: string;
  /** The repository's id. */
  readonly id: number;
  /** Null if it takes more than the event to know what to do. The poller then looks at once. */
  readonly event: IssueEvent | null;
}

/** Fields that only webhooks about a pull request, its reviews or its checks have. */
const aboutPull = ['pull_request', 'review', 'check_suite', 'check_run', 'workflow_run'];

/** What happens to an issue that is no longer in its repository. */
const gone = ['deleted', 'transferred'];

const otherSchema = z.looseObject({ repository: repositorySchema, action: z.string().optional() });

/** Reads the payload of a webhook. Null if it does not matter to the mesh. */
export function fromWebhook(payload: unknown): Delivery | null {
  const parsed = payloadSchema.safeParse(payload);
  if (!parsed.success) {
    const { data } = otherSchema.safeParse(payload);
    if (data === undefined) return null;
    const isGone = 'issue' in data && gone.includes(data.action ?? '');
    if (!isGone && !aboutPull.some((name) => name in data)) return null;
    return { ...placeOf(data.repository), event: null };
  }
  const { data } = parsed;
  const place = placeOf(data.repository);
  if (!isIssue(data.issue)) return { ...place, event: null };
  return { ...place, event: 'comment' in data ? commentOf(data) : changeOf(data) };
}

const placeOf = ({ id, name, owner }: z.infer<typeof repositorySchema>): Omit<Delivery, 'event'> => ({
  owner: owner.login,
  name,
  id,
});

type Payload = z.infer<typeof payloadSchema>;

function changeOf(payload: Exclude<Payload, { comment: unknown }>): IssueEvent {
  const { action, issue, sender } = payload;
  const id = `${action} ${issue.number} ${issue.updated_at}`;
  const common = { id, issue: issue.number, by: accountOf(sender), at: issue.updated_at };
  return payload.action === 'closed'
    ? { ...common, type: 'closed' }
    : { ...common, type: payload.action, label: payload.label.name };
}

function commentOf({ action, issue, comment, changes }: Extract<Payload, { comment: unknown }>): IssueEvent {
  const isEdit = action === 'edited';
  const at = isEdit ? comment.updated_at : comment.created_at;
  return commentEvent(comment, issue.number, at, isEdit ? (changes?.body?.from ?? comment.body ?? '') : null);
}
