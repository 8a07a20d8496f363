/** Goes through the results of one `peer merge`. A refusal ends only the review of that result. */
import { pluralize, sanitizeLine } from '../../base/console-text.ts';
import { ExitCodes, failedError, messageOf } from '../../base/exit.ts';
import type { ControlClient } from '../../peer/control/client.ts';
import { workTitleOf } from '../../view/follow-ups.ts';
import { groupWork } from '../../view/groups.ts';
import { createNameLookup, type PeerNameLookup } from '../../view/text/task-text.ts';
import { piecesOfWork, type Work, workWithStep } from '../../view/work.ts';
import { openInBrowser } from '../browser.ts';
import type { Context } from '../context.ts';
import { toExitReport } from '../errors.ts';
import { findWatch } from '../forge/is-watched.ts';
import { resolveTaskArgument } from '../forge/resolve-task-argument.ts';
import { splitCommit } from '../option-parsers.ts';
import type { JsonOutput } from '../output/json-output.ts';
import { withProgress } from '../output/progress.ts';
import { maxReviewedDiffBytes, Review } from './review.ts';

interface WalkOptions {
  /** Empty for all results under "To review". */
  readonly ids: readonly string[];
  /** From `--repo`. */
  readonly repository: string | null;
  readonly json: boolean;
}

const outcomeTexts = { approved: 'approved', changed: 'sent back', skipped: 'skipped', refused: 'refused' } as const;
type Outcome = keyof typeof outcomeTexts | 'quit' | 'interrupted';

export async function reviewResults(context: Context, client: ControlClient, options: WalkOptions): Promise<void> {
  const ids = options.ids.length > 0 ? options.ids : await listResultsToReview(context, client, options.repository);
  const outcomes: Outcome[] = [];
  for (const [index, id] of ids.entries()) {
    const position = ids.length > 1 ? `[${index + 1}/${ids.length}] ` : '';
    const outcome = await reviewOrRefuse(context, client, id, position, options);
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

/** Returns the ids of their first tasks, the oldest result first. */
async function listResultsToReview(context: Context, client: ControlClient, repository: string | null) {
  const { tasks, watches } = await client.status();
  const results = groupWork(piecesOfWork(tasks), Date.now())
    .flatMap(({ rows }) => rows)
    .flatMap(({ group, work }) => (group === 'review' ? work : []))
    .filter(({ origin }) => repository === null || origin.repository.toLowerCase() === repository.toLowerCase());
  const mergeable = results.filter(({ pull, origin }) => pull !== null && findWatch(origin.repository, watches));
  const otherCount = results.length - mergeable.length;
  if (results.length === 0) context.err('Nothing to review.');
  if (otherCount > 0)
    context.err(
      `Leaving out ${pluralize(otherCount, 'result')}: the mesh merges only pull requests in a watched repository. See \`peer watch --help\`.`,
    );
  return mergeable.sort((a, b) => (a.pull?.number ?? 0) - (b.pull?.number ?? 0)).map(({ id }) => id);
}

async function reviewOrRefuse(
  context: Context,
  client: ControlClient,
  id: string,
  position: string,
  { repository, json }: WalkOptions,
): Promise<Outcome> {
  const { reference, commit } = splitCommit(id);
  let work: Work | undefined;
  let review: Review | undefined;
  const report = (reason: string | null): void => {
    const url = work?.pull?.url ?? null;
    const facts = { reference: id, id: work?.id ?? null, url, commit: review?.commit ?? null, reason };
    const name = work?.pull ? `PR #${work.pull.number}` : reference;
    if (json)
      context.out(JSON.stringify({ ...facts, result: reason ? 'refused' : 'approved' } satisfies JsonOutput['merge']));
    else if (reason === null)
      context.out(`Approved ${name} at ${review?.commit.slice(0, 7)}. The mesh merges it when CI has passed.`);
    else context.err(sanitizeLine(`peer: ${name} is not approved: ${reason}.${url ? ` See ${url}` : ''}`));
  };
  try {
    const qualified = repository !== null && /^\d{1,7}$/.test(reference) ? `${repository}#${reference}` : reference;
    const task = await client.task(await resolveTaskArgument(context, client, qualified));
    // An earlier approval may have changed this result by now.
    const status = await client.status();
    work = workWithStep(piecesOfWork(status.tasks), task.duplicateOf ?? task.id);
    if (work === undefined) throw failedError('the task is too old');
    review = await withProgress(
      context,
      'reading the pull request',
      Review.open(context, client, work, status.watches),
    );
    if (commit !== null && !review.commit.startsWith(commit))
      throw failedError(`its newest commit is ${review.commit.slice(0, 7)}, and not ${commit}`);
    const answer =
      commit === null ? await showAndAsk(context, review, work, position, createNameLookup(status)) : 'merge';
    if (answer !== 'merge') return answer;
    await review.approve();
    report(null);
    return 'approved';
  } catch (error) {
    const { exitCode, message } = toExitReport(error, 'merge');
    if (exitCode === ExitCodes.noPeer) throw error;
    report(message ?? messageOf(error));
    return 'refused';
  }
}

const choices = '[m]erge, ask for a [c]hange, [s]kip, [o]pen, [q]uit? ';

async function showAndAsk(
  context: Context,
  review: Review,
  { origin, pull }: Work,
  position: string,
  nameOf: PeerNameLookup,
): Promise<Outcome | 'merge'> {
  const url = pull?.url ?? '';
  const heading = sanitizeLine(
    `${position}PR #${pull?.number} at ${review.commit.slice(0, 7)}: ${workTitleOf(origin)}`,
  );
  context.err('');
  const isWhole = await review.show(heading, nameOf);
  // A pager may have cleared the screen.
  context.err(`\n${heading}`);
  if (!isWhole)
    context.err(
      `The diff is too large: you have seen only its first ${maxReviewedDiffBytes / 1024 ** 2} MiB. To read the rest, press o.`,
    );
  if (review.obstacle !== null)
    context.err(`You can approve this only on the pull request, because ${sanitizeLine(review.obstacle)}.`);
  for (;;) {
    switch (await context.askKey?.(choices, [...'mcsoq'])) {
      case 'm':
        return 'merge';
      case 'c':
        if (await askForChange(context, review)) return 'changed';
        break;
      case 's':
        return 'skipped';
      case 'o':
        context.err(sanitizeLine(url));
        if (!(await openInBrowser(url, context.env))) context.err('No browser was found on this PC.');
        break;
      case 'q':
        return 'quit';
      default:
        return 'interrupted';
    }
  }
}

/** Returns false if nothing was sent. The person's words then stay on the screen, and the question comes again. */
async function askForChange(context: Context, review: Review): Promise<boolean> {
  const text = (await context.ask?.('What should the agent change? '))?.trim();
  if (!text) return false;
  try {
    for (const line of await review.requestChange(text)) context.err(sanitizeLine(line));
    return true;
  } catch (error) {
    context.err(sanitizeLine(`peer: the request was not sent: ${toExitReport(error, 'merge').message}`));
    return false;
  }
}
