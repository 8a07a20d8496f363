import { allEnded } from '../../base/all-ended.ts';
import { onlyWorkflows } from '../../git/commit/workflows.ts';
import type { Workspace } from '../../git/workspace/workspace.ts';
import type { Task } from '../../protocol/record.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { wayAround } from '../forge/refusal.ts';
import type { Review } from '../review/review.ts';
import { describeWork } from './describe.ts';
import { withNewestBase } from './newest-base.ts';
import type { Preflight } from './preflight.ts';
import type { Published, Publisher } from './publisher.ts';
import type { WorkDescription } from './pull-request.ts';

export interface FinishedWork extends Pick<WorkDescription, 'summary' | 'verdict'> {
  readonly review: Review | null;
  readonly commit: CommitId;
  /** Whether the repository was fetched after the work was finished. */
  readonly isCurrent: boolean;
}

/** The base may move again while the work is merged with it. */
const mostMerges = 3;

interface Parts {
  readonly task: Task;
  readonly workspace: Workspace;
  readonly publisher: Publisher;
  readonly preflight: Preflight;
  readonly signal: AbortSignal;
  readonly say: (text: string) => void;
}

/** Publishes the part of the work that may be published. @throws WorkspaceError if there is none. */
export async function publishWork(
  { task, workspace, publisher, preflight, signal, say }: Parts,
  { commit: work, isCurrent, summary, verdict, review }: FinishedWork,
): Promise<Published> {
  const isMore = task.body.source.type === 'pull';
  const [{ commit, leftOut }, isNewBranch] = await allEnded([
    workspace.readyToPublish(work, signal),
    isCurrent && !isMore && workspace.lacksBranch(publisher.branch, signal),
  ]);
  if (commit === null) throw onlyWorkflows(task.id);
  say(`publishing ${commit.slice(0, 10)}`);
  const { publishDir, base } = workspace;
  // Only the text of the pull request needs this, so the push need not wait for it.
  const describing = describeWork(workspace, commit, task, signal).then((about) => ({
    summary,
    verdict,
    review,
    leftOut,
    lacksSignature: preflight.lacksSignature,
    ...about,
  }));
  const target = isMore ? task.body.base : base.branch;
  const publish = async (work: CommitId, merges: number): Promise<Published> => {
    const described = merges === 0 ? describing : Promise.resolve({ ...(await describing), mergedWith: target });
    try {
      return await (isMore
        ? publisher.addToPull(work, base.commit, publishDir, described)
        : publisher.publish(work, publishDir, described, isNewBranch));
    } catch (error) {
      if (wayAround(error) !== 'merge-base' || target === null || merges >= mostMerges) throw error;
      const merged = await withNewestBase({ workspace, identity: preflight.identity, signal }, work, target);
      if (merged === null) throw error;
      say(`GitHub takes the work only with the newest workflows of ${target}: publishing ${merged.slice(0, 10)}`);
      return publish(merged, merges + 1);
    }
  };
  const [published] = await allEnded([publish(commit, 0), describing]);
  return published;
}
