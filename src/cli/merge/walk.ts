/** Goes through the results of one `peer merge`. A refusal ends only the review of that result. */

import { sanitizeLine } from '../../base/console-text.ts';
import { CliError, ExitCodes, failedError, messageOf } from '../../base/exit.ts';
import type { ControlClient } from '../../peer/control/client.ts';
import { locateHome } from '../../peer/home/home.ts';
import { loadMesh } from '../../peer/home/mesh.ts';
import { findAcceptableHold } from '../../view/concerns/concerns.ts';
import { groupWork } from '../../view/groups.ts';
import { workTitleOf } from '../../view/task/follow-ups.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { describeMergeByHand } from '../../view/text/merge/by-hand.ts';
import { isUpForReview } from '../../view/text/status-label.ts';
import { createNameLookup } from '../../view/text/task-text.ts';
import { isApprovedButBlocked, piecesOfWork, type Work, workWithStep } from '../../view/work.ts';
import { type Context, clientOf } from '../context.ts';
import { toExitReport } from '../errors.ts';
import { findWatch } from '../forge/is-watched.ts';
import { resolveTaskArgument } from '../forge/resolve-task-argument.ts';
import { splitCommit } from '../option-parsers.ts';
import type { JsonOutput } from '../output/json-output.ts';
import { withProgress } from '../output/progress.ts';
import { type Answer, showAndAsk } from './dialogue.ts';
import { EndedPullError } from './pull-state.ts';
import { Review } from './review.ts';
import { formatDiffHint, ReviewSession } from './session.ts';
import { describeNextStep } from './summary.ts';

interface WalkOptions {
  /** Empty for all results under "To review". */
  readonly ids: readonly string[];
  /** From `--repo`. */
  readonly repository: string | null;
  readonly json: boolean;
}

const outcomeTexts = {
  approved: 'approved',
  changed: 'sent back',
  skipped: 'skipped',
  merged: 'already merged',
  refused: 'refused',
} as const;
type Outcome = Answer | 'merged' | 'refused';

export async function reviewResults(context: Context, client: ControlClient, options: WalkOptions): Promise<void> {
  const ids = options.ids.length > 0 ? options.ids : await listResultsToReview(context, client, options.repository);
  const outcomes: Outcome[] = [];
  await using session = new ReviewSession(context, client);
  for (const [index, id] of ids.entries()) {
    const position = ids.length > 1 ? `[${index + 1}/${ids.length}] ` : '';
    const outcome = await reviewOrRefuse(session, { id, nextId: ids[index + 1], position }, options);
    outcomes.push(outcome);
    if (outcome === 'quit' || outcome === 'interrupted') break;
  }
  const counts = Object.entries(outcomeTexts).flatMap(([type, text]) => {
    const count = outcomes.filter((outcome) => outcome === type).length;
    return count > 0 ? `${count} ${text}` : [];
  });
  if (ids.length > 1 && counts.length > 0 && !options.json) context.err(`${counts.join(', ')}.`);
  if (outcomes.includes('interrupted')) context.setExitCode(ExitCodes.interrupted);
  else if (outcomes.includes('refused')) context.setExitCode(ExitCodes.failed);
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
  const results = listResults((await reader?.client.tasks()) ?? [], repository);
  for (const work of results) context.err(formatByHandLine(work));
  if (results.length > 0) throw new CliError(ExitCodes.noPeer, 'this PC has no mesh, so merge these results yourself');
}

/** Tests that already fail on the base branch fail in CI too, which puts their work under "Needs you". */
const mayNeedApproval = (work: Work): boolean =>
  isUpForReview(work) &&
  (findAcceptableHold(work.concerns) !== undefined || (isApprovedButBlocked(work) && work.waitsFor === 'review'));

/** Returns the results that wait for a review, the oldest first. */
const listResults = (tasks: readonly TaskJson[], repository: string | null): readonly Work[] =>
  groupWork(piecesOfWork(tasks), Date.now())
    .flatMap(({ rows }) => rows)
    .filter(({ group, work }) => group === 'review' || (group === 'person' && mayNeedApproval(work)))
    .map(({ work }) => work)
    .filter(({ origin }) => repository === null || origin.repository.toLowerCase() === repository.toLowerCase())
    .toSorted((a, b) => (a.pull?.number ?? 0) - (b.pull?.number ?? 0));

const formatByHandLine = (work: Work): string =>
  sanitizeLine(
    `To merge "${workTitleOf(work.origin)}", ${describeMergeByHand(work.published ?? work.origin)}. ${formatDiffHint(work)}.`,
  );

/** Returns the ids of the results that the mesh can merge, and says how to merge the others. */
async function listResultsToReview(context: Context, client: ControlClient, repository: string | null) {
  const { tasks, watches } = await client.status();
  const results = listResults(tasks, repository);
  const { mergeable = [], others = [] } = Object.groupBy(results, ({ pull, origin }) =>
    pull !== null && findWatch(origin.repository, watches) ? 'mergeable' : 'others',
  );
  if (results.length === 0) context.err('Nothing to review.');
  for (const work of others) context.err(formatByHandLine(work));
  for (const slug of new Set(others.flatMap(({ pull, origin }) => (pull === null ? [] : origin.repository))))
    context.err(sanitizeLine(`To let the mesh merge pull requests there, run \`peer watch --repo ${slug}\`.`));
  return mergeable.map(({ id }) => id);
}

async function findWork({ context, client }: ReviewSession, reference: string, repository: string | null) {
  const qualified = repository !== null && /^\d{1,7}$/.test(reference) ? `${repository}#${reference}` : reference;
  const task = await client.task(await resolveTaskArgument(context, client, qualified));
  // An earlier approval may have changed this result by now.
  const status = await client.status();
  const pieces = piecesOfWork(status.tasks);
  const work = workWithStep(pieces, task.duplicateOf ?? task.id);
  if (work === undefined) throw failedError('the task is too old');
  return { work, pieces, watches: status.watches, nameOf: createNameLookup(status) };
}

async function reviewOrRefuse(
  session: ReviewSession,
  { id, nextId, position }: { readonly id: string; readonly nextId: string | undefined; readonly position: string },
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
      if (nextId !== undefined && splitCommit(nextId).commit === null)
        session.preloadDiff(findWork(session, nextId, repository));
      const outcome = await showAndAsk(context, review, position, found.nameOf);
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
