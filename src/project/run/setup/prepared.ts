/**
 * What a build step of CI makes before the agent starts goes into the warm checkout, so that the next agent's build is
 * incremental. No check gets these files.
 */
import type { Tree } from '../../../ecosystems/tree.ts';
import { removePaths } from '../../../git/base/clean.ts';
import { isBuildStep, type Step } from '../../pipeline.ts';
import type { StepResult } from '../../results.ts';
import { recordOutputs, toUntracked } from './outputs.ts';
import type { SetupRecord } from './record.ts';

/** Runs a step in the agent's clone. Returns its result, and what the warm checkout should keep of it. */
export async function runPreparingStep(
  root: Tree,
  prepared: SetupRecord['prepared'],
  step: Step,
  run: () => Promise<StepResult>,
): Promise<{ readonly result: StepResult; readonly kept?: SetupRecord['prepared'] }> {
  if (step.type !== 'script' || !isBuildStep(step)) return { result: await run() };
  const key = `${step.folder} ${step.script}`;
  const known = prepared[key] ?? [];
  let { result, outputs } = await recordOutputs(root, run);
  // `mkdir build` fails on top of its own earlier result.
  if (known.length > 0 && result.type === 'failed' && result.failure.exitCode !== null) {
    await removePaths(root.clone, toUntracked(root, known));
    ({ result, outputs } = await recordOutputs(root, run));
  }
  return { result, ...(result.type === 'passed' && { kept: { [key]: [...new Set([...known, ...outputs])] } }) };
}
