/** The peer's install replaces that of CI, so it takes over the options without which CI's would fail. */
import { findWorkFolder, type ScriptCommand } from '../../ecosystems/script.ts';
import type { InstallOptions } from '../pipeline.ts';
import { plainInstallPattern } from './commands/commands.ts';
import type { Project } from './projects.ts';
import type { CiJob } from './workflows/workflow.ts';

/** These accept more than a plain install does, and leave no package out. `--omit=dev` would take the tests' packages. */
const managersByOption: Readonly<Record<string, readonly string[]>> = {
  '--legacy-peer-deps': ['npm'],
  '--force': ['npm', 'pnpm', 'yarn', 'bun'],
  '--ignore-engines': ['yarn'],
  '--shamefully-hoist': ['pnpm'],
};

/** These change only what an install prints, where it caches, or how it treats the lock file. */
const neutralOptionPattern =
  /^(?:-[nqsv]|--(?:(?:no-)?(?:frozen-lockfile|immutable|audit|fund|progress|color|ansi)|pure-lockfile|no-(?:save|package-lock|interaction)|non-interactive|prefer-(?:offline|dist)|silent|quiet|verbose|(?:audit|fund|progress|loglevel|reporter|cache|network-timeout|jobs|retry)=\S+))$/;

/** Options that take their value from the next word. */
const valueOptionPattern =
  / (?:-C|--(?:prefix|cwd|dir|cache(?:-folder)?|loglevel|reporter|network-timeout|omit|include))[ =]\S+/g;

const normalize = (word: string): string => (word === '-f' ? '--force' : word.replace(/=true$/, ''));

/** Whether the peer's install does all that this plain one does. */
export const hasOnlyKnownOptions = ({ words }: ScriptCommand): boolean =>
  words.every(
    (word) => !word.startsWith('-') || neutralOptionPattern.test(word) || normalize(word) in managersByOption,
  );

const installs = (command: ScriptCommand, { tree, install }: Project): boolean =>
  command.words[0] === install?.program &&
  findWorkFolder(command) === tree.folder &&
  plainInstallPattern.test(command.words.join(' ').replaceAll(valueOptionPattern, ''));

/** The first of `jobs` that installs the project decides. Returns null if its install has none of the options. */
export function findInstallOptions(project: Project, jobs: readonly CiJob[]): InstallOptions | null {
  const install = jobs
    .flatMap(({ steps }) => steps.flatMap(({ commands }) => commands))
    .find((command) => installs(command, project));
  const [manager = '', ...words] = install?.words.map(normalize) ?? [];
  // An old npm in CI ignores the options of other managers, and npm 12 refuses them.
  const options = [...new Set(words)].filter(
    (word) => word.startsWith('-') && managersByOption[word]?.includes(manager),
  );
  if (project.install === null || options.length === 0) return null;
  return { projectId: project.id, folder: project.tree.folder, name: project.install.name, options };
}
