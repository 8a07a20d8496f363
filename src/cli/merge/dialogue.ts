/** Shows one result, and asks what to do with it. */
import { limitList, sanitizeLine } from '../../base/console-text.ts';
import { workTitleOf } from '../../view/follow-ups.ts';
import type { PeerNameLookup } from '../../view/text/task-text.ts';
import { openInBrowser } from '../browser.ts';
import type { Context } from '../context.ts';
import { toExitReport } from '../errors.ts';
import { withProgress } from '../output/progress.ts';
import { listNews } from './findings.ts';
import { findObstacle, isApproved } from './obstacles.ts';
import type { Review } from './review.ts';
import { maxReviewedDiffBytes } from './session.ts';
import { formatFindings, formatSummary } from './summary.ts';

export type Answer = 'approved' | 'changed' | 'skipped' | 'quit' | 'interrupted';

/** @throws CliError and ForgeError, as `Review` does. */
export async function showAndAsk(
  context: Context,
  review: Review,
  position: string,
  nameOf: PeerNameLookup,
): Promise<Answer> {
  const show = async (): Promise<void> => {
    const { work, pull } = review.state;
    const name = `${work.origin.repository} PR #${pull.number} at ${pull.head.slice(0, 7)}`;
    const heading = sanitizeLine(`${position}${name}: ${workTitleOf(work.origin)}`);
    context.err('');
    const omittedPaths = await review.showDiff(heading, nameOf);
    // A pager may have cleared the screen.
    context.err(`\n${heading}\n${formatSummary(review.state, nameOf, context.columns)}`);
    if (omittedPaths.length > 0)
      context.err(
        `The diff is too large: you have seen only its first ${maxReviewedDiffBytes / 1024 ** 2} MiB. Not shown in full: ${sanitizeLine(limitList(omittedPaths, 5).join(', '))}. To read the rest, press o.`,
      );
  };
  await show();
  for (;;) {
    const shown = review.state;
    const answer = await ask(context, review);
    if (answer !== 'merge') return answer;
    await withProgress(context, 'reading the pull request again', review.reload());
    const { pull } = review.state;
    const news = listNews(shown, review.state);
    if (pull.head !== shown.pull.head || pull.base !== shown.pull.base) {
      const change = pull.head === shown.pull.head ? 'another base branch' : 'a new commit';
      context.err(`Nothing is approved yet, because the pull request has ${change}.`);
      await show();
      // The pager has covered the line above.
      context.err(`This is the pull request with ${change}.`);
    } else if (news.length > 0) {
      context.err(
        ['Nothing is approved yet, because this is new:', ...formatFindings(news, context.columns)].join('\n'),
      );
    } else if (findObstacle(review.state) === null) {
      await review.approve();
      return 'approved';
    }
  }
}

/** Offers only the keys that work. */
async function ask(context: Context, review: Review): Promise<Exclude<Answer, 'approved'> | 'merge'> {
  const { url } = review.state.pull;
  const obstacle = findObstacle(review.state);
  const hasApproval = isApproved(review.state);
  const mayApprove = obstacle === null && !hasApproval;
  if (hasApproval) context.err('This pull request is already approved.');
  else if (obstacle !== null) context.err(`You cannot approve this here, because ${sanitizeLine(obstacle)}.`);
  const question = `${mayApprove ? '[m]erge, ask' : 'Ask'} for a [c]hange, [s]kip, [o]pen, [q]uit? `;
  for (;;) {
    switch (await context.askKey?.(question, [...(mayApprove ? 'mcsoq' : 'csoq')])) {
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
  const text = (await context.askText?.('What should the agent change? '))?.trim();
  if (!text) return false;
  try {
    for (const line of await review.requestChange(text)) context.err(sanitizeLine(line));
    return true;
  } catch (error) {
    context.err(sanitizeLine(`peer: the request was not sent: ${toExitReport(error, 'merge').message}`));
    return false;
  }
}
