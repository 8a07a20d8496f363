/** Shows one result, and asks what to do with it. */
import { limitList, sanitizeLine } from '../../base/console-text.ts';
import { stateTexts } from '../../view/text/status-label.ts';
import type { Context } from '../context.ts';
import { planLines } from '../output/describe-task.ts';
import { withProgress } from '../output/progress.ts';
import { describeNextBudget } from '../prompts/budget.ts';
import { choose, type Leave } from '../prompts/choose.ts';
import { keptTextNote, reportFailedKey, sendReply } from '../prompts/send-reply.ts';
import { UnsentText } from '../prompts/unsent-text.ts';
import { listNews, type ReviewState } from './findings.ts';
import { findObstacle } from './obstacles.ts';
import type { Review } from './review.ts';
import { type FoundWork, maxReviewedDiffBytes, type ReviewSession } from './session.ts';
import { formatFindings, formatSummary } from './summary.ts';

export type Answer = 'approved' | 'changed' | Leave;

/** @throws CliError and ForgeError, as `Review` does. */
export async function showAndAsk(
  { context, client }: ReviewSession,
  review: Review,
  { work: { id }, nameOf, peers }: FoundWork,
  position: string,
): Promise<Answer> {
  const unsent = new UnsentText(context, id);
  let isPartial = false;
  const show = async (isWhole = false): Promise<void> => {
    const heading = sanitizeLine(`${position}${review.heading}`);
    context.err('');
    const { omittedPaths, since } = await review.showDiff(heading, nameOf, isWhole);
    const state = await withProgress(context, 'checking what blocks the merge', review.state);
    // A pager may have cleared the screen.
    context.err(`\n${heading}\n${formatSummary(state, nameOf, context.columns)}`);
    isPartial = since !== undefined;
    if (since) context.err(`The diff had only the changes since commit ${since.slice(0, 7)}.`);
    if (omittedPaths.length > 0)
      context.err(
        `The diff is too large: you have seen only its first ${maxReviewedDiffBytes / 1024 ** 2} MiB. Not shown in full: ${sanitizeLine(limitList(omittedPaths, 5).join(', '))}. To read the rest, press o.`,
      );
  };
  /** Reads the pull request again, and shows what is new. Returns null if anything is. */
  const readUnlessChanged = async (shown: ReviewState, refusal: string): Promise<ReviewState | null> => {
    const current = await withProgress(context, 'reading the pull request again', review.reload());
    const { pull } = current;
    if (pull.head !== shown.pull.head || pull.base !== shown.pull.base) {
      const change = pull.head === shown.pull.head ? 'another base branch' : 'a new commit';
      context.err(`${refusal}, because the pull request has ${change}.`);
      await show();
      // The pager has covered the line above.
      context.err(`This is the pull request with ${change}.`);
      return null;
    }
    const news = listNews(shown, current);
    if (news.length === 0) return current;
    context.err([`${refusal}, because this is new:`, ...formatFindings(news, context.columns)].join('\n'));
    return null;
  };
  /** Returns false if nothing was sent. */
  const askForChange = async (shown: ReviewState): Promise<boolean> => {
    const budget = describeNextBudget(shown.work.origin, peers);
    if (budget !== null) context.err(budget);
    const answer = await unsent.ask('What should the agent change?');
    if (answer === null) return false;
    const work = (await readUnlessChanged(shown, 'Nothing was sent'))?.work;
    if (work?.current.id === shown.work.current.id) {
      await sendReply(context, client, { work, request: { answer }, confirmation: 'Asked for the change.', unsent });
      return true;
    }
    const state = work && stateTexts(work, nameOf, Date.now()).join(' · ');
    if (state !== undefined) context.err(sanitizeLine(`Nothing was sent, because the work has gone on: ${state}`));
    context.err(keptTextNote);
    return false;
  };
  await show();
  if (unsent.text !== '') context.err(['Your earlier text:', ...planLines(unsent.text, context.columns)].join('\n'));
  for (;;) {
    const shown = await review.state;
    const choice = await ask(context, shown, isPartial);
    if (choice === 'diff') await show(true);
    else if (choice === 'change') {
      if (await askForChange(shown).catch((error) => reportFailedKey(context, error, unsent))) return 'changed';
    } else if (choice === 'merge') {
      const current = await readUnlessChanged(shown, 'Nothing is approved yet');
      if (current === null || findObstacle(current) !== null) continue;
      await review.approve();
      await unsent.discard();
      return 'approved';
    } else return choice;
  }
}

/** Offers only the keys that work. */
function ask(context: Context, state: ReviewState, isDiffPartial: boolean) {
  const obstacle = findObstacle(state);
  const hasApproval = state.preview.isApproved;
  if (hasApproval) context.err('This pull request is already approved.');
  else if (obstacle !== null) context.err(`You cannot approve this here, because ${sanitizeLine(obstacle)}.`);
  const actions = obstacle === null && !hasApproval ? (['merge', 'change'] as const) : (['change'] as const);
  return choose<'merge' | 'change'>(context, actions, { url: state.pull.url, isDiffPartial });
}
