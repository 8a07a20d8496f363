import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checksFile } from '../../git/commit/workflows.ts';
import { predict } from '../../project/dry-run.ts';
import type { Environment } from '../../project/environment/environment.ts';
import { listEnvironment } from '../../project/environment/report.ts';
import { createVerdict, type Verdict } from '../../project/judge/verdict.ts';
import { isInSideFolder } from '../../project/read/projects.ts';
import { CheckMemory } from '../../project/run/memory.ts';
import type { Rehearsal } from '../../project/testing/rehearse.ts';
import { type Revision, StartingCommit } from '../../project/testing/starting-commit.ts';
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
 * itself. `revision` opens its views with `environment`, which is that of the new file.
 */
export async function verifyChecksFile(
  revision: Revision,
  environment: Environment,
  request: Omit<Rehearsal, 'start'>,
): Promise<Verdict> {
  if (!changesOnlyChecksFile(request.changedPaths))
    return createVerdict('failed', {
      failures: [toFailure('must be the only changed file', request.changedPaths.join('\n'))],
    });
  if (environment.mistake !== null)
    return createVerdict('failed', { failures: [toFailure('has a mistake', environment.mistake)] });
  // What an agent's commit does must not get into this PC's memory of the repository.
  const folder = await mkdtemp(join(tmpdir(), 'peer-'));
  try {
    const start = new StartingCommit(revision, environment, new CheckMemory(join(folder, 'checks.json')), '');
    const changedPaths = revision.tree.paths.filter((path) => !isInSideFolder(path));
    const { verdict, environment: report } = await predict({ ...request, start, changedPaths });
    const broken = listEnvironment(report).filter(({ state }) => state === 'broken');
    if (!request.isConfined)
      return { ...verdict, type: 'not-run', problem: null, reason: 'its steps run only in a sandbox' };
    if (verdict.type === 'passed' || broken.some(({ kind }) => kind === 'service')) return verdict;
    const output = [...broken.flatMap(({ text, tail = '' }) => [text, tail]), ...describeChecks(verdict)].join('\n');
    const reason = verdict.failures.length > 0 ? '' : `: ${unverifiedReasonOf(verdict)}`;
    const failures = [toFailure(`does not make the tests pass${reason}`, output), ...verdict.failures];
    return { ...verdict, type: 'failed', problem: null, failures };
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}
