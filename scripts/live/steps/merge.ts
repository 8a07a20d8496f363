import type { Pull } from '../../../src/forge/reviews.ts';
import { isByMesh } from '../../../src/forge/text/replies.ts';
import type { Context } from '../context.ts';
import { findKnownPull, pendingWithProblems } from '../mesh-state.ts';
import { ciWorkflowName, request } from '../project.ts';
import { type Step, StepFailure, StepSkip } from '../step-runner.ts';
import { Pending, waitFor, waitForNextSecond } from '../wait.ts';
import { describeChecks } from './ci.ts';
import type { PullContext } from './story.ts';

/** Waits until the mesh has merged the pull request, knows that, and has deleted its branch. */
export async function waitForMerge(context: Context, number: number): Promise<Pull> {
  const { reviews, tracker, host } = context.forge;
  if ((await reviews.fetchRuleState(number)).wait === 'review')
    throw new StepSkip(
      'a rule of the repository requires an approving review, which the test cannot give',
      'use a repository without branch protection or rulesets',
    );
  // The newest commit may still need its CI run.
  const deadline = { ...context, timeoutMs: context.timeoutMs + context.ciTimeoutMs };
  const pull = await waitFor(deadline, `the mesh merges #${number}`, async () => {
    const current = await reviews.fetchPull(number);
    if (current.state === 'merged') return current;
    const known = await findKnownPull(context, number);
    if (known === null) return pendingWithProblems(context, `the mesh has no test result for #${number}`);
    const reason = known.mergeReason ?? 'none';
    if (reason === 'run-needs-approval')
      throw new StepSkip(
        `a workflow run on #${number} is waiting for approval`,
        'use a repository to which no organization adds workflows or policies',
      );
    const comment = (await tracker.listComments(number)).findLast(({ body }) => isByMesh(body));
    const words =
      comment?.body
        .replaceAll(/<!--.*?-->/g, '')
        .trim()
        .slice(0, 400) ?? 'none';
    const seen = `#${number} is ${current.state}; the mesh's reason: ${reason}; its last comment: ${words}`;
    return pendingWithProblems(context, seen);
  });
  await waitFor(context, `the mesh knows that #${number} is merged, and deletes ${pull.branch}`, async () => {
    const state = (await findKnownPull(context, number))?.state ?? 'unknown';
    if (state !== 'merged') return pendingWithProblems(context, `the mesh sees #${number} as ${state}`);
    return (await host.findBranch(pull.branch)) === null || new Pending('the branch still exists');
  });
  return pull;
}

export const mergeOnCommand: Step<PullContext> = {
  name: '/peer merge',
  goal: '`/peer merge` merges the pull request',
  async run(context) {
    const { forge, peer, pull, issue, defaultBranch } = context;
    await waitForNextSecond(context);
    await forge.tracker.postComment(pull, '/peer merge');
    const { head } = await waitForMerge(context, pull);
    const isCiIgnored = (await peer.client.call('watches')).watches[0]?.ignoredChecks?.includes(ciWorkflowName);
    const checks = (await forge.reviews.listChecks(head)).checks.filter((one) => one.workflowName === ciWorkflowName);
    if (!isCiIgnored && (checks.length === 0 || checks.some(({ state }) => state !== 'passed')))
      throw new StepFailure('the mesh merges only after CI has passed', `a merge with ${describeChecks(checks)}`);
    await waitFor(context, `${defaultBranch} has ${request.file}, and #${issue} is closed`, async () => {
      if ((await forge.host.findEntryType(request.file, defaultBranch)) === null) return new Pending('no such file');
      return (await forge.tracker.fetchIssue(issue)).state === 'closed' || new Pending('the issue is open');
    });
    const ci = isCiIgnored ? 'without CI' : 'with a passing CI run';
    return { seen: `merged #${pull} ${ci}, deleted its branch, and closed #${issue}` };
  },
};
