/** Goes through the items of one `peer inbox` or `peer merge`. A refusal concerns only its own item. */

import { quoteIfNeeded, sanitizeLine } from '../../base/console-text.ts';
import { CliError, ExitCodes, failedError, messageOf } from '../../base/exit.ts';
import type { ControlClient } from '../../peer/control/client.ts';
import type { StatusJson } from '../../peer/control/schemas/peer.ts';
import { locateHome } from '../../peer/home/home.ts';
import { loadMesh } from '../../peer/home/mesh.ts';
import { stateTexts } from '../../view/text/status-label.ts';
import { referenceOf } from '../../view/text/task-name.ts';
import { createNameLookup, statusWord } from '../../view/text/task-text.ts';
import { piecesOfWork, type Work, workWithStep } from '../../view/work.ts';
import { type Context, clientOf } from '../context.ts';
import { toExitReport } from '../errors.ts';
import { resolveTaskArgument } from '../forge/resolve-task-argument.ts';
import { type Answer, showAndAsk } from '../merge/dialogue.ts';
import { EndedPullError } from '../merge/pull-state.ts';
import { Review } from '../merge/review.ts';
import { type FoundWork, ReviewSession } from '../merge/session.ts';
import { describeNextStep } from '../merge/summary.ts';
import { splitCommit } from '../option-parsers.ts';
import type { JsonOutput } from '../output/json-output.ts';
import { withProgress } from '../output/progress.ts';
import { UnsentText } from '../prompts/unsent-text.ts';
import { type Decided, type DecisionType, isOutdated, showAndDecide } from './decision.ts';
import { awaitsApproval, type InboxItem, listItems } from './items.ts';
import {
  countItems,
  formatByHandLine,
  formatEmptyInbox,
  formatListedItem,
  formatWatchHint,
  formatWorkName,
  toListedItems,
} from './listing.ts';

interface WalkOptions {
  /** From `--repo`. */
  readonly repository: string | null;
  readonly json: boolean;
}

/** An item, or an argument of `peer merge`. A result is always read anew, and `found` may be outdated. */
type Stop =
  | { readonly type: 'result'; readonly id: string }
  | { readonly type: DecisionType; readonly id: string; readonly found: FoundWork };

type Outcome = Answer | Decided | 'settled' | 'merged' | 'refused';

const outcomeTexts: Readonly<Partial<Record<Outcome, string>>> = {
  answered: 'answered',
  'plan-approved': 'started from a plan',
  retried: 'retried',
  approved: 'approved',
  changed: 'sent back',
  dismissed: 'dismissed',
  skipped: 'skipped',
  settled: 'settled meanwhile',
  merged: 'already merged',
  refused: 'refused',
};

/** `peer inbox`. Unless `mayAsk`, it only lists the items. */
export async function clearInbox(context: Context, client: ControlClient, options: WalkOptions, mayAsk: boolean) {
  const { repository, json } = options;
  const status = await client.status();
  const items = listItems(status, repository, Date.now());
  const listed = toListedItems(items, status, Date.now());
  if (json) return context.out(JSON.stringify({ items: listed } satisfies JsonOutput['inbox']));
  if (listed.length === 0) return context.out(formatEmptyInbox(status, repository, Date.now(), context.columns));
  if (!mayAsk) return context.out(listed.map(formatListedItem).join('\n\n'));
  context.err(`Waiting for you: ${countItems(listed)}.`);
  const view = toMeshView(status);
  const stops = items.flatMap(({ type, id, work }) => (type === 'other' ? [] : { type, id, found: { ...view, work } }));
  await walk(context, client, stops, options);
  const others = listed.filter(({ type }) => type === 'other').map(formatListedItem);
  if (others.length > 0) context.err(['\nThese items need you too, and have no key here:', ...others].join('\n\n'));
  await reportNewItems(context, client, items, repository);
}

/** An agent may finish while its owner reads the other items. */
async function reportNewItems(
  context: Context,
  client: ControlClient,
  shown: readonly InboxItem[],
  repository: string | null,
) {
  const status = await client.status().catch(() => null);
  if (status === null) return;
  const keyOf = ({ type, work }: InboxItem): string => `${type} ${work.current.id}`;
  const shownKeys = new Set(shown.map(keyOf));
  const added = listItems(status, repository, Date.now()).filter(
    (item) => item.type !== 'other' && !shownKeys.has(keyOf(item)),
  );
  if (added.length === 0) return;
  context.err(
    `New meanwhile: ${countItems(toListedItems(added, status, Date.now()))}. To go on, run \`peer inbox\` again.`,
  );
}

/** `peer merge`. Without `ids`, it shows all results that wait for an approval. */
export async function reviewResults(
  context: Context,
  client: ControlClient,
  { ids, ...options }: WalkOptions & { readonly ids: readonly string[] },
): Promise<void> {
  const toStop = (id: string): Stop => ({ type: 'result', id });
  if (ids.length > 0) return walk(context, client, ids.map(toStop), options);
  const status = await client.status();
  const items = listItems(status, options.repository, Date.now());
  const { result: results = [], other: byHand = [] } = Object.groupBy(items.filter(awaitsApproval), ({ type }) => type);
  if (results.length + byHand.length === 0) context.err('Nothing to review.');
  for (const { work } of byHand) context.err(formatByHandLine(work));
  for (const slug of new Set(byHand.flatMap(({ work }) => (work.pull === null ? [] : work.origin.repository))))
    context.err(formatWatchHint(slug));
  await walk(
    context,
    client,
    results.map(({ id }) => toStop(id)),
    options,
  );
  const others = toListedItems(
    items.filter((item) => !awaitsApproval(item)),
    status,
    Date.now(),
  );
  if (others.length > 0) context.err(`Still waiting for you: ${countItems(others)}. To go on, run \`peer inbox\`.`);
}

/**
 * `peer run` leaves results on a PC that has neither a running peer nor a mesh.
 * @throws CliError after it has said how to merge them.
 */
export async function explainResultsWithoutMesh(context: Context, repository: string | null): Promise<void> {
  const { env } = context;
  if ((await clientOf(context).isPeerRunning()) || (await loadMesh(locateHome(env), env)) !== null) return;
  const { openReader } = await import('../client/reader.ts');
  await using reader = await openReader(context, undefined);
  const tasks = [...((await reader?.client.tasks()) ?? [])];
  const results = listItems({ tasks, watches: [] }, repository, Date.now()).filter(awaitsApproval);
  for (const { work } of results) context.err(formatByHandLine(work));
  if (results.length > 0) throw new CliError(ExitCodes.noPeer, 'this PC has no mesh, so merge these results yourself');
}

async function walk(context: Context, client: ControlClient, stops: readonly Stop[], options: WalkOptions) {
  const outcomes: Outcome[] = [];
  await using session = new ReviewSession(context, client);
  for (const [index, stop] of stops.entries()) {
    const position = stops.length > 1 ? `[${index + 1}/${stops.length}] ` : '';
    const outcome = await decide(session, { stop, next: stops[index + 1], position }, options);
    outcomes.push(outcome);
    if (outcome === 'quit' || outcome === 'interrupted') break;
  }
  const counts = Object.entries(outcomeTexts).flatMap(([type, text]) => {
    const count = outcomes.filter((outcome) => outcome === type).length;
    return count > 0 ? `${count} ${text}` : [];
  });
  if (stops.length > 1 && counts.length > 0 && !options.json) context.err(`${counts.join(', ')}.`);
  if (outcomes.includes('interrupted')) context.setExitCode(ExitCodes.interrupted);
  else if (outcomes.includes('refused')) context.setExitCode(ExitCodes.failed);
}

interface Visit {
  readonly stop: Stop;
  readonly next: Stop | undefined;
  readonly position: string;
}

/** Reads the work anew, because an earlier key or another PC may have changed it by now. */
async function findWork({ context, client }: ReviewSession, reference: string, repository: string | null) {
  const qualified = repository !== null && /^\d{1,7}$/.test(reference) ? `${repository}#${reference}` : reference;
  const task = await client.task(await resolveTaskArgument(context, client, qualified));
  return findInStatus(await client.status(), task.duplicateOf ?? task.id);
}

const toMeshView = (status: StatusJson): Omit<FoundWork, 'work'> => ({
  pieces: piecesOfWork(status.tasks),
  watches: status.watches,
  peers: status.peers,
  nameOf: createNameLookup(status),
});

function findInStatus(status: StatusJson, id: string): FoundWork {
  const view = toMeshView(status);
  const work = workWithStep(view.pieces, id);
  if (work === undefined) throw failedError('the task is too old');
  return { ...view, work };
}

/** Loads the slow part of the next item while the user reads this one. */
function preload(session: ReviewSession, next: Stop | undefined, repository: string | null): void {
  if (next === undefined || splitCommit(next.id).commit !== null) return;
  if (next.type === 'result') session.preloadDiff(findWork(session, next.id, repository));
  else session.preloadIssue(next.found.work);
}

/** Shows the work as long as it has a new question, plan or failure. */
async function decide(session: ReviewSession, visit: Visit, options: WalkOptions): Promise<Outcome> {
  const { context, client } = session;
  const { stop, next, position } = visit;
  if (stop.type === 'result') return reviewOrRefuse(session, visit, options);
  if (!(await isOutdated(client, stop.found.work))) {
    preload(session, next, options.repository);
    const outcome = await showAndDecide(session, stop.found, stop.type, position);
    if (outcome !== 'outdated') return outcome;
  }
  const status = await client.status();
  const found = findInStatus(status, stop.id);
  const { type = 'other' } = listItems(status, null, Date.now()).find(({ id }) => id === found.work.id) ?? {};
  if (type === 'other') return reportSettled(context, found, position);
  return decide(session, { ...visit, stop: { id: stop.id, type, found } }, options);
}

function reportSettled(context: Context, { work, nameOf }: FoundWork, position: string): Outcome {
  const { current } = work;
  const state = [...new Set([statusWord(current), ...stateTexts(work, nameOf, Date.now())])].join(' · ');
  context.err(`\n${position}${formatWorkName(work)}\nSettled meanwhile, and now: ${sanitizeLine(state)}`);
  const { text, path } = new UnsentText(context, work.id);
  const command = `peer answer ${referenceOf(current)} - < ${quoteIfNeeded(path)}`;
  if (text !== '') context.err(`Your text is kept. If it still fits, run \`${command}\`.`);
  return 'settled';
}

async function reviewOrRefuse(
  session: ReviewSession,
  { stop: { id }, next, position }: Visit,
  { repository, json }: WalkOptions,
): Promise<Outcome> {
  const { context } = session;
  const { reference, commit } = splitCommit(id);
  let work: Work | undefined;
  let review: Review | undefined;
  const report = (result: JsonOutput['merge']['result'], reason: string | null = null, nextStep = ''): Outcome => {
    const url = work?.pull?.url ?? null;
    const facts = { reference: id, id: work?.id ?? null, url, commit: review?.commit ?? null, reason };
    const name = work?.pull ? `PR #${work.pull.number}` : reference;
    if (json) context.out(JSON.stringify({ ...facts, result } satisfies JsonOutput['merge']));
    else if (result === 'merged') context.out(`${name} is already merged.`);
    else if (reason === null && review !== undefined)
      context.out(`Approved ${name} at ${review.commit.slice(0, 7)}. ${nextStep}`);
    else context.err(sanitizeLine(`peer: ${name} is not approved: ${reason}.${url ? ` See ${url}` : ''}`));
    return result;
  };
  try {
    const found = await findWork(session, reference, repository);
    work = found.work;
    review = await withProgress(context, 'reading the pull request', Review.open(session, found));
    if (commit !== null && !review.commit.startsWith(commit))
      throw failedError(`its newest commit is ${review.commit.slice(0, 7)}, and not ${commit}`);
    if (commit === null) {
      preload(session, next, repository);
      const outcome = await showAndAsk(session, review, found, position);
      if (outcome !== 'approved') return outcome;
    } else await review.approveUnseen();
    return report('approved', null, describeNextStep(await review.state));
  } catch (error) {
    const isAsNamed = commit === null || work?.head?.commit?.startsWith(commit);
    if (error instanceof EndedPullError && error.state === 'merged' && isAsNamed) return report('merged');
    const { exitCode, message } = toExitReport(error, 'merge');
    if (exitCode === ExitCodes.noPeer) throw error;
    return report('refused', message ?? messageOf(error));
  }
}
