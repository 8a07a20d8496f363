/**
 * In CI, a job has one Python that it installs into. Here that is the `.venv` of the job's project, which has the
 * project's packages already.
 */

import { listCommands, replaceCommands, type ScriptCommand, withoutCommands } from '../../../ecosystems/script.ts';
import { findRole } from '../commands/commands.ts';
import type { Project } from '../projects.ts';
import type { CiJob, CiStep } from '../workflows/workflow.ts';

export const environmentOf = ({ install, tree }: Project): string => install?.environmentFolder ?? tree.folder;

const findRepeated = ({ words, folder, assignments }: ScriptCommand, projects: readonly Project[]) =>
  projects.find(
    ({ install }) => assignments.length === 0 && install?.folder === folder && install.isRepeatedBy?.(words),
  );

/** After such a command, the packages may differ from the peer's. Getting the manager itself changes none. */
const mayChangePackages = ({ text, words }: ScriptCommand): boolean =>
  /\b(?:pip3?|venv|virtualenv|conda|uv (?:sync|add|remove)|poetry (?:install|add|env))\b/.test(text) &&
  !/^(?:(?:source|\.) \.venv\/bin\/activate|uv venv(?: \.venv)?|(?:python3? -m )?pip3? install (?:-U |--upgrade )?(?:pip |uv |poetry )*(?:uv|poetry))$/.test(
    words.join(' '),
  );

/** uv refuses to make a `.venv` that exists. It also writes to a Python that is installed, and those are read-only. */
function adaptUv({ text, words }: ScriptCommand): string {
  if (words.slice(0, 3).join(' ') === 'uv python install') {
    const versions = words.slice(3).flatMap((word) => (word.startsWith('-') ? [] : ` "${word}"`));
    const searches = (versions.length > 0 ? versions : ['']).map((version) => `uv python find${version}`);
    return `{ ${searches.join(' && ')} || ${text}; }`;
  }
  if (words[0] === 'uv' && words[1] === 'venv' && !/ (?:-c|--(?:no-)?clear|--allow-existing)\b/.test(text))
    return text.replace(/\buv\s+venv\b/, 'uv venv --allow-existing');
  return /\buv pip /.test(text) ? text.replaceAll(/(\buv pip .*?) --system(?=\s|$)/g, '$1') : text;
}

/** The peer provides uv as a program. A job that names a version, or needs the module, still gets its install. */
const skipUvInstall = ({ text, words }: ScriptCommand): string | undefined =>
  /^(?:python3? -m )?pip[3x]? install (?:-U |--upgrade )?uv$/.test(words.join(' '))
    ? `{ command -v uv > /dev/null || ${text}; }`
    : undefined;

/** `used` are the projects whose packages the job's commands need. Returns the steps, and the projects that they add. */
export function adaptPythonSteps(
  { env }: CiJob,
  steps: readonly CiStep[],
  used: readonly Project[],
  projects: readonly Project[],
): { readonly steps: readonly CiStep[]; readonly repeated: readonly Project[] } {
  const runnable = steps.filter(({ leftOut }) => leftOut === null);
  const repeated = runnable.flatMap(({ commands }) => commands.flatMap((one) => findRepeated(one, projects) ?? []));
  const own = [...repeated, ...used].filter(({ ecosystem }) => ecosystem.name === 'Python');
  const [first = '', ...others] = new Set(own.map(environmentOf));
  const venvFolder = others.length === 0 ? first : '';
  const inVenv = repeated.filter((project) => environmentOf(project) === venvFolder);
  let hasOtherPackages = false;
  const needsUvModule = steps.some(({ script }) => /-\w*m uv\b/.test(script));
  const adaptCommand = (one: ScriptCommand): string => (needsUvModule ? undefined : skipUvInstall(one)) ?? adaptUv(one);
  const adapt = (step: CiStep): CiStep => {
    const script = replaceCommands(step.script, step.commands, adaptCommand);
    const commands = script === step.script ? step.commands : listCommands(script, step.folder);
    const skipped = step.commands.flatMap((command, index) => {
      const project = hasOtherPackages ? undefined : findRepeated(command, inVenv);
      hasOtherPackages ||= project === undefined && mayChangePackages(command);
      return project ? [{ project, command: commands[index] ?? command }] : [];
    });
    const rest = withoutCommands(
      script,
      skipped.map(({ command }) => command),
    );
    const isEmpty = listCommands(rest, '').every((command) => findRole(command) === 'shell');
    const projectIds = [...new Set(skipped.map(({ project }) => project.id))];
    return {
      ...step,
      script,
      ...(venvFolder !== '' && { venvFolder }),
      ...('UV_SYSTEM_PYTHON' in { ...env, ...step.env } && { env: { ...step.env, UV_SYSTEM_PYTHON: '0' } }),
      ...(skipped.length > 0 && { afterInstall: { projectIds, script: isEmpty ? null : rest } }),
    };
  };
  return { steps: steps.map((step) => (runnable.includes(step) ? adapt(step) : step)), repeated: inVenv };
}
