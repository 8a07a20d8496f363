import { dirname, join } from 'node:path';
import { nullIfFailed } from '../../forge/errors.ts';
import type { Workspace } from '../../git/workspace/workspace.ts';
import { isHandover, type Job } from '../../protocol/agent.ts';
import { existingBranchOf } from '../../protocol/task/source.ts';
import { noSandbox } from '../../sandbox/sandbox.ts';
import { writePresentText } from '../description/present-text.ts';
import { parseAgentSection } from '../description/section.ts';
import { findPullTemplate } from '../prompt/pull-template.ts';
import type { PromptContext, TextDuty } from '../prompt/rules.ts';
import { findScreenshotCommand } from '../prompt/screenshot.ts';
import type { AgentSetup } from '../testing/agent-setup/set-up.ts';
import type { AttemptResources } from './job-deps.ts';

interface PromptDeps extends AttemptResources {
  readonly job: Job;
  readonly mayHaveParts: boolean;
  readonly workspace: Workspace;
  readonly agentSetup: AgentSetup;
  /** Why the forge rejected earlier commits. */
  readonly forgeRejections: readonly string[];
  readonly signal: AbortSignal;
}

/** Gathers what the prompt says about a clone that is set up, and writes the file that it names. */
export async function preparePromptContext(deps: PromptDeps): Promise<PromptContext> {
  const { workspace, sandbox, agentSetup, preflight, forgeRejections, signal } = deps;
  return {
    isConfined: sandbox.name !== noSandbox.name,
    outputDir: workspace.outputDir,
    textDuty: await prepareTextDuty(deps),
    screenshotCommand: await findScreenshotCommand(sandbox),
    merge: await workspace.target.describeMerge(signal),
    mayHaveParts: deps.mayHaveParts,
    checkCommands: deps.job.task.body.writesChecks ? [] : agentSetup.checkCommands,
    hints: [
      ...describeOthers(deps),
      ...workspace.agentHints,
      ...agentSetup.hints,
      ...preflight.promptNotes,
      ...forgeRejections,
    ],
  };
}

function describeOthers({ workspace, sandbox }: PromptDeps): readonly string[] {
  const parent = dirname(sandbox.toSandboxPath(workspace.clone, workspace.sandboxPaths));
  return workspace.others.map(
    ({ slug, folder, commit }) =>
      `\`../${folder}\` (\`${join(parent, folder)}\`) is a copy of the repository ${slug} at commit ${commit}. You may read it. Changes there are not published, and the checks do not see them. If the task needs a change in ${slug}, say so.`,
  );
}

async function prepareTextDuty({ job, workspace, forge, defaultPullTemplate }: PromptDeps): Promise<TextDuty> {
  const branch = existingBranchOf(job.task.body);
  if (!forge.opensPullRequests || branch?.pull === null) return { type: 'no-pull' };
  if (branch === null) {
    const template = await findPullTemplate(workspace.clone);
    const text = template === null ? await defaultPullTemplate : null;
    return { type: 'write', template: text === null ? template : { text } };
  }
  // The author of a fork is untrusted, and can edit the description after a maintainer has read it.
  const request = branch.followUp?.fork === undefined ? forge.fetchPullText?.(branch.pull.number) : undefined;
  const text = request === undefined ? null : await nullIfFailed(request);
  await writePresentText(workspace.outputDir, text, workspace.hasEarlierWork && !isHandover(job));
  return text === null ? { type: 'leave' } : { type: 'update', isEdited: parseAgentSection(text).isEdited };
}
