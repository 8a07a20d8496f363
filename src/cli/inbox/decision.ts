/** Shows a question, a plan or a failure, and carries out what the user decides. */

import { sanitizeLine, showControls } from '../../base/console-text.ts';
import { computeDiff } from '../../daemon/work/diff.ts';
import type { ControlClient } from '../../peer/control/client.ts';
import type { RetryRequest } from '../../peer/control/schemas/peer.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import { reportOn } from '../../view/report/report.ts';
import { rowText, withoutRepeatedLabels } from '../../view/report/row.ts';
import { followUpGoalOf } from '../../view/task/follow-ups.ts';
import { piecesOfWork, type Work, workWithStep } from '../../view/work.ts';
import { nameFailedChecks } from '../merge/findings.ts';
import type { FoundWork, ReviewSession } from '../merge/session.ts';
import { quoteIssueStart } from '../merge/summary.ts';
import { formatDetails, planLines } from '../output/describe-task.ts';
import { withProgress } from '../output/progress.ts';
import { describeNextBudget } from '../prompts/budget.ts';
import { choose, type Leave } from '../prompts/choose.ts';
import { reportFailedKey, sendReply } from '../prompts/send-reply.ts';
import { UnsentText } from '../prompts/unsent-text.ts';
import { showInPager } from '../work/pager.ts';
import { formatWorkName } from './listing.ts';

export const decisions = {
  question: { title: 'Question', actions: ['answer', 'dismiss'] },
  plan: { title: 'Plan', actions: ['approve', 'change', 'dismiss'] },
  failure: { title: 'Failure', actions: ['retry', 'hint', 'dismiss'] },
} as const;
export type DecisionType = keyof typeof decisions;

export type Decided = 'answered' | 'plan-approved' | 'changed' | 'retried' | 'dismissed';

interface ReplyAction {
  /** Asks for the text that `toRequest` gets. */
  readonly question?: string;
  readonly toRequest: (text: string) => RetryRequest;
  readonly confirmation: string;
  readonly outcome: Decided;
}

const replyActions = {
  answer: {
    question: 'What is your answer?',
    toRequest: (answer) => ({ answer }),
    confirmation: 'Answered.',
    outcome: 'answered',
  },
  approve: { toRequest: () => ({ approve: true }), confirmation: 'Approved the plan.', outcome: 'plan-approved' },
  change: {
    question: 'What should the agent change?',
    toRequest: (answer) => ({ answer }),
    confirmation: 'Sent your correction.',
    outcome: 'changed',
  },
  retry: { toRequest: () => ({}), confirmation: 'Retried.', outcome: 'retried' },
  hint: {
    question: 'What is your hint?',
    toRequest: (words) => ({ words }),
    confirmation: 'Retried with your hint.',
    outcome: 'retried',
  },
} satisfies Record<string, ReplyAction>;

/** Returns `outdated` if the work is no longer what was shown. The typed text is then kept. */
export async function showAndDecide(
  session: ReviewSession,
  found: FoundWork,
  type: DecisionType,
  position: string,
): Promise<Decided | Leave | 'outdated'> {
  const { context, client } = session;
  const { work } = found;
  const unsent = new UnsentText(context, work.id);
  await show(session, found, `${position}${decisions[type].title} in ${formatWorkName(work)}`, type);
  if (unsent.text !== '') context.err(['Your earlier text:', ...planLines(unsent.text, context.columns)].join('\n'));
  for (;;) {
    const choice = await choose(context, decisions[type].actions, { url: work.pull?.url ?? work.origin.issueUrl });
    if (choice === 'skipped' || choice === 'quit' || choice === 'interrupted') return choice;
    try {
      if (choice === 'diff') {
        await showSavedWork(session, work);
        continue;
      }
      const action: ReplyAction | null = choice === 'dismiss' ? null : replyActions[choice];
      const text = action?.question === undefined ? '' : await unsent.ask(action.question);
      if (text === null) continue;
      if (await isOutdated(client, work)) {
        context.err('Nothing was sent, because this work has changed meanwhile.');
        return 'outdated';
      }
      if (action !== null) {
        await sendReply(context, client, { ...action, work, request: action.toRequest(text), unsent });
        return action.outcome;
      }
      await client.call('dismiss', { id: work.current.id });
      await unsent.discard();
      const outcome = work.pull ? `Dismissed the follow-up. PR #${work.pull.number} stays open.` : 'Dismissed.';
      context.err(`${outcome} To continue the work after all, run \`peer retry ${shortTaskId(work.current.id)}\`.`);
      return 'dismissed';
    } catch (error) {
      reportFailedKey(context, error, unsent);
      if (await isOutdated(client, work).catch(() => false)) return 'outdated';
    }
  }
}

/** Work without a branch can go on only in a later round of its task, so one task tells. */
export async function isOutdated(client: ControlClient, shown: Work): Promise<boolean> {
  if (shown.published === null) return (await client.task(shown.current.id)).status !== shown.current.status;
  const work = workWithStep(piecesOfWork(await client.tasks()), shown.id);
  return work?.current.id !== shown.current.id || work.waitsFor !== shown.waitsFor;
}

/** The rows of `peer task` that help to decide. */
const shownLabels = ['files', 'actions', 'parts', 'cost', 'used'];
/** A longer text could scroll off the screen, so it goes to the pager. */
const maxPrintedLines = 20;

async function show(session: ReviewSession, found: FoundWork, heading: string, type: DecisionType): Promise<void> {
  const { context } = session;
  const { columns } = context;
  const { work, nameOf, peers } = found;
  const { current, pull } = work;
  const issue = await withProgress(context, 'reading the issue', session.loadIssue(work));
  const message = type === 'failure' ? null : (current.plan ?? current.summary ?? current.question);
  const text = [
    heading,
    ...(issue === null ? ['The peer could not read the issue. To open it, press o.'] : quoteIssueStart(issue, columns)),
    ...(message === null
      ? []
      : [type === 'plan' ? 'The plan:' : 'The agent asks:', ...planLines(showControls(message), columns)]),
  ].join('\n');
  context.err('');
  if (text.split('\n').length <= maxPrintedLines) context.err(text);
  else await showInPager(context, text).then(() => context.err(`\n${heading}`));
  const rows = reportOn({ work }, nameOf, Date.now()).filter(
    ({ topic, label }) => topic !== 'terminal' && shownLabels.includes(label),
  );
  const failedChecks = await withProgress(context, 'reading the results of CI', listFailedChecks(session, found));
  const details = formatDetails(
    [
      ['follow-up', pull && [`PR #${pull.number}`, followUpGoalOf(current) ?? []].flat().join(': ')],
      ...failedChecks.map((text, index) => [index === 0 ? 'CI fails' : '', text] as const),
      ['cause', type === 'failure' ? current.reason : null],
      ...withoutRepeatedLabels(rows).map((row) => [row.label, rowText(row)] as const),
      // The row `parts` has the budget of a plan in parts.
      ['budget', current.parts ? null : describeNextBudget(current, peers)],
    ],
    columns,
  );
  if (details.length > 0) context.err(details.join('\n'));
}

/** Nobody can judge a failed repair without the check that it was for. Without credentials, the item shows what the peer knows. */
async function listFailedChecks(session: ReviewSession, found: FoundWork): Promise<readonly string[]> {
  if (found.work.pull?.checks !== 'failed') return [];
  const read = async () => {
    const { approver, number } = await session.readFacts(found);
    return nameFailedChecks((await approver.read(found.work, number)).pull.checks);
  };
  return read().catch(() => ['To see the failed check, press o.']);
}

async function showSavedWork({ context, client }: ReviewSession, work: Work): Promise<void> {
  const { env } = context;
  const loading = computeDiff(context, client, work.current, { colours: !env.NO_COLOR && env.TERM !== 'dumb' });
  const { text, hasColours, ageText } = await withProgress(context, 'fetching the saved work', loading);
  if (text === '') return context.err('No file has changed.');
  const heading = `${formatWorkName(work)} (${sanitizeLine(ageText)})`;
  await showInPager(context, `${heading}\n\n${hasColours ? text : showControls(text)}`);
}
