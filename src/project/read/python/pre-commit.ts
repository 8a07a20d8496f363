/** pre-commit and prek clone their hooks on first use. `install-hooks` does only that, and runs none of them. */
import { quoteIfNeeded } from '../../../base/console-text.ts';
import { listCommands, type ScriptCommand } from '../../../ecosystems/script.ts';
import type { Tree } from '../../../ecosystems/tree.ts';
import type { Job, Step } from '../../pipeline.ts';
import { findRole } from '../commands/commands.ts';

/** prek also runs the hooks without `run`. */
const runPattern = /^.*\b(?:pre[-_]commit|prek)(?:@\S+)?(?= run\b)|^(?:uvx |uv run )?prek(?= -|$)/;
const taskFiles = ['tox.ini', 'tox.toml', 'noxfile.py', 'pyproject.toml', 'Makefile'];

const isPreparing = (command: ScriptCommand): boolean => ['shell', 'install'].includes(findRole(command));

/** `inTasks` is the program that a file of tasks runs, if any. */
function toInstallLine(command: ScriptCommand, inTasks: string | undefined): string | undefined {
  if (isPreparing(command)) return undefined;
  const line = command.words.map(quoteIfNeeded).join(' ');
  const [program] = runPattern.exec(line) ?? [];
  const [config = ''] = / (?:-c|--config)[ =]\S+/.exec(line) ?? [];
  if (program !== undefined) return `${program} install-hooks${config}`;
  // tox and nox have their own copy of the program. All copies share one cache.
  return inTasks && command.words.some((word) => /^(?:[tn]ox|make)$/.test(word))
    ? `${inTasks} install-hooks || uv tool run ${inTasks} install-hooks`
    : undefined;
}

function withDownload(step: Step, inTasks: string | undefined): Step {
  if (step.type !== 'script' || step.role === 'prepare') return step;
  const commands = listCommands(step.script, step.folder);
  const lines = commands.map((command) => toInstallLine(command, inTasks));
  const index = lines.findIndex(Boolean);
  if (index === -1) return step;
  const earlier = commands.slice(0, index).filter(isPreparing);
  const name = `${lines[index]?.includes('prek') ? 'prek' : 'pre-commit'} install-hooks`;
  return { ...step, download: { name, script: [...earlier.map(({ text }) => text), lines[index]].join('\n') } };
}

export async function addHookDownloads(jobs: readonly Job[], start: Tree): Promise<readonly Job[]> {
  if (start.pathsMatching(/pre-commit.*\.ya?ml$|prek\.toml$/).length === 0) return jobs;
  const texts = await Promise.all(taskFiles.map((path) => start.read(path)));
  const inTasks = /\b(pre[-_]commit|prek)\W+run\b/.exec(texts.join('\n'))?.[1]?.replace('_', '-');
  return jobs.map((job) => ({ ...job, steps: job.steps.map((step) => withDownload(step, inTasks)) }));
}
