/**
 * With tox-gh-actions, a plain `tox` runs the environments that `tox.ini` maps to the running Python, as in
 * `3.13: py313, lint`. The peer runs one Python of the matrix, so the linters get a job of their own.
 */
import { posix } from 'node:path';
import type { Tree } from '../../../ecosystems/tree.ts';
import type { Job, ScriptStep, Step } from '../../pipeline.ts';
import { checkNamePattern } from '../ci-jobs.ts';

const isPlainTox = (step: Step): step is ScriptStep =>
  step.type === 'script' && /^(?:python3? -m |(?:uv|poetry) run )?tox(?: run)?(?: -[vq]+)?$/.test(step.script.trim());

/** A value goes on in the indented lines below its key. */
function readNames(ini: string, section: string, keyPattern: RegExp): readonly string[] {
  const sections = ini.replaceAll(/[#;].*/g, '').split(/^(?=\[)/m);
  const entries = sections.find((text) => text.startsWith(`[${section}]`))?.split(/^(?=\S)/m);
  return entries?.find((entry) => keyPattern.test(entry))?.split(/[\s,:=]+/) ?? [];
}

/** The plugin only chooses among the environments of `envlist`. */
function listMappedLinters(ini: string): readonly string[] {
  const mapped = readNames(ini, 'gh-actions', /^python\b/);
  return readNames(ini, 'tox', /^env_?list\b/).filter(
    (name) => /^\w[\w-]*$/.test(name) && checkNamePattern.test(name) && mapped.includes(name),
  );
}

export async function addToxLinters(jobs: readonly Job[], start: Tree, tree: Tree): Promise<readonly Job[]> {
  const job = jobs.find(({ steps }) => steps.some(isPlainTox));
  const tox = job?.steps.find(isPlainTox);
  if (job === undefined || tox === undefined || 'TOXENV' in { ...job.env, ...tox.env }) return jobs;
  const readLinters = async (one: Tree) => listMappedLinters((await one.read(posix.join(tox.folder, 'tox.ini'))) ?? '');
  const [before, after] = await Promise.all([readLinters(start), readLinters(tree)]);
  // tox reads the change's file, and refuses an environment that the change has renamed.
  const names = before.filter((name) => after.includes(name));
  if (names.length === 0) return jobs;
  const script = `${tox.script.trim()} -e ${names.join(',')}`;
  const steps: readonly Step[] = [
    ...job.steps.slice(0, job.steps.indexOf(tox)).filter((step) => step.role !== 'test'),
    { ...tox, name: script, script, role: 'check' },
  ];
  const lintJob: Job = {
    ...job,
    id: `linters ${job.id}`,
    name: `${job.name} (${names.join(', ')})`,
    steps: steps.map((step) => ({ ...step, id: `linters ${step.id}` })),
    purpose: undefined,
    leftOut: [],
  };
  return [...jobs, lintJob];
}
