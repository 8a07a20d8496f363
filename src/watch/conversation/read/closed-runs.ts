import { nullIfRefused } from '../../../forge/errors.ts';
import type { Pull } from '../../../forge/reviews.ts';
import type { ForgeRepository } from '../../../forge/server.ts';
import { joinPassages } from '../../../protocol/conversation/passages.ts';
import { toReply, withReply } from '../../../protocol/conversation/replies.ts';
import { withConversation } from '../../../protocol/stored/requires.ts';
import { scheduleBranchOf } from '../../../protocol/task/branch-names.ts';
import type { Draft } from '../../../protocol/task/draft.ts';
import type { ScheduledRun } from '../../../protocol/task/source.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import type { Writers } from '../../commands/access/writers.ts';
import { fitPassages } from '../fit.ts';
import { readConversation } from './read.ts';
import { maxClosedPulls, passageOfClosing } from './reread.ts';

/** Lists a schedule's closed pull requests, oldest first. The forge still knows those of pruned tasks. @throws ForgeError */
export async function listClosedRuns(
  { server, reviews }: ForgeRepository,
  { name }: ScheduledRun,
): Promise<readonly Pull[]> {
  const prefix = scheduleBranchOf({ name, slot: '' });
  const pulls = await nullIfRefused(server.fetchLoginName().then((login) => reviews.listPullsBy(login)));
  return (pulls ?? []).filter(({ state, branch }) => state === 'closed' && branch.startsWith(prefix)).reverse();
}

/**
 * Tells a schedule's agent why people have closed its last pull requests. `closedPulls` are oldest first. The schedule's
 * own prompt is trusted, so this text stays apart from it.
 *
 * @throws ForgeError
 */
export async function withClosedRuns(
  forge: ForgeRepository,
  writers: Writers,
  draft: Draft,
  closedPulls: readonly Pull[],
): Promise<Draft> {
  const closed = closedPulls.slice(-maxClosedPulls);
  if (closed.length === 0) return draft;
  const pulls = closed.map(({ number }) => number);
  const { passages, unreadCount } = await readConversation(forge, writers, {
    issue: null,
    pulls,
    known: closed.map(passageOfClosing),
  });
  const reply = toReply('closed-runs', joinPassages(fitPassages(passages, Limits.reply, unreadCount)));
  return withReply(withConversation(draft, { pulls }), { ...reply, by: 'the reviewers of earlier runs' });
}
