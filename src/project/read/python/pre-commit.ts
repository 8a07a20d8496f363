/** pre-commit clones its hooks on first use. `install-hooks` does only that, and runs none of them. */
import { quoteIfNeeded } from '../../../base/console-text.ts';
import type { Tree } from '../../../ecosystems/tree.ts';
import type { Job, Step } from '../../pipeline.ts';
import { findRole } from '../commands/commands.ts';
import { listCommands, type ScriptCommand } from '../commands/script.ts';

const name = 'pre-commit install-hooks';
const runPattern = /^(.*\bpre[-_]commit(?:@\S+)?) run\b/;
const taskFiles = ['tox.ini', 'tox.toml', 'noxfile.py', 'pyproject.toml', 'Makefile'];

function toInstallLine({ words }: ScriptCommand, isInTasks: boolean): string | undefined {
  const line = words.map(quoteIfNeeded).join(' ');
  const [, program] = runPattern.exec(line) ?? [];
  const [config = ''] = / (?:-c|--config)[ =]\S+/.exec(line) ?? [];
  if (program !== undefined) return `${program} install-hooks${config}`;
  // tox and nox have their own copy of pre-commit. All copies share one cache.
  return isInTasks && words.some((word) => /^(?:[tn]ox|make)$/.test(word))
    ? `${name} || uv tool run ${name}`
    : undefined;
}

function withDownload(step: Step, isInTasks: boolean): Step {
  if (step.type !== 'script' || step.role === 'prepare') return step;
  const commands = listCommands(step.script, step.folder);
  const lines = commands.map((command) => toInstallLine(command, isInTasks));
  const index = lines.findIndex(Boolean);
  if (index === -1) return step;
  const earlier = commands.slice(0, index).filter((command) => ['shell', 'install'].includes(findRole(command)));
  return { ...step, download: { name, script: [...earlier.map(({ text }) => text), lines[index]].join('\n') } };
}

export async function addHookDownloads(jobs: readonly Job[], start: Tree): Promise<readonly Job[]> {
  if (start.pathsMatching(/pre-commit.*\.ya?ml$/).length === 0) return jobs;
  const isInTasks = await start.anyContentMatches(taskFiles, /pre.commit\W+run\b/);
  return jobs.map((job) => ({ ...job, steps: job.steps.map((step) => withDownload(step, isInTasks)) }));
}
