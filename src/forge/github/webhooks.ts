import { z } from 'zod';
import type { WebhookDelivery } from '../server.ts';
import { isByMesh } from '../text/replies.ts';
import { issueNumberSchema, repositoryNameSchema } from './schemas.ts';

/** The `issues` and `issue_comment` payloads that can bring a command. */
const commandPayloadSchema = z.union([
  z.object({ action: z.enum(['labeled', 'unlabeled', 'closed']), issue: issueNumberSchema }),
  z.object({
    action: z.enum(['created', 'edited']),
    issue: issueNumberSchema,
    comment: z.object({ body: z.string() }),
  }),
]);

const payloadSchema = z.looseObject({ repository: repositoryNameSchema, action: z.string().default('') });

/** Fields that only payloads about a pull request, its reviews or its checks contain. A status has a `context`. */
const pullPayloadFields = ['pull_request', 'review', 'check_suite', 'check_run', 'workflow_run', 'context'];

export function parseWebhook(json: unknown): WebhookDelivery | null {
  const { data: payload } = payloadSchema.safeParse(json);
  if (payload === undefined) return null;
  const { id, name, owner } = payload.repository;
  const delivery = { id, name, owner: owner.login, issue: null };
  const { data } = commandPayloadSchema.safeParse(json);
  if (data !== undefined) {
    if (data.issue.pull_request != null) return delivery;
    return 'comment' in data && isByMesh(data.comment.body) ? null : { ...delivery, issue: data.issue.number };
  }
  const isIssueRemoved = 'issue' in payload && ['deleted', 'transferred'].includes(payload.action);
  return isIssueRemoved || pullPayloadFields.some((field) => field in payload) ? delivery : null;
}
