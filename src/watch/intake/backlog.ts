import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import type { RepositoryName } from '../../forge/github/api/github.ts';
import { parseResponse } from '../../forge/github/api/responses.ts';
import { fetchPermission } from '../../forge/github/api/writers.ts';
import { fromListedEvent, type IssueEvent, listedEventSchema } from '../../forge/github/issues/events.ts';
import { wallMs } from '../../protocol/values/ids.ts';
import type { Watch } from '../../protocol/watch.ts';
import { findRefusalReason } from './authorization.ts';
import { type TriggerEvent, toTrigger } from './triggers.ts';

/** An open issue that has the watch's label. */
export interface LabelledIssue {
  readonly issue: number;
  /** The event that added the label, or the reason why that event is not allowed to start work. */
  readonly trigger: TriggerEvent | { readonly refused: string };
}

const issueSchema = z.object({ number: z.int().positive(), pull_request: z.unknown().optional() });

/**
 * Lists the open issues that have the watch label, oldest first. Checks that an authorized account added each label,
 * because issue forms can label an outsider's issue automatically.
 *
 * @throws ForgeError
 */
export async function fetchBacklog(octokit: Octokit, watch: Watch): Promise<readonly LabelledIssue[]> {
  const labelledIssues: LabelledIssue[] = [];
  for (const issue of await listLabelledIssues(octokit, watch)) {
    const trigger = findLabelTrigger(await fetchIssueEvents(octokit, watch, issue), watch);
    labelledIssues.push({ issue, trigger: await authorizeTrigger(trigger, octokit, watch) });
  }
  return labelledIssues;
}

/** Returns the numbers of the open issues that have the watch label, oldest first. @throws ForgeError */
export async function listLabelledIssues(octokit: Octokit, watch: Watch): Promise<readonly number[]> {
  const repoParams = { owner: watch.owner, repo: watch.name };
  const query = { ...repoParams, labels: watch.label, state: 'open', direction: 'asc', per_page: 100 } as const;
  const issues = parseResponse(z.array(issueSchema), await octokit.paginate(octokit.rest.issues.listForRepo, query));
  return issues.flatMap(({ number, pull_request }) => (pull_request == null ? [number] : []));
}

async function authorizeTrigger(
  trigger: TriggerEvent | null,
  octokit: Octokit,
  watch: Watch,
): Promise<LabelledIssue['trigger']> {
  if (trigger === null) return { refused: 'GitHub does not say who put the label on' };
  const { by } = trigger;
  const refusalReason = findRefusalReason(
    by,
    by === null || by.isBot ? null : await fetchPermission(octokit, watch, by.login),
    watch,
  );
  return refusalReason === null ? trigger : { refused: refusalReason };
}

/** Fetches the events of a single issue, oldest first. @throws ForgeError */
export async function fetchIssueEvents(
  octokit: Octokit,
  { owner, name: repo }: RepositoryName,
  issue: number,
): Promise<readonly IssueEvent[]> {
  const params = { owner, repo, issue_number: issue, per_page: 100 };
  const events: readonly unknown[] = await octokit.paginate(octokit.rest.issues.listEvents, params);
  return events.flatMap((event) => {
    const { data } = listedEventSchema.safeParse(event);
    // The per-issue endpoint omits the `issue` field.
    return (data && fromListedEvent({ ...data, issue: { number: issue } })) ?? [];
  });
}

/** Returns the most recent event that added the watch label. */
function findLabelTrigger(events: readonly IssueEvent[], watch: Watch): TriggerEvent | null {
  const triggers = events.flatMap((event) => toTrigger(event, { ...watch, since: wallMs(0) }, () => false) ?? []);
  return triggers.findLast(({ type }) => type === 'start') ?? null;
}
