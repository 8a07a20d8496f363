import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { wallMs } from '../../protocol/values/ids.ts';
import type { Watch } from '../../protocol/watch.ts';
import { parsed } from '../api/answers.ts';
import type { RepositoryName } from '../api/github.ts';
import { permissionOf } from '../api/writers.ts';
import { refusalOf } from '../who-may-start.ts';
import { fromListedEvent, type IssueEvent, listedEventSchema } from './events.ts';
import { type TriggerEvent, triggerIn } from './triggers.ts';

/** An open issue that has the label, and the event that put it there. */
export interface Labelled {
  readonly issue: number;
  readonly trigger: TriggerEvent | { readonly refused: string };
}

const issueSchema = z.object({ number: z.int().positive(), pull_request: z.unknown().optional() });

/**
 * The open issues that have the label, oldest first. Somebody who may start work must have put it there, because a
 * repository's issue forms can label what strangers write. @throws ForgeError
 */
export async function backlogOf(octokit: Octokit, watch: Watch): Promise<readonly Labelled[]> {
  const labelled: Labelled[] = [];
  for (const issue of await labelledIssues(octokit, watch)) {
    const trigger = labelTriggerIn(await eventsOf(octokit, watch, issue), watch);
    labelled.push({ issue, trigger: await allowed(trigger, octokit, watch) });
  }
  return labelled;
}

/** The numbers of the open issues that have the label, oldest first. @throws ForgeError */
export async function labelledIssues(octokit: Octokit, watch: Watch): Promise<readonly number[]> {
  const name = { owner: watch.owner, repo: watch.name };
  const query = { ...name, labels: watch.label, state: 'open', direction: 'asc', per_page: 100 } as const;
  const found = parsed(z.array(issueSchema), await octokit.paginate(octokit.rest.issues.listForRepo, query));
  return found.flatMap(({ number, pull_request }) => (pull_request == null ? [number] : []));
}

async function allowed(trigger: TriggerEvent | null, octokit: Octokit, watch: Watch): Promise<Labelled['trigger']> {
  if (trigger === null) return { refused: 'GitHub does not say who put the label on' };
  const { by } = trigger;
  const refused = refusalOf(by, by === null || by.isBot ? null : await permissionOf(octokit, watch, by.login), watch);
  return refused === null ? trigger : { refused };
}

/** What happened to a single issue, oldest first. @throws ForgeError */
export async function eventsOf(
  octokit: Octokit,
  { owner, name: repo }: RepositoryName,
  issue: number,
): Promise<readonly IssueEvent[]> {
  const about = { owner, repo, issue_number: issue, per_page: 100 };
  const events: readonly unknown[] = await octokit.paginate(octokit.rest.issues.listEvents, about);
  return events.flatMap((event) => {
    const { data } = listedEventSchema.safeParse(event);
    // GitHub leaves out the issue in the events of a single issue.
    return (data && fromListedEvent({ ...data, issue: { number: issue } })) ?? [];
  });
}

/** The event that put the label on the issue for the last time. */
function labelTriggerIn(events: readonly IssueEvent[], watch: Watch): TriggerEvent | null {
  const triggers = events.flatMap((event) => triggerIn(event, { ...watch, since: wallMs(0) }, () => false) ?? []);
  return triggers.findLast(({ type }) => type === 'start') ?? null;
}
