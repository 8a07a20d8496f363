import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { createTempFolder } from '../../src/base/files/temp-folder.ts';
import type { Environment } from '../../src/base/process-context.ts';
import { run } from '../../src/base/processes/run.ts';
import { giteaAddress } from '../../src/forge/gitea/address.ts';
import { openForge } from '../../src/forge/open.ts';
import { Clone } from './clone.ts';
import type { Context } from './context.ts';
import type { LiveOptions } from './options.ts';
import { LivePeer } from './peer.ts';
import type { Attachment } from './report.ts';
import type { StepRunner } from './step-runner.ts';
import { checkPermissions, checkRepository, checkToken } from './steps/access.ts';
import { mergeBotUpdate, openBotUpdate } from './steps/bot.ts';
import { passCi } from './steps/ci.ts';
import { raceForClaim } from './steps/claims.ts';
import { measureFeedLag, measureNotModified } from './steps/feeds.ts';
import { mergeOnCommand } from './steps/merge.ts';
import { addProject, startPeer, watchRepository } from './steps/setup.ts';
import { labelIssue, openPull, requestChange, stopWork } from './steps/story.ts';

/** Runs all steps, ends the peer, and returns what the report shows beside their results. */
export async function runLiveTest(
  options: LiveOptions,
  env: Environment,
  steps: StepRunner,
): Promise<readonly Attachment[]> {
  await using folder = await createTempFolder('issue-mesh-live-');
  const { signal } = steps;
  const forge = openForge(env, { signal }).repository(options.repository);
  const context: Context = {
    ...options,
    env,
    signal,
    forge,
    runId: randomBytes(4).toString('hex'),
    isGitHub: giteaAddress(env) === null,
    clone: new Clone(join(folder.path, 'clone'), forge, signal),
    peer: new LivePeer(options, env, folder.path),
  };

  const token = await steps.run(checkToken, { value: context });
  const repository = await steps.run(checkRepository, token);
  const permissions = await steps.run(checkPermissions, repository);
  const peer = await steps.run(startPeer, permissions);
  // This is the first step that changes the repository.
  const project = await steps.run(addProject, peer);
  await steps.run(raceForClaim, project);
  await steps.run(measureFeedLag, project);
  const watch = await steps.run(watchRepository, project);
  const label = await steps.run(labelIssue, watch);
  const pull = await steps.run(openPull, label);
  await steps.run(passCi, pull);
  const request = await steps.run(requestChange, pull);
  await steps.run(stopWork, request);
  await steps.run(mergeOnCommand, request);
  const update = await steps.run(openBotUpdate, watch);
  await steps.run(mergeBotUpdate, update);
  const attachments = await context.peer.stop();
  // The lists have entries by now, and the peer no longer changes them or uses the rate limit.
  await steps.run(measureNotModified, project);
  return [await describeVersions(options), ...attachments];
}

async function describeVersions({ program }: LiveOptions): Promise<Attachment> {
  const cwd = fileURLToPath(new URL('.', import.meta.url));
  const ask = async (file: string, ...args: readonly string[]) => (await run(file, args, { cwd })).stdout || 'unknown';
  const lines = [
    `issue-mesh ${await ask(program, '--version')}`,
    `commit of the test ${await ask('git', 'describe', '--always', '--dirty')}`,
    await ask('git', '--version'),
  ];
  return { title: 'Versions', text: lines.join('\n') };
}
