/** A case is a YAML file with a small repository. What is expected of it stands beside it: `vitest -u` rewrites that. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import type { PipelineRequest } from '../../src/project/read/read-pipeline.ts';
import { applyEdits, pipelineOf, type Texts, treeOf } from './support.ts';

/** A mapping stands for a file of JSON or YAML, and null for a deleted one. */
type Contents = Readonly<Record<string, string | object | null>>;

export interface RepositoryCase {
  readonly files: Contents;
  /** Short for the jobs of `.github/workflows/ci.yml`. A step that is a text is a `run` step. */
  readonly ci?: Readonly<Record<string, { readonly steps: readonly (string | object)[] }>>;
  readonly change: Contents;
  readonly pc?: Partial<PipelineRequest>;
}

export const listCases = <Case extends RepositoryCase>(folder: string) =>
  readdirSync(join(folder, 'cases'))
    .filter((file) => file.endsWith('.yml'))
    .map((file) => ({
      name: file.replace('.yml', ''),
      input: parse(readFileSync(join(folder, 'cases', file), 'utf8')) as Case,
    }));

const toEdits = (contents: Contents) =>
  Object.fromEntries(
    Object.entries(contents).map(([path, one]) => [path, typeof one === 'object' && one ? JSON.stringify(one) : one]),
  );

/** `more` is committed before the change. */
export async function readCase({ files, ci, change, pc }: RepositoryCase, more: Texts = {}) {
  const jobs = Object.entries(ci ?? {}).map(([name, job]) => [
    name,
    { ...job, steps: job.steps.map((step) => (typeof step === 'string' ? { run: step } : step)) },
  ]);
  const workflow = ci && { '.github/workflows/ci.yml': { on: 'pull_request', jobs: Object.fromEntries(jobs) } };
  const before = applyEdits({}, toEdits({ ...files, ...workflow, ...more }));
  const [start, tree] = [treeOf(before), treeOf(applyEdits(before, toEdits(change)))];
  return { start, tree, pipeline: await pipelineOf(tree, { start, ...pc }) };
}
