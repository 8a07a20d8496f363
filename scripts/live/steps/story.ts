/** The steps in which an agent works: a label, its pull request, a request and a stop. */

import { eventMarkerPrefix, progressMarker } from '../../../src/forge/text/marker.ts';
import type { Comment } from '../../../src/forge/tracker.ts';
import { defaultLabel } from '../../../src/protocol/watching/labels.ts';
import type { TaskJson } from '../../../src/view/task-json.ts';
import { readStops } from '../../../src/watch/commands/answers.ts';
import type { Context, RepositoryContext } from '../context.ts';
import { describeTask, pendingWithProblems, startTask, waitForTask } from '../mesh-state.ts';
import { issue, request, scriptedProgress, slowRequest } from '../project.ts';
import { type Step, StepFailure, StepSkip } from '../step-runner.ts';
import { Pending, waitFor, waitForNextSecond } from '../wait.ts';

interface IssueContext extends RepositoryContext {
  readonly issue: number;
  readonly task: TaskJson;
}

export interface PullContext extends IssueContext {
  readonly pull: number;
}

const waitForComment = (context: Context, number: number, expected: string, fits: (comment: Comment) => boolean) =>
  waitFor(context, `${expected} on #${number}`, async () => {
    const comments = await context.forge.tracker.listComments(number);
    return comments.find(fits) ?? pendingWithProblems(context, `${comments.length} other comments`);
  });

const waitForCommit = (context: Context, task: TaskJson): Promise<TaskJson> =>
  waitForTask(context, task, 'the task pushes a commit', ({ state, result }) => state === 'done' && !!result?.commit);

export const labelIssue: Step<RepositoryContext, IssueContext> = {
  name: 'label',
  goal: `the label ${defaultLabel} starts a task`,
  async run(context) {
    const { tracker } = context.forge;
    const { number, url } = await tracker.createIssue(issue.title, issue.body);
    context.peer.subjects.push(number);
    await waitForNextSecond(context);
    const task = await startTask(context, this.goal, () => tracker.addLabels(number, [defaultLabel]));
    return { seen: `started a task for ${url}`, output: { ...context, issue: number, task } };
  },
};

export const openPull: Step<IssueContext, PullContext> = {
  name: 'pull request',
  goal: 'a pull request that is verified, and ready for review',
  async run(context) {
    const task = await waitForCommit(context, context.task);
    const { pullRequest, verified, checks, testProblem } = task.result ?? {};
    if (!pullRequest) throw new StepFailure(this.goal, `no pull request: ${describeTask(task)}`);
    const { number, url, isDraft } = await context.forge.reviews.fetchPull(pullRequest.number);
    if (!verified || isDraft)
      throw new StepFailure(this.goal, `${url} with ${JSON.stringify({ isDraft, verified, testProblem, checks })}`);
    const namesPull = ({ body }: Comment): boolean => body.startsWith(progressMarker) && body.includes(`#${number}`);
    await waitForComment(context, context.issue, `a progress comment that names #${number}`, namesPull);
    return { seen: `${url} is verified, and the issue links to it`, output: { ...context, pull: number } };
  },
};

export const requestChange: Step<PullContext, PullContext> = {
  name: 'request',
  goal: 'a `/peer` comment on the pull request leads to a commit and a reply',
  async run(context) {
    const { pull, forge } = context;
    await waitForNextSecond(context);
    const ask = () => forge.tracker.postComment(pull, `/peer ${request.text}`);
    const { result } = await waitForCommit(context, await startTask(context, 'the comment starts a task', ask));
    const { head } = await waitFor(context, `#${pull} shows the commit ${result?.commit}`, async () => {
      const current = await forge.reviews.fetchPull(pull);
      return current.head === result?.commit ? current : new Pending(current.head);
    });
    if ((await forge.host.findBlobId(request.file, head)) === null)
      throw new StepFailure(`the agent adds ${request.file}`, `${head} has no such file`);
    await waitForComment(context, pull, "the agent's reply", ({ body }) => body.includes(eventMarkerPrefix));
    return { seen: `the agent pushed ${head.slice(0, 7)} and replied`, output: context };
  },
};

export const stopWork: Step<PullContext> = {
  name: 'stop',
  goal: '`/peer stop` ends a running agent',
  async run(context) {
    const { pull, forge } = context;
    const { head } = await forge.reviews.fetchPull(pull);
    const ask = () => forge.tracker.postComment(pull, `/peer ${slowRequest.text}`);
    const task = await startTask(context, 'a second request starts a task', ask);
    const isAtWork = ({ progress }: TaskJson): boolean =>
      progress !== null && (context.agent !== null || progress.text.includes(scriptedProgress));
    await waitForTask(context, task, 'an agent works on the request', isAtWork);
    await waitForNextSecond(context);
    const stop = await forge.tracker.postComment(pull, '/peer stop');
    const isRealAgentDone = ({ state }: TaskJson): boolean => context.agent !== null && state === 'done';
    const ended = await waitForTask(
      context,
      task,
      this.goal,
      (one) => one.state === 'cancelled' || isRealAgentDone(one),
    );
    if (isRealAgentDone(ended))
      throw new StepSkip('the agent had finished before the stop reached it', 'run the test without --executor');
    await waitForComment(context, pull, 'the record of the stop', (one) => readStops([one])[0]?.comment === stop);
    const current = await forge.reviews.fetchPull(pull);
    if (current.head !== head) throw new StepFailure('the stopped agent pushes nothing', `the commit ${current.head}`);
    return { seen: 'the mesh cancelled the task, said so, and pushed nothing' };
  },
};
