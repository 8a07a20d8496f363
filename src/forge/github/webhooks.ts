import { z } from 'zod';
import type { WebhookDelivery } from '../server.ts';
import { type IssueEvent, toCommentEvent } from '../tracker.ts';
import { accountSchema, commentSchema, issueNumberSchema, repositoryNameSchema, timeSchema } from './schemas.ts';

const issueFields = { issue: issueNumberSchema.extend({ updated_at: timeSchema }), sender: accountSchema };

/** The `issues` and `issue_comment` payloads that can start or stop work. */
const eventPayloadSchema = z.union([
  z.object({ ...issueFields, action: z.enum(['labeled', 'unlabeled']), label: z.object({ name: z.string() }) }),
  z.object({ ...issueFields, action: z.literal('closed') }),
  z.object({
    action: z.enum(['created', 'edited']),
    issue: issueNumberSchema,
    comment: commentSchema,
    changes: z.object({ body: z.object({ from: z.string() }).optional() }).optional(),
  }),
]);

const payloadSchema = z.looseObject({ repository: repositoryNameSchema, action: z.string().default('') });

/** Fields that only payloads about a pull request, its reviews or its checks contain. A status has a `context`. */
const pullPayloadFields = ['pull_request', 'review', 'check_suite', 'check_run', 'workflow_run', 'context'];

export function parseWebhook(json: unknown): WebhookDelivery | null {
  const { data: payload } = payloadSchema.safeParse(json);
  if (payload === undefined) return null;
  const { id, name, owner } = payload.repository;
  const delivery = { id, name, owner: owner.login, event: null };
  const { data } = eventPayloadSchema.safeParse(json);
  if (data !== undefined) return data.issue.pull_request == null ? { ...delivery, event: toEvent(data) } : delivery;
  const isIssueRemoved = 'issue' in payload && ['deleted', 'transferred'].includes(payload.action);
  return isIssueRemoved || pullPayloadFields.some((field) => field in payload) ? delivery : null;
}

function toEvent(payload: z.infer<typeof eventPayloadSchema>): IssueEvent {
  if ('comment' in payload) {
    const { action, issue, comment, changes } = payload;
    const previousBody = action === 'edited' ? (changes?.body?.from ?? comment.body) : null;
    return toCommentEvent({ ...comment, issue: issue.number }, previousBody);
  }
  const { action, issue, sender: by } = payload;
  const common = { id: `${action} ${issue.number} ${issue.updated_at}`, issue: issue.number, by, at: issue.updated_at };
  return payload.action === 'closed'
    ? { ...common, type: 'closed' }
    : { ...common, type: payload.action, label: payload.label.name };
}
