/** Reads what people have decided about a bot's pull requests, which the mesh may never have followed. */
import { nullIfNotFound } from '../../forge/errors.ts';
import { latestDecisions } from '../../forge/reviews.ts';
import type { ForgeRepository } from '../../forge/server.ts';
import type { RelatedUpdate } from '../../forge/updates/history.ts';
import type { Writers } from './access/writers.ts';
import { listUpdateDecisions, type UpdateDecision } from './merge-label.ts';
import type { TimelineReader } from './read-timeline.ts';

interface DecisionDeps {
  readonly forge: ForgeRepository;
  readonly timelines: TimelineReader;
  readonly writers: Pick<Writers, 'has'>;
}

/**
 * Lists the vetoes on these pull requests, and the approvals that may have ended them. A person's merge counts as an
 * approval. Without a veto, this costs one request for each pull request.
 *
 * @throws ForgeError
 */
export async function readUpdateDecisions(
  deps: DecisionDeps,
  pulls: readonly RelatedUpdate[],
): Promise<readonly UpdateDecision[]> {
  const { forge, timelines } = deps;
  const vetoes: UpdateDecision[] = [];
  for (const { number, state, endedAt } of pulls) {
    const events = (await nullIfNotFound(forge.tracker.listEvents(number))) ?? [];
    const timeline = await timelines.read({ events, comments: [], isPull: true });
    // A merge ends the earlier vetoes on its own pull request.
    const mergedAt = (state === 'merged' ? endedAt : null) ?? 0;
    vetoes.push(...listUpdateDecisions(timeline).filter(({ type, at }) => type === 'veto' && at > mergedAt));
  }
  const firstVetoAt = Math.min(...vetoes.map(({ at }) => at));
  const approvals: UpdateDecision[] = [];
  for (const pull of pulls.filter(({ endedAt }) => vetoes.length > 0 && (endedAt ?? Infinity) > firstVetoAt))
    approvals.push(...((await nullIfNotFound(readApprovals(deps, pull))) ?? []));
  return [...vetoes, ...approvals];
}

async function readApprovals(
  { forge: { tracker, reviews }, timelines, writers }: DecisionDeps,
  { number, state }: RelatedUpdate,
): Promise<readonly UpdateDecision[]> {
  const events = await tracker.listEvents(number);
  const comments = (await tracker.listComments(number)).filter(({ at, editedAt }) => editedAt === at);
  const timeline = await timelines.read({ events, comments, isPull: true });
  const approvals = listUpdateDecisions(timeline).filter(({ type }) => type === 'approval');
  const reviewed = latestDecisions(await reviews.listReviews(number)).filter(({ verdict }) => verdict === 'approved');
  // After a label or `/peer merge`, the mesh itself may have merged, perhaps with a person's account.
  const merged = state === 'merged' && approvals.length === 0 ? await reviews.fetchPull(number) : null;
  const merges = merged?.mergedBy && merged.endedAt ? [{ by: merged.mergedBy, at: merged.endedAt }] : [];
  for (const { by, at } of [...reviewed, ...merges])
    if (!by.endsWith('[bot]') && (await writers.has(by))) approvals.push({ type: 'approval', pull: number, at });
  return approvals;
}
