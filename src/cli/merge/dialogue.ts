/** Shows one result, and asks what to do with it. */
import { limitList, sanitizeLine } from '../../base/console-text.ts';
import type { PeerNameLookup } from '../../view/text/task-text.ts';
import { openInBrowser } from '../browser.ts';
import type { Context } from '../context.ts';
import { toExitReport } from '../errors.ts';
import { withProgress } from '../output/progress.ts';
import { listNews, type ReviewState } from './findings.ts';
import { findObstacle } from './obstacles.ts';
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
  let isPartial = false;
  const show = async (isWhole = false): Promise<void> => {
    const heading = sanitizeLine(`${position}${review.heading}`);
    context.err('');
    const { omittedPaths, since } = await review.showDiff(heading, nameOf, isWhole);
    const state = await withProgress(context, 'asking the peer', review.state);
    // A pager may have cleared the screen.
    context.err(`\n${heading}\n${formatSummary(state, nameOf, context.columns)}`);
    isPartial = since !== undefined;
    if (since) context.err(`The diff had only the changes since commit ${since.slice(0, 7)}.`);
    if (omittedPaths.length > 0)
      context.err(
        `The diff is too large: you have seen only its first ${maxReviewedDiffBytes / 1024 ** 2} MiB. Not shown in full: ${sanitizeLine(limitList(omittedPaths, 5).join(', '))}. To read the rest, press o.`,
      );
  };
  await show();
  for (;;) {
    const shown = await review.state;
    const answer = await ask(context, review, shown, isPartial);
    if (answer === 'whole-diff') {
      await show(true);
      continue;
    }
    if (answer !== 'merge') return answer;
    const current = await withProgress(context, 'reading the pull request again', review.reload());
    const { pull } = current;
    const news = listNews(shown, current);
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
    } else if (findObstacle(current) === null) {
      await review.approve();
      return 'approved';
    }
  }
}

/** Offers only the keys that work. */
async function ask(
  context: Context,
  review: Review,
  state: ReviewState,
  isPartial: boolean,
): Promise<Exclude<Answer, 'approved'> | 'merge' | 'whole-diff'> {
  const { url } = state.pull;
  const obstacle = findObstacle(state);
  const hasApproval = state.preview.isApproved;
  const mayApprove = obstacle === null && !hasApproval;
  if (hasApproval) context.err('This pull request is already approved.');
  else if (obstacle !== null) context.err(`You cannot approve this here, because ${sanitizeLine(obstacle)}.`);
  const question = `${mayApprove ? '[m]erge, ask' : 'Ask'} for a [c]hange, ${isPartial ? 'whole [d]iff, ' : ''}[s]kip, [o]pen, [q]uit? `;
  const keys = [...(mayApprove ? 'm' : ''), ...(isPartial ? 'd' : ''), ...'csoq'];
  for (;;) {
    switch (await context.askKey?.(question, keys)) {
      case 'm':
        return 'merge';
      case 'c':
        if (await askForChange(context, review)) return 'changed';
        break;
      case 'd':
        return 'whole-diff';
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
