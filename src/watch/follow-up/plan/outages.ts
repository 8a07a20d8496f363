/** A job that CI has failed to run says nothing about the commit. The mesh repeats it for hours, and pays no agent. */
import { findRerunTime, outageRerunDelaysMs } from '../../../forge/checks/outages.ts';
import type { PullCheck } from '../../../forge/reviews.ts';
import { hasRetryLine } from '../../commands/syntax/grammar.ts';
import { roleOf } from '../../tasks/agent-task.ts';
import { findNotice, hasOpenTask, type PlanInput } from './input.ts';
import { commentOnce, formatCodeSpans, type PullStep, waitStep } from './steps.ts';

const markerOf = ({ pull }: PlanInput, type: 'ci-outage' | 'ci-outage-lasts') => ({ type, commit: pull.head });

/** Whether the mesh will still repeat the job by itself. */
export const awaitsRerun = (input: PlanInput, check: PullCheck): boolean =>
  findRerunTime(check) !== null && findNotice(input, markerOf(input, 'ci-outage-lasts')) === undefined;

/** A workflow can break its own setup, for example with an action that does not exist. So `/peer` asks for a repair. */
function isRepairRequested(input: PlanInput): boolean {
  const { lastPeerComment: request, tasks, isAskedNow } = input;
  if (isAskedNow) return true;
  const notice =
    findNotice(input, markerOf(input, 'ci-outage')) ?? findNotice(input, markerOf(input, 'ci-outage-lasts'));
  if (request === null || notice === undefined || request.at < notice.at) return false;
  // Whoever writes `/peer retry` or `/peer rerun` wants the checks to run again, and blames no workflow.
  if (input.pull.posts.some(({ id, body }) => id === request.comment && hasRetryLine(body))) return false;
  // A comment with words has got an agent of its own.
  return !tasks.some((task) => roleOf(task, request.comment) === 'request');
}

/** Turns the jobs without a result into failures, if a person has asked for an agent. */
export function withRequestedRepairs(input: PlanInput): PlanInput {
  if (!isRepairRequested(input)) return input;
  const checks = input.pull.checks.map((check): PullCheck => (check.outage ? { ...check, state: 'failed' } : check));
  return { ...input, pull: { ...input.pull, checks } };
}

/** During an outage, an accepted rerun can stay in GitHub's queue for hours. */
const rerunPatienceMs = Math.max(...outageRerunDelaysMs);

const agentAdvice = 'If the workflow itself is at fault, comment `/peer` to start an agent.';

export function planOutageStep(input: PlanInput): PullStep | null {
  const { checks } = input.pull;
  const jobs = checks.filter(({ outage }) => outage !== undefined);
  if (jobs.length === 0 || hasOpenTask(input) || input.isAskedNow) return null;
  const names = `${formatCodeSpans(jobs.slice(0, 1).map(({ name }) => name))}${jobs.length > 1 ? ` and ${jobs.length - 1} more` : ''}`;
  const problem = `CI has no result for ${names}: GitHub Actions could not set up the job, or lost its runner.`;
  const askPerson = (cause: string): PullStep | null =>
    commentOnce(
      input,
      markerOf(input, 'ci-outage-lasts'),
      `${problem} ${cause} Open the job to see why, and rerun it. ${agentAdvice}`,
    );
  const repeatable = jobs.filter((job) => awaitsRerun(input, job));
  if (repeatable.length === 0) return askPerson('**issue-mesh** has stopped rerunning it.');
  // The forge repeats the jobs of a run only once the whole run has ended.
  const isRunOver = ({ workflowId }: PullCheck): boolean =>
    !checks.some(
      (other) => other.workflowId === workflowId && (other.state === 'running' || other.state === 'waiting'),
    );
  const due = [...Map.groupBy(repeatable.filter(isRunOver), ({ workflowId }) => workflowId).values()].filter((ofRun) =>
    ofRun.some((job) => (findRerunTime(job) ?? 0) <= input.now),
  );
  const text = `${problem} **issue-mesh** reruns it over the next hours, and starts no agent. ${agentAdvice}`;
  const notice = commentOnce(input, markerOf(input, 'ci-outage'), text);
  if (notice !== null) return notice;
  for (const ofRun of due) {
    const id = `rerun ${ofRun.map(({ jobId }) => jobId)}`;
    const request = input.performedActions.find((action) => action.id === id);
    if (request === undefined) return { type: 'rerun', id, checks: ofRun };
    if (request.outcome !== 'changed')
      return askPerson('GitHub did not let **issue-mesh** rerun it, which needs write access to Actions.');
    if (input.now - request.at >= rerunPatienceMs)
      return askPerson('GitHub has accepted a rerun, but has not started it.');
  }
  return waitStep;
}
