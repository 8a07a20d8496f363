import { allEnded } from '../../base/all-ended.ts';
import { onlyWorkflows } from '../../git/commit/workflows.ts';
import type { Workspace } from '../../git/workspace/workspace.ts';
import type { Task } from '../../protocol/record.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { Review } from '../review/review.ts';
import { describeWork } from './describe.ts';
import type { Published, Publisher } from './publisher.ts';
import type { WorkDescription } from './pull-request.ts';

export interface FinishedWork extends Pick<WorkDescription, 'summary' | 'verdict'> {
  readonly review: Review | null;
  readonly commit: CommitId;
  /** Whether the repository was fetched after the work was finished. */
  readonly isCurrent: boolean;
}

interface Parts {
  readonly task: Task;
  readonly workspace: Workspace;
  readonly publisher: Publisher;
  readonly signal: AbortSignal;
  readonly say: (text: string) => void;
}

/** Publishes the part of the work that may be published. @throws WorkspaceError if there is none. */
export async function publishWork(
  { task, workspace, publisher, signal, say }: Parts,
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
    ...about,
  }));
  const publishing = isMore
    ? publisher.addToPull(commit, base.commit, publishDir, describing)
    : publisher.publish(commit, publishDir, describing, isNewBranch);
  const [published] = await allEnded([publishing, describing]);
  return published;
}
