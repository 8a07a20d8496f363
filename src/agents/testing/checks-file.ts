import { createVerdict, type Verdict } from '../../project/judge/verdict.ts';
import type { Target } from '../../project/run/checkouts/target.ts';
import { CheckMemory } from '../../project/run/memory.ts';
import { predict, type RehearsalRequest } from '../../project/run/rehearse.ts';
import { StartingCommit } from '../../project/run/starting-commit.ts';
import { checksFile } from '../../protocol/checks.ts';
import { describeChecks, unverifiedReasonOf } from './verdict-text.ts';

export const changesOnlyChecksFile = (paths: readonly string[]): boolean =>
  paths.length === 1 && paths[0] === checksFile;

const toFailure = (exitDescription: string, output: string) => ({
  command: checksFile,
  folder: '',
  exitDescription,
  output,
});

/**
 * Judges a new `.peer/checks.yml` as `peer doctor` will once it is merged. It must come alone, or a change could vouch for
 * itself. `target` has the pipeline of the new file.
 */
export async function verifyChecksFile(
  target: Target,
  isConfined: boolean,
  request: RehearsalRequest,
): Promise<Verdict> {
  const { changedPaths, pipeline } = target;
  const reject = (text: string, output: string) => createVerdict('failed', { failures: [toFailure(text, output)] });
  if (!changesOnlyChecksFile(changedPaths)) return reject('must be the only changed file', changedPaths.join('\n'));
  if (pipeline.problem?.code === 'unreadable') return reject('has a mistake', pipeline.problem.subject);
  if (!isConfined) return createVerdict('not-run', { reason: 'its steps run only in a sandbox' });
  // What an agent's commit does must not get into this PC's memory of the repository, nor into its warm checkout.
  const start = new StartingCommit(target, new CheckMemory(null), '');
  const { verdict } = await predict(target, start, request);
  const broken = (verdict.environment ?? []).filter(({ state }) => state === 'broken');
  if (verdict.type === 'passed' || broken.some(({ kind }) => kind === 'service')) return verdict;
  const output = [...broken.map(({ text }) => text), ...describeChecks(verdict)].join('\n');
  const reason = verdict.failures.length > 0 ? '' : `: ${unverifiedReasonOf(verdict)}`;
  const failures = [toFailure(`does not make the tests pass${reason}`, output), ...verdict.failures];
  return { ...verdict, type: 'failed', problem: null, failures };
}
