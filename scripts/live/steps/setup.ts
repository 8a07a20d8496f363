/** The steps that prepare the story: a peer, a project and a watch. */
import { findWorkflowFix } from '../../../src/forge/git/refusal.ts';
import { slugOf } from '../../../src/forge/names.ts';
import { GitError } from '../../../src/git/git.ts';
import type { Context, RepositoryContext } from '../context.ts';
import { pendingWithProblems } from '../mesh-state.ts';
import { projectFiles } from '../project.ts';
import { type Step, StepFailure } from '../step-runner.ts';
import { Pending, waitFor } from '../wait.ts';

export const startPeer: Step<RepositoryContext, RepositoryContext> = {
  name: 'peer',
  goal: 'a peer with an agent starts',
  async run(context) {
    const { peer, agent } = context;
    peer.start();
    await waitFor(context, this.goal, async () => (await peer.client.isPeerRunning()) || new Pending('no answer'));
    const { executor = null, sandbox = null } = (await peer.client.peers()).peers.find(({ self }) => self) ?? {};
    if (executor === null) throw new StepFailure(this.goal, 'the peer has no agent: run `peer doctor` for the cause');
    const seen = `runs ${agent?.executor ?? 'a scripted agent'} ${sandbox === null ? 'without' : 'in'} a sandbox`;
    return { seen: `${seen}, in a mesh of its own`, output: context };
  },
};

export const addProject: Step<RepositoryContext, RepositoryContext> = {
  name: 'project',
  goal: 'the forge accepts a commit with a small project and its workflows',
  async run(context) {
    const { clone, forge, defaultBranch, isEmpty, isGitHub } = context;
    if (!isEmpty) {
      await clone.checkOut(defaultBranch);
      await clone.removeAllFiles();
    }
    const commit = await clone.commit('Set up the live test', projectFiles(defaultBranch, isGitHub));
    await clone.push(defaultBranch).catch((error) => {
      if (!(error instanceof GitError)) throw error;
      const fix = findWorkflowFix(error.stderr);
      const seen = fix === null ? error.stderr : `the token may not add a workflow: ${fix}. Nothing was written.`;
      throw new StepFailure(this.goal, seen || error.message);
    });
    await waitFor(context, `the API shows ${commit} on ${defaultBranch}`, async () => {
      const tip = (await forge.host.findBranch(defaultBranch))?.commit;
      return tip === commit || new Pending(tip ?? 'no such branch');
    });
    return { seen: `pushed ${commit.slice(0, 7)} to ${defaultBranch}`, output: context };
  },
};

/** Runs `peer watch`, which keeps the settings that `flags` do not name. */
export const changeWatch = ({ peer, repository, signal }: Context, ...flags: readonly string[]): Promise<void> =>
  peer.command(['watch', '--repo', slugOf(repository), ...flags], signal);

export const watchRepository: Step<RepositoryContext, RepositoryContext> = {
  name: 'watch',
  goal: 'the peer polls the repository',
  async run(context) {
    const { peer, agent } = context;
    await changeWatch(context, ...(agent === null ? [] : ['--budget-usd', `${agent.budgetUsd}`]));
    await waitFor(context, this.goal, async () => {
      const here = (await peer.client.call('watches')).watches[0]?.here;
      return (here?.lastLookAt && here.problem === null) || pendingWithProblems(context, 'no successful poll');
    });
    return { seen: this.goal, output: context };
  },
};
