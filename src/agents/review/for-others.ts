import { mkdir, mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf } from '../../base/exit.ts';
import { clip, oneLine } from '../../base/lines.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import { unpackCheckpoint } from '../../git/bundle.ts';
import { nameOf } from '../../git/clone.ts';
import { removeFolder } from '../../git/folders.ts';
import { fetchCommit } from '../../git/mirror.ts';
import { makeCopy } from '../../git/workspace/copy.ts';
import type { Task } from '../../protocol/record.ts';
import type { PeerId } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import type { ReviewNews, ReviewRequest } from '../../protocol/values/review.ts';
import { AgentRuns } from '../attempt/agent-runs.ts';
import type { JobParts } from '../attempt/job-parts.ts';
import type { Executor, ExecutorOutcome } from '../executors/executor.ts';
import { reviewer as specialist } from './remarks.ts';

export interface OthersWork {
  readonly task: Task;
  readonly request: ReviewRequest;
  /** The PC that did the work, and has it. */
  readonly from: PeerId;
  readonly executor: Executor;
  readonly onNews: (news: ReviewNews) => void;
  readonly signal: AbortSignal;
}

type OthersParts = Pick<JobParts, 'home' | 'files' | 'forgeFor' | 'sandboxes' | 'mirrors' | 'markPrefix'>;

/** Reviews the work of another PC. Never rejects. */
export async function reviewForOthers(parts: OthersParts, work: OthersWork): Promise<ReviewNews> {
  let latest: ReviewNews = { progress: '', costUsd: null };
  const tell = (news: Partial<ReviewNews>): void => {
    latest = { ...latest, ...news };
    work.onNews(secrets.hideIn(latest));
  };
  const ended = (said: string | null, trouble: string | null): ReviewNews =>
    secrets.hideIn({ ...latest, end: { said, trouble } });
  try {
    const outcome = await review(parts, work, tell);
    if (outcome.type === 'finished') return ended(clip(outcome.summary ?? '', Limits.prompt / 2), null);
    const reason = outcome.type === 'failed' ? outcome.reason : 'it has reached its usage limit, or cannot go on';
    return ended(null, oneLine(reason, Limits.reason));
  } catch (error) {
    return ended(null, oneLine(messageOf(error), Limits.reason));
  }
}

async function review(
  { home, files, forgeFor, sandboxes, mirrors, markPrefix }: OthersParts,
  { task, request, from, executor, signal }: OthersWork,
  tell: (news: Partial<ReviewNews>) => void,
): Promise<ExecutorOutcome> {
  const { repository, source } = task.body;
  const forge = forgeFor(repository, source.type === 'pull' ? source.fork : undefined);
  if ('noAccess' in forge) return { type: 'failed', reason: 'cannot read the repository there' };
  // The next start removes what a killed peer leaves there.
  const folder = join(home, 'work');
  await mkdir(folder, { recursive: true, mode: 0o700 });
  const root = await mkdtemp(join(folder, 'review-'));
  const sandbox = sandboxes.open(() => {});
  let release = (): void => {};
  try {
    const remote = await forge.remote();
    const mirror = await mirrors.borrow(remote, signal);
    release = mirror.release;
    const mirrorDir = mirror.dir;
    const { blob, base, commit } = request.work;
    const file = await files.fetch(task.id, blob, [from], signal);
    await fetchCommit(mirrorDir, remote, base, signal);
    const [gitDir, scratch] = [join(root, 'saved.git'), join(root, 'scratch')];
    await mkdir(scratch);
    await unpackCheckpoint({ file, gitDir, mirrorDir, base, commit, sessionDir: null, scratch, signal });
    const copy = await makeCopy({ root, name: nameOf(repository), mirrorDir, from: gitDir, commit, signal });
    const { wallMs, idleMs, costUsd } = request.limits;
    const { leftTodayUsd } = request;
    const limited = { ...task, body: { ...task.body, limits: { ...task.body.limits, wallMs, idleMs } } };
    const runs = new AgentRuns({
      job: { task: limited, attempt: 1, spendableUsd: costUsd, ...(leftTodayUsd !== undefined && { leftTodayUsd }) },
      sandbox,
      markPrefix,
      signal,
      onEvent: (event) => {
        if (event.type === 'progress') tell({ progress: oneLine(event.text, Limits.line) });
        if (event.type === 'usage') tell({ costUsd: event.costUsd });
      },
    });
    return await runs.run(executor, { ...copy, specialist, prompt: request.prompt, followUp: null });
  } finally {
    await sandbox.close();
    await removeFolder(root);
    release();
  }
}
