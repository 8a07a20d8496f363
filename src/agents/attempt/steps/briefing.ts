import { dirname, join } from 'node:path';
import { findAgentProfile } from '../../../base/agents/profiles.ts';
import { messageOf } from '../../../base/exit.ts';
import { nullIfFailed } from '../../../forge/errors.ts';
import type { CommitFiles } from '../../../git/commit-files.ts';
import { isHandover } from '../../../protocol/agent.ts';
import { existingBranchOf } from '../../../protocol/task/source.ts';
import type { Note } from '../../../protocol/values/attempt/notes.ts';
import type { Sandbox } from '../../../sandbox/sandbox.ts';
import { noSandbox } from '../../../sandbox/sandbox.ts';
import { writePresentText } from '../../description/present-text.ts';
import { parseAgentSection } from '../../description/section.ts';
import { markIfSessionIsMissing } from '../../executors/cli/session-files.ts';
import { CommandExecutor } from '../../executors/command.ts';
import { attachmentsFolderName } from '../../executors/executor.ts';
import { findPullTemplate } from '../../prompt/pull-template.ts';
import type { PromptContext, TextDuty } from '../../prompt/rules.ts';
import { findScreenshotCommand, mayChangePages } from '../../prompt/screenshot.ts';
import { chooseSpecialist } from '../../specialists/catalogue.ts';
import { hasFailedBefore } from '../../specialists/model.ts';
import { readCommitSpecialists } from '../../specialists/read-specialists.ts';
import type { Specialist } from '../../specialists/specialist.ts';
import { Attachments } from '../attachments.ts';
import { describeSavedPatch } from './failed-turn.ts';
import { HeardFile } from './heard-file.ts';
import type { OpenAttempt } from './open-attempt.ts';
import type { Workbench } from './workbench.ts';

/** All that the agent needs for its turns in one attempt. */
export interface Briefing {
  readonly attachments: Attachments;
  readonly heardFile: HeardFile;
  readonly specialist: Specialist;
  readonly promptContext: PromptContext;
  readonly sandbox: Sandbox;
  readonly baseCommit: CommitFiles;
}

/** Sets the clone up, and gathers what the prompt says. `rejection` says why earlier commits were rejected. */
export async function prepareBriefing(attempt: OpenAttempt, bench: Workbench, rejection?: string): Promise<Briefing> {
  const { job, context, executor, forge, preflight, reporter } = attempt;
  const { workspace, sandbox, model, effort, signal } = context;
  await markIfSessionIsMissing(job, workspace.sessionDir);
  const choice = { model, effort, hasFailed: hasFailedBefore(job) };
  const { specialists, otherPcs } = context;
  const { root, submodules } = workspace.atStart;
  const base = (await workspace.target.readBaseCommit(signal)).withSubmodules(submodules.mirrorDirsByPath);
  const ofRepository = await readCommitSpecialists(base, root);
  const { specialist, logLines } = chooseSpecialist(job.task, specialists, ofRepository, choice, otherPcs);
  for (const line of logLines) reporter.log(line);
  const { task } = job;
  const folder = join(workspace.executorDir, attachmentsFolderName);
  const attachments = new Attachments(task, forge, folder, sandbox.toSandboxPath(folder, workspace.sandboxPaths));
  const attachmentHints = await attachments.downloadForTask();
  attempt.notes.completeWith((note) => completeNote(attempt, attachments, note));
  const heardFile = await HeardFile.open(workspace.sessionDir);
  const setup = await bench.getAgentSetup();
  const { hints, checkCommands, redCommands } = setup.describe(
    executor instanceof CommandExecutor ? executor.command : undefined,
  );
  const promptContext = {
    keepsStandingRules: findAgentProfile(executor.name)?.keepsStandingRules === true,
    isConfined: sandbox.name !== noSandbox.name,
    outputDir: sandbox.toSandboxPath(workspace.outputDir, workspace.sandboxPaths),
    textDuty: await prepareTextDuty(attempt),
    screenshotCommand: mayChangePages(specialist, workspace.atStart.files)
      ? await findScreenshotCommand(sandbox)
      : null,
    merge: await workspace.target.describeMerge(signal),
    mayHaveParts: context.mayHaveParts(job.task.body),
    checkCommands: task.body.writesChecks ? [] : checkCommands,
    redCommands,
    hints: [
      ...describeOthers(context),
      ...workspace.agentHints,
      ...hints,
      ...(await describeSavedPatch(workspace.outputDir)),
      ...attachmentHints,
      ...preflight.promptNotes,
      ...(rejection === undefined ? [] : [rejection]),
    ],
  };
  reporter.reportProgress(`the agent has started (${executor.name})`);
  return { attachments, heardFile, specialist, promptContext, sandbox: setup.sandbox, baseCommit: base };
}

async function completeNote(
  { job, context, reporter }: OpenAttempt,
  attachments: Attachments,
  note: Note,
): Promise<Note> {
  if (note.by === null) return note;
  try {
    const whole = await context.readWholeNote(job.task.body.repository, note);
    await attachments.download(whole.text);
    return { ...whole, text: attachments.localize(whole.text) };
  } catch (error) {
    reporter.log(`the agent may get only a part of the comment by ${note.by}: ${messageOf(error)}`);
    return note;
  }
}

function describeOthers({ workspace, sandbox }: OpenAttempt['context']): readonly string[] {
  const parent = dirname(sandbox.toSandboxPath(workspace.clone, workspace.sandboxPaths));
  return workspace.others.map(
    ({ slug, folder, commit }) =>
      `\`../${folder}\` (\`${join(parent, folder)}\`) is a copy of the repository ${slug} at commit ${commit}. You may read it. Changes there are not published, and the checks do not see them. If the task needs a change in ${slug}, say so.`,
  );
}

async function prepareTextDuty({ job, context, forge, defaultPullTemplate }: OpenAttempt): Promise<TextDuty> {
  const { workspace } = context;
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
  await writePresentText(workspace.outputDir, text, workspace.atStart.hasEarlierWork && !isHandover(job));
  return text === null ? { type: 'leave' } : { type: 'update', isEdited: parseAgentSection(text).isEdited };
}
