/** The label `peer:merge` counts only on a bot's pull request, so the test needs a bot. */
import { messageOf } from '../../../src/base/exit.ts';
import { openForge } from '../../../src/forge/open.ts';
import type { Pull } from '../../../src/forge/reviews.ts';
import { isRecheck } from '../../../src/protocol/values/task-key.ts';
import { defaultLabel, mergeLabelOf } from '../../../src/protocol/watching/labels.ts';
import type { RepositoryContext } from '../context.ts';
import { describeTask } from '../mesh-state.ts';
import { botTriggerPrefix, botWorkflowName, dependencyFile, update, updateBranchOf } from '../project.ts';
import { type Step, StepFailure, StepSkip } from '../step-runner.ts';
import { Pending, waitFor, waitForNextSecond } from '../wait.ts';
import { WorkflowFailure, waitForWorkflow } from './ci.ts';
import { waitForMerge } from './merge.ts';
import { changeWatch } from './setup.ts';

interface UpdateContext extends RepositoryContext {
  readonly pull: number;
}

export const openBotUpdate: Step<RepositoryContext, UpdateContext> = {
  name: 'bot',
  goal: 'a bot opens a pull request',
  async run(context) {
    const { number, url, author } = await (context.isGitHub ? openByWorkflow(context) : openBySecondAccount(context));
    context.peer.subjects.push(number);
    return { seen: `${author} opened ${url}`, output: { ...context, pull: number } };
  },
};

/** A push starts the workflow, because `workflow_dispatch` would need one more permission. */
async function openByWorkflow(context: RepositoryContext): Promise<Pull> {
  const { clone, forge, runId, defaultBranch } = context;
  const trigger = `${botTriggerPrefix}${runId}`;
  await clone.checkOut(defaultBranch);
  // On the tip of the default branch, the workflow's check would be one that the mesh expects on each pull request.
  const commit = await clone.commit('Start the bot', { 'run.txt': `${runId}\n` });
  await clone.push(trigger);
  await waitForWorkflow(context, commit, botWorkflowName).catch((error) => {
    if (!(error instanceof WorkflowFailure) || !error.log.includes('not permitted to create or approve')) throw error;
    throw new StepSkip(
      'the repository does not let GitHub Actions open a pull request',
      'in Settings → Actions → General, turn on "Allow GitHub Actions to create and approve pull requests", and run the test again',
    );
  });
  await forge.host.deleteBranch(trigger);
  return waitFor(context, "the API lists the workflow's pull request", async () => {
    const [pull] = await forge.reviews.listPullsFrom(updateBranchOf(runId));
    return pull ?? new Pending(`none from ${updateBranchOf(runId)}`);
  });
}

/** Gitea has no bot accounts. There, a bot is any other account that `--allow-bot` names. */
async function openBySecondAccount(context: RepositoryContext): Promise<Pull> {
  const { env, signal, clone, forge, runId, defaultBranch } = context;
  const remedy = 'set GITEA_BOT_TOKEN to the token of a second account with write access, and run the test again';
  if (!env.GITEA_BOT_TOKEN) throw new StepSkip('a bot needs an account of its own on Gitea', remedy);
  const bot = openForge({ ...env, GITEA_TOKEN: env.GITEA_BOT_TOKEN }, { signal }).repository(forge.name);
  const skip = (problem: string) => new StepSkip(`GITEA_BOT_TOKEN ${problem}`, remedy);
  const [login, { missing }] = await Promise.all([bot.server.fetchLoginName(), bot.host.checkPermissions()]).catch(
    (error) => Promise.reject(skip(`does not work (${messageOf(error)})`)),
  );
  if (login === (await forge.server.fetchLoginName())) throw skip('belongs to the same account as GITEA_TOKEN');
  if (missing.length > 0) throw skip(`lacks ${missing.map(({ permission }) => permission).join(', ')}`);
  await changeWatch(context, '--allow-bot', login);
  const branch = updateBranchOf(runId);
  await clone.checkOut(defaultBranch);
  await clone.commit(update.commitMessage, { [dependencyFile]: `${runId}\n` });
  await clone.push(branch, bot);
  await waitFor(
    context,
    `the API shows ${branch}`,
    async () => (await bot.host.findBranch(branch)) ?? new Pending('none'),
  );
  return bot.reviews.createPull({
    branch,
    base: defaultBranch,
    title: update.title,
    body: update.body,
    isDraft: false,
  });
}

const mergeLabel = mergeLabelOf(defaultLabel);

export const mergeBotUpdate: Step<UpdateContext> = {
  name: mergeLabel,
  goal: `the label ${mergeLabel} merges the bot's pull request without an agent`,
  async run(context) {
    const { forge, peer, pull } = context;
    await waitForNextSecond(context);
    await forge.tracker.addLabels(pull, [mergeLabel]);
    await waitForMerge(context, pull);
    const tasks = (await peer.listTasks()).filter(({ continues }) => continues?.pullRequest === pull);
    if (!tasks.every(isRecheck) || !tasks.some(({ result }) => result?.verified))
      throw new StepFailure('a verified test run, and no agent', tasks.map(describeTask).join('; ') || 'no task');
    return { seen: `tested and merged #${pull} without an agent, and deleted its branch` };
  },
};
