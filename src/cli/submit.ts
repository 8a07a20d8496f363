import { type ExitCode, ExitCodes, failedError } from '../base/exit.ts';
import { asFlag } from '../base/text/option-text.ts';
import { buildCheckedDraft, type SubmissionContext, type SubmitRequest } from '../daemon/requests/draft.ts';
import type { UserClone } from '../daemon/work/user-clones.ts';
import type { ControlClient } from '../peer/control/client.ts';
import type { Draft } from '../protocol/task/draft.ts';
import { formatRepository, type Repository } from '../protocol/task/repository.ts';
import { formatTaskKey } from '../protocol/values/task-key.ts';
import { warnAboutRepeating } from '../view/task/follow-ups.ts';
import { sanitizeTitle, taskName } from '../view/text/task-name.ts';
import { connectToMesh } from './connection.ts';
import type { Context } from './context.ts';
import type { FollowGuard } from './follow/follow.ts';
import { resolveGrant } from './forge/other-repositories.ts';
import { createSubmissionLookups } from './forge/peer-queries.ts';
import { printBilling } from './output/billing.ts';
import { printSubmission } from './output/print-submission.ts';
import { withProgress } from './output/progress.ts';
import { applyFlagsToOpenTask } from './resubmit.ts';
import { parseSubmitFlags, type SubmitFlags } from './submit-flags.ts';
import { rememberCloneOrWarn, warnAboutLocalWork } from './work/local-work.ts';

/** `peer submit`: uses the peer on this PC, or a temporary client if none is running. */
export async function submit(context: Context, flags: SubmitFlags): Promise<void> {
  // Parse the flags first, so usage errors are reported before anything is sent to the mesh or to GitHub.
  await submitRequests(context, flags, await parseSubmitFlags(context, flags));
}

/**
 * Submits a task for each request. With `--follow`, also follows the tasks, appends their ids to `followedIds`, and
 * calls `guard` whenever a task changes.
 */
export async function submitRequests(
  context: Context,
  flags: SubmitFlags,
  requests: readonly SubmitRequest[],
  guard?: FollowGuard,
  followedIds: string[] = [],
): Promise<void> {
  const follower = flags.follow === true ? await import('./follow/follow.ts') : null;
  await using connection = await connectToMesh(context, { needsTasks: flags.with !== undefined });
  const { client } = connection;
  const repositories = new Map(requests.map(({ repository }) => [formatRepository(repository), repository]));
  const clones = new Map<string, UserClone | null>();
  for (const [name, repository] of repositories) clones.set(name, await rememberCloneOrWarn(context, repository));
  if (flags.budgetUsd !== undefined) await warnIfCostUnknown(context, client);
  await printBilling(context, client);
  const exitCodes: ExitCode[] = [];
  const taskNamesById = new Map<string, string>();
  const taskContext: Context = { ...context, setExitCode: (code) => void exitCodes.push(code) };
  const submitAll = flags.here === true ? handOver : submitDrafts;
  for await (const reply of submitAll(taskContext, client, flags, requests, clones)) {
    const task = printSubmission(taskContext, reply, flags);
    if (task === null) continue;
    followedIds.push(task.id);
    taskNamesById.set(task.id, taskName(task));
  }
  for (const id of followedIds) {
    if (followedIds.length > 1 && flags.json !== true) context.out(`\n── ${taskNamesById.get(id)}`);
    await follower?.follow(taskContext, client, id, flags.json === true, guard);
  }
  context.setExitCode(exitCodes.find((code) => code !== ExitCodes.done) ?? ExitCodes.done);
}

/** The builder checks each repository once, and prints each warning once, however many issues it gets. */
function createDraftBuilder(context: Context, client: ControlClient) {
  const lookups = createSubmissionLookups(client, context.env);
  const checkTarget = oncePerKey(lookups.checkTarget, ({ repository, base, path }) => [repository, base, path]);
  const findGrant = oncePerKey((repository: Repository, texts: SubmitFlags['with']) =>
    resolveGrant(context, client, repository, texts),
  );
  const printNote = oncePerKey((text: string) => context.err(`note: ${text}`));
  const origin: SubmissionContext = {
    ...context,
    warn: (text) => printNote(text(asFlag)),
    namesOf: oncePerKey(async (repository: Repository) =>
      (await import('./forge/repository-names.ts')).fetchNames(client, repository),
    ),
  };
  return async (request: SubmitRequest, flags: SubmitFlags): Promise<Draft> => {
    const draft = await buildCheckedDraft(origin, flags, request, { ...lookups, checkTarget });
    return { ...draft, ...(await findGrant(draft.repository, flags.with)) };
  };
}

/** Calls `run` once for arguments whose `keyOf` is the same as JSON. */
function oncePerKey<Args extends unknown[], Result>(
  run: (...args: Args) => Result,
  keyOf = (...args: Args): unknown => args,
) {
  const results = new Map<string, Result>();
  return (...args: Args): Result => {
    const key = JSON.stringify(keyOf(...args));
    return results.getOrInsertComputed(key, () => run(...args));
  };
}

const readingMessage = 'reading the issues and checking the repository';
/** Reading an issue takes about a second. */
const issuesPerProgressLine = 20;

async function* handOver(
  context: Context,
  client: ControlClient,
  flags: SubmitFlags,
  requests: readonly SubmitRequest[],
) {
  const { submitHere } = await import('./work/submit-here.ts');
  const build = createDraftBuilder(context, client);
  for (const request of requests)
    yield submitHere(context, client, request, flags, (...args) =>
      withProgress(context, readingMessage, build(...args)),
    );
}

/** Builds all drafts before it submits one, so that an invalid request causes no partial submission. */
async function* submitDrafts(
  context: Context,
  client: ControlClient,
  flags: SubmitFlags,
  requests: readonly SubmitRequest[],
  clones: ReadonlyMap<string, UserClone | null>,
) {
  const buildDraft = createDraftBuilder(context, client);
  const draftsByKey = new Map<string, Draft>();
  const buildAll = async (): Promise<void> => {
    for (const [index, request] of requests.entries()) {
      if (index > 0 && index % issuesPerProgressLine === 0) context.err(`read ${index} of ${requests.length} issues …`);
      const draft = await buildDraft(request, flags);
      draftsByKey.set(draft.key, draft);
    }
  };
  await withProgress(context, readingMessage, buildAll());
  const drafts = [...draftsByKey.values()];
  const promptRequest = requests.find(({ type }) => type === 'prompt');
  const clone = promptRequest && clones.get(formatRepository(promptRequest.repository));
  // The warning is optional, so ignore errors such as an unreadable clone.
  if (clone) await warnAboutLocalWork(context, clone).catch(() => {});
  for (const [index, draft] of drafts.entries()) {
    const again = flags.again === true;
    if (again) await warnAboutEarlierPull(context, client, draft);
    const reply = await withProgress(
      context,
      'waiting for the PCs that store the task',
      client.call('submit', { body: { draft, again } }),
    );
    if (reply.type === 'refused' && drafts.length > 1) {
      const summary = `${drafts.length - index} of ${drafts.length} tasks were not submitted`;
      throw failedError(`${summary}, starting with "${sanitizeTitle(draft.title)}": ${reply.reason}`);
    }
    yield applyFlagsToOpenTask(context, client, flags, reply);
  }
}

async function warnAboutEarlierPull({ err }: Context, client: ControlClient, { key }: Draft): Promise<void> {
  const issue = formatTaskKey(key);
  const earlierTask = issue === null ? null : await client.task(issue).catch(() => null);
  const warning = earlierTask && warnAboutRepeating(earlierTask, true);
  if (warning !== null) err(`note: ${warning}`);
}

/** Warns that `--budget-usd` has no effect if all peers use the `command` executor, which cannot report costs. */
export async function warnIfCostUnknown({ err }: Context, client: ControlClient): Promise<void> {
  const executors = (await client.peers()).peers.flatMap(({ executor }) => executor ?? []);
  if (executors.length > 0 && executors.every((name) => name === 'command'))
    err('note: --budget-usd has no effect: all connected peers run `command` agents, whose cost is not known');
}
