/** A verdict travels with its saved work, whole. A commit's trailer says too little to publish it by. */

import { createHmac } from 'node:crypto';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { readRegularFile } from '../../base/files/regular-file.ts';
import { parseJsonAs } from '../../base/parse-json.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import { readCommitField } from '../../git/git-queries.ts';
import { copiesKeyOf } from '../../git/other-repositories.ts';
import { type Verdict, verdictSchema } from '../../project/judge/verdict.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { JobDeps, StepDeps } from '../attempt/job-deps.ts';

type Deps = Pick<StepDeps, 'workspace' | 'signal'> & Pick<JobDeps, 'meshSecret'>;

const maxFileBytes = 1024 * 1024;

/** Every release packs the output folder into a checkpoint. */
const fileOf = ({ workspace }: Deps): string => join(workspace.outputDir, '.verdict');

/**
 * The agent can write to that folder. Each attempt makes its own commit of the same files, so the MAC covers the tree.
 * It also covers the commits of the other repositories, so the checks run again if one has moved.
 */
async function macOf({ workspace, signal, meshSecret }: Deps, commit: CommitId, json: string): Promise<string> {
  const tree = await readCommitField(commit, '%T', { gitDir: workspace.publishDir, signal });
  return createHmac('sha256', meshSecret)
    .update(`verdict ${tree}${copiesKeyOf(workspace.others)} ${json}`)
    .digest('hex');
}

/** Call it before the last checkpoint. Returns whether it is saved. Without the record, the checks only run again. */
export async function saveVerdict(deps: Deps, commit: CommitId, verdict: Verdict): Promise<boolean> {
  if (verdict.checks.length === 0) return false;
  const json = JSON.stringify(secrets.redactDeep(verdict));
  const text = `${await macOf(deps, commit, json)}\n${json}`;
  return rm(fileOf(deps), { force: true, recursive: true })
    .then(() => writeFile(fileOf(deps), text, { flag: 'wx' }))
    .then(
      () => true,
      () => false,
    );
}

export async function loadVerdict(deps: Deps, commit: CommitId): Promise<Verdict | null> {
  const [mac, json] = (await readRegularFile(fileOf(deps), maxFileBytes))?.split('\n') ?? [];
  return json !== undefined && mac === (await macOf(deps, commit, json)) ? parseJsonAs(verdictSchema, json) : null;
}
