/**
 * Finds where CI tests a project, and what it does before. This goes by words. A wrong guess gives the tests a useless
 * environment, or none: they then fail or skip on the starting commit too, and nothing is verified by them.
 */
import { posix } from 'node:path';
import type { ProjectCommand } from '../../ecosystems/ecosystem.ts';
import { isTestFile, make } from '../../ecosystems/table.ts';
import { isInFolder, type Tree } from '../../ecosystems/tree.ts';
import { checksFile } from '../../git/commit/workflows.ts';
import { findRole } from '../read/commands.ts';
import type { Project } from '../read/projects.ts';
import type { ScriptCommand } from '../read/script.ts';
import type { RunStep, WorkflowJob } from '../read/workflows/workflow.ts';
import { findServiceKind } from '../service-kinds.ts';

export interface TestJob {
  readonly job: WorkflowJob;
  readonly step: RunStep;
  readonly command: ScriptCommand;
  /** Variables that differ between the entries of its matrix, and so may select a shard. The tests do not get them. */
  readonly shardVariables: readonly string[];
  /** Whether other entries of its matrix may run other tests. */
  readonly isShard: boolean;
}

export const runStepsOf = ({ steps }: WorkflowJob): readonly RunStep[] => steps.filter((step) => step.type === 'run');

/** Whether a person has written it for the mesh. */
export const isWrittenDown = ({ job }: TestJob): boolean => job.id.startsWith(`${checksFile}:`);

type TestCommand = Pick<TestJob, 'job' | 'step' | 'command'>;

export function listTestJobs(jobs: readonly WorkflowJob[]): readonly TestJob[] {
  const all = jobs.flatMap((job) => findTestCommands(job).map(({ step, command }) => ({ job, step, command })));
  const variablesOf = new Map(all.map((one) => [one, listVariables(one)]));
  return all.map((one): TestJob => {
    const { job, step, command } = one;
    const entries = all.filter(
      (other) => other.job.path === job.path && other.job.group === job.group && other.step.id === step.id,
    );
    const siblings = all.filter(
      (other) => other.command.text === command.text && other.command.folder === command.folder,
    );
    const differs = (name: string, value: string): boolean =>
      entries.some((other) => other.job !== job && variablesOf.get(other)?.[name] !== value) ||
      siblings.some((other) => (variablesOf.get(other)?.[name] ?? value) !== value);
    const shardVariables = Object.entries(variablesOf.get(one) ?? {})
      .filter(
        ([name, value]) =>
          (differs(name, value) && !namesService(value, job)) ||
          (name === 'PYTEST_ADDOPTS' && value.split(' ').some(isSelector)),
      )
      .map(([name]) => name);
    const isShard = entries.some((other) => !other.step.commands.some(({ text }) => text === command.text));
    return { ...one, shardVariables, isShard };
  });
}

/** Those of the step, and as far as the words tell, those that commands before the tests set. */
function listVariables(one: TestCommand): Readonly<Record<string, string>> {
  const texts = listCommandsBefore(one).flatMap(({ commands }) => commands.map(({ text }) => text));
  const written = texts
    .filter((text) => /^export |GITHUB_ENV/.test(text))
    .flatMap((text) => [...text.matchAll(/\b(\w+)=(\S*)/g)].map(([, name, value]) => [name, value]));
  return { ...Object.fromEntries(written), ...one.step.env };
}

const isSelector = (word: string): boolean =>
  /^--?(?:shard|splits?|group|partition|k|m|run|short|grep|filter|project|pl|Dtest|changed|onlyChanged|ignore|deselect|testsuite|exclude[\w-]*|tag|testPath\w+)(?:=|$)/.test(
    word,
  );

/** `DB: postgres` in a matrix chooses a database, and not a part of the tests. */
export const namesService = (value: string, { services }: WorkflowJob): boolean =>
  services.some(
    ({ name, env, ports }) =>
      value.includes(name) || [...Object.values(env), ...Object.values(ports).map(String)].includes(value),
  ) ||
  (services.length > 0 && /postgres|pgsql|mysql|mariadb|mongo|redis/i.test(value));

/** If no command looks like tests, the name of a step or of the job says which one runs them. */
function findTestCommands(job: WorkflowJob) {
  const isOwnFile = job.id.startsWith(`${checksFile}:`);
  if (isOwnFile && !/:test(?:$|[ /])/.test(job.id)) return [];
  const all = runStepsOf(job)
    .filter(({ isBackground }) => !isBackground)
    .flatMap((step) => step.commands.map((command) => ({ step, command, role: findRole(command) })));
  const byWords = all.filter(({ role }) => role === 'test');
  if (byWords.length > 0 || all.some(({ role }) => role === 'docker')) return byWords;
  const saysTests = (name: string): boolean => /^(?:run )?(?:the |unit |all )?tests?(?:$| with | suite)/i.test(name);
  const others = all.filter(({ role }) => role === 'other' || (isOwnFile && role === 'lint'));
  const named = others.filter(({ step }) => saysTests(step.name));
  return (named.length === 0 && (isOwnFile || saysTests(job.group)) ? others : named).slice(-1);
}

/** The programs that run the tests of only one ecosystem. A script or `make` may run those of any. */
const runners: Readonly<Record<string, RegExp>> = {
  JavaScript: /^(?:p?np[mx]|yarn|bunx?|node|deno|jest|vitest|mocha)$/,
  Python: /^(?:python[\d.]*|py\.?test|uvx?|poetry|pdm|pipenv|hatch|[tn]ox|coverage|manage\.py)$/,
  Go: /^(?:go|gotestsum)$/,
  Rust: /^(?:cargo|cross)$/,
  Maven: /^mvnw?$/,
  Gradle: /^gradlew?$/,
  Ruby: /^(?:bundle|rake|rails|rspec|ruby)$/,
  PHP: /^(?:php|composer|phpunit|pest)$/,
  Elixir: /^mix$/,
};

export const ecosystemOf = ({ words: [program = ''] }: ScriptCommand): string | undefined =>
  Object.keys(runners).find((name) => runners[name]?.test(posix.basename(program)));

const normalize = (line: string): string =>
  line
    .trim()
    .replace(/^(?:(?:uv|poetry|pdm) run |bundle exec )/, '')
    .replace(/^(?:python3? (?:-m )?|\.\/)/, '')
    .replace(/^(p?npm|yarn) run /, '$1 ')
    .replaceAll(/ (?:-v+|-q|--verbose)(?= |$)/g, '');

export const isSameCommand = (command: ScriptCommand, own: Pick<ProjectCommand, 'name' | 'folder'>): boolean =>
  command.folder === own.folder && normalize(command.words.join(' ')) === normalize(own.name);

const needsBrowser = ({ job, command }: TestJob): boolean =>
  /playwright|cypress|browser|test:system/i.test(`${job.group} ${command.text}`) ||
  runStepsOf(job).some(({ script }) => /playwright install/.test(script) && /e2e/.test(command.text));

/** The runner itself, or a script that is called just `test`. `test:unit` is likely a part. */
const isPlain = ({ words }: ScriptCommand): boolean =>
  words.some((word) => /^(?:test|verify|check|py\.?test|jest|vitest|rspec|phpunit|[tn]ox)$/.test(posix.basename(word)));

type Subject = Pick<Project, 'ecosystem' | 'tree' | 'suites'>;

function mayTest({ command }: TestJob, { ecosystem, tree }: Subject): boolean {
  const isRelated = isInFolder(`${tree.folder}/`, command.folder) || isInFolder(command.folder, tree.folder);
  return isRelated && (ecosystem === make || [undefined, ecosystem.name].includes(ecosystemOf(command)));
}

/** Chooses the job whose environment the tests of a project get. */
export function findTestJob(testJobs: readonly TestJob[], project: Subject): TestJob | undefined {
  const rankOf = (one: TestJob): string => {
    const { job, command, step } = one;
    const preferences = [
      mayTest(one, project),
      job.services.some(findServiceKind) && job.services.every(({ image }) => image !== ''),
      job.services.every(findServiceKind),
      command.folder === project.tree.folder || command.text.includes(project.tree.folder || '\0'),
      job.services.length > 0 && !Object.values(step.env).some((value) => /sqlite/i.test(value)),
      project.suites.some((suite) => isSameCommand(command, suite)),
      isPlain(command),
      job.services.length > 0 && Object.values(step.env).some((value) => namesService(value, job)),
      // A job that installs or sets more is a variant, such as one with the oldest dependencies.
      !declaresAnything(one),
    ];
    return preferences.map(Number).join('');
  };
  const ranked = testJobs
    .filter((one) => isWrittenDown(one) || (mayTest(one, project) && !needsBrowser(one)))
    .map((one) => ({ one, rank: rankOf(one) }));
  return ranked.toSorted((a, b) => b.rank.localeCompare(a.rank))[0]?.one;
}

/** Returns a service that CI has for some tests of the project, but not in the chosen job. */
export const findOtherService = (testJobs: readonly TestJob[], { job }: TestJob, project: Subject) =>
  job.services.length > 0
    ? undefined
    : testJobs.filter((one) => mayTest(one, project) && !needsBrowser(one)).flatMap((one) => one.job.services)[0];

/** The commands that take the place of the project's own: all in the job that test the same folder in the same way. */
export const listCiCommands = (testJobs: readonly TestJob[], { job, command }: TestJob): readonly TestJob[] =>
  testJobs.filter(
    (one) =>
      one.job === job &&
      (one.command === command ||
        (one.command.folder === command.folder &&
          ecosystemOf(one.command) === ecosystemOf(command) &&
          !needsBrowser(one))),
  );

/** Whether CI's command runs all tests of the project, as far as its words tell. Only then may it replace the own one. */
export function isWhole(testJobs: readonly TestJob[], chosen: TestJob, project: Subject): boolean {
  const { job, command, isShard, shardVariables } = chosen;
  if (isShard || !mayTest(chosen, project)) return false;
  if (isWrittenDown(chosen)) return true;
  const hasSibling = testJobs.some(
    (one) => one.job !== job && one.command.text !== command.text && mayTest(one, project) && !needsBrowser(one),
  );
  return (
    command.folder === project.tree.folder &&
    !shardVariables.some((name) => command.text.includes(name)) &&
    !selectsTests(command, project.tree) &&
    (isPlain(command) || !hasSibling)
  );
}

function selectsTests({ words }: ScriptCommand, tree: Tree): boolean {
  const testFiles = tree.paths.filter(isTestFile);
  const isPart = (word: string): boolean => {
    const path = word.replace(/^\.\//, '').replace(/\/(?:\.\.\.|\*.*)?$/, '');
    const selected = testFiles.filter((file) => file === path || isInFolder(file, path));
    return selected.length > 0 && selected.length < testFiles.length;
  };
  // The `-m` of Python names a program, and that of pytest selects.
  const args = words
    .slice(1)
    .filter((word, index) => word !== '-m' || !/^(?:pytest|unittest|coverage)$/.test(words[index + 2] ?? ''));
  return args.some((word) => isSelector(word) || (word !== 'test' && !word.endsWith('.sh') && isPart(word)));
}

/** Installs of the project's own packages, and of package managers. The warm checkout and the toolchain have those. */
const ownInstallPatterns = [
  /^(?:(?:p?npm|yarn|bun)(?: (?:ci|i|install|clean-install))?(?: -\S+)*$|(?:bundle|composer|poetry|pdm) (?:install|sync|config|info)\b)/,
  /^(?:uv (?:sync|venv|python)|python3? -m venv|go (?:mod|get)|cargo (?:fetch|update)|dotnet restore|corepack|rustup|apt|apk|brew)\b/,
  /^(?:python3? -I?m |(?:uv|pdm|poetry)(?: run)? )?pip[3x]? install(?: (?:-r \S+|--group \S+|-\S+|\.\S*|(?:pip|setuptools|wheel|uv|poetry|pdm|pytest|[tn]ox\S*|flake8|ruff|coverage)(?:[=<>~]\S+)?))*$/,
  /^(?:npm (?:i|install) (?:-g|--global) (?:p?npm|yarn|corepack)|gem (?:install bundler|update))/,
  /^curl .*\b(?:astral\.sh\/uv|python-poetry\.org|bun\.sh|get\.pnpm\.io)\b/,
];
/** The project's row builds what its tests need. An application may also migrate with what it has built. */
const buildPattern =
  /^(?:(?:p?npm|yarn|bun)(?: run)? (?:build(?: |$)|docs?\b|bench|size|pack)|(?:npx )?(?:tsc|playwright install)\b|(?:go|cargo|dotnet|uv) (?:build|doc)|cargo test|(?:\.\/)?(?:mvnw?|gradlew?) |cmake |make(?: (?:all|build|-j\S*))*$|python3? -m build)/;

/** Whether a command before the tests runs before them here. `asCi` is for CI's own test command. */
export function prepares(command: ScriptCommand, { id, services }: WorkflowJob, asCi: boolean): boolean {
  const line = command.words.join(' ');
  // In the agent's clone, `git checkout` or `git clean` would lose work.
  if (
    !['other', 'install'].includes(findRole(command)) ||
    /(?:^|[\s;&|(])git (?!config --global|rev-parse|describe|log)/.test(command.text)
  )
    return false;
  return (
    asCi ||
    id.startsWith(`${checksFile}:`) ||
    !(ownInstallPatterns.some((pattern) => pattern.test(line)) || (services.length === 0 && buildPattern.test(line)))
  );
}

/** Returns the commands before the tests, by step. The last step is that of the tests. */
export function listCommandsBefore({ job, step: testStep, command }: TestCommand) {
  const steps = runStepsOf(job);
  return steps.slice(0, steps.indexOf(testStep) + 1).map((step) => ({
    step,
    commands: step === testStep ? step.commands.slice(0, step.commands.indexOf(command)) : step.commands,
  }));
}

export const listPreparingCommands = (testJob: TestJob, asCi: boolean): readonly ScriptCommand[] =>
  listCommandsBefore(testJob)
    .flatMap(({ commands }) => commands)
    .filter((command) => prepares(command, testJob.job, asCi));

/** Any variable but one for colours may change what the tests do. */
export const hasVariables = ({ env }: RunStep, { assignments }: ScriptCommand): boolean =>
  assignments.length > 0 || Object.keys(env).some((name) => !/COLOR|^CI$/.test(name));

/** False for a job that only installs and tests, as those of most libraries do. */
export const declaresAnything = (testJob: TestJob): boolean =>
  testJob.job.services.length > 0 ||
  hasVariables(testJob.step, testJob.command) ||
  listPreparingCommands(testJob, false).length > 0;
